extension LoopbackPort {
    /// A listening socket and its port.
    static func listen() throws(TestSupportError) -> (socket: CInt, port: UInt16) {
        let socket = try LoopbackPort.socket()
        var address = address(0)
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic -> CInt in
                guard bind(socket, generic, length) == 0, POSIX.listen(socket) == 0 else { return -1 }
                return getsockname(socket, generic, &length)
            }
        }
        guard status == 0 else {
            close(socket)
            throw .system("listen")
        }
        return (socket, UInt16(bigEndian: address.sin_port))
    }

    /// A socket that is connected to a port; `nil` when nobody listens there.
    static func connected(to port: UInt16) throws(TestSupportError) -> CInt? {
        let socket = try LoopbackPort.socket()
        var address = address(port)
        let status = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard status == 0 else {
            close(socket)
            return nil
        }
        return socket
    }
}

extension POSIX {
    fileprivate static func listen(_ socket: CInt) -> CInt {
        #if canImport(Darwin)
            Darwin.listen(socket, 512)
        #else
            Glibc.listen(socket, 512)
        #endif
    }
}
