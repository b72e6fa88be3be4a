/// What a run found, before anybody draws it.
struct Report: Sendable {
    var rows: [ResultRow] = []
    var machine: String
    var serverVersion: String
    var isQuick: Bool
    /// Workloads that could not be run to their end, and why.
    var failures: [String] = []

    static let quickWarning = "A quick run: it shows that everything works, not how fast it is."

    /// Adds what a workload found.
    mutating func add(_ outcome: Outcome, of workload: Workload, at roundTrip: RoundTrip? = nil) {
        for var row in outcome.rows {
            (row.workload, row.roundTrip) = (workload.name, roundTrip)
            (row.machine, row.serverVersion, row.isQuick) = (machine, serverVersion, isQuick)
            rows.append(row)
        }
    }

    /// Why this run has failed: nothing, when it has not.
    var problems: [String] {
        (rows.isEmpty && failures.isEmpty ? ["Nothing was measured."] : []) + failures
            // What another library gets wrong stands in the table, and is no fault of ours.
            + rows.filter { $0.errors > 0 && !$0.isPeer }.map {
                "\($0.workload), \($0.label): \($0.errors) error(s): \($0.firstError ?? "unknown")"
            }
    }

    /// One line for each row.
    func jsonLines() throws -> String {
        try rows.map { try $0.json() + "\n" }.joined()
    }

    /// What stands above the tables.
    var preface: [String] {
        ["Redis \(serverVersion); \(machine)."] + (isQuick ? [Self.quickWarning] : [])
            + (rows.contains { $0.roundTrip != nil } ? [Self.roundTrips] : [])
            + (rows.contains { $0.impl == "raw" } ? [Self.lockBaselines] : [])
            + (rows.contains { $0.isReservation && $0.ratioToRaw != nil } ? [Self.holdBaselines] : [])
    }

    private static let roundTrips = """
        The round trip is the median time of a PING to Redis, measured before the workload. It includes what a relay on \
        this machine has added.
        """

    private static let lockBaselines = """
        A pair is one lock, acquired and released. raw is a loop in C that sends the library's commands. plain is the same \
        loop with SET NX PX and a compare-and-delete script, and has no fencing token. Like the library, both wait for a \
        majority of the nodes after each acquire and each release.
        """

    private static let holdBaselines = """
        A hold is a reservation that is committed to disk. raw is the same transaction without the library: pgbench with \
        the store's own function call, or a loop in C with the store's statements for SQLite. plain is pgbench with the \
        statements of that function, one by one.
        """

    /// A table for each workload, and for each unit that it counts.
    var sections: [(title: String, results: ResultTable)] {
        var names: [String] = []
        for row in rows where !names.contains(row.workload) { names.append(row.workload) }
        return names.flatMap { name in
            let title = ([name] + Workload.selected([name]).map(\.title)).joined(separator: ": ")
            return ResultRow.Unit.allCases.compactMap { unit in
                let own = rows.filter { $0.workload == name && $0.unit == unit }
                return own.isEmpty ? nil : (unit == .refusal ? "\(name): refusals" : title, ResultTable(rows: own))
            }
        }
    }

    /// For a terminal.
    var text: String {
        let tables = sections.map { ([$0.title, $0.results.table.text] + $0.results.notes).joined(separator: "\n") }
        return ([preface.joined(separator: "\n")] + tables).joined(separator: "\n\n")
    }

    var markdown: String {
        let tables = sections.flatMap { title, results in
            ["## \(title)", results.table.markdown, results.notes.map { "- \($0)" }.joined(separator: "\n")]
        }
        return (preface + tables).filter { !$0.isEmpty }.joined(separator: "\n\n") + "\n"
    }
}
