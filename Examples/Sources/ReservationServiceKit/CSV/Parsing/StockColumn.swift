/// A column of a stock file.
package enum StockColumn: String, CaseIterable, Sendable, CustomStringConvertible {
    case item, name, seat, night, capacity
    case onHand = "on_hand"
    case limit, strategy, opens, closes
    case section, row, position, rank
    case seatID = "seat_id"
    case rowOrder = "row_order"

    /// They count only in a file that has seats, and rows or sections. Other programs use these titles for other things.
    static let layoutColumns: [StockColumn] = [.section, .row, .position, .rank, .seatID, .rowOrder]

    package var description: String { rawValue }

    /// Completes "if it ...". Advice says this, so that nobody follows it for a column that means something else.
    var meaning: String {
        switch self {
        case .item: "holds the ids of the items"
        case .name: "holds the names that buyers see"
        case .seat: "holds the label of one seat in each row"
        case .night: "holds the date of a room's night"
        case .capacity: "counts all units, including those that are sold"
        case .onHand: "counts the units that are not sold yet"
        case .limit: "says how many units one buyer may have"
        case .strategy: "names a strategy"
        case .opens: "says when the sale opens"
        case .closes: "says when the sale closes"
        case .section: "names a part of the hall"
        case .row: "names the row of a seat"
        case .position: "says where a seat is in its row"
        case .rank: "says how good a seat is"
        case .seatID: "holds the label under which a seat is stored"
        case .rowOrder: "says how good a row is"
        }
    }

    /// Whether any word of a title suggests this column: `Max tickets`, `Check-in date`.
    func isMentioned(in title: String) -> Bool {
        let words = Self.words(of: title)
        return words.contains(where: isKeyword) && !words.contains(where: Self.otherSubjects.contains)
    }

    /// A title with one of these words is about something else: `Download limit`, `Date sale price starts`.
    static let otherSubjects: Set<Substring> = ["download", "price", "created", "modified", "updated", "low"]

    /// Whether the whole title was probably meant for this column: `limt`, `Seat no.`, `Variant SKU`.
    func resembles(_ title: String) -> Bool {
        let words = Self.words(of: title)
        let telling = words.filter { !fillers.contains($0) || synonyms.contains($0) }
        return !title.contains("?") && !telling.isEmpty
            && telling.allSatisfy { isKeyword($0) || rareSynonyms.contains($0) }
    }

    private static func words(of title: String) -> [Substring] { CellText.folded(title).split { !$0.isLetter } }

    private func isKeyword(_ word: Substring) -> Bool {
        // A column "open" or "closed" is more likely a flag than a time.
        if self == .opens || self == .closes { return word == rawValue }
        return synonyms.contains(word)
            || (word.first == rawValue.first && word.count < 12 && word.difference(from: rawValue).count <= 2)
    }

    private var synonyms: [Substring] {
        switch self {
        case .item: ["sku", "product", "상품"]
        case .name: ["title", "이름", "상품명"]
        case .seat: ["좌석"]
        case .night: ["date", "day", "날짜"]
        case .capacity, .onHand: ["quantity", "qty", "stock", "수량", "재고"]
        case .limit: ["max", "maximum", "한도"]
        case .strategy: ["strategies", "전략"]
        default: []
        }
    }

    /// Only for columns that a file must have, so they never cause a refusal.
    private var rareSynonyms: [Substring] {
        switch self {
        case .item: ["article", "상품코드", "품번"]
        case .capacity, .onHand: ["inventory", "hand", "available", "count", "units", "seats", "rooms", "재고수량"]
        default: []
        }
    }

    private var fillers: [Substring] {
        switch self {
        case .item, .seat: ["id", "no", "nr", "number", "code", "label", "variant"]
        case .name: ["product", "item", "article"]
        case .capacity, .onHand: ["variant", "total", "on", "level", "current", "number", "of", "not", "editable"]
        case .limit: ["per", "buyer", "customer", "person", "user", "order", "purchase", "qty", "quantity"]
        default: []
        }
    }
}
