import Foundation
import InMemoryLogging
import Logging
import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("PostgreSQL as hosting providers run it", .serialized, .timeLimit(.minutes(5)))
struct ProviderTests {
    private func write(_ text: String, to path: String) throws {
        try text.write(toFile: path, atomically: false, encoding: .utf8)
    }

    /// Runs a program for the duration of `body`, which is called with the program's log once that contains `ready`.
    private func beside(
        _ command: @escaping (_ folder: String) throws -> [String], until ready: String,
        _ body: (String) async throws -> Void
    ) async throws {
        let supervisor = try ProcessSupervisor(folder: try makeTemporaryDirectory("front"))
        defer { supervisor.close() }
        let words = try command(supervisor.folder)
        try supervisor.start(words[0], Array(words.dropFirst()))
        let log = "\(supervisor.folder)/log"
        // Foundation leaks its buffer when it reads an empty file.
        try await waitUntil("\(words[0]) is ready") { (try? readText(log))?.contains(ready) == true }
        try await body(try readText(log))
    }

    /// Runs PgBouncer in transaction mode, in front of a database whose defaults differ from those that the store
    /// needs.
    private func withPooler(
        size: Int, databaseSetting: String = "default_transaction_isolation = serializable",
        _ body: (String) async throws -> Void
    ) async throws {
        let cluster = try await PostgreSQLTestCluster.shared.value
        let database = freshSchema()
        try await withClient { client in
            _ = try await client.run([Statement("CREATE DATABASE \(database)", isPrepared: false)], mayCommit: true)
            _ = try await client.query("ALTER DATABASE \(database) SET \(databaseSetting)")
        }
        try await TestPooler.with(size: size, server: Int(cluster.port), database: database, body)
    }

    @Test("Behind a pooler, an application can confirm in its own transaction")
    func ownTransaction() async throws {
        try await withPooler(size: 3) { url in
            try await OwnShop.with(url: url) { own in
                let hold = try await own.shop.hold(Line(own.shop.stock("shirt", 1)))
                try await own.order(hold)
                #expect(try await own.shop.stored(hold)?.state == .confirmed)
            }
        }
    }

    @Test("Behind a pooler, if a default timeout cancels an index build, the log names the timeout and the remedy")
    func indexTimeout() async throws {
        try await withPooler(size: 5, databaseSetting: "lock_timeout = 1") { url in
            let log = InMemoryLogHandler()
            try await withStore(url: url, { $0.logger = Logger(label: "test") { _ in log } }) { store in
                _ = try await store.client.query("DROP INDEX reservation_by_state")
                try await Bystander(client: store.client).during(
                    ["LOCK TABLE reservation IN ROW EXCLUSIVE MODE"], commits: false
                ) {
                    try await store.migrate()
                }
                let reason = log.entries.last?.metadata["reason"]?.description ?? ""
                #expect(reason.contains("lock timeout") && reason.contains("direct connection"), "\(reason)")
            }
        }
    }

    @Test("The store overrides every timeout that a role can set")
    func timeouts() async throws {
        let url = try await PostgreSQLTestCluster.shared.value.url
        let names = ["statement", "lock", "idle_in_transaction_session", "idle_session", "transaction"].map {
            "\($0)_timeout"
        }
        try await withStore(url: url) { store in
            let sql = "SELECT name FROM pg_settings WHERE name = ANY ($1) AND source <> 'session'"
            let left = try await store.client.query(sql, [Statement.array(names)])
            #expect(left.values == [])
        }
    }

    @Test("Behind a pooler in transaction mode, the store meets its contract")
    func contract() async throws {
        try await withPooler(size: 3) { url in
            for check in StoreConformance.storeChecks + StoreConformance.queueChecks
                + StoreConformance.batchingStoreChecks
                + StoreConformance.groupCommitChecks
            {
                await #expect(throws: Never.self, "\(check)") {
                    try await withStore(url: url) { try await check.run(Rig(PostgreSQLHarness(postgres: $0))) }
                }
            }
        }
    }

    @Test("`migrate` builds the search indexes through a pooler")
    func indexesThroughPooler() async throws {
        try await withPooler(size: 3) { url in
            try await withStore(url: url) { store in
                _ = try await store.client.query("DROP INDEX reservation_by_state")
                try await store.migrate()
                let isValid = "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('reservation_by_state')"
                #expect(try await store.client.query(isValid)[0, 0] == "t")
            }
        }
    }

    @Test("Behind a pooler, the store's settings apply to its own transactions, and leave no trace on the connection")
    func leavesNothing() async throws {
        try await withPooler(size: 1) { url in
            let psql = try await PostgreSQLTestCluster.shared.value.programs + "/psql"
            let look = {
                var seen = ""
                let command = { (folder: String) in
                    try write(
                        """
                        SELECT name, setting FROM pg_settings WHERE name NOT LIKE 'plpgsql.%';
                        SELECT count(*), 'prepared' FROM pg_prepared_statements;
                        """, to: "\(folder)/look.sql")
                    return [psql, "-XAtf", "\(folder)/look.sql", url]
                }
                try await beside(command, until: "|prepared") { seen = $0 }
                return Set(seen.split(separator: "\n"))
            }
            let before = try await look()
            try await withStore(url: url) { store in
                try await stock(store, 1)
                _ = try await store.claim(claim(), by: .pessimistic(lockTimeout: .seconds(1)))
                #expect(try await store.audit(grace: .seconds(60)).isClean)
                await #expect(throws: DatabaseError.self) { try await store.client.query("SELECT 1 / 0") }
                let rows = try await store.client.query(
                    "SELECT current_setting('transaction_isolation'), current_setting('statement_timeout')")
                #expect(Array(rows[0]) == ["read committed", "15s"])
                let changes = try await look().symmetricDifference(before)
                #expect(changes == [])
            }
        }
    }

    @Test("The client receives a result whose last bytes are still buffered in OpenSSL")
    func fullRecords() async throws {
        var options = PostgreSQLTestCluster.Options()
        options.isEncrypted = true
        try await PostgreSQLTestCluster.with(options) { cluster in
            let front = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/tls_front.py"
            let command = { (folder: String) in
                // Copy the script, because the project's path may contain spaces.
                try FileManager.default.copyItem(atPath: front, toPath: "\(folder)/front.py")
                return ["python3", "\(folder)/front.py", "\(cluster.port)"]
                    + ["crt", "key"].map { "\(cluster.folder)/data/server.\($0)" }
            }
            try await beside(command, until: "\n") { log in
                let port = try #require(Int(log.filter(\.isNumber)))
                let url = "postgresql://postgres@127.0.0.1:\(port)/postgres?sslmode=require"
                // The result fills about two TLS records, with a row that spans both. Each query uses a new connection,
                // because libpq's buffer never shrinks.
                for length in stride(from: 200, to: 400, by: 25) {
                    try await withClient(url: url) {
                        let rows = try await $0.query(
                            "SELECT repeat('x', CASE n WHEN 33 THEN $1 ELSE 1000 END) FROM generate_series(1, 33) n",
                            ["\(length)"])
                        #expect(rows[32, 0]?.utf8.count == length)
                    }
                }
            }
        }
    }
}
