import RedisLocksTesting
import Testing

@testable import RedisLocks

@Suite("Holders through a restart, on the test bed's clock", .timeLimit(.minutes(5)))
struct ReclaimTests {
    static let modes: [LockMode] = [.exclusive, .fair, .shared, .permits(2, of: 3), .leader(metadata: "a")]

    @Test("A holder keeps its lock beyond the pause, although the server was away for 3 s", arguments: modes)
    func kept(mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            let (lease, other) = try await (bed.locks.acquire("x", as: mode), bed.makeClient())
            await bed.advance(by: .seconds(2))
            bed.nodes[0].inject(.unreachable)
            await bed.advance(by: .seconds(3))
            bed.nodes[0].forgetEverything()
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(30))
            #expect(try await other.acquireIfAvailable("x") == nil)
            let tokens = try await other.status(of: "x").holders.map(\.fencingToken)
            #expect(tokens == (mode == .exclusive ? [] : [lease.fencingToken]))
            try await lease.release()
            #expect(try await other.acquire("x").fencingToken > lease.fencingToken)
        }
    }

    @Test("A set is reclaimed as a whole, or not at all", arguments: [false, true])
    func set(hasOtherOwner: Bool) async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire(["a", "b"])
            bed.nodes[0].forgetEverything()
            if hasOtherOwner { bed.hold("b") }
            await bed.advance(by: .milliseconds(1))
            #expect(lease.isValid != hasOtherOwner && bed.nodes[0].isHeld("a") != hasOtherOwner)
        }
    }

    @Test("A body that ends right after the restart succeeds, and leaves no key", arguments: modes)
    func shortBody(mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.withLock("x", as: mode) { _ in bed.nodes[0].forgetEverything() }
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("x"))
        }
    }

    @Test("A lock stays broken once the new process has confirmed it", arguments: modes)
    func broken(mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("x", as: mode)
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .milliseconds(1))
            #expect(try await bed.locks.breakLock("x"))
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("A lease in the last ttl of its maximum hold is reclaimed, and ends as planned")
    func maximumHold() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(10)
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("x")
            await bed.advance(by: .seconds(5))
            bed.nodes[0].forgetEverything()
            bed.nodes[0].inject(.loading, into: [.extend], times: 1)
            await bed.advance(by: .seconds(1))
            #expect(bed.nodes[0].isHeld("x"))
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .maximumHold)
        }
    }

    @Test("A holder keeps its lock through a second restart during the pause")
    func twice() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("x")
            for _ in 0..<2 {
                bed.nodes[0].forgetEverything()
                await bed.advance(by: .seconds(5))
            }
            #expect(lease.isValid && bed.nodes[0].isHeld("x"))
        }
    }

    @Test("Without the restart guard, a restart ends the lease")
    func withoutGuard() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.restartGuard = .unsafeOff
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("x")
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(4))
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("A job records its success as usual, and is not run again", arguments: [RunGuarantee.atMostOnce, .untilDone])
    func job(guarantee: RunGuarantee) async throws {
        try await LockTestBed.with { bed in
            let outcome = try await bed.locks.runOnce("job", occurrence: 1, guarantee: guarantee) { _ in
                bed.nodes[0].forgetEverything()
                await bed.advance(by: .seconds(20))
                return 1
            }
            #expect(outcome == .ran(1))
            #expect(try await bed.locks.status(of: "job").lastAttempt?.result == .succeeded)
            let again = try await bed.makeClient().runOnce("job", occurrence: 1, guarantee: guarantee) { _ in 2 }
            #expect(again != .ran(2))
        }
    }

    @Test("A run whose lock is missing counts as cut off only once its holder can no longer reclaim it")
    func missingLock() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.connect()
            let terms = try bed.locks.client.configuration.terms(names: [LockName("job")], ttl: nil, nodes: 1)
            let store = JobRecordStore(client: bed.locks.client, name: terms.names[0], times: terms.times, retention: 1)
            let attempt = RunAttempt(occurrence: 1, period: nil, started: 1, result: .unfinished, holderName: nil)
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(1))
            #expect(await !store.hasLostLock(attempt))
            await bed.advance(by: .seconds(12))
            #expect(await store.hasLostLock(attempt))
        }
    }

    @Test("Many leases are all reclaimed, with a limited number of requests under way")
    func manyLeases() async throws {
        try await LockTestBed.with { bed in
            var leases: [Lease] = []
            for number in 0..<1500 { leases.append(try await bed.locks.acquire("lock:\(number)")) }
            bed.nodes[0].forgetEverything()
            bed.nodes[0].pause()
            await bed.advance(by: .milliseconds(100))
            #expect(bed.nodes[0].requestCount(.extend) == RenewalPacer.firstLimit)
            bed.nodes[0].resume()
            await bed.advance(by: .milliseconds(100))
            #expect(leases.allSatisfy { $0.isValid && bed.nodes[0].isHeld($0.name) })
        }
    }
}
