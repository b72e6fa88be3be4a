import Logging
import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Giving other processes their turn", .timeLimit(.minutes(5)))
struct TurnTests {
    /// Runs `body` with a client that assumes that other processes may want the same names.
    private func withRivals(_ body: (LockTestBed) async throws -> Void) async throws {
        let bed = try LockTestBed(
            nodes: 1, configuration: .init(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            hasRivals: true)
        try await withTaskExecutorPreference(bed.executor) { try await body(bed) }
        await bed.shutdown()
    }

    @Test(
        "A process that keeps reacquiring a lock without hand-offs also pauses for others after the streak's time limit",
        arguments: [(30, [1, 1, 1, 0]), (150, [1, 0, 1, 0])])
    func shortRows(hold: Int, acquires: [Int]) async throws {
        try await withRivals { bed in
            var lease = try await bed.locks.acquire("job")
            var asked: [Int] = []
            for turn in 1...4 {
                // The ttl differs from the holder's, which prevents a hand-off.
                let next = Task(executorPreference: bed.executor) {
                    try await bed.locks.acquire("job", ttl: .seconds(10 + turn))
                }
                await bed.advance(by: .milliseconds(hold))
                let before = bed.nodes[0].requestCount(.acquire)
                try await lease.release()
                await bed.settle()
                asked.append(bed.nodes[0].requestCount(.acquire) - before)
                await bed.advance(by: .milliseconds(2))
                lease = try await next.value
            }
            #expect(asked == acquires)
            try await lease.release()
        }
    }

    @Test(
        "A task that keeps reacquiring a lock at once pauses for others after the streak's time limit, unless it cannot wait"
    )
    func streak() async throws {
        try await withRivals { bed in
            var asked: [Int] = []
            for _ in 0..<6 {
                let before = bed.nodes[0].requestCount(.acquire)
                let next = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
                await bed.settle()
                asked.append(bed.nodes[0].requestCount(.acquire) - before)
                await bed.advance(by: .milliseconds(2))
                let lease = try await next.value
                await bed.advance(by: .milliseconds(30))
                try await lease.release()
            }
            #expect(asked == [1, 1, 1, 1, 0, 1])
            for _ in 0..<6 {
                let lease = try #require(try await bed.locks.acquireIfAvailable("job"))
                await bed.advance(by: .milliseconds(30))
                try await lease.release()
            }
        }
    }

    @Test("After ten seconds of streaks, a process makes one long pause so that distant processes get a turn")
    func longTurn() async throws {
        try await withRivals { bed in
            var waits: [Duration] = []
            for _ in 0..<400 {
                let start = bed.now
                let lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
                waits.append(bed.now - start)
                await bed.advance(by: .milliseconds(30))
                try await lease.release()
            }
            #expect(waits.count { $0 >= .milliseconds(5) } == 1)
        }
    }

    @Test(
        "The next task takes over a cancelled task's place in a streak, so the pause for other processes still happens")
    func cancelledInRow() async throws {
        try await withRivals { bed in
            var asked: [Int] = []
            for _ in 0..<6 {
                let before = bed.nodes[0].requestCount(.acquire)
                bed.nodes[0].inject(.delayReply(.milliseconds(1)), into: [.acquire], times: 1)
                let first = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
                await bed.settle()
                let second = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
                await bed.settle()
                first.cancel()
                await bed.settle()
                asked.append(bed.nodes[0].requestCount(.acquire) - before)
                // If no request was sent, the injected delay is still pending.
                bed.nodes[0].heal()
                await bed.advance(by: .milliseconds(4))
                let lease = try await second.value
                await bed.advance(by: .milliseconds(28))
                try await lease.release()
            }
            // The two tasks share one request.
            #expect(asked == [1, 1, 1, 1, 0, 1])
        }
    }

    /// Waits for a lock that another process holds, and then takes it again right after each release. Returns whether
    /// each of these requests was sent at once.
    private func comebacks(_ count: Int, holding hold: Duration, _ bed: LockTestBed) async throws -> [Bool] {
        bed.hold("job", for: .seconds(1))
        var lease = try await bed.advanceUntilDone { try await bed.locks.acquire("job") }
        var isAtOnce: [Bool] = []
        for _ in 0..<count {
            await bed.advance(by: hold)
            try await lease.release()
            let before = bed.nodes[0].requestCount(.acquire)
            let next = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
            await bed.settle()
            isAtOnce.append(bed.nodes[0].requestCount(.acquire) > before)
            if isAtOnce.last == false { await bed.advance(by: .milliseconds(2)) }
            lease = try await next.value
        }
        try await lease.release()
        return isAtOnce
    }

    @Test("A process that had to wait for a lock pauses before reacquiring it, until two pauses pass without a rival")
    func comingBack() async throws {
        try await withRivals { bed in
            let isAtOnce = try await comebacks(4, holding: .milliseconds(2), bed)
            #expect(isAtOnce == [false, false, true, true])
        }
    }

    @Test("A pause for rivals on one name does not count as a pause on another name")
    func otherName() async throws {
        try await withRivals { bed in
            var busy = try await bed.locks.acquire("busy")
            for turn in 1...2 {
                // The ttl differs from the holder's, which prevents a hand-off.
                let next = Task(executorPreference: bed.executor) {
                    try await bed.locks.acquire("busy", ttl: .seconds(10 + turn))
                }
                #expect(try await comebacks(1, holding: .milliseconds(2), bed) == [false])
                let before = bed.nodes[0].requestCount(.acquire)
                try await busy.release()
                await bed.settle()
                // The second lease ends a streak.
                #expect(bed.nodes[0].requestCount(.acquire) - before == (turn == 1 ? 1 : 0))
                await bed.advance(by: .milliseconds(2))
                busy = try await next.value
            }
            try await busy.release()
        }
    }

    @Test("After very short holds, a process reacquires a contended lock without a pause for up to a millisecond")
    func comingBackQuickly() async throws {
        try await withRivals { bed in
            let isAtOnce = try await comebacks(4, holding: .microseconds(300), bed)
            #expect(isAtOnce == [true, true, true, false])
        }
    }
}
