import Reactor
import RedisLocksTesting
import Testing

@Suite("ManualTime", .timeLimit(.minutes(5)))
struct ManualTimeTests {
    /// Runs `body` with a clock that has its own reactor, and then stops the reactor.
    private func with(_ body: (ManualTime) async throws -> Void) async throws {
        let time = ManualTime(reactor: try Reactor())
        defer { time.reactor.stop() }
        try await body(time)
    }

    private func schedule(_ time: ManualTime, _ delays: [Duration], _ fired: Recorder<Duration>) async {
        let start = time.now
        await withCheckedContinuation { continuation in
            time.reactor.execute {
                for delay in delays {
                    _ = time.schedule(at: start + delay) { fired.record(time.now - start) }
                }
                continuation.resume()
            }
        }
    }

    @Test("`advance` fires timers in order, each at its own instant, and only up to the target time")
    func order() async throws {
        try await with { time in
            let start = time.now
            let fired = Recorder<Duration>()
            await schedule(time, [.seconds(3), .seconds(1), .seconds(2), .seconds(2), .seconds(9)], fired)
            #expect(time.pendingTimers == 5)
            await time.advance(by: .seconds(5))
            #expect(fired.all == [.seconds(1), .seconds(2), .seconds(2), .seconds(3)])
            #expect(time.now == start + .seconds(5))
            #expect(time.pendingTimers == 1)
            await time.advance(to: start)
            #expect(time.now == start + .seconds(5), "the clock must never move back")
        }
    }

    @Test("An overdue timer fires without the clock moving")
    func overdue() async throws {
        try await with { time in
            let fired = Recorder<Duration>()
            await schedule(time, [.zero, .seconds(-1)], fired)
            await time.settle()
            #expect(fired.all == [.zero, .zero])
        }
    }

    @Test("The work that a timer starts finishes before the next timer fires, and timers may schedule or cancel others")
    func settlesBetweenTimers() async throws {
        try await with { time in
            let start = time.now
            let seen = Recorder<String>()
            await withCheckedContinuation { continuation in
                time.reactor.execute {
                    let doomed = time.schedule(at: start + .seconds(3)) { seen.record("cancelled") }
                    _ = time.schedule(at: start + .seconds(1)) {
                        _ = time.schedule(at: start + .seconds(2)) { seen.record("two") }
                        // Ten hops through the queue, each queued by the one before.
                        @Sendable func hop(_ left: Int) {
                            if left == 0 { seen.record("one, settled") } else { time.reactor.execute { hop(left - 1) } }
                        }
                        hop(10)
                    }
                    _ = time.schedule(at: start + .seconds(2.5)) { time.cancel(doomed) }
                    continuation.resume()
                }
            }
            await time.advance(by: .seconds(4))
            #expect(seen.all == ["one, settled", "two"])
        }
    }

    @Test("A task on the reactor runs until it blocks before the clock moves on")
    func settlesTasks() async throws {
        try await with { time in
            let start = time.now
            let seen = Recorder<Duration>()
            let (stream, continuation) = AsyncStream.makeStream(of: Int.self)
            let task = Task(executorPreference: time.reactor) {
                for await _ in stream {
                    for _ in 0..<20 { await Task.yield() }
                    seen.record(time.now - start)
                }
            }
            await withCheckedContinuation { scheduled in
                time.reactor.execute {
                    for second in 1...3 {
                        _ = time.schedule(at: start + .seconds(second)) { continuation.yield(second) }
                    }
                    scheduled.resume()
                }
            }
            await time.advance(by: .seconds(10))
            #expect(seen.all == [.seconds(1), .seconds(2), .seconds(3)])
            continuation.finish()
            await task.value
        }
    }

    @Test("`drive` also fires the timers that are due at the instant at which its work finishes")
    func dueAtTheEnd() async throws {
        try await with { time in
            let end = time.now + .seconds(1)
            let fired = Recorder<Int>()
            await time.drive {
                await withCheckedContinuation { isDone in
                    _ = time.schedule(at: end) { isDone.resume() }
                    for number in 1...3 { _ = time.schedule(at: end) { fired.record(number) } }
                    _ = time.schedule(at: end + .nanoseconds(1)) { fired.record(4) }
                }
            }
            #expect(fired.all == [1, 2, 3])
            #expect(time.now == end)
        }
    }

    @Test("`waitForTimer` returns once a timer is scheduled, and `advanceToNextTimer` fires it")
    func waitForTimer() async throws {
        try await with { time in
            async let waiting: Void = time.waitForTimer()
            let fired = Recorder<Duration>()
            await schedule(time, [.seconds(7)], fired)
            await waiting
            let hasFired = await time.advanceToNextTimer()
            #expect(hasFired)
            #expect(fired.all == [.seconds(7)])
            let hasMore = await time.advanceToNextTimer()
            #expect(!hasMore)
        }
    }

    @Test("A wait on a ChangeSignal returns false when its task is cancelled")
    func cancelledWait() async throws {
        let signal = ChangeSignal()
        let task = Task { await signal.wait { false } }
        task.cancel()
        #expect(await !task.value)
        let early = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            return await signal.wait { false }
        }
        #expect(await !early.value)
    }

    @Test("A wait on a ChangeSignal misses no concurrent notification")
    func noLostWakeUp() async throws {
        let signal = ChangeSignal()
        let seen = Recorder<Int>()
        async let waiting = signal.wait { seen.all.count == 1000 }
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<1000 {
                group.addTask {
                    seen.record(number)
                    signal.notify()
                }
            }
        }
        #expect(await waiting)
    }
}
