/// Finds seats that would go on sale although an ignored column, such as `status` or `qty`, says that they are not free.
struct UnavailableSeats {
    private static let yes: Set<String> = ["yes", "y", "true", "t", "x"]
    private static let no: Set<String> = ["no", "n", "false", "f"]
    private static let free: Set<String> = [
        "free", "available", "open", "vacant", "unsold", "not sold", "active", "ok", "on sale", "for sale", "판매가능",
    ]
    private static let taken: [String] = [
        "sold", "booked", "reserved", "held", "hold", "on hold", "taken", "occupied", "blocked", "killed", "paid",
        "unavailable", "not available", "not for sale", "판매완료", "판매됨", "예매완료", "예약됨", "매진",
    ]

    let table: StockTable

    /// Returns the warnings.
    func check(refusal: inout ImportRefusal) -> [String] {
        let header: StockHeader = table.header
        guard header.has(.seat), header.has(.capacity) || header.lacks(.capacity) else { return [] }
        var warnings: [String] = []
        for (position, title) in header.unread {
            let isCount: Bool = title.names(.capacity)
            guard isCount || title.namesUnavailability || title.namesAvailability else { continue }
            let rows: [StockTable.Row] = table.rows
                .filter { !table[$0, .seat].isEmpty && Self.number(in: table[$0, .capacity]) != 0 }
            let meanings: [String: Bool] = Set(rows.map { $0[position] }).reduce(into: [:]) { meanings, cell in
                meanings[cell] = Self.isFree(CellText.folded(cell), below: title)
            }
            let states: [(row: StockTable.Row, isFree: Bool?)] = rows.map { ($0, meanings[$0[position]]) }
            guard
                let (row, isFree) = states.first(where: { $0.isFree == false })
                    ?? states.first(where: { $0.isFree == nil })
            else { continue }
            let isMappable: Bool = isCount && CellText.isDigits(row[position])
            let remedy: String =
                isMappable
                ? "pass \(StockHeader.option(.capacity, title.text)) if it is 1 for each seat that is for sale"
                : "if a seat is not for sale, give it a 0 in the column capacity"
            let sentence: String =
                "the column \(CellText.quoted(title.text)) says \(CellText.quoted(row[position])), but the import does "
                + "not read it, and puts the seat on sale: \(remedy)"
            if isFree == nil || (title.isAmbiguous && states.allSatisfy { $0.isFree == false }) {
                warnings.append("Warning: in row \(row.number), \(sentence).")
            } else if header.has(.capacity) {
                refusal.addGuess(row: row.number, nil, sentence)
            } else if !refusal.takesRowsAsWritten {
                refusal.add(row: row.number, "\(sentence), or pass \(StockHeader.option(.capacity, "")) to ignore it")
            }
        }
        return warnings
    }

    /// `nil` if the cell does not tell.
    private static func isFree(_ cell: String, below title: Title) -> Bool? {
        if cell.isEmpty || free.contains(cell) { return true }
        if taken.contains(where: { cell.hasPrefix($0) }) { return false }
        let count: Double? = number(in: cell)
        // In a column `status`, 0 or F may be the code for a free seat.
        if title.namesCode, count != nil || cell.count == 1 { return nil }
        if yes.contains(cell) || count == 1 { return !title.namesUnavailability }
        if no.contains(cell) || count ?? 1 <= 0 { return title.namesUnavailability }
        return nil
    }

    private static func number(in cell: String) -> Double? { Double(cell) ?? Double(cell.replacing(",", with: ".")) }
}
