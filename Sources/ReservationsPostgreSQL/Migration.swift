import Logging

/// Brings a schema's tables and functions up to date, in one transaction.
struct Migration {
    /// How long to wait for another process that migrates, how long a step may take, and for how long it is tried.
    static let patience: Duration = .seconds(300)
    /// While a step waits for a table, every claim waits behind it.
    private static let lockTimeout: Duration = .milliseconds(250)

    private let transaction: Transaction
    private let schema: String
    private let logger: Logger
    private var quoted: String { ClientConfiguration.quoted(schema) }

    /// Lets go and tries again while others have a table that it needs.
    static func run(by client: PostgreSQLClient, schema: String, logger: Logger) async throws(DatabaseError) {
        let end = ContinuousClock.now + patience
        while true {
            do throws(DatabaseError) {
                return try await client.withTransaction(timeout: patience) {
                    (transaction) async throws(DatabaseError) in
                    try await Migration(transaction: transaction, schema: schema, logger: logger).run()
                }
            } catch {
                guard error.sqlState == "55P03", .now < end else { throw error }
                // A cancelled task is refused by the next transaction.
                try? await Task.sleep(for: lockTimeout * Double.random(in: 2...4))
            }
        }
    }

    private func run() async throws(DatabaseError) {
        // One lock for each schema until the commit: other processes that migrate wait, and find nothing to do. That may take long,
        // and holds up nobody else.
        _ = try await transaction.run([
            Statement("SELECT set_config('lock_timeout', '0', true)"),
            Statement(
                "SELECT set_config('statement_timeout', $1, true)", [ClientConfiguration.milliseconds(Self.patience)]),
            Statement("SELECT pg_advisory_xact_lock(hashtextextended($1, 5090))", [schema]),
            Statement(
                "SELECT set_config('lock_timeout', $1, true)", [ClientConfiguration.milliseconds(Self.lockTimeout)]),
        ])
        let version = try await version()
        try await checkEncoding(isNew: version == 0)
        guard version <= SchemaSource.latestVersion else { return try await checkNewer(version) }
        guard version == 0 || version >= SchemaSource.firstVersion else {
            throw DatabaseError(
                .refused,
                "The schema has version \(version), which is not supported and accepts invalid data: save what "
                    + "you need of it, drop it with DROP SCHEMA \(quoted) CASCADE, and migrate again.")
        }
        // Steps come with a revision, and need the same rights.
        guard try await version == 0 ? true : replacesFunctions() else { return }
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
                "The database has the encoding \(encoding), and reservations need UTF8: make one by "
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
                "The schema has version \(version), and this program knows \(SchemaSource.latestVersion): install a newer "
                    + "version of it.")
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
