import InMemoryLogging
import Logging
import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Migrations of a database that is in use", .serialized, .timeLimit(.minutes(5)))
struct LiveMigrationTests {
    static let backToSchema9 = [
        "DROP VIEW reservation_order, reservation_link",
        "DROP TABLE reservation_refused_payment, reservation_feed_consumer",
        "DELETE FROM schema_version WHERE version >= 10",
    ]
    private static let backToSchema8 =
        backToSchema9 + [
            "DROP VIEW reservation_stock, reservation_status, reservation_contents",
            "DROP TABLE reservation_terms_version",
            "DELETE FROM schema_version WHERE version = 9",
        ]
    private static let backToSchema6 =
        backToSchema8 + [
            "ALTER TABLE reservation DROP reference, DROP replaces, DROP replaced_by, DROP is_exchange",
            "DROP TABLE reservation_item, reservation_seat, reservation_layout",
            "DROP INDEX reservation_resolved_of, reservation_by_state, reservation_line_resolved",
            "DELETE FROM schema_version WHERE version >= 7", "DROP FUNCTION function_revision",
        ]
    private static let backToSchema7 =
        backToSchema8 + [
            "ALTER TABLE reservation DROP is_exchange",
            "ALTER TABLE reservation_item DROP opens_at, DROP closes_at, DROP scheduled_at",
            "DROP TABLE reservation_seat, reservation_layout", "DELETE FROM schema_version WHERE version = 8",
            "DROP FUNCTION function_revision",
        ]
    private static let validIndexes = """
        SELECT count(*) FROM pg_index
        WHERE indisvalid AND indexrelid IN (to_regclass('reservation_by_state'), to_regclass('reservation_line_resolved'))
        """

    private func run(_ statements: [String], on store: PostgreSQLReservationStore) async throws {
        _ = try await store.client.run(
            statements.map { Statement($0, isPrepared: false) }, mayCommit: true, timeout: .seconds(120))
    }

    private func value(_ sql: String, in store: PostgreSQLReservationStore) async throws -> String? {
        try await store.client.query(sql)[0, 0]
    }

    @Test("it gets past an autovacuum", arguments: [false, true])
    func autovacuum(byScript: Bool) async throws {
        var options = PostgreSQLTestCluster.Options()
        options.configuration = [
            "autovacuum = on", "autovacuum_naptime = 1s", "autovacuum_vacuum_cost_delay = 100ms",
            "autovacuum_vacuum_cost_limit = 1",
            "autovacuum_max_workers = 10", "autovacuum_analyze_threshold = 10000",
            "autovacuum_vacuum_threshold = 10000",
        ]
        try await PostgreSQLTestCluster.with(options) { cluster in
            try await withStore(url: cluster.url, { $0.migrationTimeout = .seconds(120) }) { store in
                let fill = """
                    INSERT INTO reservation (id, holder, state, expires_at, hard_deadline)
                    SELECT gen_random_uuid(), repeat('x', 200), 'held', now(), now() FROM generate_series(1, 50000)
                    """
                try await run(Self.backToSchema6 + [fill], on: store)
                try await waitUntil("a vacuum runs") {
                    try await value(
                        "SELECT 1 FROM pg_stat_progress_vacuum WHERE relid = 'reservation'::regclass", in: store) != nil
                }
                let schema = try #require(try await value("SELECT current_schema()", in: store))
                if byScript {
                    let script = try PostgreSQLReservationStore.migrationScript(schema: schema)
                    try await run(["SET LOCAL statement_timeout = 0", script], on: store)
                } else {
                    try await store.migrate()
                }
                #expect(try await value("SELECT max(version) FROM schema_version", in: store) == "12")
                #expect(try await value(Self.validIndexes, in: store) == "2")
            }
        }
    }

    @Test(
        "it names a long reader, asks for no lock behind it, and goes on when the reader has ended", arguments: [6, 7])
    func longReader(version: Int) async throws {
        let log = InMemoryLogHandler()
        try await withStore(
            settings: ["application_name": "nightly report"], { $0.logger = Logger(label: "test") { _ in log } }
        ) { store in
            try await run(version == 6 ? Self.backToSchema6 : Self.backToSchema7, on: store)
            let migration = try await Bystander(client: store.client).during(
                ["SELECT FROM reservation"], commits: false
            ) {
                let migration = Task { try await store.migrate() }
                try await waitUntil("it names the reader") {
                    let queued =
                        "SELECT count(*) FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND relation IN ('reservation'::regclass, to_regclass('reservation_item'))"
                    let waiters = try await value(queued, in: store)
                    #expect(waiters == "0")
                    return log.entries.contains {
                        $0.metadata["blockers"]?.description.contains("(nightly report, postgres)") == true
                    }
                }
                return migration
            }
            try await migration.value
            #expect(try await value("SELECT max(version) FROM schema_version", in: store) == "12")
        }
    }

