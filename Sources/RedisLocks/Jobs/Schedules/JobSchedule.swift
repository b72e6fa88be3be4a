#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension RedisLocks {
    /// The times at which a job runs.
    ///
    /// ```swift
    /// show(RedisLocks.JobSchedule.weekly(on: .monday, hour: 6, minute: 30, in: "Europe/Berlin"))
    /// ```
    ///
    /// A job runs once on each of its days, also when the clocks change. If they skip its time by an hour, it runs an
    /// hour later. If they repeat its time, it runs the first time.
    ///
    /// The hour is from 0 to 23, and the minute from 0 to 59. The values are checked when you create the service. That is
    /// also when a zone is read by its name from `/usr/share/zoneinfo`, or from the folder that the variable `TZDIR`
    /// names. `"UTC"` needs no file.
    public struct JobSchedule: Sendable, Hashable {
        private enum Days: Hashable {
            case all
            case weekday(Locale.Weekday)
            case dayOfMonth(Int)
        }

        private enum Kind: Hashable {
            case every(Duration)
            case calendar(Days, hour: Int, minute: Int, zone: String)
            case cron(String, zone: String)
        }

        private let kind: Kind

        /// Runs the job at each multiple of a period from 1 s to 366 days, counted from 1970 in UTC.
        public static func every(_ period: Duration) -> JobSchedule { JobSchedule(kind: .every(period)) }

        /// Runs the job at the local times of a crontab line, in a zone such as `"Europe/Berlin"`.
        ///
        /// ```swift
        /// show(RedisLocks.JobSchedule.cron("30 2 * * mon-fri", in: "Europe/Berlin"))
        /// ```
        ///
        /// The line has five fields, which are the minute, hour, day of month, month and day of week, or it is a
        /// shorthand such as `@daily`. If the minute or the hour begins with `*`, the job follows the clock: it does
        /// not run at a time that is skipped, and runs twice at a time that is repeated. See
        /// `docs/locks/jobs.md#cron-lines`.
        public static func cron(_ line: String, in zone: String) -> JobSchedule {
            JobSchedule(kind: .cron(line, zone: zone))
        }

        /// Runs the job every day at a local time, in a zone such as `"Europe/Berlin"`.
        public static func daily(hour: Int, minute: Int = 0, in zone: String) -> JobSchedule {
            JobSchedule(kind: .calendar(.all, hour: hour, minute: minute, zone: zone))
        }

        /// Runs the job once a week at a local time, in a zone such as `"Europe/Berlin"`.
        public static func weekly(on day: Locale.Weekday, hour: Int, minute: Int = 0, in zone: String) -> JobSchedule {
            JobSchedule(kind: .calendar(.weekday(day), hour: hour, minute: minute, zone: zone))
        }

        /// Runs the job once a month at a local time, in a zone such as `"Europe/Berlin"`. `day` is from 1 to 31, and a
        /// shorter month uses its last day.
        public static func monthly(day: Int, hour: Int, minute: Int = 0, in zone: String) -> JobSchedule {
            JobSchedule(kind: .calendar(.dayOfMonth(day), hour: hour, minute: minute, zone: zone))
        }

        /// Checks the values, and reads the zone.
        package func timetable(ofJob job: String) throws(LockError) -> Timetable {
            switch kind {
            case .every(let period):
                try PeriodicJob.check(period, of: job)
                let milliseconds: Int64 = period.milliseconds
                return Timetable(kind: .every(milliseconds: milliseconds), description: "every \(milliseconds) ms")
            case .calendar(_, let hour, _, _) where !(0...23).contains(hour):
                throw Self.error("the hour \(hour); use 0 to 23", ofJob: job)
            case .calendar(_, _, let minute, _) where !(0...59).contains(minute):
                throw Self.error("the minute \(minute); use 0 to 59", ofJob: job)
            case .calendar(.dayOfMonth(let day), _, _, _) where !(1...31).contains(day):
                throw Self.error("the day \(day); use 1 to 31", ofJob: job)
            case .calendar(let days, let hour, let minute, let zone):
                let (name, offset) = try Self.read(zone, ofJob: job)
                let (fields, includes) = Self.pattern(of: days)
                return Timetable(
                    kind: .local(LocalTimes(includes: includes, hours: [hour], minutes: [minute], offset: offset)),
                    description: "\(minute) \(hour) \(fields) in \(name)")
            case .cron(let text, let zone): return try Self.timetable(ofLine: text, in: zone, ofJob: job)
            }
        }

        private static func timetable(ofLine text: String, in zone: String, ofJob job: String) throws(LockError)
            -> Timetable
        {
            let line: CronLine
            do {
                line = try CronLine(text)
            } catch {
                throw Self.error(error.reason, ofJob: job)
            }
            let (name, offset) = try read(zone, ofJob: job)
            var times: LocalTimes = LocalTimes(
                months: line.months.values, includes: line.includesDay, hours: line.hours.values,
                minutes: line.minutes.values, offset: offset)
            guard times.isRecurring else {
                throw error(
                    "the day of month \(line.days), which never comes in the month \(line.months); change one of them",
                    ofJob: job)
            }
            times.followsClock = line.followsClock
            guard times.isRecurring else {
                throw error("the hour \(line.hours), which the clocks skip on all of its days; change it", ofJob: job)
            }
            return Timetable(kind: .local(times), description: "\(line) in \(name)")
        }

        private static let week: [Locale.Weekday] = [
            .sunday, .monday, .tuesday, .wednesday, .thursday, .friday, .saturday,
        ]

        private static func pattern(of days: Days) -> (fields: String, includes: @Sendable (CivilDate) -> Bool) {
            switch days {
            case .all: return ("* * *", { _ in true })
            case .weekday(let day):
                let number: Int = week.firstIndex(of: day) ?? 0
                return ("* * \(number)", { $0.weekday == number })
            case .dayOfMonth(let day):
                return (day > 28 ? "\(day)L * *" : "\(day) * *", { $0.day == min(day, $0.daysInMonth) })
            }
        }

        private static func read(_ zone: String, ofJob job: String) throws(LockError) -> (
            name: String, offset: @Sendable (Int64) -> Int64
        ) {
            let name = String(SettingText.unquoted(zone))
            if ["UTC", "ETC/UTC", "GMT"].contains(name.uppercased()) { return ("UTC", { _ in 0 }) }
            do {
                let file: ZoneFile = try ZoneFile(named: name)
                return (name, { file.offset(at: $0) })
            } catch {
                throw Self.error("the time zone \(LockName.quoted(name)), \(error.reason)", ofJob: job)
            }
        }

        private static func error(_ flaw: String, ofJob job: String) -> LockError {
            LockError(.misconfigured, "The schedule of \([job].quoted) has \(flaw).", names: [job])
        }
    }
}
