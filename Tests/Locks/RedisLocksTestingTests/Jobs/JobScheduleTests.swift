import Foundation
@_spi(ReservationService) import RedisLocks
import Testing

@Suite("Schedules")
struct JobScheduleTests {
    private func instants(_ schedule: RedisLocks.JobSchedule, after start: String, count: Int) throws -> [Date] {
        var time = Int64(try Date(start, strategy: .iso8601).timeIntervalSince1970) * 1000
        let timetable = try schedule.timetable(ofJob: "job")
        return (0..<count).map { _ in
            time = timetable.instant(after: time)
            return Date(timeIntervalSince1970: Double(time / 1000))
        }
    }

    @Test("In every time zone, each day of three years has exactly one instant")
    func everyZone() throws {
        let zones = TimeZone.knownTimeZoneIdentifiers.compactMap { name in
            (try? ZoneFile(named: name)).map { (name, $0) }
        }
        try #require(zones.count > 300)
        let start = try Date("2027-01-10T00:00:00Z", strategy: .iso8601)
        var checked: Set<[Int64]> = []
        for (zone, file) in zones {
            // Most zones have the same offsets as another one.
            let offsets = (0..<1096).map { file.offset(at: Int64(start.timeIntervalSince1970) + $0 * 86_400) }
            guard checked.insert(offsets).inserted else { continue }
            for hour in Set(offsets).count > 1 ? [0, 1, 2, 3, 23] : [0, 23] {
                let dates = try instants(
                    .daily(hour: hour, minute: 15, in: zone), after: start.ISO8601Format(), count: 1096)
                let local = dates.map { Int64($0.timeIntervalSince1970) }
                    .map { Int($0 + file.offset(at: $0)) - hour * 3600 - 900 }
                let days = local.map { $0 / 86_400 }
                let delays = local.map { $0 % 86_400 }.filter { $0 > 0 }
                let areConsecutive = days.elementsEqual(days[0]..<days[0] + 1096)
                #expect(areConsecutive && delays.count <= 3 && delays.allSatisfy { $0 <= 7200 }, "\(zone) at \(hour)")
            }
        }
    }

    @Test("A schedule has the documented instants on skipped, repeated and missing times and days")
    func samples() throws {
        func expect(_ schedule: RedisLocks.JobSchedule, after day: String, _ expected: String...) throws {
            let found = try instants(schedule, after: day + "T00:00:00Z", count: expected.count)
            #expect(found.map { String($0.ISO8601Format().dropFirst(5).prefix(11)) } == expected)
        }
        let berlin = "Europe/Berlin"
        let samoa = "Pacific/Apia"
        try expect(.daily(hour: 2, minute: 30, in: berlin), after: "2027-03-28", "03-28T01:30", "03-29T00:30")
        try expect(.daily(hour: 2, minute: 30, in: berlin), after: "2027-10-31", "10-31T00:30", "11-01T01:30")
        try expect(.daily(hour: 3, in: samoa), after: "2011-12-29", "12-29T13:00", "12-30T13:00", "12-31T13:00")
        try expect(.weekly(on: .monday, hour: 0, in: berlin), after: "2027-03-20", "03-21T23:00", "03-28T22:00")
        try expect(
            .monthly(day: 31, hour: 3, in: "UTC"), after: "2028-02-01", "02-29T03:00", "03-31T03:00", "04-30T03:00")
        try expect(.monthly(day: 1, hour: 0, in: samoa), after: "2027-12-02", "12-31T11:00", "01-31T11:00")
        try expect(.daily(hour: 3, in: berlin), after: "2099-03-28", "03-28T02:00", "03-29T01:00")
        try expect(.monthly(day: 30, hour: 3, in: "utc"), after: "2100-02-01", "02-28T03:00", "03-30T03:00")
        try expect(.every(.seconds(900)), after: "2027-01-01", "01-01T00:15", "01-01T00:30")
    }
}
