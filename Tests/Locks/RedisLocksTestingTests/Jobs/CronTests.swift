import Foundation
import RedisLocks
import TestSupport
import Testing

@Suite("Schedules in cron's syntax", .timeLimit(.minutes(5)))
struct CronTests {
    private static let day: Int64 = 86_400_000

    private func timetable(_ line: String, in zone: String = "Europe/Berlin") throws -> Timetable {
        try RedisLocks.JobSchedule.cron(line, in: zone).timetable(ofJob: "job")
    }

    private func instants(_ timetable: Timetable, after start: String, count: Int) throws -> [String] {
        let first = timetable.instant(
            after: Int64(try Date(start + ":00Z", strategy: .iso8601).timeIntervalSince1970) * 1000)
        return sequence(first: first, next: timetable.instant).prefix(count).map {
            String(Date(timeIntervalSince1970: Double($0 / 1000)).ISO8601Format().prefix(16))
        }
    }

    @Test(
        "A line has the dates of Debian's cron",
        arguments: [
            ("0 0 * * mon-fri", "2027-01-04 2027-01-05"), ("0 0 * * fri-sun", "2027-01-02 2027-01-03 2027-01-08"),
            ("0 0 5 * mon", "2027-01-04 2027-01-05 2027-01-11"), ("0 0 */2 * mon", "2027-01-11 2027-01-25"),
            ("0 0 30 2 mon", "2027-02-01 2027-02-08"), ("0 0 31 * *", "2027-01-31 2027-03-31"),
            ("0 0 1 */3 *", "2027-04-01 2027-07-01"), ("0 0 10/15 * *", "2027-01-10 2027-01-25 2027-02-10"),
            ("0 0 29 2 *", "2028-02-29 2032-02-29"), ("0 0 29 2 */7", "2032-02-29 2060-02-29 2088-02-29 2128-02-29"),
        ])
    func dates(line: String, expected: String) throws {
        let days = expected.split(separator: " ").map { "\($0)T00:00" }
        #expect(try instants(timetable(line, in: "UTC"), after: "2027-01-01T00:00", count: days.count) == days)
    }

    @Test(
        "When the clocks change, a fixed time runs once, and a wildcard follows the clock",
        arguments: [
            ("30 2,3 * * *", "2027-03-28", "28T01:30 29T00:30"),
            ("0,30 1-3 * * *", "2027-03-28", "28T00:00 28T00:30 28T01:00 28T01:30 28T23:00"),
            ("*/30 2 * * *", "2027-03-28", "29T00:00 29T00:30"),
            ("0,30 2 * * *", "2027-10-31", "31T00:00 31T00:30 01T01:00"),
            ("*/30 2 * * *", "2027-10-31", "31T00:00 31T00:30 31T01:00 31T01:30 01T01:00"),
            ("@hourly", "2027-10-31", "31T00:00 31T01:00 31T02:00"),
        ])
    func clockChanges(line: String, day: String, expected: String) throws {
        let times = expected.split(separator: " ")
        let start = (try Date(day + "T00:00:00Z", strategy: .iso8601) - 60).ISO8601Format().prefix(16)
        #expect(try instants(timetable(line), after: String(start), count: times.count).map { $0.suffix(8) } == times)
    }

    @Test(
        "Each usual spelling of a schedule has the instants and the description of its calendar form",
        arguments: [
            (
                .daily(hour: 2, minute: 30, in: "Europe/Berlin"),
                ["30 2 * * *", "\t30  02\t* * ?\r\n", "\u{FEFF}'30\u{A0}2 ? * *'"]
            ),
            (
                .daily(hour: 0, in: "Europe/Berlin"),
                ["@daily", "0 */24 */1 1-12 0-6", "0 0 5 * mon-sun", "@MIDNIGHT\n", "\"00 00 * * *\""]
            ),
            (
                .weekly(on: .sunday, hour: 0, in: "Europe/Berlin"),
                ["@weekly", "0 0 * * 7", "0 0 ? * Sun", "0 0 * * SUNDAY,0"]
            ),
            (.monthly(day: 1, hour: 0, in: "Europe/Berlin"), ["@monthly", "0 0 1-1 * ?"]),
        ] as [(RedisLocks.JobSchedule, [String])])
    func spellings(schedule: RedisLocks.JobSchedule, lines: [String]) throws {
        let calendar = try schedule.timetable(ofJob: "job")
        let expected = try instants(calendar, after: "2027-03-01T00:00", count: 250)
        for cron in try lines.map({ try timetable($0) }) {
            #expect(cron.description == calendar.description)
            #expect(try instants(cron, after: "2027-03-01T00:00", count: 250) == expected)
        }
    }

    @Test("Schedules with other dates have other descriptions")
    func descriptions() throws {
        let lines = [
            "0 0 */2 * 1", "0 0 1-31/2 * 1", "0 0 */2 * *", "0 0 * * 1", "0 0 * 1 *", "0 0 1 * *", "1 0 * * *",
        ]
        #expect(Set(try lines.map { try timetable($0).description }).count == lines.count)
    }

