import Logging
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import TestSupport
import Testing

@Suite("Waiting through a quarantine, a shutdown and an inner timeout", .timeLimit(.minutes(5)))
struct TroubleTests {
    @Test(
        "Fair waiters keep their order through a quarantine, even if their waits would end during it",
        arguments: [false, true])
    func orderThroughQuarantine(waitsEnd: Bool) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.restartGuard = .on
        configuration.waitsOutPauses = true
        try await LockTestBed.with(configuration: configuration) { bed in
            let order = Recorder<Int>()
            bed.hold("job", for: .seconds(60))
            var waiters: [Task<Void, any Error>] = []
            for number in 1...6 {
                let client = try bed.makeClient()
                let wait = Wait.seconds(waitsEnd ? 30 - 2 * number : 600)
                waiters.append(
                    Task(executorPreference: bed.executor) {
                        try await client.withLock("job", as: .fair, wait: wait) { _ in order.record(number) }
                    })
                await bed.advance(by: .milliseconds(100))
            }
            bed.nodes[0].forgetEverything()
            await bed.advance(by: .seconds(60))
            #expect(order.all.isEmpty && bed.nodes[0].fence(of: "job") == nil)
            try await bed.advanceUntilDone { [waiters] in for waiter in waiters { try await waiter.value } }
            #expect(order.all == [1, 2, 3, 4, 5, 6])
        }
    }

    @Test("A fair waiter that arrives during a quarantine returns to its place after a lost response")
    func arrivalInQuarantine() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.restartGuard = .on
        try await LockTestBed.with(configuration: configuration) { bed in
            let order = Recorder<Int>()
            bed.nodes[0].forgetEverything()
            var waiters: [Task<Void, any Error>] = []
            for number in 1...4 {
                let client = try bed.makeClient()
                waiters.append(
                    Task(executorPreference: bed.executor) {
                        try await client.withLock("job", as: .fair, wait: .seconds(600)) { _ in order.record(number) }
                    })
                await bed.advance(by: .seconds(1))
            }
            bed.nodes[0].inject(.loseReply, into: [.acquire], times: 20)
            try await bed.advanceUntilDone { [waiters] in for waiter in waiters { try await waiter.value } }
            #expect(order.all == [1, 2, 3, 4])
        }
    }

    // MARK: A graceful shutdown

    private func group(_ service: RedisLocks.LeaderService) -> ServiceGroup {
        ServiceGroup(services: [service], logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    @Test("A standby stops at a graceful shutdown, and leaves the queue")
    func standby() async throws {
        try await LockTestBed.with { bed in
            let leader = try await bed.locks.acquire("x", as: .leader())
            let other = try bed.makeClient()
            let group = group(try other.leaderService("x") { _ in Issue.record("The standby has led.") })
            async let running: Void = group.run()
            await bed.nodes[0].waitForRequests(.acquire, count: 2)
            await group.triggerGracefulShutdown()
            try await running
            await bed.settle()
            #expect(try await bed.locks.status(of: "x").queueLength == 0)
            try await leader.release()
        }
    }

    @Test("A leader finishes its work after a graceful shutdown, and resigns")
    func leader() async throws {
        try await LockTestBed.with { bed in
            let results = Recorder<Bool>()
            let (leading, leads) = AsyncStream.makeStream(of: Void.self)
            let service = try bed.locks.leaderService("x") { lease in
                leads.finish()
                try await gracefulShutdown()
                results.record(lease.isValid && !Task.isCancelled)
            }
            let group = group(service)
            async let running: Void = group.run()
            for await _ in leading {}
            await group.triggerGracefulShutdown()
            try await running
            #expect(results.all == [true] && !bed.nodes[0].isHeld("x"))
        }
    }

    // MARK: A loop that retries

    private static func retryLoop(_ locks: RedisLocks, _ work: @escaping @Sendable () async throws -> Void)
        async throws
    {
        @Sendable func save(fence: Int64) async throws { try await work() }
        for attempt in 1...3 {
            do {
                try await locks.withLock("seat:A12") { lease in try await save(fence: lease.fencingToken) }
                break
            } catch let error as LockError where error.isRetryable && attempt < 3 {
                continue
            }
        }
    }

    @Test("A retry loop repeats a wait that has timed out, and runs the body once")
    func outerTimeout() async throws {
        try await LockTestBed.with { bed in
            let runs = Recorder<Int>()
            bed.hold("seat:A12", for: .seconds(70))
            try await bed.advanceUntilDone { try await Self.retryLoop(bed.locks) { runs.record(1) } }
            #expect(runs.all == [1])
        }
    }

    @Test(
        "A retry loop does not repeat a body in which a nested lock call has failed",
        arguments: ["withLock", "acquire", "leader"])
    func innerFailure(call: String) async throws {
        try await LockTestBed.with { bed in
            let runs = Recorder<Int>()
            bed.hold("inner")
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone {
                    try await Self.retryLoop(bed.locks) {
                        runs.record(1)
                        if call == "withLock" { try await bed.locks.withLock("inner") { _ in } }
                        if call == "acquire" { _ = try await bed.locks.acquire("inner") }
                        bed.nodes[0].inject(.loading, into: [.inspect])
                        _ = try await bed.locks.leader(of: "inner")
                    }
                }
            }
            #expect(runs.all == [1] && error?.code.isRetryable == true && error?.names == ["inner"])
        }
    }

    @Test("A job whose record cannot be read has not run, so its error is retryable")
    func recordFailure() async throws {
        try await LockTestBed.with { bed in
            bed.nodes[0].inject(.loading, into: [.inspect])
            let error = await #expect(throws: LockError.self) {
                // The pauses between its requests take real time, and add up to the ttl.
                try await bed.locks.runOnce("job", occurrence: 1, ttl: .milliseconds(100)) { _ in }
            }
            #expect(error?.isRetryable == true)
        }
    }
}
