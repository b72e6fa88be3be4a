/// The occurrences of a valid schedule. Instants are in ms since 1970.
package struct Timetable: Sendable, CustomStringConvertible {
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

    /// How long the job's records are kept, in ms.
    package var retention: Int64 {
        switch kind {
        case .every(let period): Occurrence.retention(period: period)
        case .local(let times): Occurrence.retention(period: times.longestGap * 1000)
        }
    }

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
        var last: Int64 = first
        var count: Int = 0
        for next in sequence(first: first, next: instant(after:)).lazy.prefix(while: { $0 < end }) {
            last = next
            count += 1
        }
        return (first...last, count)
    }
}
