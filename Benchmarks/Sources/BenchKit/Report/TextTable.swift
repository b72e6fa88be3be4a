/// Columns of text, the first ones to the left, figures to the right.
package struct TextTable {
    private var rows: [[String]] = []

    /// All of it, the header first.
    var cells: [[String]] { rows }
    let leftColumns: Int

    package init(_ header: [String], leftColumns: Int = 2) {
        rows = [header]
        self.leftColumns = leftColumns
    }

    package mutating func add(_ row: [String]) { rows.append(row) }

    mutating func rename(_ column: String, to title: String) {
        rows[0] = rows[0].map { $0 == column ? title : $0 }
    }

    /// Only the columns in which some row has something.
    var withoutEmptyColumns: TextTable {
        let kept = (rows.first ?? []).indices.filter { column in
            column < leftColumns || rows.dropFirst().contains { !$0[column].isEmpty }
        }
        var table = self
        table.rows = rows.map { row in kept.map { row[$0] } }
        return table
    }

    package var text: String {
        let widths = (rows.first ?? []).indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            row.enumerated().map { column, cell in
                let padding = String(repeating: " ", count: widths[column] - cell.count)
                return column < leftColumns ? cell + padding : padding + cell
            }.joined(separator: "  ").trimmingEnd()
        }.joined(separator: "\n")
    }

    var markdown: String {
        guard let header = rows.first else { return "" }
        let rule = header.indices.map { $0 < leftColumns ? "---" : "---:" }
        return ([header, rule] + rows.dropFirst()).map { "| " + $0.joined(separator: " | ") + " |" }
            .joined(separator: "\n")
    }
}

extension String {
    fileprivate func trimmingEnd() -> String {
        var copy = self
        while copy.last == " " { copy.removeLast() }
        return copy
    }
}

/// All rows of a run, for people.
struct ResultTable {
    var rows: [ResultRow]

    private static let header = [
        "workload", "implementation", "nodes", "pairs/s", "p50 us", "p99 us", "p99.9 us", "to raw", "(min-max)",
        "to majority", "to plain",
        "target", "cmds/op", "client us/op", "server cpu us/op", "server us/op", "acquire us", "release us",
        "connection us",
        "lock wait us", "fairness", "errors",
    ]

    var table: TextTable {
        var table = TextTable(Self.header)
        table.rename("pairs/s", to: title)
        for row in rows {
            table.add([
                row.workload, row.impl, row.isReservation ? "" : "\(row.nodes)", row.opsPerSecond?.median.short ?? "",
                row.p50?.short ?? "",
                percentile(row.p99, of: row), percentile(row.p999, of: row), row.ratioToRaw?.median.formatted(2) ?? "",
                range(row.ratioToRaw),
                row.ratioToMajority?.median.formatted(2) ?? "",
                row.ratioToPlain?.median.formatted(2) ?? "", target(row), row.commandsPerOp?.formatted(2) ?? "",
                row.clientMicrosecondsPerOp?.formatted(1) ?? "",
                row.serverProcessorMicrosecondsPerOp?.formatted(1) ?? "",
                row.serverMicrosecondsPerOp?.formatted(1) ?? "",
                row.halves?.acquire.formatted(1) ?? "", row.halves?.release.formatted(1) ?? "",
                row.database?.microseconds.short ?? "", row.database?.waiting.short ?? "",
                row.fairness?.formatted(2) ?? "", "\(row.errors)",
            ])
        }
        return table.withoutEmptyColumns
    }

    /// A dash: measured, but too seldom.
    private func percentile(_ figure: Double?, of row: ResultRow) -> String {
        figure?.short ?? (row.p50 == nil ? "" : "-")
    }

    private var title: String {
        let units = ResultRow.Unit.allCases.filter { unit in rows.contains { $0.unit == unit } }
        return units.map { "\($0)s" }.joined(separator: " or ") + "/s"
    }

    private func range(_ spread: Spread?) -> String {
        spread.map { "\($0.min.formatted(2))-\($0.max.formatted(2))" } ?? ""
    }

    private func target(_ row: ResultRow) -> String {
        row.targets.map { target in
            let name = target.of == "ratio_to_raw" ? "" : Figure.title(target.of) + " "
            return name + target.text + (target.isMet(by: row).map { $0 ? " met" : " missed" } ?? "")
        }.joined(separator: "; ")
    }
}
