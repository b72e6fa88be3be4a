import Foundation

/// The values as which a spreadsheet may interpret an id. It saves such a value in its own format, which changes the
/// id.
struct SpreadsheetReading {
    enum Value: Hashable {
        case number(String)
        /// A number with an exponent, which may have been rounded to any precision. Plain digits are not matched in
        /// this way, because similar bar codes that end in 0 and 3 are different ids.
        case rounded(Double)
        /// The last two digits of a number in an id that looks like a date or a time.
        case partOfDate(Int)
        case text(String)

        /// Whether a match also needs a different `form`. `1-2` and `2-1` may be the same day, but a spreadsheet
        /// converts neither to the other.
        var needsAnotherForm: Bool { if case .partOfDate = self { true } else { false } }
    }

    private static let months: String =
        "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|ene|gen|févr|mrz|mär|abr|avr|mai|mag|juin|giu|juil|lug|ago|août|okt|ott|dez|dic|déc"
    // It needs no guard: it is immutable, and holds none of the closures that keep `Regex` from being `Sendable`.
    nonisolated(unsafe) private static let dateOrTime: Regex<Substring>? = try? Regex(
        [
            #"\d\d?[-/.]\d\d?"#, #"\d{1,4}[-/.] ?\d\d?[-/.] ?\d{1,4}\.?(?: 00:00:00)?"#, #"\d\d?월 \d\d?일"#,
            #"(?:\d\d?[-. ]*)?(?:\#(months))[a-z]?\.?(?:[- ]?\d{1,4})?"#,
            #"\d\d?(?:(?::\d\d){1,2}(?: [ap]m)?| [ap]m?)"#,
        ].joined(separator: "|"))

    /// The values that the id may represent.
    private(set) var values: [Value] = []
    /// The values that may result from rounding or a wrong encoding.
    private(set) var relatives: [Value] = []
    /// The shape of the id, with `9` for each number and `a` for each word, such as `9-9` or `9-a`.
    let form: String

    init(_ id: String) {
        let text = CellText.folded(id).drop { $0 == "'" }
        form = text.reduce(into: "") { form, character in
            let sign: Character = character.isNumber ? "9" : character.isLetter ? "a" : character
            if form.last != sign { form.append(sign) }
        }
        readEncoding(id)
        guard form.contains("9") else { return }
        readNumber(text)
        readDate(text)
    }

    private mutating func readEncoding(_ id: String) {
        let isASCII = id.utf8.allSatisfy { $0 < 0x80 }
        if !isASCII || id.contains("?") { values.append(.text(id)) }
        guard !isASCII else { return }
        relatives.append(.text(String(id.unicodeScalars.map { $0.isASCII ? Character($0) : "?" })))
        if let misread = String(data: Data(id.utf8), encoding: .windowsCP1252) {
            relatives.append(.text(CellText.tidy(misread)))
        }
    }

    private mutating func readNumber(_ text: Substring) {
        let isNegative = text.hasPrefix("-") || (text.hasPrefix("(") && text.hasSuffix(")"))
        let digits = text.trimmingCharacters(in: CharacterSet(charactersIn: "+-() %$€£₩"))
        guard digits.first?.isLetter == false else { return }
        let number = { (value: Double) in Value.number((isNegative ? -value : value).description) }
        guard CellText.isDigits(digits), digits.count > 11, let value = Double(digits) else {
            let readings = NumberReader.readings(of: digits.hasPrefix(".") ? "0\(digits)" : digits).values
            values += readings.map(number) + (digits.contains("e") ? readings.map { .rounded($0) } : [])
            return
        }
        // Spreadsheets keep 15 digits, and may save only those that they show. Other programs keep a `Double`.
        let significant = digits.drop { $0 == "0" }
        let truncated = significant.prefix(15) + String(repeating: "0", count: max(significant.count - 15, 0))
        values.append(truncated == significant ? number(value) : .number(String(significant)))
        let rounded = (2...16).map { String(format: "%.\($0)e", value) }
        relatives += rounded.compactMap { Double($0) }.map { .rounded($0) }
        relatives += [rounded[0], rounded[3], rounded[12], String(truncated)].compactMap { Double($0) }.map(number)
        relatives.append(.number(String(format: "%.0f", value)))
    }

    /// How a spreadsheet rewrites a date or a time depends on the country, but it keeps one of the numbers.
    private mutating func readDate(_ text: Substring) {
        if form == "9", let serial = Int(text), (36_526...73_050).contains(serial) {
            // Day 25,569 is the first of January 1970.
            return readDate(DateColumn.text(Date(timeIntervalSince1970: Double(serial - 25_569) * 86_400))[...])
        }
        guard text.first?.isLetter == false || form.count <= 3,
            Self.dateOrTime.flatMap({ text.wholeMatch(of: $0) }) != nil
        else { return }
        values += text.split { !$0.isNumber }.compactMap { Int($0) }.map { .partOfDate($0 % 100) }
    }
}
