import Foundation

/// Reads the times at which sales open and close, and returns them in the form `2031-03-04T09:00:00Z`.
struct TimeReader {
    private let dates: DateReader
    private let zone: (any TimeZoneRules)?

    /// - Parameter zone: The time zone for times without an offset.
    init(cells: Set<String>, order: DateOrder?, zone: (any TimeZoneRules)?) {
        dates = DateReader(column: Set(cells.map { WrittenTime($0).date }), order: order)
        self.zone = zone
    }

    var note: String? { dates.note }

    /// - Parameter allowsDay: whether a date alone may stand for the beginning of that day.
    func read(_ cell: String, allowsDay: Bool) throws(CellFlaw) -> String {
        let written = WrittenTime(cell)
        guard !written.date.contains(":"), let day = try dates.read(written.date),
            let midnight = Self.date(day + "T00:00:00Z"), written.isValid
        else { throw CellFlaw(cell, "is not a valid time: write it like 2031-03-04 10:00 or 2031-03-04T10:00+01:00") }
        guard written.seconds != nil || allowsDay else {
            throw CellFlaw(cell, "may mean the beginning or the end of that day: add a time, such as 00:00 or 24:00")
        }
        let local = midnight.addingTimeInterval(written.seconds ?? 0)
        if let offset = written.offset { return Self.text(local.addingTimeInterval(-TimeInterval(offset))) }
        guard let zone else {
            throw CellFlaw(
                cell, "has no time zone: pass one, as in --time-zone Europe/Berlin, or add an offset such as +01:00")
        }
        // The clocks change at most once around a day, so one of these offsets applies, or both, or none.
        let offsets = Set([-86_400, 86_400].map { zone.secondsFromGMT(for: local.addingTimeInterval($0)) })
        let valid = offsets.filter { zone.secondsFromGMT(for: local.addingTimeInterval(-TimeInterval($0))) == $0 }
        guard let offset = valid.first else {
            throw CellFlaw(
                cell, "does not exist in \(zone.identifier), because the clocks go forward: choose another time")
        }
        guard valid.count == 1 else {
            let choices = valid.sorted(by: >).map(Self.text(ofOffset:)).joined(separator: " or ")
            throw CellFlaw(cell, "occurs twice in \(zone.identifier), because the clocks go back: add \(choices)")
        }
        return Self.text(local.addingTimeInterval(-TimeInterval(offset)))
    }

    /// The seconds until the earliest day that the cell can mean, in any order of day and month.
    static func secondsUntilDay(_ cell: String) -> Int? {
        let date = WrittenTime(cell).date
        return DateOrder.allCases.compactMap { try? DateReader(column: [date], order: $0).read(date) }.min()
            .flatMap { Self.date($0 + "T00:00:00Z") }.map { Int($0.timeIntervalSinceNow) }
    }

    /// Formats a time as ISO 8601, with milliseconds only if they are not zero.
    static func text(_ time: Date) -> String {
        let (seconds, rest) = Int((time.timeIntervalSince1970 * 1_000).rounded()).quotientAndRemainder(
            dividingBy: 1_000)
        let whole = Date(timeIntervalSince1970: TimeInterval(seconds)).ISO8601Format()
        return rest == 0 ? whole : whole.dropLast() + String(format: ".%03ldZ", rest)
    }

    static func date(_ text: String) -> Date? {
        try? Date(text, strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: text.contains(".")))
    }

    private static func text(ofOffset seconds: Int) -> String {
        (seconds < 0 ? "-" : "+") + String(format: "%02ld:%02ld", abs(seconds) / 3_600, abs(seconds) / 60 % 60)
    }
}

extension TimeZone {
    /// Parses `Asia/Seoul`, `UTC` or `+09:00`. Abbreviations are rejected, because `EST` has no summer time and `IST`
    /// means three zones.
    package init?(argument: String) {
        let name = CellText.folded(CellText.tidy(argument))
        if let offset = WrittenTime.offset(name[...]) {
            self.init(secondsFromGMT: offset)
        } else if name.contains("/") {
            let known = Self.knownTimeZoneIdentifiers.first { $0.lowercased() == name.replacing(" ", with: "_") }
            self.init(identifier: known ?? argument)
        } else {
            return nil
        }
    }
}

/// A cell that is split into its date, its time of day and its offset.
private struct WrittenTime {
    let date: String
    /// The seconds since midnight, or `nil` for a date without a time.
    private(set) var seconds: TimeInterval?
    private(set) var offset: Int?
    private(set) var isValid: Bool = true

    init(_ cell: String) {
        let text = CellText.folded(SpreadsheetText.unprotecting(cell))
        let pattern =
            #/(.+?)(?:,? at |,? +|t)(오전|오후)? ?([0-9]{1,2})(?::([0-9]{2})(?::([0-9]{2}(?:\.[0-9]+)?))?|(?= ?[ap]\.?m)) ?(?:([ap])\.?m\.?)? ?(.*)/#
        guard let (_, day, korean, hours, minutes, rest, english, zone) = text.wholeMatch(of: pattern)?.output else {
            date = text
            return
        }
        date = String(day)
        let half = korean ?? english
        let written = Double(hours) ?? 0
        let hour =
            half == nil ? written : written.truncatingRemainder(dividingBy: 12) + (half == "p" || half == "오후" ? 12 : 0)
        let minute = minutes.flatMap { Double($0) } ?? 0
        let second = rest.flatMap { Double($0) } ?? 0
        let total = hour * 3_600 + minute * 60 + second
        seconds = total
        offset = Self.offset(zone)
        isValid =
            total <= 86_400 && minute < 60 && second < 60 && (half == nil || written <= 12)
            && (zone.isEmpty || offset != nil)
    }

    /// Parses `z`, `utc`, `+09:00`, `-0500` or `gmt+1` as an offset in seconds.
    static func offset(_ text: Substring) -> Int? {
        if ["z", "utc", "gmt"].contains(text) { return 0 }
        guard
            let (_, sign, hours, minutes) = text.wholeMatch(
                of: #/(?:utc|gmt)? ?([-+])([0-9]{1,2}?)(?::?([0-5][0-9]))?/#)?.output,
            let hour = Int(hours), hour <= 14
        else { return nil }
        return (sign == "-" ? -60 : 60) * (hour * 60 + (minutes.flatMap { Int($0) } ?? 0))
    }
}
