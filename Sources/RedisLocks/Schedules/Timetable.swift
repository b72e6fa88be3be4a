/// The occurrences of a valid schedule. Instants are in ms since 1970.
package struct Timetable: Sendable, CustomStringConvertible {
    /// Local times on certain days.
    struct LocalTimes: Sendable {
        let includes: @Sendable (CivilDate) -> Bool
        /// In seconds after midnight.
        let time: Int64
        /// The zone's offset from UTC at a time, both in seconds.
        let offset: @Sendable (Int64) -> Int64

        func instant(after earliest: Int64) -> Int64 {
            // An offset can exceed a day, and a skipped time is moved by up to another.
            var day: Int64 = earliest.dividedRoundingDown(by: CivilDate.seconds) - 2
            while true {
                defer { day += 1 }
                guard includes(CivilDate(number: day)) else { continue }
                let instant: Int64 = instant(ofLocalTime: day * CivilDate.seconds + time)
                if instant > earliest { return instant }
            }
        }

        /// A repeated time is its first instant. A skipped time is read with the offset from before the change.
        private func instant(ofLocalTime local: Int64) -> Int64 {
            let before: Int64 = offset(local - CivilDate.seconds)
            let after: Int64 = offset(local + CivilDate.seconds)
            return local - ([before, after].first { offset(local - $0) == $0 } ?? before)
        }
    }

    enum Kind: Sendable {
        case every(milliseconds: Int64)
        case local(LocalTimes)
    }

    /// From 1970 to the year 33658.
    static let times: ClosedRange<Int64> = 0...1_000_000_000_000_000

    let kind: Kind
    /// The schedule as a job's account stores it. Other processes compare it with theirs, so it must never change.
    package let description: String

    var period: Duration? { if case .every(let period) = kind { .milliseconds(period) } else { nil } }

    /// Returns the first occurrence after `time`.
    package func instant(after time: Int64) -> Int64 {
        switch kind {
        case .every(let period): (time.dividedRoundingDown(by: period) + 1) * period
        case .local(let times): times.instant(after: time.dividedRoundingDown(by: 1000)) * 1000
        }
    }

    /// Returns the occurrences that lie between the two times, or `nil` if there are none.
    func occurrences(after start: Int64, before end: Int64) -> (range: ClosedRange<Int64>, count: Int)? {
        let first: Int64 = instant(after: start)
        guard first < end else { return nil }
        if case .every(let period) = kind {
            let further: Int64 = (end - 1 - first) / period
            return (first...first + further * period, Int(further) + 1)
        }
        let all: [Int64] = Array(sequence(first: first, next: instant(after:)).prefix { $0 < end })
        return (first...all[all.count - 1], all.count)
    }
}
