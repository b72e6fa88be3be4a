/// Finds rows that probably describe no item or no seat, such as a spreadsheet's totals.
struct RowDoubts {
    private static let totals: Set<Substring> = ["total", "totals", "subtotal", "합계", "총계", "소계", "총합계"]
    private static let placeholders: Set<String> = ["-", "–", "—", "n/a", "null", "none", "nan", "\\n"]

    private let sections: Set<String>
    /// Whether each cell that was examined is a total. Most seats repeat the section and the row of another.
    private var verdicts: [String: Bool] = [:]

    init(sections: Set<String>) {
        self.sections = sections
    }

    /// Returns the reasons for doubt, keyed by the column `item` or `seat`.
    mutating func find(in row: StockTable.Row, of table: StockTable) -> [StockColumn: String] {
        var doubts: [StockColumn: String] = [:]
        let item: String = table[row, .item]
        if table[row, .name].isEmpty, Self.isTotal(item) {
            doubts[.item] =
                CellFlaw(item, "looks like a row of totals: remove it, or give it a name if it is an item").sentence
        }
        doubts[.seat] = flawOfSeat(in: row, of: table)?.sentence
        return doubts
    }

    private mutating func flawOfSeat(in row: StockTable.Row, of table: StockTable) -> CellFlaw? {
        let seat: String = table[row, .seat]
        // Only a real seat has a position.
        guard !seat.isEmpty, table[row, .position].isEmpty else { return nil }
        if Self.placeholders.contains(seat.lowercased()) {
            return CellFlaw(seat, "is not a seat label: leave the cell empty")
        }
        // A section with lettered rows is real, whatever its name.
        let section: String = table[row, .row].contains(where: \.isLetter) ? "" : table[row, .section]
        if let total = [seat, table[row, .row], section].first(where: { isTotalOfSeats($0) }) {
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

    private mutating func isTotalOfSeats(_ cell: String) -> Bool {
        // Most labels have fewer letters than `sum`.
        guard cell.utf8.count(where: { $0 >= UInt8(ascii: "A") }) >= 3 else { return false }
        if let verdict = verdicts[cell] { return verdict }
        let verdict: Bool = Self.isTotal(cell, of: sections)
        verdicts[cell] = verdict
        return verdict
    }

    /// Also matches `Stalls total` and `Total seats`, but not `Total Lounge`.
    private static func isTotal(_ cell: String, of sections: Set<String>) -> Bool {
        let rest: String = cell.split(separator: " ").filter { !isTotal(String($0)) }.joined(separator: " ")
        return isTotal(cell) || rest.count + 2 < cell.count && (sections.contains(rest) || rest.lowercased() == "seats")
    }
}
