import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("The migration as a script, and the owner of the SQL functions", .serialized, .timeLimit(.minutes(5)))
struct MigrationScriptTests {
    /// `nil` stands for a new store.
    private static let origins: [Fixture?] = [nil] + Fixture.committed.filter { $0.kind == .postgresql }

    private func withDatabase<Value>(_ fixture: Fixture?, _ body: (PostgreSQLDatabase) async throws -> Value)
        async throws -> Value
    {
        try await withTemporaryDirectory { folder in
            let database = try await PostgreSQLDatabase(folder: folder)
            if let fixture { try await database.restore(from: fixture.folder) }
            return try await body(database)
        }
    }

    private func refusal(of database: PostgreSQLDatabase) async throws -> String? {
        let store = try #require(try database.open() as? PostgreSQLReservationStore)
        var refusal: String?
        do throws(StoreError) { try await store.verifySchema() } catch { refusal = error.message }
        await store.close()
        return refusal
    }

    @Test("The migration script creates the same schema as `migrate()`, and can run twice", arguments: origins)
    func sameSchema(_ fixture: Fixture?) async throws {
        let expected = try await withDatabase(fixture) { database in
            try await database.migrate()
            return try await database.schema()
        }
        try await withDatabase(fixture) { database in
            if fixture?.description != "postgresql-\(5 + SchemaSource.steps.count)" {
                #expect(try await refusal(of: database)?.contains("migrate --print") == true)
            }
            for _ in 1...2 { _ = try await database.select(PostgreSQLReservationStore.migrationScript()) }
            let difference = try await database.schema().difference(from: expected)
            #expect(difference.isEmpty, "\(difference.prefix(5))")
            #expect(try await refusal(of: database) == nil)
        }
    }

    @Test(
        "After a superuser's migration, the tables' owner owns the SQL functions, and other roles may not call them",
        arguments: origins.prefix(4), [true, false])
    func rights(_ fixture: Fixture?, byScript: Bool) async throws {
        try await withDatabase(fixture) { database in
            let owner = fixture == nil ? "postgres" : "owner_\(database.name)"
            if fixture != nil {
                _ = try await database.select("CREATE ROLE \(owner)")
                _ = try await database.select("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO pg_monitor")
                for table in try await database.select(
                    "SELECT tablename FROM pg_tables WHERE schemaname = 'reservations'")
                {
                    _ = try await database.select("ALTER TABLE \(table) OWNER TO \(owner)")
                }
            }
            if byScript {
                _ = try await database.select(PostgreSQLReservationStore.migrationScript())
            } else {
                try await database.migrate()
            }
            let found = try await database.select(
                """
                SELECT p.proowner::regrole || ' ' || has_function_privilege('pg_monitor', p.oid, 'EXECUTE') FROM pg_proc p
                WHERE p.pronamespace = 'reservations'::regnamespace AND p.prosecdef
                UNION ALL SELECT c.relowner::regrole || ' ' || has_table_privilege('public', c.oid, 'SELECT') FROM pg_class c
                WHERE c.relnamespace = 'reservations'::regnamespace AND c.relkind = 'v'
                """)
            #expect(found == Array(repeating: "\(owner) false", count: 8))
        }
    }

    @Test("The migration script preserves the caller's settings, and accepts any schema name")
    func surroundings() async throws {
        try await withDatabase(nil) { database in
            let name = #"it's "a" $text$ $migration$ $step$ \ % $text"#
            let store = try #require(try database.open() as? PostgreSQLReservationStore)
            let settings =
                "SELECT current_setting('search_path'), current_setting('lock_timeout'), current_setting('standard_conforming_strings')"
            let statements = [
                "SET standard_conforming_strings = off", settings,
                try PostgreSQLReservationStore.migrationScript(schema: name), settings,
                "SELECT schemaname FROM pg_tables WHERE tablename = 'bucket'",
            ]
            await #expect(throws: Never.self) {
                let results = try await store.client.run(
                    statements.map { Statement($0, isPrepared: false) }, mayCommit: true)
                #expect(results[1] == results[3] && results[4].values == [name])
            }
            await store.close()
        }
    }

    @Test(
        "Tables that no migration created, and incompatible versions, are refused with the reason",
        arguments: [
            ("DELETE FROM schema_version; INSERT INTO queue_intake VALUES (0)", "dump without data"),
            ("DELETE FROM schema_version; DROP INDEX seat_taken_once", "complete schema"),
            ("DELETE FROM schema_version; DROP TRIGGER line_stays ON reservation_line", "complete schema"),
            (
                "DELETE FROM schema_version; CREATE OR REPLACE FUNCTION function_revision() RETURNS int RETURN 999",
                "account for"
            ),
            ("ALTER TABLE schema_version DROP usable_from", "your own"),
            ("INSERT INTO schema_version VALUES (1000, 999)", "newer version"),
            ("UPDATE schema_version SET version = version - 7", "DROP SCHEMA"),
        ])
    func refusals(change: String, words: String) async throws {
        try await withDatabase(nil) { database in
            try await database.migrate()
            for statement in change.split(separator: ";") { _ = try await database.select(String(statement)) }
            let byCall = await #expect(throws: StoreError.self) { try await database.migrate() }
            let byScript = await #expect(throws: DatabaseError.self) {
                try await database.select(PostgreSQLReservationStore.migrationScript())
            }
            for message in [byCall?.message, byScript?.message, try await refusal(of: database)] {
                #expect(message?.contains(words) == true, "\(message ?? "no error")")
            }
        }
    }

    @Test(
        "The migration script adopts a schema without rows, which `migrate()` refuses",
        arguments: origins.filter { $0?.description != "postgresql-6" })
    func adoption(_ fixture: Fixture?) async throws {
        try await withDatabase(fixture) { database in
            if fixture == nil { try await database.migrate() }
            let tables = try await database.select("SELECT tablename FROM pg_tables WHERE schemaname = 'reservations'")
            _ = try await database.select(
                "DO $$ BEGIN SET LOCAL session_replication_role = replica; TRUNCATE \(tables.joined(separator: ", ")); END $$"
            )
            await #expect(throws: StoreError.self) { try await database.migrate() }
            _ = try await database.select(PostgreSQLReservationStore.migrationScript())
            #expect(try await refusal(of: database) == nil)
        }
    }

    @Test("The migration script contains nothing that SQLAlchemy, Knex or Flyway would treat as a parameter")
    func placeholders() throws {
        let found = try PostgreSQLReservationStore.migrationScript().matches(of: #/[^:\w]:[\w$]+|\\:|\?|\$\{|%\(/#)
        #expect(found.map(\.output) == [])
    }
}
