import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Waiting", .timeLimit(.minutes(5)))
struct WaitingTests {
    @Test("A thousand local tasks get the lock in the order of their arrival")
    func firstComeFirstServed() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.handOff = .off
        try await LockTestBed.with(configuration: configuration) { bed in
            let order = Recorder<Int>()
            let tokens = Recorder<Int64>()
            let first = try await bed.locks.acquire("job")
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<1000 {
                    group.addTask {
                        try await bed.locks.withLock("job") { lease in
                            order.record(number)
                            tokens.record(lease.fencingToken)
                        }
                    }
                    // Lets each task join the queue before the next one starts.
                    await bed.settle()
                }
                #expect(
                    bed.nodes[0].requestCount(.acquire) == 1, "only the first waiter in the queue may send requests")
                try await first.release()
                try await group.waitForAll()
            }
            #expect(order.all == Array(0..<1000))
            #expect(tokens.all == tokens.all.sorted() && Set(tokens.all).count == 1000)
            #expect(bed.nodes[0].requestCount(.acquire) == 1001)
            #expect(bed.nodes[0].requestCount(.release) == 1001)
        }
    }

    @Test("An acquire of a held lock fails with waitTimedOut when its wait ends")
    func budget() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(60))
            let start = bed.now
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            }
            #expect(result == .waitTimedOut)
            #expect(bed.now - start >= .seconds(2))
            #expect(bed.now - start < .milliseconds(2600))
        }
    }

    @Test("A waiter backs off on a foreign lock without an expiry, and never breaks it")
    func foreverHeld() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job")
            let states = try await bed.locks.status(of: "job").nodes.map(\.state)
            #expect(states == [.held(remaining: nil)])
            do {
                _ = try await bed.advanceUntilDone { try await bed.locks.acquire("job", wait: .upTo(.seconds(60))) }
                Issue.record("nothing was thrown")
            } catch let error as LockError {
                #expect(error.code == .waitTimedOut)
                #expect(error.nodes.map(\.outcome) == [.heldByOther(remaining: nil)])
            }
            #expect(bed.nodes[0].isHeld("job"))
            #expect(
                (60...1000).contains(bed.nodes[0].requestCount(.acquire)),
                "the waiter must retry regularly, but not busy-poll")
        }
    }

    @Test("A waiter behind a holder in the same process times out on time")
    func localBudget() async throws {
        try await LockTestBed.with { bed in
            let holder = try await bed.locks.acquire("job")
            async let result = code { try await bed.locks.acquire("job", wait: .upTo(.seconds(2))) }
            await bed.advance(by: .seconds(2))
            #expect(await result == .waitTimedOut)
            #expect(bed.nodes[0].requestCount(.acquire) == 1)
            try await holder.release()
        }
    }

    @Test("A waiter gets a lock soon after it expires")
    func expiry() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(5))
            let start = bed.now
            let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
            #expect(bed.now - start > .seconds(5))
            #expect(bed.now - start < .milliseconds(6100))
            try await lease.release()
        }
    }

    @Test("A task that is cancelled while it waits leaves at once, and leaves no key")
    func cancellation() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(5))
            let task = Task(executorPreference: bed.executor) { try await bed.locks.withLock("job") { _ in } }
            await bed.nodes[0].waitForRequests(.acquire)
            await bed.settle()
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
            await bed.advance(by: .seconds(6))
            #expect(!bed.nodes[0].isHeld("job"))
            #expect(bed.nodes[0].requestCount(.acquire) == 1)
        }
    }

    @Test("A task that is cancelled while its request is in flight leaves no key")
    func cancellationInFlight() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.delayReply(.milliseconds(400)), into: [.acquire])
            let task = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
            await bed.nodes[0].waitForRequests(.acquire)
            #expect(bed.nodes[0].isHeld("job"))
            task.cancel()
            #expect(await code { try await task.value } == .cancelled)
            await bed.settle()
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("Tasks that are cancelled behind a request in flight send nothing, and the remaining task gets the lock")
    func cancellationOfManyInFlight() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.delayReply(.milliseconds(400)), into: [.acquire])
            var tasks: [Task<Lease, any Error>] = []
            for _ in 0..<50 {
                tasks.append(Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") })
                await bed.advance(by: .microseconds(1))
            }
            // Later tasks cannot take over the first task's request, which was sent before they arrived. They can take
            // over the second task's.
            for task in tasks.dropLast() {
                task.cancel()
                #expect(await code { try await task.value } == .cancelled)
            }
            let last = tasks[49]
            let lease = try await bed.advanceUntilDone { try await last.value }
            #expect(bed.nodes[0].requestCount(.acquire) == 2)
            #expect(bed.nodes[0].isHeld("job"))
            try await bed.advanceUntilDone { try await lease.release() }
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("Each waiter that times out sends at most one more acquire")
    func manyTimeouts() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(600))
            let tasks = (1...20).map { number in
                Task(executorPreference: bed.executor) {
                    await code { try await bed.locks.acquire("job", wait: .upTo(.seconds(number))) }
                }
            }
            await bed.advance(by: .seconds(21))
            for task in tasks { #expect(await task.value == .waitTimedOut) }
            // One last attempt per task, plus the first attempt and the one that registers for notifications.
            #expect(bed.nodes[0].requestCount(.acquire) <= 22)
        }
    }

    @Test("Locking a name inside its own body fails at once as reentrant, but locking another name succeeds")
    func reentrancy() async throws {
        try await LockTestBed.with { bed in
            try await bed.locks.withLock("job") { _ in
                let inner = await code { try await bed.locks.withLock("job") { _ in } }
                #expect(inner == .reentrant)
                let both = await code { try await bed.locks.acquire(["other", "job"]) }
                #expect(both == .reentrant)
                try await bed.locks.withLock("other") { _ in }
            }
        }
    }

    @Test("A holder gets a second, free lock even if another task of the process is waiting for both")
    func holderAsksForMore() async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<String>()
            let (stream, go) = AsyncStream.makeStream(of: Void.self)
            async let both: Void = {
                for await _ in stream {}
                try await bed.locks.withLock(["a", "b"]) { _ in order.record("both") }
            }()
            let start = bed.now
            try await bed.locks.withLock("a") { _ in
                go.finish()
                await bed.settle()
                try await bed.advanceUntilDone {
                    try await bed.locks.withLock("b", wait: .upTo(.seconds(1))) { _ in order.record("b") }
                }
                let ifAvailable = try await bed.locks.withLockIfAvailable("b") { _ in true }
                #expect(ifAvailable == true)
                order.record("a")
            }
            try await both
            #expect(order.all == ["b", "a", "both"])
            #expect(bed.now == start)
        }
    }

    /// - Parameter isPassedOn: whether the holder got its lock by hand-off.
    @Test(
        "A holder gets a second, free lock even if an earlier waiter for it depends on the holder through a third task",
        arguments: [false, true])
    func holderAsksForMoreThroughTasks(isPassedOn: Bool) async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<String>()
            let (earlier, endOfEarlier) = AsyncStream.makeStream(of: Void.self)
            async let before: Void = {
                guard isPassedOn else { return }
                try await bed.locks.withLock("a") { _ in for await _ in earlier {} }
            }()
            let (stream, go) = AsyncStream.makeStream(of: Void.self)
            async let second: Void = bed.locks.withLock("f") { _ in
                for await _ in stream {}
                try await bed.locks.withLock("a") { _ in order.record("second") }
            }
            await bed.settle()
            async let both: Void = bed.locks.withLock(["f", "b"]) { _ in order.record("both") }
            await bed.settle()
            async let handOver: Void = {
                guard isPassedOn else { return }
                await bed.settle()
                endOfEarlier.finish()
            }()
            try await bed.locks.withLock("a") { _ in
                go.finish()
                await bed.settle()
                try await bed.advanceUntilDone {
                    try await bed.locks.withLock("b", wait: .upTo(.seconds(1))) { _ in order.record("first") }
                }
            }
            _ = try await (before, handOver, second, both)
            #expect(order.all == ["first", "second", "both"])
        }
    }

    /// The holder of "a" asks for "b". The last waiter for "b" also waits for "f", whose holder waits for "a". Queueing
    /// behind all waiters for "b" would therefore deadlock.
    @Test(
        "A holder that asks for a second lock does not deadlock with waiters that are queued behind a handed-off lease")
    func holderAsksForMoreBehindHandOff() async throws {
        try await LockTestBed.with { bed in
            let order = Recorder<String>()
            let (bodyA, endA) = AsyncStream.makeStream(of: Void.self)
            let (bodyB, endB) = AsyncStream.makeStream(of: Void.self)
            let (nextB, endNextB) = AsyncStream.makeStream(of: Void.self)
            let (stream, go) = AsyncStream.makeStream(of: Void.self)
            async let beforeA: Void = bed.locks.withLock("a") { _ in for await _ in bodyA {} }
            async let beforeB: Void = bed.locks.withLock("b") { _ in for await _ in bodyB {} }
            async let second: Void = bed.locks.withLock("f") { _ in
                for await _ in stream {}
                try await bed.locks.withLock("a") { _ in order.record("second") }
            }
            await bed.settle()
            async let holder: Void = bed.locks.withLock("b") { _ in for await _ in nextB {} }
            await bed.settle()
            async let heir: Void = bed.locks.withLock("b") { _ in }
            await bed.settle()
            async let both: Void = bed.locks.withLock(["f", "b"]) { _ in order.record("both") }
            await bed.settle()
            // Now `holder` has "b", `heir` waits behind it, and `both` behind that.
            endB.finish()
            await bed.settle()
            async let handOver: Void = {
                await bed.settle()
                endA.finish()
            }()
            try await bed.locks.withLock("a") { _ in
                go.finish()
                await bed.settle()
                async let first: Void = bed.locks.withLock("b", wait: .upTo(.seconds(1))) { _ in order.record("first") }
                await bed.settle()
                endNextB.finish()
                await bed.settle()
                #expect(order.all == ["first"])
                // Lets the wait time out, so that a failing test does not hang.
                await bed.advance(by: .seconds(2))
                try await first
            }
            // The others may pause for other processes first.
            await bed.advance(by: .seconds(1))
            _ = try await (beforeA, beforeB, second, holder, heir, both, handOver)
            #expect(order.all == ["first", "second", "both"])
        }
    }

    @Test("`withLockIfAvailable` returns nil instead of throwing while another owner holds the lock")
    func ifAvailable() async throws {
        try await LockTestBed.with { bed in
            bed.hold("job", for: .seconds(5))
            let whileHeld = try await bed.locks.withLockIfAvailable("job") { _ in true }
            #expect(whileHeld == nil)
            bed.nodes[0].expire("job")
            let afterwards = try await bed.locks.withLockIfAvailable("job") { _ in true }
            #expect(afterwards == true)
        }
    }

    @Test("A set of names is locked all or nothing")
    func severalNames() async throws {
        try await LockTestBed.with { bed in
            bed.hold("b", for: .seconds(5))
            let result = await code {
                try await bed.advanceUntilDone { try await bed.locks.acquire(["a", "b"], wait: .upTo(.seconds(1))) }
            }
            #expect(result == .waitTimedOut)
            #expect(!bed.nodes[0].isHeld("a"))
            await bed.advance(by: .seconds(5))
            let lease = try await bed.locks.acquire(["b", "a"])
            #expect(lease.names == ["b", "a"])
            #expect(bed.nodes[0].isHeld("a") && bed.nodes[0].isHeld("b"))
            #expect(bed.nodes[0].fence(of: "a") == lease.fencingToken)
            #expect(bed.nodes[0].fence(of: "b") == lease.fencingToken)
            try await lease.release()
            #expect(!bed.nodes[0].isHeld("a") && !bed.nodes[0].isHeld("b"))
        }
    }

    @Test("Overlapping sets of names in different orders do not deadlock")
    func overlappingSets() async throws {
        try await LockTestBed.with { bed in
            let sets = [["a", "b"], ["b", "c"], ["c", "a"], ["b", "a"], ["c", "b", "a"]]
            let done = Recorder<[String]>()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for round in 0..<100 {
                    let names = sets[round % sets.count]
                    group.addTask { try await bed.locks.withLock(names) { lease in done.record(lease.names) } }
                }
                try await group.waitForAll()
            }
            #expect(done.all.count == 100)
        }
    }

    @Test("Shutdown releases held locks, ends bodies and waiters, and refuses later calls")
    func shutdown() async throws {
        try await LockTestBed.with { bed in
            let lease = try await bed.locks.acquire("a")
            Task(executorPreference: bed.executor) {
                _ = await lease.lost()
                try? await lease.release()
            }
            async let body = code { try await bed.locks.withLock("b") { _ in await waitForCancellation() } }
            async let waiter = code { try await bed.locks.acquire("a") }
            await bed.settle()
            let start = bed.now
            await bed.shutdown()
            #expect(await body == .leaseLost(.shutdown))
            #expect(await waiter == .closed)
            #expect(await lease.lost() == .shutdown)
            #expect(await code { try await bed.locks.acquire("c") } == .closed)
            #expect(!bed.nodes[0].isHeld("a") && !bed.nodes[0].isHeld("b"))
            #expect(bed.now == start, "the shutdown must not wait")
        }
    }

    @Test("The shutdown's grace period leaves a body real time to clean up outside the test bed")
    func shutdownAwaitsCleanup() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.shutdownGrace = .seconds(600)
        try await LockTestBed.with(configuration: configuration) { bed in
            let steps = Recorder<String>()
            async let body = code {
                try await bed.locks.withLock("b") { _ in
                    await waitForCancellation()
                    await Task { try? await Task.sleep(for: .milliseconds(50)) }.value  // sleep: simulates a database
                    steps.record("saved")
                }
            }
            await bed.settle()
            await bed.shutdown()
            #expect(steps.all == ["saved"])
            #expect(!bed.nodes[0].isHeld("b"))
            #expect(await body == .leaseLost(.shutdown))
        }
    }

    @Test("Shutdown waits the grace period for a body that ignores cancellation, and does not release its lock")
    func shutdownGrace() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.shutdownGrace = .seconds(3)
        try await LockTestBed.with(configuration: configuration) { bed in
            let (stream, end) = AsyncStream.makeStream(of: Void.self)
            async let body = code {
                try await bed.locks.withLock("b") { _ in await Task { for await _ in stream {} }.value }
            }
            await bed.settle()
            let start = bed.now
            await bed.shutdown()
            #expect(bed.now == start + .seconds(3))
            #expect(bed.nodes[0].isHeld("b"), "the lock must stay held, because the body may still be running")
            end.finish()
            #expect(await body == .leaseLost(.shutdown))
        }
    }
}
