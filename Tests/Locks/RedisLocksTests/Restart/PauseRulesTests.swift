import Testing

@testable import RedisLocks

/// The default settings give a pause of 12,100 ms. The client reaches the process at 100,000 ms.
@Suite("PauseRules")
struct PauseRulesTests {
    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var process = second
        var started: Int64? = 99_000
        var isDurable = false
        var wasFlushed = false
        var sharesRecord = true
        var known: BootRecord?
        var lastResponse: Int64?
        var stored: BootRecord?
        let origin: BootRecord.Origin
        var pauseEnd: Int64 = 0
        var opens: Int64 = 0
    }

    static let first = ServerProcess.ID(runID: "first", promotion: "")
    static let second = ServerProcess.ID(runID: "second", promotion: "")
    static let promoted = ServerProcess.ID(runID: "second", promotion: "term")

    static func record(
        of process: ServerProcess.ID = first, _ origin: BootRecord.Origin = .new, contact: Int64 = 1000,
        lifetime: Int64 = 10_000, notedAt time: Int64 = 90_000, pauseEnd: Int64 = 0
    ) -> BootRecord {
        var record = BootRecord(process: process, origin: origin, contact: contact, pauseEnd: pauseEnd)
        record.lifetimes.add(lifetime, at: time)
        if origin == .changed { (record.pauseStart, record.coveredLifetime) = (pauseEnd - 12_100, 10_000) }
        return record
    }

    static let pausing = record(of: second, .changed, contact: 99_900, pauseEnd: 111_100)

    static let rows = [
        Row(testDescription: "A server that has been up for long grants at once", started: 1000, origin: .new),
        Row(testDescription: "A young server without a record waits for former clients", origin: .new, opens: 100_300),
        Row(testDescription: "Without a shared record, nobody is waited for", sharesRecord: false, origin: .new),
        Row(testDescription: "A flush of the same process starts no pause", known: record(of: second), origin: .new),
        Row(
            testDescription: "The client's own evidence starts a pause, which counts from the server's start",
            known: record(), origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "The record of another process starts a pause", stored: record(), origin: .changed,
            pauseEnd: 111_100),
        Row(
            testDescription: "The pause counts from the former server's last response if that is later", started: 1000,
            known: record(), lastResponse: 99_500, origin: .changed, pauseEnd: 111_600),
        Row(
            testDescription: "A lifetime that the client remembers lengthens the pause",
            known: record(lifetime: 30_000), origin: .changed, pauseEnd: 131_300),
        Row(
            testDescription: "A remembered lifetime does not count once its leases have expired",
            known: record(lifetime: 30_000, notedAt: 0), origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "A snapshot's lifetime counts even then", stored: record(lifetime: 30_000, notedAt: 0),
            origin: .changed, pauseEnd: 131_300),
        Row(
            testDescription: "No pause is longer than 62.6 s", known: record(lifetime: 600_000), origin: .changed,
            pauseEnd: 161_600),
        Row(
            testDescription: "An unfinished pause goes on", known: record(.changed, pauseEnd: 150_000),
            origin: .changed, pauseEnd: 150_000),
        Row(
            testDescription: "A durable server with its record is whole", isDurable: true, stored: record(),
            origin: .whole),
        Row(
            testDescription: "A durable server without its record pauses", isDurable: true, known: record(),
            origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "A durable server with an outdated record pauses", isDurable: true,
            known: record(contact: 50_000), stored: record(), origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "A promoted replica pauses 3 s longer, even if it is durable", process: promoted,
            started: nil, isDurable: true, stored: record(), origin: .changed, pauseEnd: 115_100),
        Row(
            testDescription: "A promoted replica without a record pauses", process: promoted, started: nil,
            origin: .changed, pauseEnd: 115_100),
        Row(
            testDescription: "A flush explains why a promoted replica has no record", process: promoted, started: nil,
            wasFlushed: true, origin: .new),
        Row(
            testDescription: "A former client adds a pause to a stranger's record", known: record(),
            stored: record(of: second, contact: 99_900), origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "A client that knows nothing more leaves a pause as it is", known: record(),
            stored: pausing, origin: .changed, pauseEnd: 111_100),
        Row(
            testDescription: "A client that knows a longer lifetime lengthens a pause", known: record(lifetime: 30_000),
            stored: pausing, origin: .changed, pauseEnd: 131_300),
        Row(
            testDescription: "A former client believes that a process is whole", known: record(), lastResponse: 98_000,
            stored: record(of: second, .whole, contact: 99_000), origin: .whole),
        Row(
            testDescription: "A whole process pauses if another has run beside it", known: record(),
            lastResponse: 99_900, stored: record(of: second, .whole, contact: 99_000), origin: .changed,
            pauseEnd: 112_000),
    ]

    @Test(arguments: rows)
    func decision(_ row: Row) throws {
        let rules = try #require(PauseRules(RedisLocks.Configuration()))
        let encounter = PauseRules.Encounter(
            process: row.process, contact: 100_000, started: row.started, isDurable: row.isDurable,
            wasFlushed: row.wasFlushed, sharesRecord: row.sharesRecord, known: row.known,
            lastResponse: row.lastResponse)
        let record = rules.record(after: encounter, stored: row.stored, at: 100_000)
        #expect(record.process == row.process && record.origin == row.origin)
        #expect(record.pauseEnd == row.pauseEnd && record.opens == row.opens)
        #expect(rules.record(after: encounter, stored: record, at: 100_000) == record)
    }
}
