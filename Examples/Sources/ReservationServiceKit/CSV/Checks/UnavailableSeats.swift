/// Finds seats that would go on sale although an ignored column, such as `status` or `qty`, says that they are not free.
struct UnavailableSeats {
    static let yes: Set<String> = ["yes", "y", "true", "t", "x"]
    static let no: Set<String> = ["no", "n", "false", "f"]
    private static let free: Set<String> = [
        "free", "available", "open", "vacant", "unsold", "not sold", "active", "ok", "on sale", "for sale", "판매가능",
    ]
    private static let taken: [String] = [
        "sold", "booked", "reserved", "held", "hold", "on hold", "taken", "occupied", "blocked", "killed", "paid",
        "unavailable", "not available", "not for sale", "판매완료", "판매됨", "예매완료", "예약됨", "매진",
    ]

    /// A seat that is marked as taken is accepted if the store has a hold on it, unless the file calls it sold
    /// (`isSale`).
    typealias Cause = (sentence: String, isSale: Bool)
    /// The rows that mark their seat as taken.
    private(set) var causes: [Int: Cause] = [:]
    private(set) var warnings: [String] = []

    init(_ table: StockTable) {
        let header: StockHeader = table.header
        guard header.has(.seat), header.has(.capacity) || header.lacks(.capacity) else { return }
        lazy var rows = table.rows.filter { !table[$0, .seat].isEmpty && Self.number(in: table[$0, .capacity]) != 0 }
        for (position, title) in header.unread where !header.isExport || CellText.folded(title.text) != "sold" {
            guard title.names(.capacity) || title.namesUnavailability || title.namesAvailability else { continue }
            var remedy: String = "if a seat is not for sale, give it a 0 in the column capacity"
            if title.names(.capacity) { remedy = "pass \(StockHeader.option(.capacity, title.text)) if it has 1 or 0" }
            if !header.has(.capacity) { remedy += ", or pass --column capacity= to ignore this" }
            let groups = Dictionary(grouping: rows) { $0[position] }
            let hasFree: Bool = groups.keys.contains { Self.isFree(CellText.folded($0), below: title) != false }
            for (cell, rows) in groups.sorted(by: { $0.value[0].number < $1.value[0].number }) {
                let isFree: Bool? = Self.isFree(CellText.folded(cell), below: title)
                let sentence: String =
                    "the column \(CellText.quoted(title.text)) says \(CellText.quoted(cell)), but the import does "
                    + "not read it, and puts the seat on sale: \(remedy)"
                let text: String = CellText.folded(title.text + cell)
                // If all seats are "reserved", the word means reserved seating.
                let isSeating: Bool = !hasFree && text.contains("reserved")
                if isFree == false, !isSeating, !title.isAmbiguous {
                    for row in rows { causes[row.number] = (sentence, text.contains("sold")) }
                } else if isFree != true, warnings.count < 3 {
                    warnings.append("Warning: in row \(rows[0].number), \(sentence).")
                }
            }
        }
    }

    /// Returns `nil` if the cell is inconclusive.
    private static func isFree(_ cell: String, below title: Title) -> Bool? {
        if cell.isEmpty || free.contains(cell) || cell.hasPrefix("reserved seat") { return true }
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
