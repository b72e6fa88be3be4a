import Testing

@testable import RedisLocks

@Suite("JobMemory")
struct JobMemoryTests {
    typealias Exchange = (request: NodeRequest, reply: NodeReply)

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let exchanges: [Exchange]
        /// `nil` if the job is not remembered.
        let job: RememberedJob?
    }

    static let name = LockName(key: Array("job".utf8))
    static let year: Int64 = 365 * 86_400_000
    static let attempt = RunAttempt(occurrence: 5, period: nil, started: 7, result: .unfinished, holderName: nil)
    static let recorded = asking(.due, runID: "run")

    static func asking(_ verdict: Occurrence.Verdict, runID: String?, period: Int64 = 0, of name: LockName = name)
        -> Exchange
    {
        let id = runID.map { OwnerID(bytes: Array($0.utf8)) }
        return (.occurrence(Occurrence(name: name, instant: 5, period: period, runID: id)), .occurrence(verdict))
    }

    static func reading(_ record: String) -> Exchange {
        (.lastRun(name, forgetting: nil), .lastRun(LockStatus.Run(record: record)))
    }

    static let rows = [
        Row(
            testDescription: "A recorded run is remembered", exchanges: [recorded],
            job: RememberedJob(name: name, run: "5 run")),
        Row(testDescription: "A run that is only due is not", exchanges: [asking(.due, runID: nil)], job: nil),
        Row(testDescription: "A run that was refused is not", exchanges: [asking(.done, runID: "run")], job: nil),
        Row(
            testDescription: "The run of another process is remembered when it is read",
            exchanges: [reading("6 other")],
            job: RememberedJob(name: name, run: "6 other")),
        Row(
            testDescription: "A forgotten run replaces the run", exchanges: [recorded, reading("4 forgotten")],
            job: RememberedJob(name: name, run: "4 forgotten")),
        Row(
            testDescription: "A run that is due again is forgotten", exchanges: [recorded, asking(.due, runID: nil)],
            job: nil),
        Row(testDescription: "A job whose record is gone is forgotten", exchanges: [recorded, reading("")], job: nil),
        Row(
            testDescription: "An attempt that was written is remembered",
            exchanges: [(.lastAttempt(name, writing: attempt, keeping: 1), .lastAttempt(nil))],
            job: RememberedJob(name: name, attempt: attempt)),
        Row(
            testDescription: "An attempt that was read is remembered",
            exchanges: [(.lastAttempt(name, writing: nil), .lastAttempt(attempt))],
            job: RememberedJob(name: name, attempt: attempt)),
        Row(
            testDescription: "The longest retention counts",
            exchanges: [asking(.due, runID: nil, period: year), recorded],
            job: RememberedJob(name: name, run: "5 run", retention: Occurrence.retention(period: year))),
        Row(
            testDescription: "The first start that the server has is remembered",
            exchanges: [(.firstStart(name, atLatest: 9, keeping: 0), .firstStart(3))],
            job: RememberedJob(name: name, firstStart: 3)),
        Row(testDescription: "Other requests are ignored", exchanges: [(.look(name), .free)], job: nil),
    ]

    @Test(arguments: rows)
    func remembers(_ row: Row) {
        var memory = JobMemory()
        for (request, reply) in row.exchanges { memory.note(reply, to: request) }
        #expect(memory.all == (row.job.map { [$0] } ?? []))
        #expect(memory.isEmpty == (row.job == nil))
    }

    @Test("Of many jobs, those that were used last are kept")
    func limit() {
        var memory = JobMemory()
        let names = (0..<9000).map { LockName(key: Array("job:\($0)".utf8)) }
        for (index, other) in names.enumerated() {
            let exchanges = [Self.asking(.due, runID: "run", of: other)] + (index % 1000 == 0 ? [Self.recorded] : [])
            for (request, reply) in exchanges { memory.note(reply, to: request) }
        }
        let kept = Set(memory.all.map(\.name))
        #expect(kept.isSuperset(of: names.suffix(4000) + [Self.name]))
        #expect(!kept.contains(names[0]) && kept.count <= 8192)
    }
}
