/// Reads which version of the tables and functions a schema has, and checks whether this program can use it.
struct InstalledSchema {
    let transaction: Transaction
    let configuration: PostgreSQLReservationStore.Configuration

    private var schema: String { configuration.schema }
    private var quoted: String { ClientConfiguration.quoted(schema) }
    var tables: TableChecks { TableChecks(transaction: transaction, configuration: configuration) }

    /// Returns the schema's version: `nil` if `schema_version` is missing, and 0 if it is empty. Throws if this program
    /// can neither use nor upgrade the version.
    func version() async throws(DatabaseError) -> Int? {
        if let server = try await value("SELECT current_setting('server_version') WHERE \(SchemaProblem.isServerOld)") {
            throw DatabaseError(.refused, SchemaProblem.oldServer(version: server))
        }
        let isOurs = try await value(
            "SELECT bool_or(a.attname = 'usable_from') FROM pg_attribute a WHERE a.attrelid = to_regclass($1)",
            ["\(quoted).schema_version"])
        guard let isOurs else { return nil }
        // Other migration tools have tables of this name, too.
        guard isOurs == "t" else { throw DatabaseError(.refused, SchemaProblem.unrecordedTables) }
        try await tables.requireVisibleRows()
        let latest = try await transaction.run(
            "SELECT version, usable_from FROM \(quoted).schema_version ORDER BY version DESC LIMIT 1")
        guard let version = latest[0, 0].flatMap({ Int($0) }) else { return 0 }
        guard version >= SchemaSource.firstVersion else {
            throw DatabaseError(.refused, SchemaProblem.draft(version: "\(version)", schema: quoted))
        }
        guard latest[0, 1].flatMap({ Int($0) }) ?? .max <= SchemaSource.latestVersion else {
            throw DatabaseError(.refused, SchemaProblem.newer(version: "\(version)"))
        }
        return version
    }

    /// Returns the revision of the functions, or `nil` if the schema records none, as version 6 does.
    func revision() async throws(DatabaseError) -> Int? {
        guard try await ofFunction("function_revision", "true") != nil else { return nil }
        return try await value("SELECT function_revision()").flatMap { Int($0) }
    }

    /// Throws unless a migration would have nothing to do.
    func verify() async throws(DatabaseError) {
        let version = try await version()
        if version == 0 { throw DatabaseError(.refused, SchemaProblem.unrecordedTables) }
        let flaw: String
        if let version {
            if version >= SchemaSource.latestVersion, try await revision() ?? 0 >= SchemaSource.revision {
                try await tables.requireCurrentSequences()
                return try await warnOfPublicFunctions()
            }
            flaw = "is older than this program"
        } else {
            flaw = "has no tables of the store"
        }
        throw DatabaseError(
            .refused,
            "The schema \(quoted) \(flaw): as its owner, run the script of `migrationScript(schema:)` or "
                + "`reservation-service migrate --print`, or call `migrate()`.")
    }

    /// Restoring a dump without its privileges lets every role execute these functions.
    func warnOfPublicFunctions() async throws(DatabaseError) {
        let functions = try await value(
            "SELECT string_agg(format('%I.%I', n.nspname, p.proname), ', ' ORDER BY p.proname) "
                + "FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace WHERE n.nspname = $1 AND p.prosecdef "
                + "AND p.proname IN ('confirm_reservations', 'cancel_reservations', 'return_reservations') "
                + "AND has_function_privilege('public', p.oid, 'EXECUTE')", [schema])
        guard let functions else { return }
        configuration.logger.warning(
            "Every role that may use the schema can confirm, cancel or return reservations: revoke that right",
            metadata: ["statement": "REVOKE EXECUTE ON FUNCTION \(functions) FROM PUBLIC"])
    }

    /// Evaluates `expression` on the function's row in `pg_proc`. Returns `nil` if the schema has no such function.
    func ofFunction(_ name: String, _ expression: String) async throws(DatabaseError) -> String? {
        try await value(
            "SELECT \(expression) FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace "
                + "WHERE n.nspname = $1 AND p.proname = $2", [schema, name])
    }

    /// Returns the first column of the first row.
    func value(_ sql: String, _ parameters: [String?] = []) async throws(DatabaseError) -> String? {
        try await transaction.run([Statement(sql, parameters, isPrepared: false)]).first?[0, 0]
    }
}
