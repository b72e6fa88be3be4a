import CRedisLocksFiles

/// The SQL of the schema: steps for tables, which are frozen, and functions, which are replaced.
package enum SchemaSource {
    /// Add new steps at the end, and never change an existing one. The first step creates ``firstVersion``.
    package static let steps = [
        redis_locks_postgresql_schema_6, redis_locks_postgresql_schema_7, redis_locks_postgresql_schema_8,
        redis_locks_postgresql_schema_9, redis_locks_postgresql_schema_10, redis_locks_postgresql_schema_11,
        redis_locks_postgresql_schema_12,
    ].map(text)

    /// The tables that the steps after this version lock against all other use, in the order in which a claim locks them.
    static func alteredTables(after version: Int) -> [String] {
        switch version {
        case ..<7: ["reservation"]
        case 7: ["reservation_item", "reservation"]
        default: []
        }
    }

    /// The oldest schema version that can be upgraded.
    static let firstVersion = 6

    /// The oldest version whose programs can use the latest schema. Keep it as long as new steps only add what older
    /// programs can ignore: then both can use one schema while a fleet is upgraded or rolled back.
    static let usableFrom = 6

    static var latestVersion: Int { firstVersion + steps.count - 1 }

    /// Raise the revision with every new step and every change to a function's code. Released versions keep calling
    /// the functions, so use a new name if the parameters or results change. Do not drop an unused function at once,
    /// because a call that is running during the migration may still need it.
    package static let revision = 18

    /// Each version's first revision, which tells the version of a schema without rows. Add one with each step.
    static let firstRevisions: KeyValuePairs<Int, Int> = [7: 3, 8: 6, 9: 9, 10: 12, 11: 13, 12: 18]

    static let tables: [String] = ["schema_version"] + names(after: #/CREATE TABLE (\w+)/#, upTo: latestVersion)

    /// The names of what the steps create.
    static func objects(upTo version: Int) -> [String] {
        names(after: #/(?:CREATE TABLE|CREATE VIEW|INDEX|TRIGGER|CONSTRAINT|ADD COLUMN) (\w+)/#, upTo: version)
            + names(after: #/CREATE TABLE (\w+)/#, upTo: version).map { "\($0)_pkey" }
            + ["ledger_reservation_id_fkey", "reservation_line_reservation_id_fkey"]
    }

    private static func names(after pattern: Regex<(Substring, Substring)>, upTo version: Int) -> [String] {
        steps.prefix(version - firstVersion + 1).flatMap { $0.matches(of: pattern).map { String($0.1) } }
    }

    /// These functions are installed before the steps, which refer to them.
    package static let triggerFunctions = text(redis_locks_postgresql_triggers)

    /// These functions are installed after the steps, because they need the tables.
    package static let functions = [
        redis_locks_postgresql_answers, redis_locks_postgresql_hold, redis_locks_postgresql_admit,
        redis_locks_postgresql_claim, redis_locks_postgresql_resolve, redis_locks_postgresql_resolve_batch,
        redis_locks_postgresql_audit, redis_locks_postgresql_queue, redis_locks_postgresql_decide,
        redis_locks_postgresql_inventory, redis_locks_postgresql_orders, redis_locks_postgresql_erase,
        redis_locks_postgresql_seats, redis_locks_postgresql_row_locks, redis_locks_postgresql_interface,
        redis_locks_postgresql_payments, redis_locks_postgresql_lock_last, redis_locks_postgresql_edit,
    ].map(text)

    /// What a migration runs, in this order. A part with a version is for schemas below that version, and the others are for all.
    static var parts: [(version: Int?, statements: [Statement])] {
        // The revision is stored as a function, because a column would need a step and a grant.
        let marker = "CREATE OR REPLACE FUNCTION function_revision() RETURNS int LANGUAGE sql AS 'SELECT \(revision)'"
        var parts: [(version: Int?, scripts: [String])] = [(nil, [noteExistingObjects, triggerFunctions])]
        for (version, step) in zip(firstVersion..., steps) {
            parts.append((version, [step, "INSERT INTO schema_version VALUES (\(version), \(usableFrom))"]))
        }
        parts.append((nil, functions + [marker, text(redis_locks_postgresql_rights)]))
        return parts.map { ($0.version, $0.scripts.flatMap(statements)) }
    }

    static let versionColumns: String =
        "(version int PRIMARY KEY, usable_from int NOT NULL, at timestamptz NOT NULL DEFAULT now())"

    /// Records the objects that exist before the migration, so that `rights.sql` can identify the new ones.
    private static let noteExistingObjects: String = """
        SELECT set_config('reservations.existing', (
            ARRAY(SELECT p.oid FROM pg_proc p WHERE p.pronamespace = n.oid) || ARRAY(SELECT c.oid FROM pg_class c WHERE c.relnamespace = n.oid)
        )::text, true) FROM pg_namespace n WHERE n.nspname = current_schema()
        """

    private static func text(_ file: UnsafePointer<UInt8>) -> String { String(cString: file) }

    /// A statement ends with a semicolon before an empty line, or with the text. Names are found by the `search_path`.
    package static func statements(of script: String) -> [Statement] {
        var statements: [[Substring]] = [[]]
        for line in script.split(omittingEmptySubsequences: false, whereSeparator: { $0 == "\n" || $0 == "\r\n" }) {
            if !line.allSatisfy(\.isWhitespace) {
                statements[statements.count - 1].append(line)
            } else if statements.last?.last(where: { !$0.hasPrefix("--") })?.hasSuffix(";") == true {
                statements.append([])
            }
        }
        return statements.filter { !$0.allSatisfy { $0.hasPrefix("--") } }
            .map { Statement($0.joined(separator: "\n"), isPrepared: false) }
    }
}
