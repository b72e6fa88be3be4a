import RedisLocksTesting
import Testing

@testable import RedisLocks

@Suite("Detached locks while servers fail", .timeLimit(.minutes(2)))
struct DetachedTroubleTests {
    private static let ttl = Duration.seconds(60)

    /// Releases or resumes the lock with a wait of 20 s, and returns the error, if any.
    private func use(_ handle: LockHandle, releases: Bool, on bed: LockTestBed) async -> LockError? {
        do {
            if releases {
                try await bed.locks.release("x", handle: handle, wait: .seconds(20))
            } else {
                try await bed.locks.withLock("x", resuming: handle, ttl: Self.ttl, wait: .seconds(20)) { _ in }
            }
            return nil
        } catch {
            return error as? LockError
        }
    }

    @Test(
        "A second release or resume with the same handle fails, and the next holder keeps the lock", arguments: [1, 3],
        [true, false])
    func once(nodes: Int, releases: Bool) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let handle = try await bed.locks.acquire("x", ttl: Self.ttl).detach(wait: .seconds(2))
            await bed.advance(by: .seconds(10))
            #expect(try await bed.locks.remainingTime(of: "x", handle: handle) == .seconds(50))
            #expect(await use(handle, releases: releases, on: bed) == nil)
            let next = try await bed.locks.acquire("x")
            #expect(await use(handle, releases: releases, on: bed)?.code == .leaseLost(.taken))
            try await next.release()
        }
    }

    @Test(
        "A release or resume by handle succeeds after six seconds of failures", arguments: [1, 3],
        [Fault.hang, .unreachable, .loading, .loseReply, .applyThenLoseReply])
    func outage(nodes: Int, fault: Fault) async throws {
        for (releases, kind) in [(true, RequestKind.inspect), (true, .release), (false, .inspect), (false, .acquire)] {
            try await LockTestBed.with(nodes: nodes) { bed in
                let handle = try await bed.locks.acquire("x", ttl: Self.ttl).detach()
                for node in bed.nodes.prefix(2) { node.inject(fault, into: [kind]) }
                let call = Task(executorPreference: bed.executor) { await use(handle, releases: releases, on: bed) }
                await bed.advance(by: .seconds(6))
                #expect(releases || bed.nodes.allSatisfy { $0.isHeld("x") && $0.requestCount(.release) == 0 })
                for node in bed.nodes { node.heal() }
                await bed.advance(by: .seconds(20))
                #expect(await call.value == nil, "\(kind)")
                #expect(bed.nodes.count { $0.isHeld("x") } <= nodes / 2)
            }
        }
    }

    @Test(
        "The error of a release or resume that gives up says what state the lock is in",
        arguments: [
            (true, RequestKind.inspect, Fault.hang, "is unchanged", true),
            (true, .release, .loading, "was not confirmed", true),
            (false, .inspect, .hang, "is unchanged", true),
            (false, .acquire, .loading, "is unchanged", true),
            (false, .acquire, .applyThenLoseReply, "may be spent", false),
        ])
    func givingUp(releases: Bool, kind: RequestKind, fault: Fault, words: String, isKept: Bool) async throws {
        try await LockTestBed.with { bed in
            let handle = try await bed.locks.acquire("x", ttl: Self.ttl).detach()
            bed.nodes[0].inject(fault, into: [kind])
            let error = try await bed.advanceUntilDone { await use(handle, releases: releases, on: bed) }
            #expect(error?.message.contains(words) == true, "\(String(describing: error))")
            bed.nodes[0].heal()
            let second = try await bed.advanceUntilDone { await use(handle, releases: true, on: bed) }
            #expect((second == nil) == isKept && !bed.nodes[0].isHeld("x"))
        }
    }

    @Test("A lock that a bare majority has granted survives the death of one of those nodes", arguments: [true, false])
    func repair(releases: Bool) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].hold("x", for: .milliseconds(500))
            bed.nodes[2].inject(.delayReply(.milliseconds(170)))
            let handle = try await bed.advanceUntilDone { try await bed.locks.acquire("x").detach(wait: .seconds(2)) }
            bed.nodes[0].inject(.unreachable)
            #expect(try await bed.advanceUntilDone { await use(handle, releases: releases, on: bed) } == nil)
        }
    }

    @Test("`detach` succeeds if a node cannot be repaired, and an unreachable node does not make the handle look spent")
    func beyondRepair() async throws {
        for isDead in [true, false] {
            try await LockTestBed.with(nodes: 3) { bed in
                if isDead { bed.nodes[2].inject(.unreachable) } else { bed.nodes[2].hold("x") }
                let handle = try await bed.advanceUntilDone {
                    try await bed.locks.acquire("x", ttl: Self.ttl).detach(wait: .seconds(2))
                }
                bed.nodes[0].inject(.unreachable)
                let error = try await bed.advanceUntilDone { await use(handle, releases: false, on: bed) }
                #expect(error?.code == .quorumUnreachable)
                bed.nodes[0].heal()
                #expect(try await bed.advanceUntilDone { await use(handle, releases: true, on: bed) } == nil)
            }
        }
    }

    @Test("The handle does not reuse an owner value that an unanswered repair may still write")
    func lostRepair() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            bed.nodes[2].hold("x")
            let lease = try await bed.locks.acquire("x")
            await bed.settle()
            let owner = try #require(await lease.handle.client.engine.lease(of: LockName("x"))?.owner)
            bed.nodes[2].expire("x")
            bed.nodes[2].inject(.loseReply, into: [.acquire], times: 1)
            await bed.advance(by: .seconds(5))
            let handle = try await bed.advanceUntilDone { try await lease.detach(wait: .seconds(2)) }
            #expect(handle != LockHandle(of: owner))
            bed.nodes[0].inject(.unreachable)
            #expect(await use(handle, releases: true, on: bed) == nil)
        }
    }

    @Test("A resume fails at once in a quarantine that outlasts the lock, and leaves the handle valid")
    func quarantine() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let handle = try await bed.locks.acquire("x", ttl: Self.ttl).detach(wait: .seconds(2))
            for node in bed.nodes { node.restart() }
            let error = await use(handle, releases: false, on: bed)
            #expect(error?.remainingPause != nil && error?.message.contains("is unchanged") == true)
            #expect(await use(handle, releases: true, on: bed) == nil)
        }
    }
}
