/// Reads the records of RFC 4180 from UTF-8, with any line end.
///
/// SwiftCSV cannot replace it, because it swallows all rows after a quote that is not closed. It also works on `Character`s,
/// and so overlooks a quote or a separator that an accent follows.
struct CSVReader {
    struct Record {
        var cells: [String] = []
        /// A mistake in the record's quotes, if any.
        var flaw: String?
        /// The tabs of a quoted cell that has several lines, in a file with tabs. Such a cell may have swallowed rows.
        var quotedTabs: Int = 0
    }

    /// A longer cell is neither tidied nor parsed, because some of that takes quadratic time.
    static let maximumCellBytes: Int = 65_536

    private static let quote = UInt8(ascii: "\"")
    private static let advice = "put the whole cell in quotes and double each quote inside it, as in \"12\"\" record\""

    private var rest: ArraySlice<UInt8>
    private let separator: UInt8
    /// Whether a quote was read as text.
    private(set) var hasStrayQuotes: Bool = false

    init(_ bytes: ArraySlice<UInt8>, separator: UInt8) {
        rest = bytes
        self.separator = separator
    }

    var isAtEnd: Bool { rest.isEmpty }

    static func isTooLong(_ cell: String) -> Bool { cell.utf8.count > maximumCellBytes }

    /// Returns the next record, with tidied cells. After a stray quote it continues with the next cell, so that later
    /// mistakes are found too.
    mutating func next() -> Record? {
        guard !rest.isEmpty else { return nil }
        var record = Record()
        while true {
            let cell: String = readCell(flaw: &record.flaw)
            if separator == 0x09, cell.utf8.contains(where: { $0 == 0x0A || $0 == 0x0D }) {
                record.quotedTabs += cell.utf8.count { $0 == 0x09 }
            }
            record.cells.append(Self.tidy(cell))
            let end = rest.popFirst()
            if end == separator { continue }
            if end == 0x0D, rest.first == 0x0A { rest.removeFirst() }
            return record
        }
    }

    private static func tidy(_ cell: String) -> String { isTooLong(cell) ? cell : CellText.tidy(cell) }

    private mutating func readCell(flaw: inout String?) -> String {
        let cell: ArraySlice<UInt8> = rest
        let start = readPlain(stoppingAtQuote: true)
        guard rest.first == Self.quote else { return start }
        guard Self.tidy(start).isEmpty else {
            let parts = (start + readPlain(stoppingAtQuote: false)).utf8.split(
                separator: Self.quote, omittingEmptySubsequences: false)
            // Some programs double the quotes of a cell without enclosing it.
            let isDoubled =
                !parts.count.isMultiple(of: 2)
                && stride(from: 1, to: parts.count, by: 2).allSatisfy { parts[$0].isEmpty }
            if !isDoubled { return readStrayQuotes(from: cell, "is out of place", flaw: &flaw) }
            return stride(from: 0, to: parts.count, by: 2).map { String(decoding: parts[$0], as: UTF8.self) }.joined(
                separator: "\"")
        }
        guard let text = readQuoted() else {
            flaw = "a quote (\") is not closed: \(Self.advice)"
            return ""
        }
        if !Self.tidy(readPlain(stoppingAtQuote: false)).isEmpty {
            return readStrayQuotes(from: cell, "is out of place or not closed", flaw: &flaw)
        }
        return text
    }

    /// Programs that separate cells with tabs often quote nothing, so such quotes are text there.
    private mutating func readStrayQuotes(from cell: ArraySlice<UInt8>, _ predicate: String, flaw: inout String?)
        -> String
    {
        guard separator == 0x09 else {
            flaw = "a quote (\") \(predicate): \(Self.advice)"
            return ""
        }
        rest = cell
        hasStrayQuotes = true
        return readPlain(stoppingAtQuote: false)
    }

    private mutating func readPlain(stoppingAtQuote: Bool) -> String {
        let text = rest.prefix { $0 != separator && $0 != 0x0A && $0 != 0x0D && !(stoppingAtQuote && $0 == Self.quote) }
        rest = rest[text.endIndex...]
        return String(decoding: text, as: UTF8.self)
    }

    /// `nil` if the text ends before the closing quote.
    private mutating func readQuoted() -> String? {
        var text: [UInt8] = []
        rest.removeFirst()
        while let byte = rest.popFirst() {
            if byte == Self.quote {
                guard rest.first == Self.quote else { return String(decoding: text, as: UTF8.self) }
                rest.removeFirst()
            }
            text.append(byte)
        }
        return nil
    }
}
