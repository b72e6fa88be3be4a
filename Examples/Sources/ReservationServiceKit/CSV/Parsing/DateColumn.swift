import Foundation

/// Whether the day or the month comes first in `03/04/2031`.
package enum DateOrder: String, CaseIterable, Sendable {
    case dmy, mdy
}

/// Reads the dates of one column, as their midnights in UTC.
struct DateColumn {
    /// From 2000 to 2999. A formatter reads `4/3/31` as the year 4, and Excel turns a typed 31 into 1931. Years after
    /// 2199 are refused later, because a store may already have such a night.
    static let years: Range<Date> =
        Date(timeIntervalSince1970: 946_684_800)..<Date(timeIntervalSince1970: 32_503_680_000)

    private static let certain: [String] = [
        "y M d", "d MMM y", "d MMMM y", "MMM d y", "MMMM d y", "y MMM d", "yyyyMMdd",
    ]
    private static let byOrder: [DateOrder: String] = [.dmy: "d M y", .mdy: "M d y"]

    /// For each cell, its day under each order in which it is a date.
    private let readings: [String: [DateOrder: Date]]
    private let order: DateOrder?
    /// A note for the user if the order of day and month was inferred from one cell.
    private(set) var note: String?

    init(_ cells: Set<String>, order given: DateOrder?) {
        readings = Self.readings(of: cells, allowsShortYear: given != nil)
        let evident: [String: DateOrder] = readings.compactMapValues { $0.count == 1 ? $0.keys.first : nil }
        // Infer the order only within one style. 25.04.2031 is no evidence about 03/04/2031, which somebody else has
        // written.
        let styles = Set(
            readings.filter { evident[$0] != nil || Set($1.values).count > 1 }.keys.map {
                $0.first(where: \.isPunctuation)
            })
        order = given ?? (Set(evident.values).count == 1 && styles.count == 1 ? evident.values.first : nil)
        if given == nil, let order, let example = evident.keys.min() {
            note =
                "Dates were read with the \(order == .dmy ? "day" : "month") first, as in \(CellText.quoted(example))."
        }
    }

    private static func readings(of cells: Set<String>, allowsShortYear: Bool) -> [String: [DateOrder: Date]] {
        var readings: [String: [DateOrder: Date]] = [:]
        for (order, pattern) in byOrder where !cells.isEmpty {
            let short: [String] =
                allowsShortYear ? [pattern + "y", "d MMM yy", "d MMMM yy", "MMM d yy", "MMMM d yy"] : []
            let patterns = DatePatterns(certain + [pattern] + short)
            for cell in cells {
                readings[cell, default: [:]][order] = patterns.readings(of: cell).first(where: years.contains)
            }
        }
        return readings
    }

    /// The earliest day that the cell can mean.
    func earliest(_ cell: String) -> Date? { readings[cell]?.values.min() }

    func read(_ cell: String) throws(CellFlaw) -> Date {
        let days: [DateOrder: Date] = readings[cell] ?? [:]
        guard let day = days[order ?? .dmy] ?? days[.mdy] else { throw Self.flaw(ofUnreadable: cell) }
        if let order, days[order] == nil { throw CellFlaw(cell, "is not a valid date with --date-order \(order)") }
        if order == nil, let other = days[.mdy], other != day {
            throw CellFlaw(
                cell, "is ambiguous: write \(Self.text(day)) or \(Self.text(other)), or pass --date-order dmy or mdy")
        }
        return day
    }

    /// Formats a day like `2031-03-04`.
    static func text(_ day: Date) -> String { String(day.ISO8601Format().prefix(10)) }

    private static func flaw(ofUnreadable cell: String) -> CellFlaw {
        // Serial numbers count from 1900 or from 1904, and the file does not say which.
        if cell.count == 5, CellText.isDigits(cell) {
            return CellFlaw(cell, "looks like a spreadsheet's serial number: format the column as dates")
        }
        let numbers: [Substring] = cell.split { !$0.isNumber }
        if numbers.count > 1, numbers.allSatisfy({ $0.count <= 2 }) {
            return CellFlaw(
                cell,
                "is ambiguous without a four-digit year: write it like 2031-03-04, or put the year last and pass --date-order"
            )
        }
        return CellFlaw(cell, "is not a valid date in the years 2000 to 2199: write it like 2031-03-04")
    }
}
