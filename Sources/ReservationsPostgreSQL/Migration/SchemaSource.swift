/// The SQL of the schema: steps for tables, which are frozen, and functions, which are replaced.
package enum SchemaSource {
    /// A new step is added at the end; one that has landed is never changed. The first makes ``firstVersion``.
    package static let steps = [
        PackageResources.schema_6_sql, PackageResources.schema_7_sql, PackageResources.schema_8_sql,
    ].map(text)

    /// The tables that the steps after this version lock against all other use, in the order in which a claim locks them.
    static func alteredTables(after version: Int) -> [String] {
        version < 7 ? ["reservation"] : version < 8 ? ["reservation_item", "reservation"] : []
    }

    /// Those before it were drafts that no release had: they are not brought up to date.
    static let firstVersion = 6

    /// The oldest version whose programs can use the latest schema. Keep it as long as new steps only add what older
    /// programs can ignore: then both can use one schema while a fleet is upgraded or rolled back.
    static let usableFrom = 6

    static var latestVersion: Int { firstVersion + steps.count - 1 }

    /// Raise it with every step, and every change of a function. Older programs go on calling them: one with other parameters or answers gets a new name.
    /// A function that is no longer needed is not dropped at once: a call that is under way during the migration may still use it.
    package static let revision = 7

    /// Needed by the steps.
    package static let triggerFunctions = text(PackageResources.triggers_sql)

    /// These need the tables.
    package static let functions = [
        PackageResources.answers_sql, PackageResources.hold_sql, PackageResources.admit_sql, PackageResources.claim_sql,
        PackageResources.resolve_sql, PackageResources.resolve_batch_sql,
        PackageResources.audit_sql, PackageResources.queue_sql, PackageResources.decide_sql,
        PackageResources.inventory_sql, PackageResources.orders_sql, PackageResources.erase_sql,
        PackageResources.seats_sql,
    ].map(text)

    /// Runs after an upgrade.
    static let rights = text(PackageResources.rights_sql)

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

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
