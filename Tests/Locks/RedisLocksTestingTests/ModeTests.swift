import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Lock modes on the test bed", .timeLimit(.minutes(2)))
struct ModeTests {
    private static let modes: [LockMode] = [.fair, .shared, .permits(of: 3), .leader()]

    @Test(
        "A lease of any mode can be lost, which cancels its body", arguments: modes, [LockTestBed.Loss.taken, .expired])
    func loss(_ mode: LockMode, _ loss: LockTestBed.Loss) async throws {
        try await LockTestBed.with { bed in
            let code = await code {
                try await bed.locks.withLock("x", as: mode) { _ in
                    await bed.loseLease("x", as: loss)
                    await waitForCancellation()
                }
            }
            #expect(code == .leaseLost(loss == .taken ? .taken : .expired))
            #expect(bed.nodes[0].isHeld("x") == (loss == .taken))
        }
    }

    @Test("No mode is reentrant, in the body or in its child tasks, and none can be upgraded", arguments: modes)
    func reentrancy(_ mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.withLock("x", as: mode) { _ in
                async let child = code { try await bed.locks.acquire("x", as: mode) }
                #expect(await child == .reentrant)
                #expect(await code { try await bed.locks.acquire("x") } == .reentrant)
            }
        }
    }

    @Test(
        "Invalid permit counts and oversized leader metadata are refused without a request to a server",
        arguments: [
            LockMode.permits(0, of: 3), .permits(4, of: 3), .permits(-1, of: -1), .permits(of: 1 << 31),
            .permits(of: .max), .leader(metadata: String(repeating: "é", count: 513)),
        ])
    func badModes(_ mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            #expect(await code { try await bed.locks.acquire("x", as: mode) } == .misconfigured)
            #expect(bed.nodes[0].requestCount(.acquire) == 0)
        }
    }

    @Test(
        "Fair waiters are told their positions, and send requests only to keep their tickets alive", arguments: [1, 3])
    func positions(_ nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let (holder, positions) = (try await bed.locks.acquire("x", as: .fair), Recorder<Int>())
            async let second = bed.locks.acquire("x", as: .fair)
            await bed.settle()
            async let third = bed.locks.acquire("x", as: .fair) { positions.record($0) }
            await bed.advance(by: .seconds(11))
            #expect(bed.nodes[0].requestCount(.acquire) == 1 + 2 * 4)
            try await holder.release()
            await bed.advance(by: .seconds(4))
            try await second.release()
            try await third.release()
            #expect(positions.all == [2, 1] && !bed.nodes[0].isHeld("x"))
        }
    }

    @Test(
        "A reader with a short ttl does not shorten another reader's lease, and a live reader does not keep a dead one alive"
    )
    func separateExpiries() async throws {
        try await LockTestBed.with { bed in
            let long = try await bed.makeClient().acquire("x", as: .shared)
            let short = try await bed.locks.acquire("x", as: .shared, ttl: .seconds(1))
            await bed.loseLease("x", as: .expired)
            #expect(!short.isValid && bed.nodes[0].isHeld("x"))
            await bed.advance(by: .seconds(20))
            #expect(try await bed.locks.status(of: "x").holders.map(\.fencingToken) == [long.fencingToken])
            try await long.release()
        }
    }

    @Test("A waiter whose wake-up is lost finds its admission within a third of the ttl")
    func lostWakeUp() async throws {
        try await LockTestBed.with { bed in
            let (name, holder) = try await (LockName("x"), bed.locks.acquire("x", as: .fair))
            async let next = bed.locks.acquire("x", as: .fair)
            await bed.settle()
            try bed.nodes[0].withRedis { redis, now in
                Result {
                    let first = try #require(redis.queue(of: name, at: now)?.admitted.first)
                    _ = redis.execute(.release(names: [name], owner: first.owner, kind: .ticket(first.ticket)), at: now)
                    redis.outbox = []
                }
            }.get()
            await bed.advance(by: .milliseconds(3334))
            #expect(try await next.fencingToken > holder.fencingToken)
        }
    }

    @Test(
        "If a waiter is cancelled while its admission is in flight, the next waiter is admitted",
        arguments: [LockMode.fair, .exclusive])
    func cancelledAtAdmission(_ mode: LockMode) async throws {
        try await LockTestBed.with { bed in
            let (holder, other) = try await (bed.locks.acquire("x", as: .shared), bed.makeClient())
            let cancelled = Task(executorPreference: bed.executor) {
                await code { try await other.acquire("x", as: mode) }
            }
            await bed.settle()
            async let next = bed.locks.acquire("x", as: .fair)
            await bed.settle()
            bed.nodes[0].inject(.delayReply(.milliseconds(100)), into: [.acquire], times: 1)
            try await holder.release()
            await bed.settle()
            cancelled.cancel()
            #expect(await cancelled.value == .cancelled)
            try await next.release()
            #expect(!bed.nodes[0].isHeld("x"))
        }
    }

    @Test(
        "The queue ends with its last explicit ticket, and plain locks wait for that without polling",
        arguments: [1, 3])
    func plainLocksLeaveTheQueue(_ nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let (reader, other) = try await (bed.locks.acquire("x", as: .shared), bed.makeClient())
            async let writer = bed.locks.acquire("x")
            await bed.settle()
            try await reader.release()
            let lease = try await writer
            async let plain = other.acquire("x")
            await bed.advance(by: .milliseconds(500))
            let asked = bed.nodes[0].requestCount(.acquire)
            await bed.advance(by: .seconds(2))
            #expect(bed.nodes[0].requestCount(.acquire) == asked)
            try await lease.release()
            await bed.advance(by: .milliseconds(10))
            let (last, status) = try await (plain, other.status(of: "x"))
            #expect(last.isValid && status.nodes.allSatisfy { $0.queue == nil })
        }
    }

    @Test(
        "A holder outlasts the restart of every Redlock node while others wait",
        arguments: [LockMode.fair, .shared, .exclusive])
    func rollingRestart(_ mode: LockMode) async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let (holder, other) = try await (bed.locks.acquire("x", as: mode), bed.makeClient())
            async let next = other.acquire("x", as: .fair, wait: .seconds(600))
            for node in bed.nodes {
                node.forgetEverything()
                await bed.advance(by: .seconds(70))
            }
            try await holder.release()
            await bed.advance(by: .milliseconds(10))
            #expect(try await next.fencingToken > holder.fencingToken)
        }
    }

    @Test("A shutdown ends waiters and observers, and removes the waiters' tickets")
    func shutdown() async throws {
        try await LockTestBed.with { bed in
            let (holder, other) = try await (bed.locks.acquire("x", as: .leader()), bed.makeClient())
            async let fair = code { try await other.acquire("x", as: .fair) }
            async let plain = code { try await other.acquire("x") }
            async let changes = other.leaders(of: "x").reduce(0) { @Sendable count, _ in count + 1 }
            await bed.settle()
            #expect(try await bed.locks.status(of: "x").queueLength == 2)
            await other.shutdown()
            #expect(await [fair, plain] == [.closed, .closed])
            #expect(try await changes == 1)
            #expect(try await bed.locks.status(of: "x").queueLength == 0 && holder.isValid)
        }
    }
}
