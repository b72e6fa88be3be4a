import InMemoryLogging
import Logging
import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Upgrades of a schema", .serialized, .timeLimit(.minutes(5)))
struct UpgradeTests {
    @Test("Schema steps never change, and functions change only with a new revision")
    func pinned() async throws {
        try await withClient { client in
            let functions = ([SchemaSource.triggerFunctions] + SchemaSource.functions).joined()
            var digests: [String?] = []
            for text in SchemaSource.steps + [functions] {
                digests.append(try await client.query("SELECT md5(replace($1, chr(13), ''))", [text])[0, 0])
            }
            #expect(
                digests.dropLast() == [
                    "836f061b826695c209637605f615540f", "86a3e8bd1ae140d1234f75cb2652ea02",
                    "0aa04bd29e2113f5c846380fddd5b7bb", "0a7721c942cad0bfa06cf2fc23ceb23e",
                    "58430e38d9b0cd7b1ba46b995155f445", "65e7611fe60dd8ddb70a437f7c25899b",
                    "ffdf904e3486c869a2f1184d76e2ff99",
                ],
                "Do not edit a step. Add a new step, and list its digest here.")
            #expect(
                (SchemaSource.revision, digests.last) == (18, "fd91cd5b76215167a6adf68408d6a7f2"),
                "Update the digest here. If a function has changed or is new, also raise the revision.")
        }
    }

    @Test(
        "Splitting a script into statements loses none",
        arguments: [
            "A;\n\nB;\n", "A;\n\nB", "A;\r\n\r\nB;\r\n", "A;\n-- why\n\nB;\n-- end", "-- top\n\nA;\n \nB;\n\n-- end\n",
        ])
    func split(script: String) {
        #expect(SchemaSource.statements(of: script).map { $0.sql.filter(\.isUppercase) } == ["A", "B"])
    }

    /// Makes the schema look as if it predates function revisions. With `isDraft`, it also accepts second payments, as
    /// pre-release schemas did.
    private func age(_ store: PostgreSQLReservationStore, isDraft: Bool) async throws {
        _ = try await store.client.query("DROP FUNCTION function_revision")
        guard isDraft else { return }
        let source = try #require(try await store.client.query("SELECT pg_get_functiondef('resolve'::regproc)")[0, 0])
        _ = try await store.client.query(source.replacing("p_key IS NOT NULL AND outcome = 'repeated'", with: "false"))
    }

    private func acceptsSecondPayment(_ store: PostgreSQLReservationStore, of buyer: String) async throws -> Bool {
        try await stock(store, 1)
        let service = try ReservationService(store: store)
        let hold = try await service.reserve([Line(.counted("shirt"))], for: buyer, key: "k")
        _ = try await service.confirm(hold.id, for: buyer, key: "first")
        return (try? await service.confirm(hold.id, for: buyer, key: "second")) != nil
    }

    @Test("`migrate` replaces older functions, but not newer ones", arguments: [false, true])
    func functions(isNewer: Bool) async throws {
        try await withStore { store in
            try await age(store, isDraft: true)
            if isNewer {
                _ = try await store.client.query("CREATE FUNCTION function_revision() RETURNS int RETURN 1000")
            }
            #expect(try await acceptsSecondPayment(store, of: "ann"))
            try await store.migrate()
            #expect(try await acceptsSecondPayment(store, of: "bob") == isNewer)
        }
    }

    @Test(
        "A user who may not replace old functions is refused until their owner has migrated",
        arguments: [nil, SchemaSource.revision - 1])
    func notOwner(revision: Int?) async throws {
        try await withStore { store in
            try await age(store, isDraft: false)
            if let revision {
                _ = try await store.client.query("CREATE FUNCTION function_revision() RETURNS int RETURN \(revision)")
            }
            let schema = try #require(try await store.client.query("SELECT current_schema()")[0, 0])
            let role = "clerk_\(schema)"
            for sql in [
                "CREATE ROLE \(role) LOGIN", "GRANT USAGE ON SCHEMA \(schema) TO \(role)",
                "GRANT SELECT ON schema_version TO \(role)",
            ] {
                _ = try await store.client.query(sql)
            }
            let url = try await PostgreSQLTestCluster.shared.value.url(user: role)
            #expect(try await migrate(schema, at: url).error?.contains("owner must migrate") == true)
            try await store.migrate()
            let told = try await migrate(schema, at: url)
            #expect(told.error == nil && told.warning == nil)
        }
    }

    private func migrate(_ schema: String, at url: String) async throws -> (
        error: String?, warning: String?
    ) {
        let log = InMemoryLogHandler()
        var configuration = PostgreSQLReservationStore.Configuration()
        (configuration.schema, configuration.logger) = (schema, Logger(label: "test") { _ in log })
        let store = try PostgreSQLReservationStore(url: url, configuration: configuration)
        var refusal: String?
        do throws(StoreError) { try await store.migrate() } catch { refusal = error.message }
        await store.close()
        return (refusal, log.entries.first?.message.description)
    }

    @Test("A migration stops waiting for a locked table, and tries again")
    func lockedTable() async throws {
        try await withStore { store in
            let migration = try await store.client.withTransaction { (transaction) async throws(DatabaseError) in
                _ = try await transaction.run("LOCK TABLE schema_version")
                let migration = Task { try await store.migrate() }
                var tries: Set<String> = []
                while tries.count < 2 {
                    let rows = try await store.client.query(
                        "SELECT max(virtualtransaction) FROM pg_locks WHERE NOT granted AND relation = 'schema_version'::regclass"
                    )
                    if let waiting = rows[0, 0] { tries.insert(waiting) }
                }
                return migration
            }
            await #expect(throws: Never.self) { try await migration.value }
        }
    }

    @Test("`migrate` creates no schema in a database that is not UTF8, and warns if one exists there")
    func encoding() async throws {
        let name = freshSchema()
        try await withClient {
            _ = try await $0.run(
                [Statement("CREATE DATABASE \(name) ENCODING 'LATIN1' TEMPLATE template0", isPrepared: false)],
                mayCommit: true)
        }
        let url = try await PostgreSQLTestCluster.shared.value.url(user: "postgres", database: name)
        #expect(try await migrate("shop", at: url).error?.contains("LATIN1") == true)
        try await withClient(url: url) { client in
            // Fails if the refusal has left the schema behind.
            _ = try await client.query("CREATE SCHEMA shop")
            _ = try await client.query("CREATE TABLE shop.schema_version AS SELECT 1000 AS version, 6 AS usable_from")
        }
        let told = try await migrate("shop", at: url)
        #expect(told.error == nil && told.warning?.contains("UTF8") == true)
        try await withClient(url: url) { client in
            let script = try PostgreSQLReservationStore.migrationScript().replacing("<> 'UTF8'", with: "= 'none'")
            _ = try await client.run([Statement(script, isPrepared: false)], mayCommit: true)
        }
        let store = try PostgreSQLReservationStore(url: url)
        await #expect(throws: Never.self, "An older schema in such a database still reads and changes items") {
            let service = try ReservationService(store: store)
            try await service.inventory.set(terms: [ItemTerms("Süd", limitPerBuyer: 2)], actor: "test")
            _ = try await service.availability(of: "Süd", arrival: "2099-01-01", departure: "2099-01-02")
        }
        await store.close()
    }
}
