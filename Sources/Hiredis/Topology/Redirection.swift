/// A Cluster's refusal of a command that is for another server, or for later. The command was not executed.
package enum Redirection: Sendable, Equatable {
    /// The slot belongs to that server. An empty host is the host of the server that said so.
    case moved(slot: Int, to: RedisURL.Endpoint)
    /// The slot is being moved, and the key is not on this server. Send the command to that one, after `ASKING`.
    case ask(slot: Int, at: RedisURL.Endpoint)
    /// The slot is being moved, and only some of the keys have moved so far.
    case tryAgain
    case clusterDown
    /// The slot belongs to a server whose address the Cluster does not tell.
    case unknownEndpoint

    /// How often one request follows `MOVED` or `ASK`.
    package static let limit = 5

    package init?(_ error: RedisServerError) {
        switch error.code {
        case "TRYAGAIN": self = .tryAgain
        case "CLUSTERDOWN": self = .clusterDown
        case "MOVED", "ASK":
            let words = error.message.split(separator: " ")
            guard words.count == 3, let slot = Int(words[1]), (0..<HashSlot.count).contains(slot),
                let colon = words[2].lastIndex(of: ":"),
                let target = RedisURL.Endpoint(host: words[2][..<colon], port: Int(words[2][colon...].dropFirst()))
            else { return nil }
            let known: Self = error.code == "ASK" ? .ask(slot: slot, at: target) : .moved(slot: slot, to: target)
            self = target.isUnknown ? .unknownEndpoint : known
        default: return nil
        }
    }
}

extension RedisURL.Endpoint {
    /// An address that a server reported; `nil` if the host or the port is invalid.
    package init?(host: some StringProtocol, port: Int?) {
        guard let port, (1...65_535).contains(port), host.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            return nil
        }
        self = .tcp(host: String(host), port: port)
    }

    /// The error text for a request that needs a server whose address ``isUnknown``.
    package static let unknownAdvice: String =
        "the Cluster announces \"?\" as the address of a master; set cluster-announce-hostname on every server, or "
        + "cluster-preferred-endpoint-type ip."

    /// A Cluster that prefers host names says `?` for a server that has none. That may be any machine.
    package var isUnknown: Bool { if case .tcp("?", _) = self { true } else { false } }

    /// Fills in an empty host with the sender's. A server omits the host if it does not know how clients reach it.
    package func relative(to sender: RedisURL.Endpoint) -> RedisURL.Endpoint {
        guard case .tcp(let host, let port) = self, host.isEmpty else { return self }
        guard case .tcp(let known, _) = sender else { return .tcp(host: "localhost", port: port) }
        return .tcp(host: known, port: port)
    }
}
