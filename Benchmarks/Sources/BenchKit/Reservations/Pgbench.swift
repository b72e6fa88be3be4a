import Foundation
import TestSupport

/// PostgreSQL's own load generator on the same server as the library: over TCP, in the same schema, with the same settings and
/// the same number of connections.
struct Pgbench: Sendable {
    let cluster: PostgreSQLTestCluster
    let schema: String
    let connections: Int
    /// The port of a relay in front of the cluster, or `nil` to connect directly.
    var port: Int?

    enum Rule: String, Sendable {
        case atomic, pessimistic
        /// The write that is made under a distributed lock, but without taking the lock.
        case fenced
    }

    /// The SQL that pgbench sends for each hold.
    enum Script: Hashable, Sendable {
        /// The same calls of the schema's functions that the library makes.
        case call(Rule)
        /// The function's statements, sent one by one in a transaction.
        case statements(Rule)

        /// The name in the reports.
        var title: String {
            switch self {
            case .call(let rule): "call \(rule.rawValue)"
            case .statements(let rule): "SQL \(rule.rawValue)"
            }
        }

        func text(_ demand: Demand = .even) -> String {
            let choice = "\\set r random(1, 9000000000000000000)\n" + demand.choice
            switch self {
            case .call(let rule): return choice + Self.call(rule, demand) + demand.sequel
            case .statements(let rule): return choice + Self.statements(rule)
            }
        }

        /// Like a lock holder's token, this is greater than any fence. Otherwise the row would refuse the claim early.
        private static let token = "9007199254740991"

        private static func call(_ rule: Rule, _ demand: Demand) -> String {
            let locks = rule == .pessimistic ? "true, '2000ms'" : "false, NULL"
            let token = rule == .fenced ? token : "NULL"
            return """
                SELECT outcome, answer, created, expires, deadline FROM claim(md5(:r::text)::uuid, 'buyer ' || :r,
                    \(demand.buckets), \(demand.quantities), \(demand.microseconds), 7200000000, NULL,
                    \(locks), \(token), NULL, 'buyer ' || :r, 'reserve', 'reserve', '0123456789abcdef0123456789abcdef');

                """
        }

        private static func statements(_ rule: Rule) -> String {
            let lock = """
                SET LOCAL lock_timeout = '2s';
                SELECT id, capacity - held - sold FROM bucket WHERE item = 'bench ' || :item ORDER BY id FOR NO KEY UPDATE;

                """
            return """
                BEGIN;
                \(rule == .pessimistic ? lock : "")INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id)
                    VALUES ('buyer ' || :r, 'reserve', 'reserve', '0123456789abcdef0123456789abcdef', 'done', md5(:r::text)::uuid);
                INSERT INTO reservation (id, holder, state, expires_at, hard_deadline)
                    VALUES (md5(:r::text)::uuid, 'buyer ' || :r, 'held', now() + interval '5 min', now() + interval '2 h');
                INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
                    SELECT md5(:r::text)::uuid, id, 1, false, now() + interval '5 min' FROM bucket
                    WHERE item = 'bench ' || :item;
                INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor)
                    SELECT id, md5(:r::text)::uuid, 1, 'hold', 1, 'buyer ' || :r FROM bucket WHERE item = 'bench ' || :item;
                UPDATE bucket SET held = held + 1, version = version + 1
                    WHERE item = 'bench ' || :item AND held + sold + 1 <= capacity RETURNING capacity - held - sold;
                COMMIT;

                """
        }
    }

    private static func settings(_ schema: String) -> String {
        "-c search_path=\(schema) -c enable_seqscan=off -c jit=off -c client_connection_check_interval=1s"
    }

    /// Transactions per second.
    ///
    /// - Parameter count: the number of transactions per client. A time limit would not work: pgbench's timer is
    ///   SIGALRM, which this process's threads block, and its children inherit that mask.
    func run(_ script: Script, items: Int, count: Int, demand: Demand = .even) async throws -> Double {
        try await OwnFolder.with("pgbench") { folder in
            let file = "\(folder)/script.sql"
            try script.text(demand).write(toFile: file, atomically: true, encoding: .utf8)
            // The library's runs are sampled too, so this keeps the overhead equal.
            let watch = try? DatabaseWatch(cluster)
            defer { _ = watch?.end(after: 0) }
            let output = try await Program.run(
                "\(cluster.programs)/pgbench",
                [
                    "-n", "-M", "prepared", "-c", "\(connections)", "-j", "2", "-t", "\(count)", "-D", "items=\(items)",
                    "-D", "turn=0", "-f", file,
                    "host=127.0.0.1 port=\(port ?? Int(cluster.port)) user=postgres dbname=postgres options='\(Self.settings(schema))'",
                ])
            let line = output.split(separator: "\n").first { $0.hasPrefix("tps = ") }
            guard !output.contains("aborted"), let line, let number = Double(line.dropFirst(6).prefix { $0 != " " })
            else {
                throw BenchmarkError("pgbench says: \(output)")
            }
            return number
        }
    }
}
