/// A table whose first columns are left-aligned, and whose figures are right-aligned.
package struct TextTable {
    private var rows: [[String]] = []

    /// All rows, starting with the header.
    var cells: [[String]] { rows }
    let leftColumns: Int

    package init(_ header: [String], leftColumns: Int = 2) {
        rows = [header]
        self.leftColumns = leftColumns
    }

    package mutating func add(_ row: [String]) { rows.append(row) }

    /// The table without the figure columns that are empty in all rows.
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
