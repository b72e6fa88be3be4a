/// Finds rows that probably describe no item or no seat, such as a spreadsheet's totals.
enum RowDoubts {
    private static let totals: Set<Substring> = ["total", "totals", "subtotal", "합계", "총계", "소계", "총합계"]
    private static let placeholders: Set<String> = ["-", "–", "—", "n/a", "null", "none", "nan", "\\n"]

    /// Returns the reasons for doubt, keyed by the column `item` or `seat`.
    static func find(in row: StockTable.Row, of table: StockTable, sections: Set<String>) -> [StockColumn: String] {
        var doubts: [StockColumn: String] = [:]
        let item: String = table[row, .item]
        if table[row, .name].isEmpty, isTotal(item) {
            doubts[.item] =
                CellFlaw(item, "looks like a row of totals: remove it, or give it a name if it is an item").sentence
        }
        doubts[.seat] = flawOfSeat(in: row, of: table, sections: sections)?.sentence
        return doubts
    }

    private static func flawOfSeat(in row: StockTable.Row, of table: StockTable, sections: Set<String>) -> CellFlaw? {
        let seat: String = table[row, .seat]
        // Only a real seat has a position.
        guard !seat.isEmpty, table[row, .position].isEmpty else { return nil }
        if placeholders.contains(seat.lowercased()) {
            return CellFlaw(seat, "is not a seat label: leave the cell empty")
        }
        // A section with lettered rows is real, whatever its name.
        let section: String = table[row, .row].contains(where: \.isLetter) ? "" : table[row, .section]
        if let total = [seat, table[row, .row], section].first(where: { isTotal($0, of: sections) }) {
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

    /// Also matches `Stalls total` and `Total seats`, but not `Total Lounge`.
    private static func isTotal(_ cell: String, of sections: Set<String>) -> Bool {
        let rest: String = cell.split(separator: " ").filter { !isTotal(String($0)) }.joined(separator: " ")
        return isTotal(cell) || rest.count + 2 < cell.count && (sections.contains(rest) || rest.lowercased() == "seats")
    }
}
