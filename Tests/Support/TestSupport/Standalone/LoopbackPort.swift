import Synchronization

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Ports of 127.0.0.1.
///
/// No port is handed out twice while this process lives, here or in another test process. Clients keep calling a server that
/// their test has killed, and would otherwise take and break locks on the server of another test.
package enum LoopbackPort {
    private static let pool = Mutex(PortPool())
    private static let attempts = 1_000

    /// The first of `count` consecutive ports that were free a moment ago. A program other than the tests may still
    /// take them.
    package static func findFree(count: Int = 1) throws(TestSupportError) -> UInt16 {
        let (probe, port) = try bindNext(count)
        close(probe)
        return port
    }

    /// A listening socket and its port.
    static func listen() throws(TestSupportError) -> (socket: CInt, port: UInt16) {
        let (socket, port) = try bindNext(1)
        return (try listen(on: socket), port)
    }

    /// A socket that listens on 127.0.0.`host`. macOS has only the host 1.
    static func listen(host: UInt8, port: UInt16) throws(TestSupportError) -> CInt {
        guard let socket = try openSocket(POSIX.streamSocket, at: port, host: host, by: rebind) else {
            throw .system("bind")
        }
        return try listen(on: socket)
    }

    /// Also takes the port of a killed server, whose connections still linger.
    private static func rebind(_ socket: CInt, _ address: UnsafePointer<sockaddr>?, _ size: socklen_t) -> CInt {
        var on: CInt = 1
        setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<CInt>.size))
        return bind(socket, address, size)
    }

    private static func listen(on socket: CInt) throws(TestSupportError) -> CInt {
        #if canImport(Darwin)
            let status = Darwin.listen(socket, 512)
        #else
            let status = Glibc.listen(socket, 512)
        #endif
        guard status == 0 else {
            defer { close(socket) }
            throw .system("listen")
        }
        return socket
    }

    /// A socket that is connected to a port; `nil` when nobody listens there.
    static func connected(to port: UInt16) throws(TestSupportError) -> CInt? {
        try openSocket(POSIX.streamSocket, at: port, by: connect)
    }

    static func address(_ port: UInt16, host: UInt8 = 1) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = (0x7F00_0000 + UInt32(host)).bigEndian
        return address
    }

    static func socket(_ type: CInt = POSIX.streamSocket) throws(TestSupportError) -> CInt {
        #if canImport(Darwin)
            let descriptor = Darwin.socket(AF_INET, type, 0)
        #else
            let descriptor = Glibc.socket(AF_INET, type, 0)
        #endif
        guard descriptor >= 0 else { throw .system("socket") }
        POSIX.harden(descriptor)
        return descriptor
    }

    /// A new socket after `call`, which is `bind` or `connect`; `nil` if that fails.
    fileprivate static func openSocket(
        _ type: CInt, at port: UInt16, host: UInt8 = 1, by call: (CInt, UnsafePointer<sockaddr>?, socklen_t) -> CInt
    ) throws(TestSupportError) -> CInt? {
        let socket = try socket(type)
        let status = withUnsafePointer(to: address(port, host: host)) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                call(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        if status == 0 { return socket }
        close(socket)
        return nil
    }

    private static func bindNext(_ count: Int) throws(TestSupportError) -> (socket: CInt, port: UInt16) {
        for _ in 0..<attempts {
            let port = try pool.withLock { pool throws(TestSupportError) in try pool.take(count) }
            if let socket = try openSocket(POSIX.streamSocket, at: port, by: bind) { return (socket, port) }
        }
        throw TestSupportError("No free loopback port in \(attempts) attempts.")
    }
}

/// The ports that this process has reserved and not yet handed out.
private struct PortPool {
    /// Below the ephemeral ports, because an outgoing connection could otherwise take the port of a server that is
    /// down.
    private static let range = 10_240..<32_768
    private static let blockSize = 128

    private var unused = 0..<0

    mutating func take(_ count: Int) throws(TestSupportError) -> UInt16 {
        if unused.count < count { unused = try Self.reserveBlock() }
        defer { unused = unused.dropFirst(count) }
        return UInt16(unused.lowerBound)
    }

    /// A block belongs to the process that has bound its first port for UDP. The socket stays open until that process ends,
    /// and leaves the TCP port free.
    private static func reserveBlock() throws(TestSupportError) -> Range<Int> {
        for first in stride(from: range.lowerBound, to: range.upperBound, by: blockSize).shuffled()
        where try LoopbackPort.openSocket(POSIX.datagramSocket, at: UInt16(first), by: bind) != nil {
            return first..<first + blockSize
        }
        throw TestSupportError("Test processes have reserved all loopback ports in \(range). Run fewer at once.")
    }
}
