import Foundation

/// Reads the nights of a file, or the times at which its sales open and close.
struct TimeReader {
    private typealias Parts = (date: String, time: String?, zone: String?)

    // It needs no guard: it is immutable, and holds none of the closures that keep `Regex` from being `Sendable`.
    nonisolated(unsafe) private static let dateTimeAndZone =
        #/(.+?)(?:,? at |,? +|t)((?:오[전후] ?)?[0-9]{1,2}(?::[0-9:.]+(?: ?[ap]\.?m\.?)?| ?[ap]\.?m\.?)) ?(.+)?/#

    private let parts: [String: Parts]
    private let dates: DateColumn
    /// The seconds since midnight of each valid time of day.
    private let seconds: [String: TimeInterval]
    private let zone: ImportZone?

    /// - Parameter zone: The time zone for times without an offset.
    init(cells: Set<String>, order: DateOrder?, zone: ImportZone? = nil) {
        parts = cells.subtracting([""]).reduce(into: [:]) { $0[$1] = Self.split($1) }
        dates = DateColumn(Set(parts.values.map(\.date)), order: order)
        seconds = Self.seconds(of: Set(parts.values.compactMap(\.time)))
        self.zone = zone
    }

    var note: String? { dates.note }

    /// Returns the date in the form `2031-03-04`.
    func night(_ cell: String) throws(CellFlaw) -> String {
        let (date, time, zone) = parts[cell] ?? Self.split(cell)
        // Accept only midnight, because any other time may fall on another day in the hotel's time zone.
        guard time.map({ seconds[$0] == 0 }) ?? true, zone ?? "z" == "z" else {
            throw CellFlaw(cell, "has a time of day: write only the date, like 2031-03-04")
        }
        return DateColumn.text(try dates.read(date))
    }

    /// Returns the time in the form `2031-03-04T09:00:00Z`.
    ///
    /// - Parameter allowsDay: whether a date alone may stand for the beginning of that day.
    func instant(_ cell: String, allowsDay: Bool) throws(CellFlaw) -> String {
        let written: Parts = parts[cell] ?? Self.split(cell)
        let offset: TimeInterval? = written.zone.flatMap(ImportZone.offset)
        let time: TimeInterval? = written.time.map { seconds[$0] } ?? 0
        guard let time, offset != nil || written.zone == nil, !written.date.contains(":") else {
            throw CellFlaw(cell, "is not a valid time: write it like 2031-03-04 10:00 or 2031-03-04T10:00+01:00")
        }
        let local: Date = try dates.read(written.date) + time
        guard written.time != nil || allowsDay else {
            throw CellFlaw(cell, "may mean the beginning or the end of that day: add a time, such as 00:00 or 24:00")
        }
        if let offset { return Self.text(local - offset) }
        return Self.text(local - (try self.offset(of: local, in: cell)))
    }

    /// The seconds until the earliest day that the cell can mean, in any order of day and month.
    func secondsUntilDay(_ cell: String) -> Int? {
        parts[cell].flatMap { dates.earliest($0.date) }.map { Int($0.timeIntervalSinceNow) }
    }

    private func offset(of local: Date, in cell: String) throws(CellFlaw) -> TimeInterval {
        guard let zone else {
            throw CellFlaw(
                cell, "has no time zone: pass one, as in --time-zone Europe/Berlin, or add an offset such as +01:00")
        }
        let offsets: [TimeInterval] = zone.offsets(of: local)
        guard let offset = offsets.first else {
            throw CellFlaw(cell, "does not exist in \(zone.name), because the clocks go forward: choose another time")
        }
        guard offsets.count == 1 else {
            let choices: String = offsets.map { Self.text(ofOffset: Int($0)) }.joined(separator: " or ")
            throw CellFlaw(cell, "occurs twice in \(zone.name), because the clocks go back: add \(choices)")
        }
        return offset
    }

    private static func split(_ cell: String) -> Parts {
        let text: String = CellText.folded(SpreadsheetText.unprotecting(cell))
        guard let (_, date, time, zone) = text.wholeMatch(of: dateTimeAndZone)?.output else { return (text, nil, nil) }
        return (String(date), String(time), zone.map(String.init))
    }

    private static func seconds(of times: Set<String>) -> [String: TimeInterval] {
        guard !times.isEmpty else { return [:] }
        let patterns = DatePatterns(["H m", "H m s", "h m a", "h m s a", "h a", "a h m", "a h m s"])
        return times.reduce(into: ["24:00": 86_400, "24:00:00": 86_400]) { seconds, time in
            // A fraction is read apart, because its leading zeros matter.
            let fraction: Substring? = time.firstMatch(of: #/:[0-9]{2}:[0-9]{2}(\.[0-9]+)/#)?.output.1
            let whole: String = fraction.map { time.replacing($0, with: "") } ?? time
            let english: String = whole.replacing("오전", with: "am").replacing("오후", with: "pm").replacing(
                ".m", with: "m")
            guard let read = patterns.readings(of: english).first(where: { _ in true }) else { return }
            seconds[time] = read.timeIntervalSince1970 + (fraction.flatMap { Double($0) } ?? 0)
        }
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
