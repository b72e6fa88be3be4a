/// The POSIX rule at the end of a zone file, such as `CET-1CEST,M3.5.0,M10.5.0/3`. Times are in seconds.
struct ZoneRule: Sendable {
    /// A yearly change of the clocks.
    private struct Change {
        enum Day {
            /// Week 5 is the last one.
            case weekday(Int, week: Int, month: Int)
            /// Counts from 1, and leaves out 29 February.
            case julian(Int64)
            /// Counts from 0.
            case ofYear(Int64)
        }

        let day: Day
        let localTime: Int64

        init?(_ text: Substring) {
            let parts: [Substring] = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard let time = parts.count == 2 ? ZoneRule.seconds(parts[1], upToHours: 167) : 7200 else { return nil }
            localTime = time
            if let match = parts[0].wholeMatch(of: #/M([1-9]|1[0-2])\.([1-5])\.([0-6])/#),
                let month = Int(match.1), let week = Int(match.2), let weekday = Int(match.3)
            {
                day = .weekday(weekday, week: week, month: month)
            } else if parts[0].first == "J", let number = Int64(parts[0].dropFirst()), (1...365).contains(number) {
                day = .julian(number)
            } else if let number = Int64(parts[0]), (0...365).contains(number) {
                day = .ofYear(number)
            } else {
                return nil
            }
        }

        func localTime(in year: Int64) -> Int64 { dayNumber(in: year) * CivilDate.seconds + localTime }

        private func dayNumber(in year: Int64) -> Int64 {
            switch day {
            case .ofYear(let number): return CivilDate.number(ofYear: year, month: 1) + number
            case .julian(let number) where number < 60: return CivilDate.number(ofYear: year, month: 1) + number - 1
            case .julian(let number): return CivilDate.number(ofYear: year, month: 3) + number - 60
            case .weekday(let weekday, let week, let month):
                let first: CivilDate = CivilDate(number: CivilDate.number(ofYear: year, month: month))
                let days: Int = (weekday - first.weekday + 7) % 7 + (week - 1) * 7
                return first.number + Int64(days < first.daysInMonth ? days : days - 7)
            }
        }
    }

    private let standardOffset: Int64
    private let summer: (offset: Int64, start: Change, end: Change)?

    init?(_ text: String) {
        let parts: [Substring] = text.split(separator: ",", omittingEmptySubsequences: false)
        let offsets: [Substring] = parts[0].split(separator: #/[A-Za-z]+|<[^>]*>/#, omittingEmptySubsequences: false)
        // POSIX counts offsets westwards.
        guard offsets.count >= 2, let west = Self.seconds(offsets[1], upToHours: 24) else { return nil }
        standardOffset = -west
        if parts.count == 1, offsets.count == 2 {
            summer = nil
            return
        }
        guard parts.count == 3, offsets.count == 3, let start = Change(parts[1]), let end = Change(parts[2]),
            let summerWest = offsets[2].isEmpty ? west - 3600 : Self.seconds(offsets[2], upToHours: 24)
        else { return nil }
        summer = (-summerWest, start, end)
    }

    func offset(at time: Int64) -> Int64 {
        guard let summer else { return standardOffset }
        let year: Int64 = CivilDate(number: time.dividedRoundingDown(by: CivilDate.seconds)).year
        // A change may fall into a neighbouring year.
        func latest(_ change: Change, from offset: Int64) -> Int64 {
            (year - 2...year + 1).reversed().lazy.map { change.localTime(in: $0) - offset }.first { $0 <= time } ?? .min
        }
        // If summer time lasts all year, it begins at the instant at which it ends.
        let isSummer: Bool = latest(summer.start, from: standardOffset) >= latest(summer.end, from: summer.offset)
        return isSummer ? summer.offset : standardOffset
    }

    private static func seconds(_ text: Substring, upToHours limit: Int64) -> Int64? {
        guard let match = text.wholeMatch(of: #/([+-]?)([0-9]{1,3})(?::([0-5][0-9])(?::([0-5][0-9]))?)?/#),
            let hours = Int64(match.2), hours <= limit
        else { return nil }
        let total: Int64 = hours * 3600 + (Int64(match.3 ?? "") ?? 0) * 60 + (Int64(match.4 ?? "") ?? 0)
        return match.1 == "-" ? -total : total
    }
}