    @Test(
        "A bad line is refused with the name of its field",
        arguments: [
            ("", "0 fields"), ("0 3 * *", "4 fields"), ("0 0 3 * * *", "6 fields"),
            ("0 18 L * ?", ".monthly(day: 31"), ("0 9 ? * 2-6 *", "`mon-fri`"), ("0 0 9 ? * 2-6 *", "`mon-fri`"),
            ("@reboot", #"shorthand "@reboot""#),
            ("@every 5m", #"after "@every""#), ("@daily curl -u a:secret", "more text"),
            ("0 3 * * * curl -u a:secret", "8 fields"),
            (String(repeating: "0,", count: 496) + "0 0 * * *", "1001 bytes"),
            ("60 * * * *", #"minute "60""#), ("+5 * * * *", "minute"), ("*/0 * * * *", "minute"),
            ("*/90 * * * *", ".every"),
            ("1,,2 * * * *", "minute"), ("1-2-3 * * * *", "minute"), ("*/2/2 * * * *", "minute"),
            ("٣ * * * *", "minute"),
            ("*/99999999999999999999 * * * *", "minute"), ("0 24 * * *", #"hour "24""#), ("0 22-2 * * *", "two ranges"),
            ("0 0 0 * *", "day of month"), ("0 0 L * *", #"day of month "L""#), ("0 0 15W * *", "day of month"),
            ("0 0 1 13 *", #"the month "13""#), ("0 0 1 mon *", "the month"), ("0 0 * * 8", "day of week"),
            ("0 0 * * 5L", "day of week"), ("0 0 * * mon#2", #"day of week "mon#2""#),
            ("0 0 * * mon–fri", "day of week"),
            ("0 0 30 2 *", "day of month 30"), ("0 0 31 apr,jun */2", "month 4,6"), ("* 2 25-31 3 */7", "hour 2"),
        ])
    func refusals(line: String, words: String) {
        let error = #expect(throws: LockError.self) { try timetable(line) }
        #expect(error?.code == .misconfigured && error?.message.contains(words) == true, "\(error?.message ?? "")")
        #expect(error?.message.contains("secret") == false)
    }

    @Test(
        "The records last for two of the longest gaps",
        arguments: [
            ("* * * * *", 62), ("@weekly", 62), ("@monthly", 62), ("0 0 1 */3 *", 184), ("0 0 1 1,2 *", 670),
            ("@yearly", 732),
            ("0 0 29 2 *", 2922),
        ] as [(String, Int64)])
    func retention(line: String, days: Int64) throws { #expect(try timetable(line).retention / Self.day == days) }

    /// The reference goes through each quarter of an hour, and reads the wall clock from Foundation.
    @Test(
        "Around a change of the clocks, random schedules have the instants that a walk along the clock finds",
        arguments: [
            ("Europe/Berlin", "2021-03-28"), ("Europe/Berlin", "2021-10-31"), ("Australia/Lord_Howe", "2021-04-03"),
            ("Australia/Lord_Howe", "2021-10-02"), ("America/Sao_Paulo", "2018-02-18"),
            ("America/Havana", "2021-03-14"),
            ("Antarctica/Troll", "2021-03-28"), ("Pacific/Apia", "2011-12-30"),
        ])
    func randomSchedules(name: String, day: String) throws {
        let zone = try #require(TimeZone(identifier: name))
        let middle = Int(try Date(day + "T00:00:00Z", strategy: .iso8601).timeIntervalSince1970)
        let walk = stride(from: middle - 2 * 86_400, to: middle + 3 * 86_400, by: 900).map {
            (instant: $0, local: $0 + zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double($0))))
        }
        try #require(Set(walk.map { $0.local - $0.instant }).count == 2)
        var generator = SeededGenerator(seed: UInt64(middle))
        func pick(from values: [Int]) -> [Int] {
            Array(values.shuffled(using: &generator).prefix(.random(in: 1...values.count, using: &generator)))
        }
        for round in 0..<30 {
            let followsClock = round % 2 == 0
            let minutes = followsClock ? [0, 30] : pick(from: [0, 15, 30, 45])
            let hours = pick(from: [0, 1, 2, 3, 4, 12, 23])
            let weekdays = pick(from: Array(0..<7))
            func matches(_ local: Int) -> Bool {
                minutes.contains(local / 60 % 60) && hours.contains(local / 3600 % 24)
                    && weekdays.contains((local / 86_400 + 4) % 7)
            }
            var expected: Set<Int> = []
            var shown = walk[0].local - 900
            for step in walk where followsClock || step.local > shown {
                // A skipped time comes as long after the change as it would have come without one.
                let skipped = followsClock ? [] : Array(stride(from: shown + 900, to: step.local, by: 900))
                expected.formUnion(skipped.filter(matches).map { step.instant + $0 - shown - 900 })
                if matches(step.local) { expected.insert(step.instant) }
                shown = step.local
            }
            let lists = [minutes, hours, weekdays].map { $0.map(String.init).joined(separator: ",") }
            let line = "\(followsClock ? "*/30" : lists[0]) \(lists[1]) * * \(lists[2])"
            let cron = try timetable(line, in: name)
            let first = cron.instant(after: Int64(walk[0].instant) * 1000 - 1)
            let end = Int64(middle + 3 * 86_400) * 1000
            let instants: [Int64] = Array(sequence(first: first, next: cron.instant).prefix { $0 < end })
            let found: [Int] = instants.map { Int($0 / 1000) }
            #expect(found == expected.sorted(), "\(line)")
        }
    }
}
