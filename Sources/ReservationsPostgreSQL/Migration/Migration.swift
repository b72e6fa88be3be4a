import Logging

/// Brings a schema's tables and functions up to date, in one transaction.
struct Migration {
    /// While a step waits for a table, every claim waits behind it.
    private static let lockTimeout: Duration = .milliseconds(250)

    private let transaction: Transaction
    private let configuration: PostgreSQLReservationStore.Configuration
    private var schema: String { configuration.schema }
    private var logger: Logger { configuration.logger }
    private var quoted: String { ClientConfiguration.quoted(schema) }

    /// Lets go and tries again while others have a table that it needs.
    static func run(by client: PostgreSQLClient, _ configuration: PostgreSQLReservationStore.Configuration)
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
                    try await Migration(transaction: transaction, configuration: configuration).run()
                }
                guard !found.isEmpty else { return }
                blockers.report(found)
            } catch {
                // A lock timeout, or a deadlock with a transaction that began meanwhile.
                guard error.sqlState == "55P03" || error.sqlState == "40P01" else { throw error }
                blockers.report(try await Blocker.ofTables(in: configuration.schema, asking: client))
            }
            guard .now < deadline else { throw blockers.timeout }
            // A cancelled task is refused by the next transaction.
            try? await Task.sleep(for: lockTimeout * Double.random(in: 2...4))
        }
    }

    /// Returns the transactions for which it has to wait. If there are any, it has changed nothing.
    private func run() async throws(DatabaseError) -> [Blocker] {
        // One lock for each schema until the commit: other processes that migrate wait, and find nothing to do. That may take long,
        // and holds up nobody else.
        let timeout = ClientConfiguration.milliseconds(configuration.migrationStatementTimeout)
        _ = try await transaction.run([
            Statement("SELECT set_config('lock_timeout', '0', true)"),
            Statement("SELECT set_config('statement_timeout', $1, true)", [timeout]),
            Statement("SELECT pg_advisory_xact_lock(hashtextextended($1, 5090))", [schema]),
            Self.shortLockTimeout,
        ])
        let version = try await version()
        try await checkEncoding(isNew: version == 0)
        guard version <= SchemaSource.latestVersion else {
            try await checkNewer(version)
            return []
        }
        guard version == 0 || version >= SchemaSource.firstVersion else {
            throw DatabaseError(
                .refused,
                "The schema has version \(version), which is not supported and accepts invalid data: save what "
                    + "you need from it, drop it with DROP SCHEMA \(quoted) CASCADE, and migrate again.")
        }
        // Steps come with a revision, and need the same rights.
        guard version > 0 else {
            try await install(after: version)
            _ = try await transaction.run(SearchIndexes.forEmptyTables)
            return []
        }
        guard try await replacesFunctions() else { return [] }
        let blockers = try await lock(SchemaSource.alteredTables(after: version))
        guard blockers.isEmpty else { return blockers }
        _ = try await value(Self.noteExistingObjects, [schema])
        try await install(after: version)
        try await execute(SchemaSource.rights)
        return []
    }

    private static let shortLockTimeout = Statement(
        "SELECT set_config('lock_timeout', $1, true)", [ClientConfiguration.milliseconds(lockTimeout)])

    private static let noteExistingObjects = """
        SELECT set_config('reservations.existing', (
            ARRAY(SELECT p.oid FROM pg_proc p WHERE p.pronamespace = n.oid) || ARRAY(SELECT c.oid FROM pg_class c WHERE c.relnamespace = n.oid)
        )::text, true) FROM pg_namespace n WHERE n.nspname = $1
        """

    /// Locks tables exclusively, unless long transactions are using one: sales would queue behind our request. Returns those.
    ///
    /// It does all long waiting before it takes the first exclusive lock.
    private func lock(_ tables: [String]) async throws(DatabaseError) -> [Blocker] {
        guard !tables.isEmpty else { return [] }
        for table in tables {
            let lingering = try await Blocker.lingering(on: table, for: Self.lockTimeout, in: transaction)
            guard lingering.isEmpty else { return lingering }
        }
        let list = tables.joined(separator: ", ")
        // An autovacuum gives way only to a request that has waited for `deadlock_timeout`. Sales pass a request in this mode.
        let outlastsAutovacuum =
            "(extract(epoch FROM current_setting('deadlock_timeout')::interval) * 1000 + 2000)::int::text"
        _ = try await transaction.run([
            Statement("SELECT set_config('lock_timeout', \(outlastsAutovacuum), true)"),
            Statement("LOCK TABLE \(list) IN SHARE UPDATE EXCLUSIVE MODE", isPrepared: false), Self.shortLockTimeout,
            Statement("LOCK TABLE \(list) IN ACCESS EXCLUSIVE MODE", isPrepared: false),
        ])
        return []
    }

    private func install(after version: Int) async throws(DatabaseError) {
        try await execute(SchemaSource.triggerFunctions)
        for (step, next) in zip(SchemaSource.steps, SchemaSource.firstVersion...) where next > version {
            try await execute(step)
            try await execute("INSERT INTO schema_version VALUES (\(next), \(SchemaSource.usableFrom))")
        }
        for script in SchemaSource.functions { try await execute(script) }
        // A function, and no column: it needs no step, and no grant.
        try await execute(
            "CREATE OR REPLACE FUNCTION function_revision() RETURNS int LANGUAGE sql AS 'SELECT \(SchemaSource.revision)'"
        )
    }

    /// 0 for a schema without tables, which is made if need be.
    private func version() async throws(DatabaseError) -> Int {
        // Not `IF NOT EXISTS`, which asks for the right to create although nothing is to be created.
        if try await value("SELECT true FROM pg_namespace WHERE nspname = $1", [schema]) == nil {
            _ = try await value("CREATE SCHEMA \(quoted)")
        }
        let table = "SELECT true FROM pg_tables WHERE schemaname = $1 AND tablename = 'schema_version'"
        if try await value(table, [schema]) == nil {
            _ = try await value(
                "CREATE TABLE \(quoted).schema_version (version int PRIMARY KEY, usable_from int NOT NULL, "
                    + "at timestamptz NOT NULL DEFAULT now())")
        }
        return try await value("SELECT max(version) FROM \(quoted).schema_version").flatMap { Int($0) } ?? 0
    }

    /// Another encoding refuses names that it cannot spell, or stores bytes that it cannot read.
    private func checkEncoding(isNew: Bool) async throws(DatabaseError) {
        guard let encoding = try await value("SELECT current_setting('server_encoding')"), encoding != "UTF8" else {
            return
        }
        guard !isNew else {
            throw DatabaseError(
                .refused,
                "The database has the encoding \(encoding), but reservations need UTF8: create a database with "
                    + "CREATE DATABASE shop ENCODING 'UTF8' TEMPLATE template0.")
        }
        logger.warning(
            "The database is not in UTF8, so some names may be refused: move the schema to one that is",
            metadata: ["encoding": "\(encoding)"])
    }

    /// A newer program was here first.
    private func checkNewer(_ version: Int) async throws(DatabaseError) {
        let sql = "SELECT usable_from FROM \(quoted).schema_version WHERE version = \(version)"
        guard let usableFrom = try await value(sql).flatMap({ Int($0) }), usableFrom <= SchemaSource.latestVersion
        else {
            throw DatabaseError(
                .refused,
                "The schema has version \(version), but this program supports only up to \(SchemaSource.latestVersion): install a newer "
                    + "version of the program.")
        }
    }

    /// Whether the functions are older than ours, and this user may replace them.
    private func replacesFunctions() async throws(DatabaseError) -> Bool {
        // The first release had no revision.
        let hasRevision = try await ofFunction("function_revision", "true") != nil
        let revision = try await hasRevision ? value("SELECT function_revision()").flatMap { Int($0) } : nil
        guard revision ?? 0 < SchemaSource.revision else { return false }
        let isOwner = "pg_has_role(p.proowner, 'USAGE') AND has_schema_privilege(n.oid, 'CREATE')"
        if try await ofFunction("resolve", isOwner) != "f" { return true }
        // Programs migrate at each start, also as users who may only sell. They go on with what was released, and not with drafts.
        let refusesSecondPayment = "p.prosrc LIKE '%p_key IS NOT NULL AND outcome = ''repeated''%'"
        if !hasRevision, try await ofFunction("resolve", refusesSecondPayment) != "t" {
            throw DatabaseError(
                .refused,
                "The schema's functions accept a second payment, and this user may not replace them: migrate once as their owner."
            )
        }
        logger.warning("The schema's functions are older than this program's: migrate once as their owner")
        return false
    }

    /// `nil` when the schema has no such function.
    private func ofFunction(_ name: String, _ expression: String) async throws(DatabaseError) -> String? {
        try await value(
            "SELECT \(expression) FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace "
                + "WHERE n.nspname = $1 AND p.proname = $2", [schema, name])
    }

    private func execute(_ script: String) async throws(DatabaseError) {
        _ = try await transaction.run(SchemaSource.statements(of: script))
    }

    /// The first of the first row.
    private func value(_ sql: String, _ parameters: [String?] = []) async throws(DatabaseError) -> String? {
        try await transaction.run([Statement(sql, parameters, isPrepared: false)]).first?[0, 0]
    }
}
