/// Matches the ids of a file with those of the store: all items, or the seats of one item.
///
/// A new id that is another spelling of a known one would stock the same thing twice.
struct IDMatcher {
    private typealias Value = SpreadsheetReading.Value

    /// The stored ids that the file does not list, indexed by the values to which a spreadsheet may convert them.
    private struct Readings {
        var byValue: [Value: [(id: String, form: String)]] = [:]
        var byRelative: [Value: [(id: String, form: String)]] = [:]
    }

    // It needs no guard: it is immutable, and holds none of the closures that keep `Regex` from being `Sendable`.
    nonisolated(unsafe) private static let converted: Regex<Substring> =
        #/\d(?:[.,]\d+)?[Ee]\+\d\d\d?|\d[.,]\d+[Ee]\d\d|\d\d?-(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)|\d\d월 \d\d일/#

    private let column: StockColumn
    private let stored: Set<String>
    /// Finds ids that a program has stored with characters that `CellText.tidy` removes or replaces.
    private let storedByTidyText: [String: String]
    private let allowsSimilar: Bool
    private let marksNumbers: Bool
    private let cells: [String]
    /// The first row of each new id, by its spelling.
    private var newIDs: [String: (id: String, row: Int)] = [:]
    private lazy var storedBySpelling = Dictionary(
        stored.map { (Self.spelling(of: $0, in: column), $0) }, uniquingKeysWith: min)
    private lazy var readings: Readings = stored.subtracting(cells.map(id)).sorted().reduce(into: Readings()) {
        readings, id in
        let reading = SpreadsheetReading(id)
        for value in reading.values { readings.byValue[value, default: []].append((id, reading.form)) }
        for value in reading.relatives { readings.byRelative[value, default: []].append((id, reading.form)) }
    }

    /// - Parameter marksNumbers: whether the file may have an apostrophe before every number, as Shopify's export does.
    init(_ column: StockColumn, stored: [String], cells: [String], allowsSimilar: Bool, marksNumbers: Bool = false) {
        self.marksNumbers = marksNumbers
        self.column = column
        self.stored = Set(stored)
        storedByTidyText = Dictionary(
            stored.map { (CellText.tidy($0), $0) }.filter { $0.0 != $0.1 }, uniquingKeysWith: min)
        self.allowsSimilar = allowsSimilar
        self.cells = cells
    }

    /// The id that a cell stands for. The apostrophe that an export adds is removed, unless the store has the id only
    /// with it.
    func id(in cell: String) -> String {
        let plain = SpreadsheetText.unprotecting(cell)
        for text in [plain, cell] {
            if let id = stored.firstIndex(of: text).map({ stored[$0] }) ?? storedByTidyText[text] { return id }
        }
        let isMarkedNumber: Bool = marksNumbers && cell.hasPrefix("'") && CellText.isDigits(cell.dropFirst())
        return isMarkedNumber ? id(in: String(cell.dropFirst())) : plain
    }

    func isStored(_ id: String) -> Bool { stored.contains(id) }

    /// Returns the reason why this id must not be added, if any. Call this once for each id of the file.
    mutating func flaw(of id: String, row: Int) -> String? {
        guard !allowsSimilar, !isStored(id) else { return nil }
        let quoted = CellText.quoted(id)
        let override = "If it really is a different \(column), pass --allow-similar-ids"
        let spelling = Self.spelling(of: id, in: column)
        if let other = storedBySpelling[spelling] ?? storedOriginal(of: id) {
            return
                "\(quoted) looks like another spelling of \(CellText.quoted(other)) in the store: format the "
                + "column as text, and use the stored spelling. \(override)"
        }
        if let earlier = newIDs[spelling] {
            return "\(quoted) looks like another spelling of \(CellText.quoted(earlier.id)) in row "
                + "\(earlier.row): use the same spelling in both rows. \(override)"
        }
        newIDs[spelling] = (id, row)
        guard Self.looksConverted(id) else { return nil }
        return "\(quoted) looks like an id that a spreadsheet has converted to a number or a date: format the "
            + "column as text, and retype the id. If it really is correct, pass --allow-similar-ids"
    }

    /// The stored id that a spreadsheet may have converted to `id`. Ids that the file also lists do not count, because
    /// they were evidently not converted.
    private mutating func storedOriginal(of id: String) -> String? {
        guard !readings.byValue.isEmpty else { return nil }
        let reading = SpreadsheetReading(id)
        let candidates =
            reading.values.map { ($0, readings.byValue[$0, default: []] + readings.byRelative[$0, default: []]) }
            + reading.relatives.map { ($0, readings.byValue[$0, default: []]) }
        for (value, others) in candidates {
            if let other = others.first(where: { !value.needsAnotherForm || $0.form != reading.form }) {
                return other.id
            }
        }
        return nil
    }

    /// Returns the same text for `1A`, `1a`, `01A`, `'1A` and the formula `="1A"`. The items `dress-0` and `dress-00`
    /// stay distinct.
    private static func spelling(of id: String, in column: StockColumn) -> String {
        var text = CellText.likeness(id).drop { $0 == "'" }
        if text.hasPrefix("=\""), text.hasSuffix("\"") { text = text.dropFirst(2).dropLast() }
        guard text.contains("0"), column == .seat || !text.contains(where: \.isLetter) else { return String(text) }
        var result = ""
        for (character, next) in zip(text, text.dropFirst() + " ") {
            let continuesNumber = result.last.map { $0.isNumber || $0 == "." || $0 == "," } ?? false
            if character != "0" || continuesNumber || !next.isNumber { result.append(character) }
        }
        return result
    }

    /// Whether the id looks like a spreadsheet's conversion of a bar code, or of a seat such as 1E5 or 1-2.
    private static func looksConverted(_ id: String) -> Bool {
        guard id.first?.isNumber == true, id.utf8.count > 4, id.utf8.contains(where: { "+- .,".utf8.contains($0) })
        else {
            return false
        }
        return id.wholeMatch(of: converted) != nil
    }
}
