import Foundation
import RedisLocks
import Testing

/// `scripts/test.d/cronsim.sh` writes the samples, and runs this test.
@Suite("Cron lines beside cronsim", .enabled(if: ProcessInfo.processInfo.environment["CRON_SAMPLES"] != nil))
struct CronSimTests {
    @Test("Thousands of random lines have the instants of cronsim, except around a skipped time")
    func samples() throws {
        let path = try #require(ProcessInfo.processInfo.environment["CRON_SAMPLES"])
        var compared = 0
        for row in try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n") {
            let fields = row.split(separator: "\t").map(String.init)
            let timetable = try? RedisLocks.JobSchedule.cron(fields[0], in: fields[1]).timetable(ofJob: "job")
            #expect((timetable == nil) == (fields.count == 3), "\(row)")
            let times = fields[2...].map { Int64($0) }
            for case (let time?, let next?) in zip(times, times.dropFirst()) {
                #expect(timetable?.instant(after: time * 1000) == next * 1000, "\(fields[..<2]) after \(time)")
                compared += 1
            }
        }
        #expect(compared > 100_000)
    }
}
