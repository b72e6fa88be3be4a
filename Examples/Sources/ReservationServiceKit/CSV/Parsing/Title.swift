/// The title of a column that the import does not read, and which of our columns it suggests.
///
/// Only its letters count, so `Max tickets`, `maxTickets` and `MAXTICKETS` are the same.
struct Title {
    private static let sale: String = "(?:pre)?sales?|selling|bookings?|판매|예매"
    private static let time: String = "at|on|of|time|date|day|utc|gmt|local|tickets?|online|public|일|시간?|\(sale)"
    private static let number: String = "no|nr|num|number|번호"
    private static let quantity: String = "quantity|qty|stock|inventory|count|units|수량|재고"

    // They need no guard: they are immutable, and hold none of the closures that keep `Regex` from being `Sendable`.
    nonisolated(unsafe) private static let patterns: [StockColumn: Regex<Substring>] = [
        .item: pattern("item|sku|product|article|상품|품번", beside: "\(number)|id|code|label|variant|코드"),
        .name: pattern("name|title|이름|상품명", beside: "product|item|article"),
        .seat: pattern("seat|좌석", beside: "\(number)|id|code|label|name|row"),
        .night: pattern("nights?|dates?|day|날짜|숙박일", beside: "stay|checkin|arrival|room|calendar|of"),
        .capacity: pattern(
            "capacity|\(quantity)|onhand|available|seats|rooms",
            beside: "variant|total|level|current|number|of|in|left|remaining|tickets?|noteditable"),
        .onHand: pattern("onhand", beside: "\(quantity)|current|new|total"),
        .limit: pattern(
            "limit|max|maximum|한도",
            beside:
                "per|account|transaction|buyer|customer|person|user|household|order|cart|sale|purchase|booking|allowed"
                + "|tickets?|seats|items|units|qty|quantity|number|of|구매"),
        .strategy: pattern("strategy|strategies|전략", beside: "lock|locking|reservation|name"),
        .opens: pattern("open(?:s|ed|ing)?|onsale|오픈|\(ofSale("starts?|begins?|from|시작"))", beside: time),
        .closes: pattern("clos(?:e|es|ed|ing)|offsale|마감|\(ofSale("ends?|until|to|deadline|종료"))", beside: time),
        .section: pattern("section", beside: "\(number)|seat|name"),
        .row: pattern("row", beside: "\(number)|seat|name"),
        .position: pattern("position|pos", beside: "\(number)|seat"),
        .rank: pattern("rank", beside: "\(number)|seat"),
        .rowOrder: pattern("roworder", beside: number),
    ].compactMapValues(\.self)
    // Like `patterns`, these need no guard.
    nonisolated(unsafe) private static let state: Regex<Substring>? = pattern(
        "status|state|availability|available|avail|free|(?:on|for)sale|상태",
        beside: "is|seat|ticket|reservation|좌석|\(sale)")
    nonisolated(unsafe) private static let taken: Regex<Substring>? = pattern(
        "sold|booked|reserved|taken|occupied|blocked|held|unavailable", beside: "is|seat|out|qty")

    let text: String
    private let words: [String]

    init(_ text: String) {
        self.text = text
        let spaced: [String] = zip(" " + text, text.prefix(60)).map {
            $0.isLowercase && $1.isUppercase ? " \($1)" : "\($1)"
        }
        words = CellText.folded(spaced.joined()).split { !$0.isLetter }.map(String.init)
    }

    /// Whether the whole title means this column: `limt`, `Seat no.`, `saleStart`.
    func names(_ column: StockColumn) -> Bool {
        // In the title of a time column, parentheses contain the zone or the format.
        if column == .opens || column == .closes, let end = text.firstIndex(of: "(") {
            return Title(String(text[..<end])).names(column)
        }
        return [words, corrected(for: column)].contains { Self.matches($0.joined(), Self.patterns[column]) }
    }

    /// Whether the title is like `Status` or `Available`.
    var namesAvailability: Bool { Self.matches(words.joined(), Self.state) }
    /// Whether the title is like `Sold`, where a yes means that a seat is not for sale.
    var namesUnavailability: Bool { Self.matches(words.joined(), Self.taken) }
    /// Whether other programs also use this title for a price, or for a reorder level.
    var isAmbiguous: Bool { words.joined().contains(#/^(free|onsale|max(imum)?(qty|quantity|units)?)$/#) }
    /// Whether the title is like `Price` or `Weight (kg)`, in one of the languages that have a decimal comma.
    var namesPriceOrWeight: Bool {
        text.lowercased().contains(
            #/pri[csxj]|pre[icçzț]|cost|cena|цена|hinta|fiyat|weight|wicht|poids|peso|vikt|v[æe][gk]t|waga|вес|\bkg\b|€/#
        )
    }
    /// Whether numbers and single letters in this column are codes, which differ between programs.
    var namesCode: Bool { words.joined().contains(#/status|state/#) }

    private func corrected(for column: StockColumn) -> [String] {
        let name: String = column.rawValue
        return words.map { word in
            guard word.first == name.first, abs(word.count - name.count) <= 1 else { return word }
            // In a short word, accept only swapped letters, because a changed letter makes a different word.
            let isTypo: Bool = name.count > 4 ? word.difference(from: name).count <= 2 : word.sorted() == name.sorted()
            return isTypo ? name : word
        }
    }

    private static func matches(_ letters: String, _ pattern: Regex<Substring>?) -> Bool {
        pattern.flatMap { letters.wholeMatch(of: $0) } != nil
    }

    private static func pattern(_ keywords: String, beside fillers: String) -> Regex<Substring>? {
        try? Regex("(?:\(fillers)){0,3}(?:\(keywords))(?:\(keywords)|\(fillers)){0,4}")
    }

    /// A start or an end may be that of the show, unless the title also names the sale.
    private static func ofSale(_ events: String) -> String {
        "(?:\(sale))(?:\(events))|(?:\(events))(?:of)?(?:\(sale))"
    }
}
