import Reactor
import RedisLocks
import RedisLocksTesting
import Testing

/// An example of code that a user might test: it must stop when it loses its lock, and report whether it finished.
private func runNightlyJob(locks: RedisLocks, _ steps: Recorder<String>) async throws {
    try await locks.withLock("job:nightly") { lease in
        steps.record("started")
        for await event in lease.events {
            if case .lost = event { break }
        }
        steps.record("stopped")
    }
}

@Suite("The test bed", .timeLimit(.minutes(5)))
struct LockTestBedTests {
    @Test("`loseLease` stops a job in another task and makes it throw")
    func fiveLines() async throws {
        let steps = Recorder<String>()

        let bed = try LockTestBed()
        let job = Task { try await runNightlyJob(locks: bed.locks, steps) }
        await bed.loseLease("job:nightly")
        await #expect(throws: LockError.self) { try await job.value }
        await bed.shutdown()

        #expect(steps.all == ["started", "stopped"])
        #expect(bed.nodes[0].isHeld("job:nightly"), "another owner must hold the lock")
    }

    /// If the result of `withLock` were not discardable, this would cause a warning, which is an error here.
    @Test("The documentation's first example compiles, and throws when its lease is lost")
    func firstExample() async throws {
        @Sendable func runNightlyJob(locks: RedisLocks, save: @escaping @Sendable () async -> Void) async throws {
            try await locks.withLock("job:nightly") { _ in await save() }
        }
        try await LockTestBed.with { bed in
            await #expect(throws: LockError.self) {
                try await runNightlyJob(locks: bed.locks, save: { await bed.loseLease("job:nightly") })
            }
        }
    }

    @Test("`loseLease` works from inside the body, both as taken and as expired", arguments: [1, 3])
    func lostInside(nodes: Int) async throws {
        for (loss, reason) in [(LockTestBed.Loss.taken, LeaseLossReason.taken), (.expired, .expired)] {
            try await LockTestBed.with(nodes: nodes) { bed in
                let result = await code {
                    try await bed.locks.withLock("a") { lease in
                        #expect(lease.isValid)
                        await bed.loseLease("a", as: loss)
                        #expect(!lease.isValid)
                        #expect(Task.isCancelled)
                    }
                }
                #expect(result == .leaseLost(reason))
            }
        }
    }

    @Test(
        "`loseLease` ends a lease even if the servers' replies are slow or lost",
        arguments: [1, 3], [Fault.delayReply(.milliseconds(1)), .delayReply(.milliseconds(200)), .applyThenLoseReply])
    func lostSlowly(nodes: Int, fault: Fault) async throws {
        for loss in [LockTestBed.Loss.taken, .expired] {
            try await LockTestBed.with(nodes: nodes) { bed in
                let lease = try await bed.locks.acquire("a")
                for node in bed.nodes { node.inject(fault, into: [.extend]) }
                let start = bed.now
                await bed.loseLease("a", as: loss)
                #expect(!lease.isValid, "\(loss)")
                #expect(
                    bed.now - start <= .seconds(11),
                    "\(loss): the lease must end within about one ttl, not at `maximumHold`")
            }
        }
    }

    @Test("`loseLease` waits until a waiting task has the lease, and works again each time the task retries")
    func lostAgain() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job:nightly", for: .seconds(5))
            let steps = Recorder<String>()
            let job = Task(executorPreference: bed.executor) {
                while !Task.isCancelled { try? await runNightlyJob(locks: bed.locks, steps) }
            }
            for _ in 0..<3 { await bed.loseLease("job:nightly") }
            #expect(steps.all == ["started", "stopped", "started", "stopped", "started", "stopped"])
            job.cancel()
            await job.value
        }
    }

    @Test(
        "After the key expires on the server, a second client gets a greater token while the first lease still looks valid"
    )
    func anotherClient() async throws {
        try await LockTestBed.with { bed in
            let old = try await bed.locks.acquire("a")
            let other = try bed.makeClient()
            #expect(try await other.acquireIfAvailable("a") == nil)
            bed.nodes[0].expire("a")
            let new = try await other.acquire("a")
            #expect(old.isValid && new.isValid)
            #expect(new.fencingToken > old.fencingToken)
            try await new.release()
            await other.shutdown()
            #expect(
                try await bed.locks.acquireIfAvailable("b") != nil,
                "shutting down the second client must not affect the first")
        }
    }

    @Test(
        "`loseLease` targets the lease of the client under test, not that of another client",
        arguments: [LockTestBed.Loss.taken, .expired])
    func lossOfOne(loss: LockTestBed.Loss) async throws {
        try await LockTestBed.with { bed in
            let old = try await bed.locks.acquire("a")
            bed.nodes[0].expire("a")
            let new = try await bed.makeClient().acquire("a")
            let start = bed.now
            await bed.loseLease("a", as: loss)
            #expect(!old.isValid)
            #expect(bed.now - start <= .seconds(10))
            // With `.taken`, the new owner's key replaces that of any client.
            #expect(loss == .taken || new.isValid)
        }
    }

    @Test("Two busy tasks of one client that hand a lock to each other do not starve another client")
    func turns() async throws {
        try await LockTestBed.with { bed in
            let other = try bed.makeClient()
            let isGranted = try await bed.advanceUntilDone {
                let end = Recorder<Bool>()
                return try await withThrowingTaskGroup(of: Void.self) { group in
                    for _ in 0..<2 {
                        group.addTask {
                            while end.all.isEmpty {
                                try await bed.locks.withLock("a") { _ in await work(10, bed.time) }
                            }
                        }
                    }
                    while !bed.nodes[0].isHeld("a") { await Task.yield() }
                    let lease = try? await other.acquire("a", wait: .upTo(.seconds(5)))
                    try await lease?.release()
                    end.record(true)
                    try await group.waitForAll()
                    return lease != nil
                }
            }
            #expect(isGranted)
        }
    }

    /// Sleeps on the test bed's clock.
    private func work(_ milliseconds: Int, _ time: ManualTime) async {
        await withCheckedContinuation { continuation in
            time.reactor.execute {
                _ = time.schedule(at: time.now + .milliseconds(milliseconds)) { continuation.resume() }
            }
        }
    }

    @Test("`loseLease` skips a lease that is released at once, and ends the next one")
    func lostBehindAnother() async throws {
        try await LockTestBed.with { bed in
            let steps = Recorder<String>()
            async let job: Void = {
                try await bed.locks.withLock("job:nightly") { _ in }
                try await runNightlyJob(locks: bed.locks, steps)
            }()
            await bed.loseLease("job:nightly")
            do {
                try await job
                Issue.record("nothing was thrown")
            } catch let error as LockError {
                #expect(error.code == .leaseLost(.taken))
            }
            #expect(steps.all == ["started", "stopped"])
        }
    }

    @Test("`advance` moves the clock even while a task polls in a busy loop")
    func polling() async throws {
        try await LockTestBed.with { bed in
            let end = bed.now + .seconds(1)
            // Bounded, so that the test fails instead of hanging if the clock never moves.
            let mostLooks = 2_000_000
            async let looks = {
                var looks = 0
                while bed.now < end, looks < mostLooks {
                    looks += 1
                    await Task.yield()
                }
                return looks
            }()
            await bed.advance(to: end)
            #expect(await looks < mostLooks)
            #expect(bed.now == end)
        }
    }

    @Test("Losing one lease leaves the others alone")
    func othersAreKept() async throws {
        try await LockTestBed.with { bed in
            let (doomed, kept) = (try await bed.locks.acquire("a"), try await bed.locks.acquire("b"))
            await bed.loseLease("a", as: .expired)
            #expect(!doomed.isValid)
            #expect(kept.isValid)
            await bed.advance(by: .seconds(100))
            try await kept.release()
        }
    }

    @Test("Injected faults apply to the given kinds of request, the given number of times, in the order of injection")
    func faultPlan() async throws {
        try await LockTestBed.with { bed in
            let node = bed.nodes[0]
            node.inject(.refuse("NOPERM first"), into: [.inspect], times: 2)
            node.inject(.refuse("NOPERM second"), into: [.inspect, .breakLock], times: 1)
            @Sendable func state() async throws -> LockStatus.Node.State? {
                try await bed.advanceUntilDone { try await bed.locks.status(of: "a").nodes.first?.state }
            }
            let states = [try await state(), try await state(), try await state(), try await state()]
            #expect(states == [.unknown("NOPERM first"), .unknown("NOPERM first"), .unknown("NOPERM second"), .free])
            node.inject(.unreachable)
            #expect(try await state() != .free)
            #expect(try await state() != .free)
            node.heal()
            #expect(try await state() == .free)
        }
    }

    @Test(
        "With any fault, a request completes once and no later than its deadline",
        arguments: [
            Fault.hang, .refuse("BUSY"), .unreachable, .loseReply, .applyThenLoseReply, .delayReply(.seconds(1)),
            .delayReply(.seconds(100)),
        ])
    func completesOnce(fault: Fault) async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(fault)
            let start = bed.now
            let status = try await bed.advanceUntilDone { try await bed.locks.status(of: "a") }
            #expect(bed.now - start <= .seconds(4), "a status request and its retry may each take one connect timeout")
            let isAnswered = fault == .delayReply(.seconds(1))
            #expect((status.nodes.first?.state == .free) == isAnswered)
        }
    }

    @Test("A slow reply delays the replies behind it, and all arrive in order")
    func repliesStayInOrder() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.delayReply(.seconds(1)), into: [.inspect], times: 1)
            let order = Recorder<Int>()
            await withTaskGroup(of: Void.self) { group in
                for number in 0..<5 {
                    group.addTask {
                        _ = try? await bed.locks.status(of: "a")
                        order.record(number)
                    }
                    await bed.settle()
                }
                #expect(order.all.isEmpty)
                await bed.advance(by: .seconds(1))
                await group.waitForAll()
            }
            #expect(order.all == [0, 1, 2, 3, 4])
        }
    }

    @Test("A server's clock that jumps ahead lets its keys expire early")
    func clockStep() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("a", ttl: .seconds(10))
            bed.nodes[0].stepClock(by: .seconds(11))
            #expect(!bed.nodes[0].isHeld("a"))
            #expect(lease.isValid, "the holder cannot have noticed the expiry yet")
            let other = try await bed.locks.acquireIfAvailable("b")
            #expect(other != nil)
        }
    }

    @Test(
        "`LockTestBed.with` returns and releases its locks at whichever point the test is cancelled", arguments: 0..<4)
    func cancelled(moment: Int) async throws {
        let nodes = Recorder<InMemoryServer>()
        let test = Task {
            try await LockTestBed.with { bed in
                nodes.record(bed.nodes[0])
                func pass(_ place: Int) { if place == moment { withUnsafeCurrentTask { $0?.cancel() } } }
                pass(0)
                var leases: [Lease] = []
                for number in 0..<20 { leases.append(try await bed.locks.acquire("job:\(number)")) }
                pass(1)
                await bed.advance(by: .seconds(60))
                pass(2)
                for lease in leases.dropFirst() { try await lease.release() }
                pass(3)
            }
        }
        _ = await test.result
        #expect(nodes.all.map { $0.isHeld("job:0") } == [false])
    }

    @Test("`LockTestBed.with` returns if the test is cancelled while it waits for the reply to a release")
    func cancelledWithoutAnswer() async throws {
        let (nodes, hasHeld) = AsyncStream.makeStream(of: InMemoryServer.self)
        let test = Task {
            try await LockTestBed.with { bed in
                let lease = try await bed.locks.acquire("job")
                bed.nodes[0].inject(.hang)
                hasHeld.yield(bed.nodes[0])
                try await lease.release()
            }
        }
        let node = await nodes.first { _ in true }
        await node?.waitForRequests(.release)
        test.cancel()
        #expect(await code { try await test.value } == .releaseUnconfirmed)
    }

    @Test(
        "While a body waits for something outside the test bed, the clock runs at most 1,000 times as fast as real time"
    )
    func workOutside() async throws {
        try await LockTestBed.with { bed in
            let (start, realStart) = (bed.now, ContinuousClock.now)
            try await bed.advanceUntilDone {
                try await bed.locks.withLock("job") { _ in
                    try await Task.sleep(for: .milliseconds(50))  // sleep: simulates a database call
                }
            }
            #expect(bed.now - start <= (ContinuousClock.now - realStart) * 1000)
        }
    }

    @Test("Several tasks may wait for the bed to settle at the same time")
    func settlingTogether() async throws {
        try await LockTestBed.with { bed in
            await withTaskGroup(of: Void.self) { group in
                for _ in 0..<4 {
                    group.addTask { for _ in 0..<50 { await bed.settle() } }
                }
            }
            let lease = try await bed.locks.acquireIfAvailable("job")
            #expect(lease != nil)
        }
    }

    @Test("Shutdown leaves no timer that would keep descriptors open, even if a server never answered")
    func unansweredRelease() async throws {
        let bed = try LockTestBed()
        let lease = try await bed.locks.acquire("seat:A12")
        bed.nodes[0].pause()
        await bed.shutdown()
        #expect(bed.time.pendingTimers == 0)
        #expect(!lease.isValid)
    }

    @Test("A test bed's client is deallocated even without a shutdown")
    func forgottenShutdown() async throws {
        weak var locks: RedisLocks?
        do {
            let bed = try LockTestBed()
            locks = bed.locks
            _ = try await bed.locks.status(of: "a")
            #expect(locks != nil)
        }
        #expect(locks == nil)
    }
}
