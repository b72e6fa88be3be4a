import Foundation

/// The values as which a spreadsheet may interpret an id. It saves such a value in its own format, which changes the
/// id, and the same seat would then be sold under both ids.
struct SpreadsheetReading {
    enum Value: Hashable {
        case number(String)
        /// A number with an exponent, which may have been rounded to any precision. Plain digits are not matched in
        /// this way, because similar bar codes that end in 0 and 3 are different ids.
        case rounded(Double)
        /// A month, and a day or the last two digits of a year.
        case monthAnd(Int, Int)
        /// Day, month and year, sorted, since their order depends on the country.
        case date([Int])
        case minuteOfDay(Int)
        case text(String)

        /// Whether a match also needs a different `form`. `1-2` and `2-1` may be the same day, but a spreadsheet
        /// converts neither to the other.
        var needsAnotherForm: Bool {
            switch self {
            case .number, .rounded, .text: false
            case .monthAnd, .date, .minuteOfDay: true
            }
        }
    }

    private static let otherMonths: [Substring: Int] = [
        "ene": 1, "janv": 1, "gen": 1, "févr": 2, "mrz": 3, "mär": 3, "mars": 3, "abr": 4, "avr": 4, "mai": 5, "mag": 5,
        "juin": 6,
        "giu": 6, "juil": 7, "lug": 7, "ago": 8, "août": 8, "okt": 10, "ott": 10, "dez": 12, "dic": 12, "déc": 12,
    ]

    /// The values that the id may represent.
    private(set) var values: [Value] = []
    /// The values that may result from rounding or a wrong encoding, or that the id may have had before a year was
    /// added.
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
        if !readTime(text) { readDate(text) }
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

    private mutating func readTime(_ text: Substring) -> Bool {
        guard form.hasPrefix("9:") || form == "9 a",
            let match = text.wholeMatch(of: #/(\d\d?)(?::(\d\d?))?(?::00)? ?([ap])?m?/#), let hour = Int(match.output.1)
        else { return false }
        let hourOfDay = match.output.3.map { hour % 12 + ($0 == "p" ? 12 : 0) } ?? hour
        values.append(.minuteOfDay(hourOfDay * 60 + (match.output.2.flatMap { Int($0) } ?? 0)))
        return true
    }

    private mutating func readDate(_ text: Substring) {
        if form == "9", let serial = Int(text), (36_526...73_050).contains(serial) {
            // Day 25,569 is the first of January 1970.
            let day = Date(timeIntervalSince1970: Double(serial - 25_569) * 86_400).ISO8601Format()
            return readDate(day.prefix(10))
        }
        let date = text.hasSuffix(" 00:00:00") ? text.dropLast(9) : text
        let words = date.split { !$0.isLetter }.filter { !["년", "월", "일"].contains($0) }
        let month = words.first.flatMap { SpreadsheetText.month(named: $0) ?? Self.otherMonths[$0] }
        guard words.count == (month == nil ? 0 : 1) else { return }
        var numbers = date.split { !$0.isNumber }.compactMap { Int($0) }
        let pairs = { (numbers: [Int]) -> [Value] in
            if let month { return [.monthAnd(month, numbers[0] % 100)] }
            return zip(numbers, numbers.reversed()).filter { (1...12).contains($0.0) }.map {
                .monthAnd($0.0, $0.1 % 100)
            }
        }
        guard numbers.allSatisfy({ $0 < 3_000 }) else { return }
        if numbers.count + words.count == 2 { values += pairs(numbers) }
        guard numbers.count + words.count == 3 else { return }
        values.append(.date((numbers + [month].compactMap(\.self)).map { $0 % 100 }.sorted()))
        let year = numbers.remove(at: numbers.firstIndex { $0 > 999 } ?? numbers.count - 1)
        relatives += pairs(numbers)
        // A month and a year become the first of that month.
        if let first = numbers.firstIndex(of: 1) {
            relatives.append(.monthAnd(month ?? numbers[1 - first], year % 100))
        }
    }
}
