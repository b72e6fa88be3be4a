import RedisLocks
import RedisLocksTesting
import Testing

@Suite("A lock as a value", .timeLimit(.minutes(5)))
struct NamedLockTests {
    @Test("Each holder of a name has its own maximum hold, counted from its own start")
    func maximumHold() async throws {
        try await ServiceBed.with {
            $0.maximumHold = .seconds(20)
        } test: { bed, _ in
            let long = bed.locks.lock("a", maximumHold: .seconds(100))
            let short = bed.locks.lock("a")
            for (first, second, limit) in [(long, short, 20), (short, long, 100), (long, long, 100)] {
                let earlier = try await first.acquire()
                async let waiting = second.acquire()
                await bed.advance(by: .milliseconds(50))
                try await earlier.release()
                let lease = try await waiting
                await bed.advance(by: .seconds(limit) - .milliseconds(10))
                #expect(lease.isValid)
                await bed.advance(by: .seconds(1))
                #expect(
                    await #expect(throws: LockError.self) { try await lease.release() }?.code
                        == .leaseLost(.maximumHold))
            }
            let lease = try await bed.locks.lock("b", ttl: .seconds(30), maximumHold: .seconds(60)).acquire()
            #expect(lease.remaining > .seconds(29))
        }
    }

    @Test("The verbs use the lock's names, mode and wait")
    func verbs() async throws {
        try await LockTestBed.with { bed in
            let reader = bed.locks.lock("a", as: .shared, maximumHold: .seconds(60))
            let writer = bed.locks.lock(["a", "b"], wait: .zero)
            let lease = try #require(await reader.acquireIfAvailable())
            #expect(try await reader.withLockIfAvailable { $0.name } == "a")
            #expect(try await writer.withLockIfAvailable { $0.name } == nil)
            #expect(try await writer.acquireIfAvailable() == nil)
            #expect(await #expect(throws: LockError.self) { try await writer.withFence { $0 } }?.code == .waitTimedOut)
            try await lease.release()
            #expect(try await writer.withLock { $0.names } == ["a", "b"])
            #expect(
                await #expect(throws: LockError.self) { try await bed.locks.lock("").acquire() }?.code == .misconfigured
            )
        }
    }

    @Test("A detach warns only if it leaves less time than the resume found", arguments: [1, 3], [false, true])
    func shortenedByDetach(nodes: Int, waits: Bool) async throws {
        try await ServiceBed.with(nodes: nodes) {
            $0.expiryGrace = .seconds(2)
        } test: { bed, test in
            var handle = try await bed.locks.acquire("a", ttl: .seconds(50)).detach()
            let steps: [(Duration?, Int)] = [(.seconds(50), 0), (nil, 1), (nil, 1)]
            for (ttl, warnings) in steps {
                let lease =
                    try await waits
                    ? bed.locks.acquire("a", resuming: handle, ttl: ttl, wait: .seconds(1))
                    : bed.locks.acquire("a", resuming: handle, ttl: ttl)
                handle = try await lease.detach()
                #expect(test.logged("expires sooner") == warnings)
            }
        }
    }
}
