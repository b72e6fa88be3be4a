import Logging
import Reactor
import RedisLocks
import RedisLocksTesting
import Synchronization
import Testing

@Suite("Hand-off of a lease within a process", .timeLimit(.minutes(5)))
struct HandOffTests {
    /// Has `count` tasks take the lock in turn after a first holder, and returns their tokens in that order.
    private func tokens(_ bed: LockTestBed, count: Int, hold: Duration = .zero) async throws -> [Int64] {
        let first = try await bed.locks.acquire("job")
        var tasks: [Task<Lease, any Error>] = []
        for _ in 0..<count {
            tasks.append(
                Task(executorPreference: bed.executor) {
                    try await bed.locks.acquire("job", wait: .upTo(.seconds(600)))
                })
            // Lets each task join the queue before the next one starts.
            await bed.settle()
        }
        try await first.release()
        var tokens: [Int64] = []
        for task in tasks {
            // After a streak, the client pauses briefly for other processes.
            await bed.advance(by: .milliseconds(2))
            let lease = try await task.value
            tokens.append(lease.fencingToken)
            await bed.advance(by: hold)
            try await lease.release()
        }
        return tokens
    }

    @Test("A hundred waiting tasks need one acquire per streak of 32, and get increasing tokens")
    func rows() async throws {
        try await LockTestBed.with { bed in
            let all = try await tokens(bed, count: 100)
            #expect(all == all.sorted() && Set(all).count == 100)
            // The first holder needs its own acquire, because no task was waiting behind it yet.
            #expect(bed.nodes[0].requestCount(.acquire) == 1 + 4)
            #expect(bed.nodes[0].requestCount(.release) == 1 + 4)
            #expect(bed.nodes[0].fence(of: "job") ?? 0 >= all[99])
            #expect(!bed.nodes[0].isHeld("job"))
        }
    }

    @Test("Fifty tasks take turns without the clock advancing", arguments: [1, 3])
    func turnsNeedNoTime(nodes: Int) async throws {
        try await LockTestBed.with(nodes: nodes) { bed in
            let tokens = try await withThrowingTaskGroup(of: Int64.self) { group in
                for _ in 0..<50 { group.addTask { try await bed.locks.withLock("job") { $0.fencingToken } } }
                return try await group.reduce(into: Set<Int64>()) { $0.insert($1) }
            }
            #expect(tokens.count == 50)
        }
    }

