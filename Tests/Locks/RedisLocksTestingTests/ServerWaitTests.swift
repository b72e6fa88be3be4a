import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Calls that distinguish a held lock from an outage", .timeLimit(.minutes(2)))
struct ServerWaitTests {
    @Test(
        "Exactly one of several schedulers runs a job after an outage, even if two share a process",
        arguments: [Fault.unreachable, .loading, .hang, .applyThenLoseReply], [1, 3])
    func outage(_ fault: Fault, nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let clients = try [bed.locks, bed.makeClient(), bed.makeClient(), bed.locks]
            for locks in clients { try await locks.connect() }
            for node in bed.nodes { node.inject(fault) }
            let runs = Recorder<Int64>()
            try await withThrowingDiscardingTaskGroup { group in
                for locks in clients {
                    group.addTask { try await locks.runOnce("x", occurrence: 1) { runs.record($0.fencingToken) } }
                    await bed.advance(by: .seconds(3))
                }
                for node in bed.nodes { node.heal() }
                await bed.advance(by: .seconds(30))
            }
            #expect(runs.all.count == 1)
        }
    }

    @Test("A job does not mistake the key of its own failed attempt for a holder", arguments: [false, true])
    func ownKey(waitsOutPauses: Bool) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.restartGuard = .on
        configuration.waitsOutPauses = waitsOutPauses
        configuration.onPause = { _ in }
        try await LockTestBed.with(configuration: configuration) { bed in
            bed.nodes[0].inject(.applyThenLoseReply, into: [.acquire], times: 2)
            bed.nodes[0].inject(.loading, into: [.release], times: 4)
            let outcome = try await bed.advanceUntilDone { try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } }
            #expect(outcome == .ran(1))
        }
    }

    @Test(
        "A job waits for failing servers as long as a lock would, unless it has its own wait", arguments: [nil, 0, 5])
    func limit(wait: Int?) async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.loading, into: [.acquire])
            let start = bed.now
            let failure = try await bed.advanceUntilDone {
                await code { try await bed.locks.runOnce("x", occurrence: 1, wait: wait.map { .seconds($0) }) { _ in } }
            }
            #expect(failure == .quorumUnreachable && bed.now - start == .seconds(wait ?? 30))
        }
    }

    @Test(
        "A job that is due waits for another holder for the client's wait", arguments: [false, true],
        [1, 3])
    func holder(afterFailure: Bool, nodes: Int) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.waitsOutPauses = true
        try await LockTestBed.with(nodes: nodes, configuration: configuration) { bed in
            bed.hold("x")
            for node in bed.nodes where afterFailure { node.inject(.loading, into: [.acquire], times: 1) }
            let start = bed.now
            let outcome = try await bed.advanceUntilDone { try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } }
            #expect(outcome == .runningElsewhere && bed.now - start == .seconds(afterFailure ? 32 : 30))
        }
    }

    @Test("A job outlasts a quarantine that is longer than a lock's wait, if the client waits out pauses")
    func pause() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.waitsOutPauses = true
        try await LockTestBed.with(nodes: 3, configuration: configuration) { bed in
            for node in bed.nodes { node.forgetEverything() }
            let outcome = try await bed.advanceUntilDone { try await bed.locks.runOnce("x", occurrence: 1) { _ in 1 } }
            #expect(outcome == .ran(1))
        }
    }

    @Test(
        "A wait for an available lock returns nil for a holder, and throws for an outage",
        arguments: [LockMode.exclusive, .fair], [false, true])
    func ifAvailable(_ mode: LockMode, hasBody: Bool) async throws {
        try await LockTestBed.with { bed in
            @Sendable func attempt() async throws -> Int64? {
                if hasBody {
                    return try await bed.locks.withLockIfAvailable("x", as: mode, wait: .seconds(5)) { $0.fencingToken }
                }
                return try await bed.locks.acquireIfAvailable("x", as: mode, wait: .seconds(5))?.fencingToken
            }
            bed.hold("x", for: .seconds(8))
            let first = try await bed.advanceUntilDone(attempt)
            #expect(first == nil)
            #expect(try await bed.advanceUntilDone(attempt) != nil)

            bed.hold("x", for: .seconds(8))
            async let failure = code(attempt)
            await bed.advance(by: .seconds(1))
            bed.nodes[0].inject(.loading)
            await bed.advance(by: .seconds(10))
            #expect(await failure == .quorumUnreachable)
        }
    }
}
