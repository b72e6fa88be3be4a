/// What a run found, before anybody draws it.
struct Report: Sendable {
    var rows: [ResultRow]
    var curves: [Curve]
    var machine: String
    var serverVersion: String
    var isQuick: Bool
    /// Workloads that could not be run to their end, and why.
    var failures: [String] = []

    static let quickWarning = "A quick run: it shows that everything works, not how fast it is."

    /// Adds what a workload found.
    mutating func add(_ outcome: Outcome) {
        for var row in outcome.rows {
            (row.machine, row.serverVersion, row.isQuick) = (machine, serverVersion, isQuick)
            // So little says nothing about a target, neither way.
            if isQuick { row.targets = [] }
            rows.append(row)
        }
        curves += outcome.curves
    }

    /// Why this run has failed: nothing, when it has not.
    var problems: [String] {
        (rows.isEmpty && failures.isEmpty ? ["Nothing was measured."] : []) + failures
            // What another library gets wrong stands in the table, and is no fault of ours.
            + rows.filter { $0.errors > 0 && !$0.isPeer }.map {
                "\($0.workload), \($0.impl): \($0.errors) error(s): \($0.firstError ?? "unknown")"
            }
    }

    /// One line for each row. The points of the curves are rows, too.
    func jsonLines() throws -> String {
        try rows.map { try $0.json() + "\n" }.joined()
    }

    /// The table, what only some rows have, and the curves as tables.
    var markdown: String {
        var parts = ["Redis \(serverVersion); \(machine)."]
        if isQuick { parts.append(Self.quickWarning) }
        if !rows.isEmpty { parts.append(ResultTable(rows: rows).table.markdown) }
        let extras = rows.filter { !$0.extra.isEmpty }.map {
            "- \($0.workload), \($0.impl): \(Figure.text(of: $0))"
        }
        if !extras.isEmpty { parts.append(extras.joined(separator: "\n")) }
        for chart in charts { parts.append("\(chart.title)\n\n" + Self.table(of: chart.curves).markdown) }
        return parts.joined(separator: "\n\n") + "\n"
    }

    /// The curves of each chart, in the order in which they came.
    var charts: [(title: String, curves: [Curve])] {
        var titles: [String] = []
        for curve in curves where !titles.contains(curve.chart) { titles.append(curve.chart) }
        return titles.map { title in (title, curves.filter { $0.chart == title }) }
    }

    static func table(of curves: [Curve]) -> TextTable {
        var table = TextTable([curves.first?.xTitle ?? ""] + curves.map(\.name), leftColumns: 0)
        let positions = Set(curves.flatMap { $0.points.map(\.x) }).sorted()
        for x in positions {
            table.add([x.formatted(0)] + curves.map { curve in curve.points.first { $0.x == x }?.y.short ?? "" })
        }
        return table
    }
}
