#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension RedisLocks {
    /// The times at which a job runs.
    ///
    /// ```swift
    /// guard let berlin = TimeZone(identifier: "Europe/Berlin") else { fatalError("The time zone is unknown") }
    /// show(RedisLocks.JobSchedule.weekly(on: .monday, hour: 6, minute: 30, in: berlin))
    /// ```
    ///
    /// A job runs once on each of its days, also when the clocks change. If they skip its time by an hour, it runs an
    /// hour later. If they repeat its time, it runs the first time.
    ///
    /// The hour is from 0 to 23, and the minute from 0 to 59. The values are checked when you create the service.
    public struct JobSchedule: Sendable, Hashable {
        private enum Days: Hashable {
            case all
            case weekday(Locale.Weekday)
            case dayOfMonth(Int)
        }

        private enum Kind: Hashable {
            case every(Duration)
            case calendar(Days, hour: Int, minute: Int, TimeZone)
        }

        private let kind: Kind

        /// Runs the job at each multiple of a period from 1 s to 366 days, counted from 1970 in UTC.
        public static func every(_ period: Duration) -> JobSchedule { JobSchedule(kind: .every(period)) }

        /// Runs the job every day at a local time.
        public static func daily(hour: Int, minute: Int = 0, in zone: TimeZone) -> JobSchedule {
            JobSchedule(kind: .calendar(.all, hour: hour, minute: minute, zone))
        }

        /// Runs the job once a week at a local time.
        public static func weekly(on day: Locale.Weekday, hour: Int, minute: Int = 0, in zone: TimeZone) -> JobSchedule
        {
            JobSchedule(kind: .calendar(.weekday(day), hour: hour, minute: minute, zone))
        }

        /// Runs the job once a month at a local time. `day` is from 1 to 31, and a shorter month uses its last day.
        public static func monthly(day: Int, hour: Int, minute: Int = 0, in zone: TimeZone) -> JobSchedule {
            JobSchedule(kind: .calendar(.dayOfMonth(day), hour: hour, minute: minute, zone))
        }

        var period: Duration? { if case .every(let period) = kind { period } else { nil } }

        func check(for name: String) throws(LockError) {
            let flaw: String
            switch kind {
            case .every(let period): return try PeriodicJob.check(period, of: name)
            case .calendar(_, let hour, _, _) where !(0...23).contains(hour): flaw = "the hour \(hour); use 0 to 23"
            case .calendar(_, _, let minute, _) where !(0...59).contains(minute):
                flaw = "the minute \(minute); use 0 to 59"
            case .calendar(.dayOfMonth(let day), _, _, _) where !(1...31).contains(day):
                flaw = "the day \(day); use 1 to 31"
            case .calendar: return
            }
            throw LockError(.misconfigured, "The schedule of \([name].quoted) has \(flaw).", names: [name])
        }

        /// Returns the first scheduled instant after `time`. Both are in ms since 1970.
        package func instant(after time: Int64) -> Int64 {
            switch kind {
            case .every(let period): return (time / period.milliseconds + 1) * period.milliseconds
            case .calendar(let days, let hour, let minute, let zone):
                // `nextDate(after:matching:)` repeats and skips days when the clocks change, so compute each day by itself.
                let local: Calendar = Self.calendar(in: zone)
                var number: Int64 = time / 86_400_000 - 2
                while true {
                    defer { number += 1 }
                    guard var parts = Self.date(ofDay: number, ifAmong: days) else { continue }
                    parts.hour = hour
                    parts.minute = minute
                    guard let date = local.date(from: parts) else { return .max / 2 }
                    let instant: Int64 = Int64(date.timeIntervalSince1970) * 1000
                    if instant > time { return instant }
                }
            }
        }

        private static let utc: Calendar = calendar(in: .gmt)
        private static let week: [Locale.Weekday] = [
            .sunday, .monday, .tuesday, .wednesday, .thursday, .friday, .saturday,
        ]

        private static func calendar(in zone: TimeZone) -> Calendar {
            var calendar: Calendar = Calendar(identifier: .gregorian)
            calendar.timeZone = zone
            return calendar
        }

        /// Days are numbered from 1 January 1970.
        private static func date(ofDay number: Int64, ifAmong days: Days) -> DateComponents? {
            let day: Date = Date(timeIntervalSince1970: Double(number) * 86_400)
            let isAmong: Bool =
                switch days {
                case .all: true
                case .weekday(let wanted): week[utc.component(.weekday, from: day) - 1] == wanted
                case .dayOfMonth(let wanted):
                    utc.component(.day, from: day)
                        == min(wanted, utc.range(of: .day, in: .month, for: day)?.count ?? 31)
                }
            return isAmong ? utc.dateComponents([.year, .month, .day], from: day) : nil
        }
    }
}
