import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Leaders and periodic jobs on the test bed", .timeLimit(.minutes(2)))
struct LeaderAndJobTests {
    private static let day = Duration.seconds(86_400)

    @Test("An observer sees an election, a resignation and a crash, and no renewal", arguments: [1, 3])
    func observer(_ nodes: Int) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(10)
        try await LockTestBed.with(nodes: nodes, configuration: configuration) { bed in
            let (seen, other) = (Recorder<String?>(), try bed.makeClient())
            let observer = Task(executorPreference: bed.executor) {
                for try await leader in other.leaders(of: "x") { seen.record(leader?.metadata) }
            }
            await bed.advance(by: .milliseconds(10))
            try await bed.locks.withLeadership("x", metadata: "a") { _ in await bed.advance(by: .seconds(30)) }
            await bed.settle()
            #expect(seen.all == [nil, "a", nil])
            let crashed = try await bed.locks.acquire("x", as: .leader(metadata: "b"))
            await bed.loseLease("x", as: .expired)
            #expect(seen.all == [nil, "a", nil, "b", nil] && !crashed.isValid)
            observer.cancel()
            try await observer.value
        }
    }

    @Test("An outage makes `leader(of:)` fail, but only delays an observer")
    func outage() async throws {
        try await LockTestBed.with { bed in
            async let seen = bed.locks.leaders(of: "x").first { @Sendable in $0 != nil }
            await bed.settle()
            bed.nodes[0].inject(.loading, into: [.inspect])
            let lease = try await bed.locks.acquire("x", as: .leader())
            await bed.advance(by: .seconds(2))
            #expect(await code { try await bed.locks.leader(of: "x") } == .quorumUnreachable)
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(1))
            #expect(try await seen??.fencingToken == lease.fencingToken)
        }
    }

    @Test("A job's periods begin at its offset, measured on the test bed's clock", arguments: [6, -18, 30])
    func periods(_ hours: Int) async throws {
        try await LockTestBed.with { bed in
            var runs: [Int] = []
            for hour in 0..<48 {
                try await bed.locks.runOnce("x", every: Self.day, offset: .seconds(hours * 3600)) { _ in
                    runs.append(hour)
                }
                await bed.advance(by: .seconds(3600))
            }
            #expect(runs == [0, 6, 30])
        }
    }

    @Test(
        "After a failed run, exactly one waiting caller runs the job again under `.untilDone`, and none under `.atMostOnce`",
        arguments: [RunGuarantee.atMostOnce, .untilDone])
    func takeOver(_ guarantee: RunGuarantee) async throws {
        try await LockTestBed.with { bed in
            let runs = Recorder<Int>()
            await withDiscardingTaskGroup { group in
                for task in 0..<6 {
                    group.addTask {
                        _ = try? await bed.locks.runOnce("x", every: Self.day, guarantee: guarantee, wait: .seconds(9))
                        { _ in
                            runs.record(task)
                            if runs.all.count == 1 { throw CancellationError() }
                        }
                    }
                }
            }
            #expect(runs.all.count == (guarantee == .untilDone ? 2 : 1))
        }
    }

    @Test(
        "A job runs despite a lost reply, and the record on one node is enough to prevent a second run",
        arguments: [1, 3])
    func lostAnswer(_ nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            for node in bed.nodes { node.inject(.applyThenLoseReply, into: [.inspect], times: 1) }
            #expect(try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } == .ran(1))
            for node in bed.nodes.dropFirst() { node.forgetEverything() }
            let again = try await bed.advanceUntilDone {
                try await bed.locks.runOnce("x", occurrence: 1, wait: .seconds(99)) { _ in 1 }
            }
            #expect(again == .alreadyDone)
        }
    }

    @Test("A finished run is recorded even if the server refuses requests for a while")
    func recordAfterOutage() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.runOnce("x", occurrence: 1, guarantee: .untilDone) { _ in
                bed.nodes[0].inject(.loading, into: [.inspect], times: 4)
            }
            #expect(try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } == .alreadyDone)
        }
    }

    @Test("A scheduler far ahead of the server, a bad period and a bad occurrence are refused, and record nothing")
    func refusals() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].stepClock(by: Self.day * -2)
            for period in [Self.day, .zero, Self.day * 400] {
                #expect(await code { try await bed.locks.runOnce("x", every: period) { _ in } } == .misconfigured)
            }
            #expect(await code { try await bed.locks.runOnce("x", occurrence: -1) { _ in } } == .misconfigured)
            let first = try await bed.locks.runOnce("x", occurrence: 0) { _ in 1 }
            #expect(first == .ran(1))
        }
    }
}
