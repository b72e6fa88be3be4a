import CRawRedis

/// A blocking hiredis connection, for the baselines and for reading the server's state.
final class RawConnection: @unchecked Sendable {  // Guard: its owner uses it from one thread at a time.
    let handle: OpaquePointer
    let endpoint: Endpoint

    /// How long to wait for a reply. This outlasts a temporary stall of the server.
    static let patience = Duration.seconds(30)

    init(_ endpoint: Endpoint, patience: Duration = patience) throws {
        self.endpoint = endpoint
        var message = [CChar](repeating: 0, count: 256)
        let count = message.count
        let milliseconds = CInt(patience / .milliseconds(1))
        guard
            let handle = raw_connect(
                endpoint.host, CInt(endpoint.port), endpoint.path, milliseconds, &message, count)
        else {
            let end = message.firstIndex(of: 0) ?? 0
            let reason = String(decoding: message[..<end].map(UInt8.init(bitPattern:)), as: UTF8.self)
            throw BenchmarkError("\(endpoint.host):\(endpoint.port) cannot be reached: \(reason).")
        }
        self.handle = handle
        if let password = endpoint.password {
            try query(["AUTH"] + (endpoint.user.map { [$0] } ?? []) + [password])
        }
        if let database = endpoint.database { try query(["SELECT", "\(database)"]) }
    }

    deinit {
        raw_close(handle)
    }

    /// Returns the reply as text, with one line for each element of an array.
    @discardableResult
    func query(_ arguments: [String]) throws -> String {
        var isError: CInt = 0
        let copies = arguments.map { strdup($0) }
        defer { for copy in copies { free(copy) } }
        let text = copies.map { UnsafePointer($0) }.withUnsafeBufferPointer { pointers in
            raw_query(handle, CInt(arguments.count), pointers.baseAddress, arguments.map(\.utf8.count), &isError)
        }
        guard let text else {
            let reason = String(cString: raw_error(handle))
            throw BenchmarkError("\(endpoint.host):\(endpoint.port) did not answer \(arguments[0]): \(reason).")
        }
        defer { raw_free(text) }
        let reply = String(cString: text)
        guard isError == 0 else { throw BenchmarkError("\(arguments[0]) was refused: \(reply)") }
        return reply
    }

    /// Makes the C loops' next tokens greater than any that the server has accepted. Those may be ahead of the clock.
    func passTokens() throws {
        let greatest = try query(["ZREVRANGE", "{redis-locks:lanes}:fence", "0", "0", "WITHSCORES"])
        if let token = greatest.split(separator: "\n").last.flatMap({ Int64($0) }) { raw_pass_token(token) }
    }

    /// Returns the next line that the server pushes, or `nil` if none arrives in time.
    func nextLine(milliseconds: Int) -> String? {
        guard let text = raw_next_line(handle, CInt(milliseconds)) else { return nil }
        defer { raw_free(text) }
        return String(cString: text)
    }
}

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif
