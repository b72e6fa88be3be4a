/// Times of day on certain days, in a time zone. Instants and local times are in seconds since 1970.
struct LocalTimes: Sendable {
    /// From 2101 on, each zone has one rule for its changes, and the calendar repeats every 28 years for a century.
    private static let cycle: Range<Int64> = 4_133_980_800..<5_017_593_600

    var months: [Int] = Array(1...12)
    let includes: @Sendable (CivilDate) -> Bool
    /// Both lists are in ascending order.
    let hours: [Int]
    let minutes: [Int]
    /// Whether a skipped time is left out, and a repeated time counts twice.
    var followsClock: Bool = false
    /// The zone's offset from UTC at an instant.
    let offset: @Sendable (Int64) -> Int64

    /// If this is false, a search without a horizon may never end.
    var isRecurring: Bool { instant(after: Self.cycle.lowerBound, before: Self.cycle.upperBound) != nil }

    /// The longest time between two occurrences, or up to 27 days more.
    var longestGap: Int64 {
        var last: Int64 = instant(after: Self.cycle.lowerBound)
        var longest: Int64 = 0
        while last < Self.cycle.upperBound {
            let next: Int64 = instant(after: last + 27 * CivilDate.seconds)
            longest = max(longest, next - last)
            last = next
        }
        return longest
    }

    func instant(after earliest: Int64) -> Int64 { instant(after: earliest, before: .max) ?? .max }

    /// Around a change of the clocks, a later local time can be an earlier instant.
    private func instant(after earliest: Int64, before horizon: Int64) -> Int64? {
        let start: (before: Int64, after: Int64) = offsets(around: earliest)
        var local: Int64 = earliest + min(start.before, start.after)
        var limit: Int64 = horizon
        var best: Int64?
        while let next = localTime(after: local, before: limit) {
            local = next
            guard let instant = instants(of: local).first(where: { $0 > earliest }), instant < best ?? .max else {
                continue
            }
            let end: (before: Int64, after: Int64) = offsets(around: instant)
            limit = instant + max(end.before, end.after)
            best = instant
        }
        return best
    }

    private func localTime(after start: Int64, before end: Int64) -> Int64? {
        var day: Int64 = start.dividedRoundingDown(by: CivilDate.seconds)
        while day * CivilDate.seconds < end {
            let date: CivilDate = CivilDate(number: day)
            guard months.contains(date.month) else {
                day += Int64(date.daysInMonth - date.day + 1)
                continue
            }
            let midnight: Int64 = day * CivilDate.seconds
            if includes(date), let time = timeOfDay(after: Int(start - midnight)) {
                return midnight + time < end ? midnight + time : nil
            }
            day += 1
        }
        return nil
    }

    private func timeOfDay(after start: Int) -> Int64? {
        for hour in hours where (hour + 1) * 3600 > start {
            if let minute = minutes.first(where: { hour * 3600 + $0 * 60 > start }) {
                return Int64(hour * 3600 + minute * 60)
            }
        }
        return nil
    }

    /// A fixed time that is repeated has its first instant, and one that is skipped has the offset from before.
    private func instants(of local: Int64) -> [Int64] {
        let (before, after) = offsets(around: local)
        let real: [Int64] = [before, after].filter { offset(local - $0) == $0 }.map { local - $0 }
        return followsClock ? real : [real.first ?? local - before]
    }

    private func offsets(around time: Int64) -> (before: Int64, after: Int64) {
        (offset(time - CivilDate.seconds), offset(time + CivilDate.seconds))
    }
}
