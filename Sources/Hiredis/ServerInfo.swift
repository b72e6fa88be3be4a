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

    /// Whether `redis_version` shows an earlier release. It is `false` if the server does not say.
    package func isOlder(than major: Int, _ minor: Int) -> Bool {
        let numbers: [Int] = (fields["redis_version"] ?? "").split(separator: ".").prefix(2).compactMap { Int($0) }
        return numbers.count == 2 && (numbers[0], numbers[1]) < (major, minor)
    }

    /// In whole seconds.
    package var uptime: Duration? { fields["uptime_in_seconds"].flatMap { Int32($0) }.map { .seconds($0) } }

    /// `master_replid2`, or an empty text if it is missing or zero.
    package var promotion: String { fields["master_replid2"].flatMap { $0.contains { $0 != "0" } ? $0 : nil } ?? "" }

    /// The fields of each line such as `slave0:ip=10.0.0.2,port=6379,state=online,offset=14,lag=0`.
    package var replicas: [[Substring: Substring]] {
        let count: Int = min(max(fields["connected_slaves"].flatMap { Int($0) } ?? 0, 0), 1024)
        return (0..<count).compactMap { fields["slave\($0)"] }.map { line in
            let pairs: [[Substring]] = line.split(separator: ",").map { $0.split(separator: "=", maxSplits: 1) }
            return Dictionary(pairs.filter { $0.count == 2 }.map { ($0[0], $0[1]) }) { first, _ in first }
        }
    }

    /// Whether the server may evict keys, according to `INFO memory`. A limit may exist even if it is not reported.
    package var eviction: Eviction {
        let limit = fields["maxmemory"]
        let policy = fields["maxmemory_policy"]
        if limit == "0" || policy == "noeviction" { return .never }
        if limit == nil && policy == nil { return .unknown }
        return .possible("maxmemory \(limit ?? "unknown"), maxmemory-policy \(policy ?? "unknown")")
    }
}
