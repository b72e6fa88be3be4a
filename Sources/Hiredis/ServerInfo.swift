/// What a server says of itself in `INFO` and `ROLE`. Managed servers and proxies leave out fields, and refuse either command.
package struct ServerInfo: Sendable, Equatable {
    package enum Eviction: Sendable, Equatable {
        case never
        /// The text lists the settings that allow eviction, as far as the server reports them.
        case possible(String)
        case unknown
    }

    private var fields: [String: String] = [:]
    private var answerToRole: String?

    /// Reads replies to `INFO` and `ROLE`, in any order. Error replies are ignored.
    package init(_ replies: some Sequence<RedisValue>) {
        for reply in replies where reply.serverError == nil {
            if let elements = reply.array { answerToRole = elements.first?.string }
            for line in reply.string?.split(whereSeparator: \.isNewline) ?? [] {
                guard let colon = line.firstIndex(of: ":") else { continue }
                fields[String(line[..<colon])] = String(line[colon...].dropFirst())
            }
        }
    }

    package subscript(field: String) -> String? { fields[field] }

    /// Either of these commands reports the server's role.
    package static let roleCommands = [RedisCommand("ROLE"), RedisCommand("INFO", "replication")]

    /// `master`, `slave` or `sentinel`.
    package var role: String? { answerToRole ?? fields["role"] }

    /// The command that reported the role, and so can be used to check it again.
    package var roleCommand: RedisCommand? { role.map { _ in Self.roleCommands[answerToRole == nil ? 1 : 0] } }

    /// Whether the server may evict keys, according to `INFO memory`. A limit may exist even if it is not reported.
    package var eviction: Eviction {
        let limit = fields["maxmemory"]
        let policy = fields["maxmemory_policy"]
        if limit == "0" || policy == "noeviction" { return .never }
        if limit == nil && policy == nil { return .unknown }
        return .possible("maxmemory \(limit ?? "unknown"), maxmemory-policy \(policy ?? "unknown")")
    }
}