    @Test(
        "`handOff.maximumCount` limits the hand-offs per acquire, and a value above 31 is refused",
        arguments: [0, 1, 7])
    func bounds(_ maximumCount: Int) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.handOff.maximumCount = maximumCount
        try await LockTestBed.with(configuration: configuration) { bed in
            let all = try await tokens(bed, count: 16)
            #expect(all == all.sorted() && Set(all).count == 16)
            #expect(bed.nodes[0].requestCount(.acquire) == 1 + 16 / (maximumCount + 1))
        }
        #expect(throws: LockError.self) {
            var wrong = RedisLocks.Configuration()
            wrong.handOff.maximumCount = 32
            _ = try RedisLocks(.node("redis://127.0.0.1:1"), configuration: wrong)
        }
    }

    @Test("A streak ends after `handOff.maximumTime`, even if reserved tokens remain")
    func time() async throws {
        try await LockTestBed.with { bed in
            let all = try await tokens(bed, count: 8, hold: .milliseconds(60))
            #expect(all == all.sorted() && Set(all).count == 8)
            // Two holds of 60 ms exceed the limit of 100 ms, so the remaining tokens are discarded.
            #expect(bed.nodes[0].requestCount(.acquire) == 1 + 4)
        }
    }

    @Test("Two alternating tasks hand the lease off, even though no task is waiting when it is acquired")
    func twoInTurn() async throws {
        try await LockTestBed.with { bed in
            var lease = try await bed.locks.acquire("job")
            for _ in 0..<34 {
                let next = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
                await bed.settle()
                try await lease.release()
                await bed.advance(by: .milliseconds(2))
                lease = try await next.value
            }
            // The first acquire had no reason to reserve tokens. The second serves 32 holders, and the third serves the
            // rest.
            #expect(bed.nodes[0].requestCount(.acquire) == 3)
            try await lease.release()
        }
    }

    @Test("All nodes of a quorum record the last token of a reserved block")
    func quorum() async throws {
        try await LockTestBed.with(nodes: 3) { bed in
            let all = try await tokens(bed, count: 32)
            #expect(all == Array(all[0]..<all[0] + 32))
            #expect(bed.nodes.allSatisfy { $0.fence(of: "job") == all[31] })
        }
    }

    @Test("A lease is not handed off if it is lost or has less than the minimum validity left")
    func loss() async throws {
        try await LockTestBed.with { bed in
            let first = try await bed.locks.acquire("job")
            async let second = bed.locks.acquire("job")
            await bed.settle()
            async let next = bed.locks.acquire("job", wait: .upTo(.seconds(120)))
            await bed.settle()
            try await first.release()
            // This lease has a token reserved for the next waiter.
            let holder = try await second
            await bed.loseLease("job")
            #expect(!holder.isValid)
            let error = await #expect(throws: LockError.self) { try await holder.release() }
            #expect(error?.code.leaseLossReason != nil)
            await bed.advance(by: .seconds(61))
            let lease = try await next
            #expect(lease.fencingToken > holder.fencingToken + 1)
            #expect(lease.isValid && bed.nodes[0].fence(of: "job") == lease.fencingToken)
            try await lease.release()
        }
        var configuration = RedisLocks.Configuration()
        configuration.minimumValidity = .seconds(9)
        configuration.handOff.maximumTime = .seconds(60)
        try await LockTestBed.with(configuration: configuration) { bed in
            let all = try await tokens(bed, count: 4, hold: .seconds(1))
            #expect(all == all.sorted() && Set(all).count == 4)
            #expect(bed.nodes[0].requestCount(.acquire) == 5)
        }
    }

    @Test("A waiter with another ttl or other names acquires its own lease instead of getting a hand-off")
    func otherTerms() async throws {
        try await LockTestBed.with { bed in
            let first = try await bed.locks.acquire("job")
            async let longer = bed.locks.acquire("job", ttl: .seconds(20))
            await bed.settle()
            async let both = bed.locks.acquire(["job", "other"])
            await bed.settle()
            try await first.release()
            let second = try await longer
            #expect(second.remaining > .seconds(15))
            try await second.release()
            let third = try await both
            #expect(bed.nodes[0].requestCount(.acquire) == 3)
            #expect(first.fencingToken < second.fencingToken && second.fencingToken < third.fencingToken)
            try await third.release()
        }
    }

    @Test("A handed-off lease is renewed and ends at the maximum hold, like an acquired lease")
    func renewal() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.maximumHold = .seconds(20)
        configuration.handOff.maximumTime = .seconds(60)
        try await LockTestBed.with(configuration: configuration) { bed in
            let first = try await bed.locks.acquire("job")
            async let waiting = bed.locks.acquire("job")
            async let waitingNext = bed.locks.acquire("job", wait: .upTo(.seconds(100)))
            await bed.settle()
            try await first.release()
            let second = try await waiting
            await bed.advance(by: .seconds(10))
            try await second.release()
            let third = try await waitingNext
            #expect(third.fencingToken == second.fencingToken + 1)
            #expect(bed.nodes[0].requestCount(.acquire) == 2)
            await bed.advance(by: .seconds(15))
            #expect(third.isValid)
            #expect(bed.nodes[0].requestCount(.extend) >= 3)
            await bed.advance(by: .seconds(15))
            #expect(await third.lost() == .maximumHold)
        }
    }

    /// Hands a lease off as often as allowed. Returns the last holder's lease, and a task that is second in line for
    /// the next lease.
    private func fullRow(
        of name: String, _ bed: LockTestBed, wait: Duration
    ) async throws -> (Lease, Task<Lease, any Error>) {
        let acquire = { (wait: Duration) in
            Task(executorPreference: bed.executor) { try await bed.locks.acquire(name, wait: .upTo(wait)) }
        }
        let first = try await bed.locks.acquire(name)
        var row: [Task<Lease, any Error>] = []
        for _ in 0..<33 {
            row.append(acquire(.seconds(100)))
            await bed.settle()
        }
        try await first.release()
        let last = acquire(wait)
        await bed.settle()
        for task in row.prefix(31) { try await task.value.release() }
        return (try await row[31].value, last)
    }

    @Test("A wait ends on time while the next lease is delayed")
    func waitsEndInTime() async throws {
        try await LockTestBed.with { bed in
            let (job, patient) = try await fullRow(of: "job", bed, wait: .seconds(1))
            let (other, hasty) = try await fullRow(of: "other", bed, wait: .microseconds(7_500))
            bed.nodes[0].inject(.delayReply(.milliseconds(50)), into: [.acquire], times: 1)
            try await job.release()
            await bed.advance(by: .milliseconds(2))
            async let release: Void = other.release()
            await bed.advance(by: .microseconds(5_600))
            // The clock does not move here, so this would hang if the task were still waiting.
            let error = await #expect(throws: LockError.self) { try await hasty.value }
            #expect(error?.code == .waitTimedOut)
            await bed.advance(by: .milliseconds(50))
            try await release
            // The task ahead of `patient` has the lease now, and the test needs neither task.
            patient.cancel()
        }
    }

    /// Advances by 6 ms at each reading, as if the reader had been paused. That is longer than hand-offs may continue
    /// without the reactor.
    private final class HaltingClock: TimerScheduler {
        private let time: ManualTime
        private let looks = Atomic<Int>(0)
        private let isSteady: @Sendable () -> Bool

        init(_ time: ManualTime, unless isSteady: @escaping @Sendable () -> Bool = { false }) {
            self.time = time
            self.isSteady = isSteady
        }

        var now: Instant {
            if !isSteady() { looks.wrappingAdd(1, ordering: .relaxed) }
            return time.now + .milliseconds(6) * looks.load(ordering: .relaxed)
        }
        func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
            time.schedule(at: deadline, action)
        }
        func cancel(_ timer: TimerID) { time.cancel(timer) }
    }

    @Test("A lease is handed off even if the machine pauses repeatedly")
    func haltingMachine() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.handOff.maximumTime = .seconds(60)
        let bed = try LockTestBed(
            nodes: 1, configuration: configuration, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            hasRivals: false, clock: { HaltingClock($0) })
        try await withTaskExecutorPreference(bed.executor) {
            let all = try await tokens(bed, count: 16)
            #expect(all == Array(all[0]..<all[0] + 16))
            #expect(bed.nodes[0].requestCount(.acquire) == 2)
        }
        await bed.shutdown()
    }

    @Test("A request in flight when the wait ends is completed, even if the machine paused just before sending it")
    func haltBeforeTurn() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.handOff.maximumTime = .milliseconds(1)
        let isSteady = Mutex(true)
        let bed = try LockTestBed(
            nodes: 1, configuration: configuration, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            hasRivals: true, clock: { HaltingClock($0) { isSteady.withLock { $0 } } })
        try await withTaskExecutorPreference(bed.executor) {
            let first = try await bed.locks.acquire("job")
            let second = Task(executorPreference: bed.executor) { try await bed.locks.acquire("job") }
            await bed.settle()
            let third = Task(executorPreference: bed.executor) {
                try await bed.locks.acquire("job", wait: .upTo(.seconds(5)))
            }
            await bed.settle()
            try await first.release()
            let lease = try await second.value
            await bed.advance(by: .milliseconds(2))
            let asked = bed.nodes[0].requestCount(.acquire)
            bed.nodes[0].inject(.delayReply(.seconds(10)), into: [.acquire], times: 1)
            // The streak is over, and the pause for other processes has already elapsed when it is due to begin.
            isSteady.withLock { $0 = false }
            try await lease.release()
            isSteady.withLock { $0 = true }
            await bed.settle()
            #expect(bed.nodes[0].requestCount(.acquire) == asked + 1, "the next waiter must send its acquire at once")
            await bed.advance(by: .seconds(15))
            try await third.value.release()
        }
        await bed.shutdown()
    }
}
