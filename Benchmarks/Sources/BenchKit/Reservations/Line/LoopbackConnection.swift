import Foundation

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A TCP connection to this machine, for requests that are shorter than a socket's buffer.
struct LoopbackConnection: Sendable {
    let descriptor: CInt
    private let port: UInt16

    init(_ port: UInt16) throws {
        self.port = port
        #if canImport(Darwin)
            descriptor = Darwin.socket(AF_INET, SOCK_STREAM, 0)
        #else
            descriptor = Glibc.socket(AF_INET, CInt(SOCK_STREAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)
        #endif
        guard descriptor >= 0 else { throw BenchmarkError("No more sockets: \(String(cString: strerror(errno))).") }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let (socket, size) = (descriptor, socklen_t(MemoryLayout<sockaddr_in>.size))
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(socket, $0, size) }
        }
        guard result == 0 else {
            close()
            throw BenchmarkError("The service refuses connections.")
        }
    }

    func close() {
        #if canImport(Darwin)
            _ = Darwin.close(descriptor)
        #else
            _ = Glibc.close(descriptor)
        #endif
    }

    /// Sends a request; `body` is JSON.
    func send(_ method: String, _ path: String, token: String, key: String? = nil, body: String? = nil) throws {
        var text = "\(method) \(path) HTTP/1.1\r\nHost: 127.0.0.1:\(port)\r\nAuthorization: Bearer \(token)\r\n"
        if let key { text += "Idempotency-Key: \(key)\r\n" }
        if let body { text += "Content-Type: application/json\r\nContent-Length: \(body.utf8.count)\r\n" }
        let bytes = Array((text + "\r\n" + (body ?? "")).utf8)
        #if canImport(Darwin)
            let sent = Darwin.send(descriptor, bytes, bytes.count, 0)
        #else
            let sent = Glibc.send(descriptor, bytes, bytes.count, CInt(MSG_NOSIGNAL))
        #endif
        guard sent == bytes.count else { throw BenchmarkError("The service does not read what it is sent.") }
    }

    /// Blocks until bytes are available, and returns them. Returns `nil` when the peer has closed the connection.
    func read() -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while true {
            let count = recv(descriptor, &buffer, buffer.count, 0)
            if count < 0, errno == EINTR { continue }
            return count > 0 ? Array(buffer.prefix(count)) : nil
        }
    }
}
