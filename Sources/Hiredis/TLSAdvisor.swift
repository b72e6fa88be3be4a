import Reactor

/// Suggests TLS for a server that has never responded in plain text. All connections of a client share one.
final class TLSAdvisor: Sendable {
    /// The first byte of the alert with which some TLS servers respond to plain text.
    private static let alert: UInt8 = 0x15

    private let responders = OutlinedMutex<Set<RedisURL.Endpoint>>([])

    func noteResponse(from server: RedisURL) {
        responders.withLock { _ = $0.insert(server.endpoint) }
    }

    /// Returns a sentence for the error of a connection that was accepted, and then ended during the handshake.
    func advice(for server: RedisURL, whoseFirstByteWas firstByte: UInt8?) -> String? {
        guard server.tls == nil, case .tcp = server.endpoint else { return nil }
        let remedy: String = "begin the URL with `rediss`, as in rediss:// and rediss+sentinel://."
        if firstByte == Self.alert { return "Its response looks like TLS. To use TLS, \(remedy)" }
        if firstByte != nil { noteResponse(from: server) }
        guard responders.withLock({ !$0.contains(server.endpoint) }) else { return nil }
        return "The server has never responded to this client. If that port uses TLS, \(remedy)"
    }
}
