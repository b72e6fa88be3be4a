import Logging

/// Detects two problems that other tools can cause silently: hidden rows, and sequences that are behind their tables.
struct TableChecks {
    /// For each table under row security, and each command whose rows a policy filters silently: whether any policy admits
    /// this role, whether the policies certainly show all rows, and whether the table is known to have rows.
    private static let policies: String = """
        SELECT c.oid::regclass, bool_or(p.polpermissive),
            bool_or(p.polpermissive AND p.is_true) AND bool_and(p.polpermissive OR p.is_true),
            c.relname = 'schema_version' OR c.relname <> 'request' AND (c.reltuples > 0 OR pg_stat_get_live_tuples(c.oid) > 0)
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        CROSS JOIN (VALUES ('r', 'SELECT'), ('w', 'UPDATE'), ('d', 'DELETE')) AS command(code, name) LEFT JOIN LATERAL (
            SELECT x.polpermissive, pg_get_expr(x.polqual, c.oid) = 'true' AS is_true FROM pg_policy x
            WHERE x.polrelid = c.oid AND x.polcmd::text IN (command.code, '*') AND x.polqual IS NOT NULL
                AND EXISTS (SELECT FROM unnest(x.polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)
        ) p ON true
        WHERE n.nspname = $1 AND c.relname = ANY ($2::name[]) AND row_security_active(c.oid)
            AND has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, command.name)
            AND CASE command.code WHEN 'd' THEN c.relname = 'request'
                WHEN 'w' THEN c.relname IN ('bucket', 'reservation', 'request') ELSE true END
        GROUP BY c.oid, c.relname, c.reltuples, command.code ORDER BY c.relname
        """

    private static let sequences: String = """
        SELECT t.name, a.attname, s.name, has_sequence_privilege(s.name, 'SELECT')
        FROM pg_attribute a, LATERAL (SELECT format('%I.%s', current_schema(), a.attrelid::regclass) AS name) t,
            pg_get_serial_sequence(t.name, a.attname) AS s(name)
        WHERE a.attrelid IN (to_regclass('bucket'), to_regclass('ledger')) AND a.attidentity <> ''
            AND has_table_privilege(a.attrelid, 'SELECT')
        """

    let transaction: Transaction
    let configuration: PostgreSQLReservationStore.Configuration

    /// Throws if row-level security hides a table from this role, and warns of policies that may hide some rows.
    func requireVisibleRows() async throws(DatabaseError) {
        var hidden: Set<String> = []
        var doubtful: Set<String> = []
        for row in try await rows(Self.policies, [configuration.schema, Statement.array(SchemaSource.tables)])
        where row[2] != "t" {
            let showsRows: Bool = try await !rows("SELECT true FROM \(row[0]) LIMIT 1").isEmpty
            if row[1] != "t" || (row[3] == "t" && !showsRows) {
                hidden.insert(row[0])
            } else if doubtful.insert(row[0]).inserted {
                configuration.logger.warning(
                    "A table has row-level security: check that its policies show this role all rows",
                    metadata: ["table": "\(row[0])"])
            }
        }
        guard hidden.isEmpty else {
            throw DatabaseError(.refused, SchemaProblem.rowSecurity(on: hidden.sorted().joined(separator: ", ")))
        }
    }

    func requireCurrentSequences() async throws(DatabaseError) {
        if let problem = try await sequenceProblem() { throw DatabaseError(.refused, problem) }
    }

    /// Describes the sequences that would issue a number again, or one below those that the feed has passed.
    func sequenceProblem() async throws(DatabaseError) -> String? {
        let all: [[String]] = try await rows(Self.sequences)
        if all.contains(where: { $0[3] != "t" }) {
            let names: String = all.map { $0[2] }.joined(separator: ", ")
            configuration.logger.warning(
                "This role cannot check that the sequences are ahead of their tables: grant it SELECT on them",
                metadata: ["statement": "GRANT SELECT ON SEQUENCE \(names) TO your_role"])
        }
        var remedies: [String] = []
        for row in all where row[3] == "t" {
            let table = row[0]
            let column = row[1]
            let sequence = row[2]
            // The table comes first, because a sale in between can then only put the sequence further ahead.
            let greatest: String? = try await rows("SELECT coalesce(max(\(column)), 0) FROM \(table)").first?.first
            let behind: [[String]] = try await rows(
                "SELECT quote_literal($2::text) FROM \(sequence) WHERE last_value + is_called::int <= $1",
                [greatest, sequence])
            remedies += behind.map { "SELECT setval(\($0[0]), max(\(column))) FROM \(table);" }
        }
        guard !remedies.isEmpty else { return nil }
        return
            "A sequence is behind its table, as after logical replication, so sales would fail and the feed would skip "
            + "events. Stop all processes, and run this as the owner: \(remedies.joined(separator: " "))"
    }

    /// NULL becomes an empty text.
    private func rows(_ sql: String, _ parameters: [String?] = []) async throws(DatabaseError) -> [[String]] {
        let results: [Rows] = try await transaction.run([Statement(sql, parameters, isPrepared: false)])
        return results.first?.map { $0.map { $0 ?? "" } } ?? []
    }
}
