import Foundation

/// Whether the day or the month comes first in `03/04/2031`.
package enum DateOrder: String, CaseIterable, Sendable {
    case dmy, mdy
}

/// Reads the dates of one column, and returns them in the form `2031-03-04`.
struct DateReader {
    private let dates: [String: Result<String, CellFlaw>]
    /// A note for the user if the order of day and month was inferred from one cell.
    private(set) var note: String?

    init(column: Set<String>, order given: DateOrder?) {
        let written = column.sorted().map { WrittenDate($0, allowsShortYear: given != nil) }
        let evident = Set(written.compactMap(\.evidentOrder))
        // Infer the order only within one style. 25.04.2031 is no evidence about 03/04/2031, which somebody else has
        // written.
        let styles = Set(written.filter(\.endsWithYear).map { $0.cell.first(where: \.isPunctuation) })
        let order = given ?? (evident.count == 1 && styles.count == 1 ? evident.first : nil)
        var dates: [String: Result<String, CellFlaw>] = [:]
        for date in written {
            dates[date.cell] = Result { () throws(CellFlaw) in try date.iso(order: order ?? date.evidentOrder) }
        }
        self.dates = dates
        if given == nil, let order, let example = written.first(where: { $0.evidentOrder != nil }) {
            let first = order == .dmy ? "day" : "month"
            note = "Dates were read with the \(first) first, as in \(CellText.quoted(example.cell))."
        }
    }

    /// `nil` for an empty cell.
    func read(_ cell: String) throws(CellFlaw) -> String? {
        cell.isEmpty ? nil : try dates[cell]?.get()
    }

    /// The number of the month with this lower-case English name, or with a prefix of at least three letters.
    static func month(named word: Substring) -> Int? {
        word.count < 3 ? nil : months.firstIndex { $0.hasPrefix(word) }.map { $0 + 1 }
    }

    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
        "december",
    ]
}

/// A parsed date cell. `DateFormatter` would need a pattern for each format, and does not report ambiguity.
private struct WrittenDate {
    private enum Form {
        case certain(year: Int, month: Int, day: Int)
        case yearLast(Int, Int, year: Int)
        case flawed(String)
    }

    private static let unreadable = "is not a date: write it like 2031-03-04"
    private static let fillers = Set(
        """
        st nd rd th of mon tue wed thu fri sat sun monday tuesday wednesday thursday friday saturday sunday \
        년 월 화 수 목 금 토 일 월요일 화요일 수요일 목요일 금요일 토요일 일요일
        """.split(separator: " "))

    let cell: String
    private let form: Form

    init(_ cell: String, allowsShortYear: Bool) {
        self.cell = cell
        var text = CellText.folded(cell)
        if text.contains(":") {
            // Accept only midnight, because any other time may fall on another day in the hotel's time zone.
            text.replace(#/[ t](00?:00(:00(\.0+)?)?z?|12:00(:00)? ?am|오전 12:00(:00)?)$/#, with: "")
        }
        form =
            text.contains(":")
            ? .flawed("has a time of day: write only the date, like 2031-03-04")
            : Self.form(of: text, allowsShortYear: allowsShortYear)
    }

    private static func form(of text: String, allowsShortYear: Bool) -> Form {
        if CellText.isDigits(text), let number = Int(text) {
            if text.count == 8 { return .certain(year: number / 10_000, month: number / 100 % 100, day: number % 100) }
            // Serial numbers count from 1900 or from 1904, and the file does not say which.
            if text.count == 5 {
                return .flawed("looks like a spreadsheet's serial number: format the column as dates")
            }
        }
        let words = text.split { !$0.isLetter }.filter { !fillers.contains($0) }
        var numbers = text.split { !$0.isNumber }.map { $0.count <= 4 ? Int($0) ?? 0 : 0 }
        let month = words.first.flatMap(DateReader.month)
        guard words.count == (month == nil ? 0 : 1), numbers.count + words.count == 3 else {
            return .flawed(unreadable)
        }
        if numbers[0] > 99 {
            return .certain(year: numbers[0], month: month ?? numbers[1], day: numbers[numbers.count - 1])
        }
        var year = numbers.removeLast()
        if year <= 99 {
            guard allowsShortYear else {
                return .flawed(
                    "is ambiguous without a four-digit year: write it like 2031-03-04, or pass --date-order")
            }
            year += 2_000
        }
        if let month { return .certain(year: year, month: month, day: numbers[0]) }
        return .yearLast(numbers[0], numbers[1], year: year)
    }

    var endsWithYear: Bool { if case .yearLast = form { true } else { false } }

    var evidentOrder: DateOrder? {
        guard case .yearLast(let first, let second, _) = form, (first > 12) != (second > 12) else { return nil }
        return first > 12 ? .dmy : .mdy
    }

    func iso(order: DateOrder?) throws(CellFlaw) -> String {
        switch form {
        case .flawed(let predicate): throw CellFlaw(cell, predicate)
        case .certain(let year, let month, let day): return try iso(year, month, day)
        case .yearLast(let first, let second, let year):
            if order == .mdy { return try iso(year, first, second) }
            let dayFirst = try iso(year, second, first)
            if order == .dmy || first == second { return dayFirst }
            let monthFirst = try iso(year, first, second)
            throw CellFlaw(
                cell, "is ambiguous: write \(dayFirst) or \(monthFirst), or pass --date-order dmy or mdy")
        }
    }

    private func iso(_ year: Int, _ month: Int, _ day: Int) throws(CellFlaw) -> String {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = .gmt
        // Excel turns a typed 31 into 1931.
        guard (2_000...2_999).contains(year),
            DateComponents(year: year, month: month, day: day).isValidDate(in: calendar)
        else {
            throw CellFlaw(
                cell,
                "is not a valid date in the years 2000 to 2999: it was read as year \(year), month \(month), day \(day)"
            )
        }
        return String(format: "%04ld-%02ld-%02ld", year, month, day)
    }
}
