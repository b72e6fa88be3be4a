/// The results of a run, independent of their presentation.
struct Report: Sendable {
    var rows: [ResultRow] = []
    var machine: String
    var serverVersion: String
    var isQuick: Bool
    /// The command line that repeats the run.
    var command = ""
    var commit = ""
    /// The workloads that did not finish, each with its error.
    var failures: [String] = []

    static let quickWarning = "A quick run: it shows that everything works, not how fast it is."

    /// Adds the results of a workload.
    mutating func add(_ outcome: Outcome, of workload: Workload, at roundTrip: RoundTrip? = nil) {
        for var row in outcome.rows {
            (row.workload, row.roundTrip) = (workload.name, roundTrip)
            (row.machine, row.serverVersion, row.isQuick) = (machine, serverVersion, isQuick)
            (row.command, row.commit) = (command, commit)
            rows.append(row)
        }
    }

    /// The reasons why this run has failed. Empty if it succeeded.
    var problems: [String] {
        (rows.isEmpty && failures.isEmpty ? ["Nothing was measured."] : []) + failures
            // Errors of another library appear in the table, but do not fail the run.
            + rows.filter { $0.errors > 0 && !$0.isPeer }.map {
                "\($0.workload), \($0.label): \($0.errors) error(s): \($0.firstError ?? "unknown")"
            }
    }

    /// One line for each row.
    func jsonLines() throws -> String {
        try rows.map { try $0.json() + "\n" }.joined()
    }

    /// The text above the tables, which says where the figures come from and explains the terms.
    var preface: [String] {
        let explanations = [
            (isQuick, Self.quickWarning), (rows.contains { $0.roundTrip != nil }, Self.roundTrips),
            (rows.contains { $0.impl == "raw" }, Self.lockBaselines),
            (rows.contains { $0.extra["least_share"] != nil }, Self.contention),
            (rows.contains { $0.workload.hasPrefix(FairnessWorkload.name) }, Self.fairness),
            (rows.contains { $0.extra["script_us_per_hold"] != nil }, Self.waitingTasks),
            (rows.contains { $0.isReservation && $0.ratioToRaw != nil }, Self.holdBaselines),
            (ResultTable(rows: rows).isSale, Self.sale),
        ]
        return ["Command: `\(command)`", "Commit: \(commit)", "Machine: \(machine); Redis \(serverVersion)"]
            + explanations.filter(\.0).map(\.1)
    }

    private static let contention = """
        The poorest process' share is its number of holds divided by the mean: 1 is fair. The longest wait is that of all \
        rounds. Nobody asks again when a round is over, so a wait as long as a round means that a process starved.
        """

    private static let fairness = """
        In fairness, processes hold one name, for 2 ms unless a row says otherwise, and half of them are 1 ms further away. \
        A process here is a client with its own thread and connections. At most eight programs run them, and start anew \
        for each round. Scripts and the servers' time are summed over the nodes. A queue round is the mean \
        time of as many holds as there are processes.
        """

    private static let waitingTasks =
        "The waiters of the last rows are tasks of one process; script time is from INFO commandstats."

    private static let sale = """
        In a flash sale, a decision is a unit, or the answer that it is sold out. Buyers who are turned \
        away have given up on a busy service. Dropped ones never asked, because too many were waiting when they came. \
        Both count in the percentiles, as buyers who never get a decision.
        """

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
        rows.map(\.workload).distinct.flatMap { name in
            let title = ([name] + Workload.selected([name]).map(\.title)).joined(separator: ": ")
            return ResultRow.Unit.allCases.compactMap { unit in
                let own = rows.filter { $0.workload == name && $0.unit == unit }
                return own.isEmpty ? nil : (unit == .refusal ? "\(name): refusals" : title, ResultTable(rows: own))
            }
        }
    }

    /// The report for a terminal.
    var text: String {
        let tables = sections.map {
            ([$0.title, $0.results.tables.map(\.text).joined(separator: "\n\n")] + $0.results.notes).joined(
                separator: "\n")
        }
        return ([preface.joined(separator: "\n")] + tables).joined(separator: "\n\n")
    }

    var markdown: String {
        let tables = sections.flatMap { title, results in
            ["## \(title)"] + results.tables.map(\.markdown) + [results.notes.map { "- \($0)" }.joined(separator: "\n")]
        }
        return (preface + tables).filter { !$0.isEmpty }.joined(separator: "\n\n") + "\n"
    }
}
