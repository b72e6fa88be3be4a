enum StockColumn: String, CaseIterable {
    case item, name, seat, night, capacity, limit, strategy

    /// Whether a title was probably meant for this column: `limt`, `Seat no.`, `qty`.
    fileprivate func resembles(_ title: String) -> Bool {
        CellText.folded(title).split { !$0.isLetter }.contains { word in
            synonyms.contains(word)
                || (word.first == rawValue.first && word.count < 12 && word.difference(from: rawValue).count <= 2)
        }
    }

    private var synonyms: [Substring] {
        switch self {
        case .item: ["sku", "product", "상품"]
        case .name: ["title", "이름", "상품명"]
        case .seat: ["좌석"]
        case .night: ["date", "day", "날짜"]
        case .capacity: ["quantity", "qty", "stock", "수량", "재고"]
        case .limit: ["max", "maximum", "한도"]
        case .strategy: ["strategies", "전략"]
        }
    }
}

/// Where the columns of a stock file are.
struct StockHeader {
    static let advice = "the columns are \(StockColumn.allCases.map(\.rawValue).joined(separator: ", "))"

    private(set) var positions: [StockColumn: Int] = [:]
    private(set) var ignored: [String] = []
    private let titles: [String]

    init(_ titles: [String], row: Int) throws(ImportRefusal) {
        self.titles = titles
        var refusal = ImportRefusal()
        for (position, title) in titles.enumerated() where !title.isEmpty {
            if let column = StockColumn(rawValue: CellText.folded(title)) {
                let earlier = positions.updateValue(position, forKey: column)
                if earlier != nil { refusal.add(row: row, column, "there are two such columns: keep one") }
            } else {
                ignored.append(title)
            }
        }
        // To ignore `limt` would sell without a limit. But a date beside seats is that of the show.
        for column in StockColumn.allCases where !has(column) && !(column == .night && has(.seat) && !has(.capacity)) {
            if let title = ignored.first(where: column.resembles) {
                refusal.add(
                    row: row,
                    "the column \(CellText.quoted(title)) is unknown: call it \"\(column)\" if it is that, else remove it"
                )
            } else if column == .item || (column == .capacity && !has(.seat)) {
                refusal.add(row: row, "the column \"\(column)\" is missing; \(Self.advice)")
            }
        }
        try refusal.throwIfAny()
    }

    func has(_ column: StockColumn) -> Bool { positions[column] != nil }

    /// Whether a separator in a cell seems to have pushed the others to the right.
    func isOverrun(by cells: [String]) -> Bool {
        let width = (titles.lastIndex { !$0.isEmpty } ?? 0) + 1
        if cells.dropFirst(width).contains(where: { !$0.isEmpty }) { return true }
        // 1,500 without quotes, where the cell that it pushed out is empty.
        guard cells.count > titles.count, let capacity = positions[.capacity] else { return false }
        return cells[capacity + 1].count == 3 && CellText.isDigits(cells[capacity + 1])
    }
}
