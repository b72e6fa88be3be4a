import InMemoryLogging
import Logging
import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Sequences that are behind, and row-level security", .serialized, .timeLimit(.minutes(5)))
struct TableCheckTests {
    /// The errors and warnings from `migrate()`, `verifySchema()` and the audit, run as a role that may read the
    /// tables.
    private func complaints(about store: PostgreSQLReservationStore, after script: String) async throws -> (
        errors: [String], warnings: [String]
    ) {
        let schema = try #require(try await store.client.query("SELECT current_schema()")[0, 0])
        let role = freshSchema()
        let setUp =
            "CREATE ROLE clerk LOGIN; GRANT USAGE ON SCHEMA \(schema) TO clerk; "
            + "GRANT SELECT ON ALL TABLES IN SCHEMA \(schema) TO clerk; "
            + "GRANT SELECT ON ALL SEQUENCES IN SCHEMA \(schema) TO clerk; "
        for statement in (setUp + script).replacing("clerk", with: role).split(separator: ";") {
            _ = try await store.client.query(String(statement))
        }
        let log = InMemoryLogHandler()
        var configuration = PostgreSQLReservationStore.Configuration()
        configuration.schema = schema
        configuration.logger = Logger(label: "test") { _ in log }
        let clerk = try await PostgreSQLReservationStore(
            url: PostgreSQLTestCluster.shared.value.url(user: role), configuration: configuration)
        var errors: [String] = []
        do { try await clerk.migrate() } catch { errors.append(error.message) }
        do { try await clerk.verifySchema() } catch { errors.append(error.message) }
        do { errors += try await clerk.audit(grace: .zero).findings.map(\.detail) } catch {
            errors.append(error.message)
        }
        await clerk.close()
        return (errors, log.entries.map(\.message.description))
    }

    @Test(
        "A sequence that is behind its table is refused, and the error gives the statement that fixes it",
        arguments: ["bucket_id", "ledger_sequence"])
    func sequence(name: String) async throws {
        try await withStore { store in
            try await stock(store, 1)
            let errors = try await complaints(about: store, after: "ALTER SEQUENCE \(name)_seq RESTART").errors
            try #require(errors.count == 3 && Set(errors).count == 1)
            let blind = try await complaints(about: store, after: "REVOKE SELECT ON \(name)_seq FROM clerk")
            #expect(blind.errors.isEmpty && blind.warnings.count { $0.contains("grant it SELECT") } == 3)
            let remedy = try #require(errors[0].firstMatch(of: #/SELECT setval.*/#)).output
            #expect(try await complaints(about: store, after: String(remedy)) == ([], []))
        }
    }

    @Test(
        "Row-level security is refused only if its policy hides the table's rows",
        arguments: ["schema_version", "bucket"],
        [
            ("FOR INSERT WITH CHECK (true)", 3, 0), ("TO pg_monitor USING (true)", 3, 0), ("USING (false)", 3, 0),
            ("TO clerk USING (true)", 0, 0), ("USING (current_user = 'clerk')", 0, 3),
        ])
    func rowSecurity(table: String, policy: (text: String, errors: Int, warnings: Int)) async throws {
        try await withStore { store in
            try await stock(store, 1)
            let script = "ANALYZE bucket; ALTER TABLE \(table) ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON \(table) "
            let found = try await complaints(about: store, after: script + policy.text)
            #expect(found.errors.count == policy.errors && found.warnings.count == policy.warnings, "\(found)")
            #expect(found.errors.allSatisfy { $0.contains("Row-level security hides rows of \(table)") })
        }
    }

    @Test(
        "A SELECT policy is sufficient only for a role that cannot write",
        arguments: [("SELECT", 0), ("UPDATE", 3), ("DELETE", 3)])
    func readingPolicy(privilege: String, errors: Int) async throws {
        try await withStore { store in
            let script =
                "GRANT \(privilege) ON request TO clerk; ALTER TABLE request ENABLE ROW LEVEL SECURITY; "
                + "CREATE POLICY p ON request FOR SELECT USING (true)"
            let found = try await complaints(about: store, after: script)
            #expect(found.errors.count == errors)
        }
    }
}
