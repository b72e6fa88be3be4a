/// Finds sections and rows that are named only in their first row, which is how a spreadsheet saves merged cells.
enum MergedCells {
    static func check(_ table: StockTable, refusal: inout ImportRefusal) {
        guard table.header.has(.section) || table.header.has(.row) else { return }
        let seats = table.rows.filter { !table[$0, .seat].isEmpty }
        let items = Dictionary(grouping: seats) { table[$0, .item] }.values.sorted { $0[0].number < $1[0].number }
        for rows in items {
            for column in [StockColumn.section, .row] {
                guard let row = firstMerged(column, among: rows, in: table) else { continue }
                refusal.add(
                    row: row.number, column,
                    "the cell is empty, and the \(column) above it is named only in its first row, which is how merged cells are "
                        + "saved: unmerge them, and name the \(column) of every seat")
            }
        }
    }

    private static func firstMerged(_ column: StockColumn, among rows: [StockTable.Row], in table: StockTable)
        -> StockTable.Row?
    {
        guard !table[rows[0], column].isEmpty else { return nil }
        return rows.indices.dropFirst().first { index in
            let name = table[rows[index - 1], column]
            let isNamedOnce = !name.isEmpty && (index == 1 || table[rows[index - 2], column] != name)
            // An export has the stored labels, and another section may have no rows.
            return isNamedOnce && table[rows[index], column].isEmpty && table[rows[index], .seatID].isEmpty
                && ["", table[rows[index - 1], .section]].contains(table[rows[index], .section])
        }.map { rows[$0] }
    }
}
