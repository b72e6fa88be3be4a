import Logging

/// Brings a schema's tables and functions up to date, in one transaction.
struct Migration {
    /// This is short, because every claim queues behind a step that is waiting for a table lock.
    static let lockTimeout: Duration = .milliseconds(250)

    /// The lock timeout for SHARE UPDATE EXCLUSIVE, as an SQL expression. Waiting for that mode does not block sales,
    /// and an autovacuum yields its lock only after `deadlock_timeout`.
    static let outlastsAutovacuum: String =
        "(extract(epoch FROM current_setting('deadlock_timeout')::interval) * 1000 + 2000)::int::text"

    private let transaction: Transaction
    private let configuration: PostgreSQLReservationStore.Configuration
    /// Whether an operator requested the migration, as opposed to a program that migrates at startup.
    private let isExplicit: Bool
    private var schema: String { configuration.schema }
    private var logger: Logger { configuration.logger }
    private var installed: InstalledSchema { InstalledSchema(transaction: transaction, configuration: configuration) }

    /// Migrates the schema. While other transactions use a table that it needs, it releases its locks and retries.
    static func run(
        by client: PostgreSQLClient, _ configuration: PostgreSQLReservationStore.Configuration, isExplicit: Bool
    )
        async throws(DatabaseError)
    {
        let deadline = ContinuousClock.now + configuration.migrationTimeout
        var blockers = BlockerLog(logger: configuration.logger)
        while true {
            do throws(DatabaseError) {
                let found = try await client.withTransaction(
                    timeout: configuration.migrationStatementTimeout + .seconds(5)
                ) {
                    (transaction) async throws(DatabaseError) in
                    try await Migration(transaction: transaction, configuration: configuration, isExplicit: isExplicit)
                        .run()
                }
                guard !found.isEmpty else { return }
                blockers.report(found)
            } catch {
                // A table or a type that exists already.
                if error.sqlState == "42P07" || error.sqlState == "42710" {
                    throw DatabaseError(.refused, "\(SchemaProblem.unrecordedTables) \(error.message)")
                }
                // A lock timeout, or a deadlock with a transaction that began meanwhile.
                guard error.sqlState == "55P03" || error.sqlState == "40P01" else { throw error }
                blockers.report(try await Blocker.ofTables(in: configuration.schema, asking: client))
            }
            guard .now < deadline else { throw blockers.timeout }
            // If the task is cancelled, the next transaction throws.
            try? await Task.sleep(for: lockTimeout * Double.random(in: 2...4))
        }
    }

    /// Returns the transactions that block the migration. If there are any, nothing has been changed.
    private func run() async throws(DatabaseError) -> [Blocker] {
        // The schema's advisory lock makes other migrating processes wait until the commit, after which they find
        // nothing to do. That wait may be long, but it blocks no other work.
        let timeout = ClientConfiguration.milliseconds(configuration.migrationStatementTimeout)
        _ = try await transaction.run([
            Statement("SELECT set_config('lock_timeout', '0', true)"),
            Statement("SELECT set_config('statement_timeout', $1, true)", [timeout]),
            Statement("SELECT pg_advisory_xact_lock(hashtextextended($1, 5090))", [schema]),
            Self.shortLockTimeout,
        ])
        var version: Int? = try await installed.version()
        if version == 0, isExplicit {
            _ = try await transaction.run([Adoption.statement])
            version = try await installed.version()
        }
        try await checkEncoding(isNew: version ?? 0 == 0)
        guard let version, version > 0 else {
            if version == nil { try await createVersionTable() }
            try await install(after: 0)
            _ = try await transaction.run(SearchIndexes.forEmptyTables)
            return []
        }
        try await installed.tables.requireCurrentSequences()
        try await installed.warnOfPublicFunctions()
        // Every new step also raises the revision and needs the same rights, so checking the functions is enough.
        guard version <= SchemaSource.latestVersion, try await replacesFunctions() else { return [] }
        let blockers = try await lock(SchemaSource.alteredTables(after: version))
        if blockers.isEmpty { try await install(after: version) }
        return blockers
    }

    private static let shortLockTimeout = Statement(
        "SELECT set_config('lock_timeout', $1, true)", [ClientConfiguration.milliseconds(lockTimeout)])

    /// Locks the tables exclusively. If long transactions are using one, it returns them instead, because sales would
    /// queue behind the lock request.
    ///
    /// It does all long waiting before it takes the first exclusive lock.
    private func lock(_ tables: [String]) async throws(DatabaseError) -> [Blocker] {
        guard !tables.isEmpty else { return [] }
        for table in tables {
            let lingering = try await Blocker.lingering(on: table, for: Self.lockTimeout, in: transaction)
            guard lingering.isEmpty else { return lingering }
        }
        let list = tables.joined(separator: ", ")
        _ = try await transaction.run([
            Statement("SELECT set_config('lock_timeout', \(Self.outlastsAutovacuum), true)"),
            Statement("LOCK TABLE \(list) IN SHARE UPDATE EXCLUSIVE MODE", isPrepared: false), Self.shortLockTimeout,
            Statement("LOCK TABLE \(list) IN ACCESS EXCLUSIVE MODE", isPrepared: false),
        ])
        return []
    }

    private func install(after version: Int) async throws(DatabaseError) {
        for part in SchemaSource.parts where part.version ?? .max > version {
            _ = try await transaction.run(part.statements)
        }
    }

    private func createVersionTable() async throws(DatabaseError) {
        let quoted = ClientConfiguration.quoted(schema)
        // `IF NOT EXISTS` would require the right to create schemas even if this schema exists.
        if try await installed.value("SELECT true FROM pg_namespace WHERE nspname = $1", [schema]) == nil {
            _ = try await installed.value("CREATE SCHEMA \(quoted)")
        }
        _ = try await installed.value("CREATE TABLE \(quoted).schema_version \(SchemaSource.versionColumns)")
    }

    /// A database that is not in UTF8 refuses names that it cannot encode, or stores bytes that it cannot decode.
    private func checkEncoding(isNew: Bool) async throws(DatabaseError) {
        guard let encoding = try await installed.value("SELECT current_setting('server_encoding')"), encoding != "UTF8"
        else {
            return
        }
        guard !isNew else { throw DatabaseError(.refused, SchemaProblem.encoding(encoding)) }
        logger.warning(
            "The database is not in UTF8, so some names may be refused: move the schema to one that is",
            metadata: ["encoding": "\(encoding)"])
    }

    /// Whether the functions are older than ours. Throws if this user may not replace them.
    private func replacesFunctions() async throws(DatabaseError) -> Bool {
        guard try await installed.revision() ?? 0 < SchemaSource.revision else { return false }
        let isOwner = "pg_has_role(p.proowner, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE')"
        if try await installed.ofFunction("resolve", isOwner) != "f" { return true }
        throw DatabaseError(.refused, SchemaProblem.notOwner(schema: ClientConfiguration.quoted(schema)))
    }
}
