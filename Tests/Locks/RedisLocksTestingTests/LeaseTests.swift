import RedisLocks
import RedisLocksTesting
import Synchronization
import Testing

@Suite("Leases", .timeLimit(.minutes(5)))
struct LeaseTests {
    @Test("A lease is valid for its ttl minus the drift allowance")
    func deadline() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            #expect(lease.deadline == bed.now + .milliseconds(9898))
            #expect(lease.remaining == .milliseconds(9898))
            #expect(lease.isValid)
            #expect(bed.nodes[0].fence(of: "job") == lease.fencingToken)
            try await lease.release()
            #expect(!lease.isValid)
            #expect(lease.remaining == .zero)
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("Renewal at a third of the ttl keeps a lease for a hundred ttls")
    func renewal() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.advance(by: .seconds(1000))
            try lease.checkValid()
            #expect((270...334).contains(bed.nodes[0].requestCount(.extend)))
            #expect(bed.nodes[0].fence(of: "job") == lease.fencingToken)
            try await lease.release()
        }
    }

    @Test("If renewals go unanswered, the lease is lost at its local deadline and not before")
    func lossByDeadline() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            bed.nodes[0].inject(.hang, into: [.extend])
            await bed.advance(to: lease.deadline - .microseconds(1))
            #expect(lease.isValid)
            await bed.advance(by: .microseconds(1))
            #expect(!lease.isValid)
            #expect(await lease.lost() == .expired)
            #expect(await code { try lease.checkValid() } == .leaseLost(.expired))
            // A lost lease stays lost, although the server would have renewed it.
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(20))
            #expect(await code { try await lease.release() } == .leaseLost(.expired))
        }
    }

    @Test("A lease survives an outage that ends shortly before its deadline", arguments: [Fault.hang, .unreachable])
    func backInTime(fault: Fault) async throws {
        // Repeated because the delays between retries are random.
        for _ in 0..<20 {
            try await LockTestBed.with { bed in
                let lease = try await bed.locks.acquire("job", ttl: .seconds(1))
                bed.nodes[0].inject(fault, into: [.extend])
                await bed.advance(by: .milliseconds(800))
                bed.nodes[0].heal()
                await bed.advance(by: .milliseconds(400))
                #expect(lease.isValid)
                try? await lease.release()
            }
        }
    }

    @Test("A process that is paused past the deadline loses its lease and does not renew it")
    func standStill() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            await bed.standStill(for: .seconds(9))
            await bed.settle()
            #expect(lease.isValid, "the delayed renewal must still be in time")
            await bed.standStill(for: .milliseconds(9950))
            await bed.settle()
            #expect(bed.nodes[0].isHeld("job"), "the key on the server must outlive the lease slightly")
            #expect(bed.nodes[0].requestCount(.extend) == 1)
            #expect(await lease.lost() == .expired)
        }
    }

    @Test("After a pause, `isValid` is false even before the body is cancelled")
    func firstLookAfterPause() async throws {
        try await LockTestBed.with { bed in
            let result = await code {
                try await bed.locks.withLock("job") { lease in
                    await bed.standStill(for: .seconds(60))
                    #expect(!Task.isCancelled)
                    #expect(!lease.isValid)
                    await bed.settle()
                    #expect(Task.isCancelled)
                }
            }
            #expect(result == .leaseLost(.expired))
        }
    }

    @Test("A thousand leases are renewed concurrently")
    func manyLeases() async throws {
        try await LockTestBed.with { bed in
            var leases: [Lease] = []
            for number in 0..<1000 { leases.append(try await bed.locks.acquire("job:\(number)", ttl: .seconds(10))) }
            await bed.advance(by: .seconds(30))
            #expect(leases.count(where: \.isValid) == 1000)
            #expect((7000...10_000).contains(bed.nodes[0].requestCount(.extend)))
            for lease in leases { try await lease.release() }
            let keys = bed.nodes[0].withRedis { redis, now in redis.keys(at: now).count }
            #expect(keys == 2, "only the token sequence and the boot record may remain")
        }
    }

    @Test("A renewal that is answered after the old deadline does not count")
    func lateExtension() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(10))
            bed.nodes[0].inject(.delayReply(.seconds(7)), into: [.extend])
            await bed.advance(by: .seconds(10))
            #expect(await lease.lost() == .expired)
        }
    }

    @Test("When the lease is lost, `withLock` cancels the body, waits for it, and keeps its error in `bodyError`")
    func bodyIsCancelled() async throws {
        struct CleanUpFailed: Error {}
        try await LockTestBed.with { bed in
            let steps = Recorder<String>()
            async let result: Void = bed.locks.withLock("job") { _ in
                await waitForCancellation()
                steps.record("cancelled")
                await Task.yield()
                steps.record("cleaned up")
                throw CleanUpFailed()
            }
            await bed.loseLease("job", as: .expired)
            do {
                try await result
                Issue.record("nothing was thrown")
            } catch let error as LockError {
                #expect(error.code == .leaseLost(.expired))
                #expect(error.bodyError is CleanUpFailed)
            }
            #expect(steps.all == ["cancelled", "cleaned up"])
        }
    }

    @Test("The next renewal detects that another owner has taken the lock")
    func taken() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(9))
            bed.hold("job")
            #expect(lease.isValid)
            await bed.advance(by: .seconds(3.3))
            #expect(await lease.lost() == .taken)
            #expect(await code { try await lease.release() } == .leaseLost(.taken))
            #expect(bed.nodes[0].isHeld("job"), "the other owner's key must not be deleted")
        }
    }

    @Test("If the server loses its data, the next token is still greater")
    func forgotten() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(4))
            try await lease.release()
            let next = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
            #expect(next.fencingToken > lease.fencingToken)
            try await next.release()
        }
    }

    @Test("A lease is not held longer than the maximum hold")
    func maximumHold() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(60)
        try await LockTestBed.with(configuration: configuration) { bed in
            let lease = try await bed.locks.acquire("job")
            await bed.advance(by: .seconds(59))
            #expect(lease.isValid)
            await bed.advance(by: .seconds(1))
            #expect(await lease.lost() == .maximumHold)
            let error = #expect(throws: LockError.self) { try lease.checkValid() }
            #expect(error?.message.contains("raise the `maximumHold`") == true)
        }
    }

    @Test("A lease reports renewals, a warning when a third of the ttl is left, and its loss")
    func events() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(9))
            let events = lease.events
            await bed.advance(by: .seconds(3.3))
            let renewed = lease.deadline
            bed.nodes[0].inject(.refuse("LOADING Redis is loading the dataset in memory"), into: [.extend])
            await bed.advance(by: .seconds(20))
            var seen: [LeaseEvent] = []
            for await event in events { seen.append(event) }
            #expect(seen == [.renewed(deadline: renewed), .atRisk(remaining: .seconds(3)), .lost(.expired)])
        }
    }

    @Test("`withLock` releases the lock even if its task is cancelled")
    func releaseUnderCancellation() async throws {
        try await LockTestBed.with { bed in
            let task = Task(executorPreference: bed.executor) {
                try await bed.locks.withLock("job") { _ in await waitForCancellation() }
            }
            await bed.nodes[0].waitForRequests(.acquire)
            await bed.settle()
            task.cancel()
            try await task.value
            #expect(!bed.nodes[0].isHeld("job"))
            #expect(bed.nodes[0].requestCount(.release) == 1)
        }
    }

    @Test("A release whose reply is lost is retried and succeeds")
    func lostReleaseReply() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].inject(.applyThenLoseReply, into: [.release], times: 1)
            try await lease.release()
            #expect(bed.nodes[0].requestCount(.release) == 2)
            #expect(!bed.nodes[0].isHeld("job"))
            #expect(await code { try await lease.release() } == .notHeld)
        }
    }

    @Test(
        "A release that the server refuses temporarily is retried, so the lock is freed before it expires",
        arguments: ["BUSY a script runs", "NOREPLICAS not enough", "MISCONF no snapshot"])
    func refusedForAMoment(answer: String) async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(60))
            bed.nodes[0].inject(.refuse(answer), into: [.release])
            _ = await code { try await bed.advanceUntilDone { try await lease.release() } }
            await bed.advance(by: .seconds(5))
            #expect(bed.nodes[0].isHeld("job"))
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(2))
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("An unanswered release fails with releaseUnconfirmed within a bounded time")
    func unansweredRelease() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job")
            bed.nodes[0].inject(.hang, into: [.release])
            let start = bed.now
            let result = await code { try await bed.advanceUntilDone { try await lease.release() } }
            #expect(result == .releaseUnconfirmed)
            #expect(bed.now - start <= .milliseconds(1500))
        }
    }

    @Test("A lease that is deallocated releases its lock")
    func abandoned() async throws {
        try await LockTestBed.with { bed in
            _ = try await bed.locks.acquire("job")
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test(
        "A release that repeatedly loses its connection is retried in the background, so the lock is freed before it expires"
    )
    func lostWithConnection() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("job", ttl: .seconds(60))
            // Three attempts that the caller waits for, and the first one in the background.
            bed.nodes[0].inject(.loseReply, into: [.release], times: 4)
            #expect(await code { try await bed.advanceUntilDone { try await lease.release() } } == .releaseUnconfirmed)
            await bed.advance(by: .seconds(2))
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    /// Counts its deallocations.
    private final class Product: Sendable {
        final class Graves: Sendable { let count = Atomic(0) }
        private let graves: Graves

        init(_ graves: Graves) { self.graves = graves }

        deinit { graves.count.add(1, ordering: .relaxed) }
    }

    @Test("A body's result is returned intact, and is deallocated if the lease was lost during the body")
    func result() async throws {
        try await LockTestBed.with { bed in
            let graves = Product.Graves()
            let product = try await bed.locks.withLock("job") { _ in Product(graves) }
            #expect(graves.count.load(ordering: .relaxed) == 0)
            withExtendedLifetime(product) {}
            let code = await code {
                _ = try await bed.locks.withLock("other") { _ in
                    bed.nodes[0].hold("other")
                    return Product(graves)
                }
            }
            #expect(code == .leaseLost(.taken))
            #expect(graves.count.load(ordering: .relaxed) == 1)
            withExtendedLifetime(product) {}
        }
    }
}
