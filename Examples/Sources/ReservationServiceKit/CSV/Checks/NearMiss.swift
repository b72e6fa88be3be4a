/// An ignored column that was probably meant to decide what is sold, or when: `opensAt`, `opnes`, `postion`.
struct NearMiss {
    private static let fillers: Set<Substring> = [
        "at", "on", "time", "date", "utc", "no", "nr", "number", "name", "id",
    ]
    private static let sales: Set<Substring> = [
        "sale", "sales", "onsale", "presale", "booking", "bookings", "판매", "예매",
    ]

    private let title: String
    /// The title with spaces in place of camel case.
    private let spaced: String
    private let words: [Substring]
    /// The first cells that are filled.
    private let cells: [String]

    static func causes(in table: StockTable) -> [String] {
        let header = table.header
        let candidates = header.titles.indices.filter { !header.positions.values.contains($0) }.map { position in
            let cells = table.rows.lazy.compactMap { $0.cells.dropFirst(position).first }.filter { !$0.isEmpty }
            return NearMiss(header.titles[position], cells: Array(cells.prefix(10)))
        }
        // Without a layout, seats are sold by their labels, and no column of a layout is missing.
        let hasLayout = header.has(.section) || header.has(.row)
        let columns: [StockColumn] =
            [.opens, .closes, .limit, .seat] + (hasLayout ? [.section, .row, .position, .rank, .rowOrder] : [])
        return columns.filter { header.lacks($0) && header.overlooked($0) == nil }.compactMap { column in
            candidates.first { $0.isMeant(for: column) }.map { StockHeader.unknown($0.title, resembling: column) }
        }
    }

    private init(_ title: String, cells: [String]) {
        self.title = title
        self.cells = cells
        spaced = zip(" " + title, title).map { $0.isLowercase && $1.isUppercase ? " \($1)" : "\($1)" }.joined()
        words = CellText.folded(spaced).split { !$0.isLetter }
    }

    private func isMeant(for column: StockColumn) -> Bool {
        guard !cells.isEmpty, !words.contains(where: StockColumn.otherSubjects.contains) else { return false }
        switch column {
        case .opens:
            let isOnSale =
                words.joined().hasPrefix("onsale") && !words.contains { ["until", "to", "end", "ends"].contains($0) }
            return isOnSale && hasTimes
                || namesTime(
                    of: column, ["open", "opened", "opening", "오픈"],
                    afterSale: ["start", "starts", "begin", "begins", "from", "시작"])
        case .closes:
            return namesTime(
                of: column, ["close", "closed", "closing", "마감"],
                afterSale: ["end", "ends", "until", "to", "deadline", "종료"])
        case .position, .rank:
            let isNamed = spells(column, beside: ["seat"]) || column == .position && words == ["pos"]
            return isNamed && cells.contains(where: CellText.isDigits)
        case .rowOrder: return words.joined() == "roworder" && cells.contains(where: CellText.isDigits)
        case .section, .row: return spells(column, beside: ["seat"])
        default: return spaced != title && column.resembles(spaced)
        }
    }

    /// A common word counts only if its cells are times, because `open` may be a flag, and `start` may be that of the show.
    private func namesTime(of column: StockColumn, _ common: Set<Substring>, afterSale others: Set<Substring>) -> Bool {
        guard !words.contains("doors") else { return false }
        let stems = words.map { $0.count > 5 && $0.hasSuffix("at") ? $0.dropLast(2) : $0 }
        let isAboutSale = words.contains(where: Self.sales.contains) && words.contains(where: others.contains)
        guard stems.contains(where: common.contains) || isAboutSale else { return spells(column, beside: Self.sales) }
        // After a title such as `openAt`, even a serial number of a spreadsheet is a time.
        return hasTimes || words.count > 1 && cells.contains { $0.count(where: \.isNumber) > 4 && !$0.contains("-") }
    }

    private var hasTimes: Bool { cells.contains(where: TimeReader.isTime) }

    /// Whether the title is the column's own, apart from filler words and a typing error.
    private func spells(_ column: StockColumn, beside others: Set<Substring>) -> Bool {
        let telling = words.filter { !Self.fillers.contains($0) && !others.contains($0) }
        guard telling.count == 1, let word = telling.first, word.first == column.rawValue.first else { return false }
        // In a short word, two changes make another word.
        guard column.rawValue.count > 4 else { return word.sorted() == column.rawValue.sorted() }
        return word.count < 12 && word.difference(from: column.rawValue).count <= 2
    }
}
