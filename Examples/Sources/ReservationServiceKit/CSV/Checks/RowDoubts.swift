/// Finds rows that probably describe no item or no seat, such as a spreadsheet's totals.
enum RowDoubts {
    private static let totals: Set<Substring> = ["total", "totals", "subtotal", "합계", "총계", "소계", "총합계"]
    private static let placeholders: Set<String> = ["-", "–", "—", "n/a", "null", "none", "nan", "\\n"]

    /// Returns the reasons, under the column `item` or `seat`.
    static func find(in row: StockTable.Row, of table: StockTable) -> [StockColumn: String] {
        var doubts: [StockColumn: String] = [:]
        let item: String = table[row, .item]
        if table[row, .name].isEmpty, isTotal(item) {
            doubts[.item] =
                CellFlaw(item, "looks like a row of totals: remove it, or give it a name if it is an item").sentence
        }
        doubts[.seat] = flawOfSeat(in: row, of: table)?.sentence
        return doubts
    }

    private static func flawOfSeat(in row: StockTable.Row, of table: StockTable) -> CellFlaw? {
        let seat: String = table[row, .seat]
        // Only a real seat has a position.
        guard !seat.isEmpty, table[row, .position].isEmpty else { return nil }
        if placeholders.contains(seat.lowercased()) {
            return CellFlaw(seat, "is not a seat label: leave the cell empty")
        }
        var places: [String] = [seat, table[row, .row]]
        // A section with rows may have the word in its name.
        if table[row, .row].isEmpty || isTotal(table[row, .section]) { places.append(table[row, .section]) }
        if let total = places.first(where: namesTotal) {
            return CellFlaw(total, "looks like a row of totals: remove it")
        }
        let unitsPosition: Int = table.header.positions[.capacity] ?? table.header.positions[.onHand] ?? 0
        guard CellText.isDigits(seat), unitsPosition >= row.cells.count else { return nil }
        return CellFlaw(
            seat,
            "may be a capacity in the wrong column, because the row has fewer cells than the header: add the missing cells"
        )
    }

    private static func isTotal(_ cell: String) -> Bool {
        let text: Substring = cell.lowercased().prefix { $0 != ":" }
        return totals.contains(text) || text == "sum" || text == "grand total"
    }

    /// Also `Stalls total` and `Total seats`.
    private static func namesTotal(_ cell: String) -> Bool {
        guard cell.utf8.count > 2 else { return false }
        return cell.lowercased().split { !$0.isLetter }.contains(where: totals.contains) || isTotal(cell)
    }
}