    @Test("it names a reader of a view that it replaces, and keeps the view's options")
    func viewReader() async throws {
        try await withStore({ $0.migrationTimeout = .milliseconds(1) }) { store in
            let backToSchema11 = ["DELETE FROM schema_version WHERE version = 12", "DROP FUNCTION function_revision"]
            try await run(backToSchema11 + ["ALTER VIEW reservation_stock SET (security_barrier)"], on: store)
            let error = try await Bystander(client: store.client).during(
                ["SELECT FROM reservation_order"], commits: false
            ) {
                await #expect(throws: StoreError.self) { try await store.migrate() }
            }
            #expect(error?.code == .busy && error?.message.contains("because process ") == true, "\(error as Any)")
            let schema = try #require(try await value("SELECT current_schema()", in: store))
            let script = try PostgreSQLReservationStore.migrationScript(schema: schema)
            try await run(["SET LOCAL statement_timeout = 0", script], on: store)
            let options = "SELECT reloptions FROM pg_class WHERE oid = 'reservation_stock'::regclass"
            #expect(try await value(options, in: store) == "{security_barrier=true}")
        }
    }

    @Test(
        "it gives up with the blocker's process id",
        arguments: ["SELECT FROM reservation", "LOCK TABLE schema_version"])
    func timeout(statement: String) async throws {
        try await withStore({ $0.migrationTimeout = .milliseconds(1) }) { store in
            try await run(Self.backToSchema6, on: store)
            let error = try await Bystander(client: store.client).during([statement], commits: false) {
                await #expect(throws: StoreError.self) { try await store.migrate() }
            }
            #expect(error?.code == .busy && error?.message.contains("because process ") == true, "\(error as Any)")
            #expect(try await value("SELECT max(version) FROM schema_version", in: store) == "6")
        }
    }

    @Test("sales and searches go on while the indexes wait for a writer, and an interrupted build is repeated")
    func indexes() async throws {
        let log = InMemoryLogHandler()
        try await withStore({ $0.logger = Logger(label: "test") { _ in log } }) { store in
            try await run(["DROP INDEX reservation_by_state, reservation_line_resolved"], on: store)
            try await stock(store, 1)
            let service = try ReservationService(store: store)
            try await Bystander(client: store.client).during(
                ["LOCK TABLE reservation IN ROW EXCLUSIVE MODE"], commits: false
            ) {
                let migration = Task { try await store.migrate() }
                try await waitUntil("it names the writer") { log.entries.contains { $0.metadata["blockers"] != nil } }
                // Another process finds the build under way, and starts.
                try await store.migrate()
                let hold = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "k")
                #expect(
                    try await service.orders.find(ReservationQuery(state: .held, item: "shirt")).reservations == [hold])
                migration.cancel()
                try await migration.value
            }
            #expect(log.entries.last?.message.description.contains("migrate again") == true)
            #expect(try await value(Self.validIndexes, in: store) == "0")
            try await store.migrate()
            #expect(try await value(Self.validIndexes, in: store) == "2")
        }
    }

    @Test("it warns of functions that a restore has opened to everybody")
    func publicFunctions() async throws {
        let log = InMemoryLogHandler()
        try await withStore({ $0.logger = Logger(label: "test") { _ in log } }) { store in
            let advice = { log.entries.compactMap { $0.metadata["statement"]?.description } }
            try await run(["GRANT EXECUTE ON FUNCTION return_reservations, cancel_reservations TO PUBLIC"], on: store)
            try await store.migrate()
            try await store.verifySchema()
            try #require(advice().count == 2)
            try await run([advice()[0]], on: store)
            try await store.verifySchema()
            #expect(advice().count == 2)
        }
    }

    @Test("what an administrator's upgrade adds belongs to the schema's owner")
    func ownership() async throws {
        try await withStore { store in
            let owner = "owner_\(freshSchema())"
            let schema = try #require(try await value("SELECT current_schema()", in: store))
            let handover = [
                "CREATE ROLE \(owner)", "GRANT ALL ON SCHEMA \(schema) TO \(owner)",
                "ALTER TABLE bucket OWNER TO \(owner)",
            ]
            try await run(Self.backToSchema6 + handover, on: store)
            try await store.migrate()
            #expect(
                try await value(
                    "SELECT proowner::regrole FROM pg_proc WHERE oid = 'function_revision'::regproc", in: store)
                    == owner)
            #expect(
                try await value(
                    "SELECT relowner::regrole FROM pg_class WHERE oid = 'reservation_item'::regclass", in: store)
                    == owner)
        }
    }
}
