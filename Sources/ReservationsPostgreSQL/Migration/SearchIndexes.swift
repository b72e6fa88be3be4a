import Logging
import Reservations

/// The indexes for searches by state and by item.
///
/// They are built outside the migration's steps, because a step would block sales during the build. Without them,
/// searches still work, but more slowly.
struct SearchIndexes {
    struct Index {
        let name: String
        let table: String
        let definition: String

        var creation: String { "CREATE INDEX \(name) ON \(table) \(definition)" }
    }

    /// Both indexes are partial, so a new hold writes to neither. Only searches include `resolved_at IS NOT NULL`, so
    /// no other statement can use the first index in place of a narrower one.
    static let all = [
        Index(
            name: "reservation_by_state", table: "reservation", definition: "(state, id) WHERE resolved_at IS NOT NULL"),
        Index(
            name: "reservation_line_resolved", table: "reservation_line",
            definition: "(bucket_id, reservation_id) WHERE state <> 'held'"),
    ]

    /// An interrupted build leaves an index that is not valid.
    private static let valid = """
        SELECT n FROM unnest($1::text[]) n WHERE (SELECT i.indisvalid FROM pg_index i WHERE i.indexrelid = to_regclass(n))
        """
    private static let mayBuild = """
        SELECT pg_has_role(c.relowner, 'USAGE') AND has_schema_privilege(c.relnamespace, 'CREATE')
        FROM pg_class c WHERE c.oid = to_regclass('reservation')
        """

    static var forEmptyTables: [Statement] {
        all.map { Statement($0.creation, isPrepared: false) }
    }

    static func exist(in store: PostgreSQLReservationStore) async throws(StoreError) -> Bool {
        try await store.read(valid, [Statement.array(all.map(\.name))]).count == all.count
    }

    let client: PostgreSQLClient
    let configuration: PostgreSQLReservationStore.Configuration

    /// Builds the missing indexes while sales continue, if this user has the right and no other process is building
    /// them. A failure is only logged.
    func buildMissing() async {
        do throws(DatabaseError) {
            guard try await !missing().isEmpty, try await client.query(Self.mayBuild, mayCommit: false)[0, 0] == "t"
            else { return }
            // One connection holds the lock, and one builds.
            var settings = client.configuration
            settings.minimumConnections = 0
            settings.maximumConnections = 2
            settings.statementTimeout = configuration.migrationTimeout
            settings.lockTimeout = configuration.migrationTimeout
            settings.idleInTransactionTimeout = configuration.migrationTimeout * 5 + .seconds(60)
            let builder = try PostgreSQLClient(settings)
            do throws(DatabaseError) {
                try await buildMissing(with: builder)
            } catch {
                await builder.close()
                throw error
            }
            await builder.close()
        } catch {
            // A statement, lock or transaction timeout.
            let isTimeout = ["57014", "55P03", "25P04"].contains(error.sqlState)
            warnOfMissing(because: isTimeout ? "\(error.message) \(Self.timeoutAdvice)" : error.message)
        }
    }

    func warnOfMissing(because reason: String) {
        configuration.logger.warning(
            "The indexes for searches are not built yet, so searches by state or item are slow: migrate again",
            metadata: ["reason": "\(reason)"])
    }

    /// A concurrent build must run alone in its transaction, so the store cannot set its timeouts behind a pooler.
    private static let timeoutAdvice: String =
        "On a direct connection, raise `migrationTimeout`. Behind a pooler, the role's statement_timeout, lock_timeout and "
        + "transaction_timeout apply instead: migrate once over a direct connection, or as a role that has them set to 0."

    private func buildMissing(with builder: PostgreSQLClient) async throws(DatabaseError) {
        try await builder.withTransaction { (transaction) async throws(DatabaseError) in
            let results = try await transaction.run([
                Statement("SELECT pg_try_advisory_xact_lock(hashtextextended($1, 5094))", [configuration.schema]),
                // Releases the snapshot of the statement before it, for which the build would wait.
                Statement("SET LOCAL jit = off", isPrepared: false),
            ])
            guard results.first?[0, 0] == "t" else { return }
            let schema = ClientConfiguration.quoted(configuration.schema)
            for index in try await missing() {
                try await run("DROP INDEX CONCURRENTLY IF EXISTS \(schema).\(index.name)", with: builder)
                try await run(
                    "CREATE INDEX CONCURRENTLY \(index.name) ON \(schema).\(index.table) \(index.definition)",
                    with: builder)
            }
        }
    }

    private func missing() async throws(DatabaseError) -> [Index] {
        let found = try await client.query(Self.valid, [Statement.array(Self.all.map(\.name))], mayCommit: false).values
        return Self.all.filter { !found.contains($0.name) }
    }

    private func run(_ sql: String, with builder: PostgreSQLClient) async throws(DatabaseError) {
        async let _ = logBlockers(of: sql)
        _ = try await builder.run([Statement(standalone: sql)], mayCommit: true)
    }

    /// Runs until it is cancelled.
    private func logBlockers(of sql: String) async {
        var log = BlockerLog(logger: configuration.logger)
        while (try? await Task.sleep(for: .milliseconds(500))) != nil {
            log.report((try? await Blocker.of(statement: sql, asking: client)) ?? [])
        }
    }
}
