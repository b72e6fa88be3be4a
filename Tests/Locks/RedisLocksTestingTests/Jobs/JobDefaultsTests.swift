import Foundation
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Testing

@Suite("What a job's service does with default settings", .timeLimit(.minutes(5)))
struct JobDefaultsTests {
    private static let start: Int64 = 1_767_225_600_000

    private func daily(_ test: ServiceBed, at minute: Int, _ guarantee: RunGuarantee = .atMostOnce) throws
        -> ServiceProcess
    {
        try ServiceProcess(test) {
            let schedule = RedisLocks.JobSchedule.daily(hour: minute / 60, minute: minute % 60, in: "UTC")
            return [try $0.jobService("job", schedule: schedule, guarantee: guarantee) { _, time in test.note(time) }]
        }
    }

    private func hourly(on locks: RedisLocks, _ test: ServiceBed, called name: String = "job") throws
        -> RedisLocks.JobService
    {
        try locks.jobService(name, schedule: .every(.seconds(3600))) { _, time in test.note(time) }
    }

    @Test("An `.untilDone` body that stops at a graceful shutdown is repeated by the next process")
    func stopsEarly() async throws {
        try await ServiceBed.with { bed, test in
            let steps = ServiceBed.Lines()
            func process() throws -> ServiceProcess {
                try ServiceProcess(test) {
                    let job = try $0.jobService("job", schedule: .every(.seconds(3600)), guarantee: .untilDone) {
                        _, _ in
                        while steps.count < 30, !Task.isShuttingDownGracefully {
                            steps.append("step")
                            try await test.work(for: 1)
                        }
                    }
                    return [job]
                }
            }
            let old = try process()
            await bed.advance(by: .milliseconds(9_500))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(2))
            #expect(steps.count == 10 && test.logged("returned during a graceful shutdown") == 1)
            let new = try process()
            await bed.advance(by: .seconds(60))
            #expect(steps.count == 30 && new.failing == 0)
            #expect(try await bed.locks.status(of: "job").lastAttempt?.result == .succeeded)
        }
    }

    struct Move {
        let old: Int
        let new: Int
        let deployed: Int
        var guarantee = RunGuarantee.atMostOnce
        let runs: [Int]
    }

    /// All times are in minutes since the first midnight.
    @Test(
        "A changed schedule neither repeats nor loses the day's run",
        arguments: [
            Move(old: 180, new: 210, deployed: 222, runs: [180, 1650]),
            Move(old: 180, new: 170, deployed: 190, runs: [180, 1610]),
            Move(old: 240, new: 180, deployed: 1630, runs: [240, 1620, 3060]),
            Move(old: 180, new: 210, deployed: 222, guarantee: .untilDone, runs: [180, 210, 1650]),
        ])
    func changedSchedule(_ move: Move) async throws {
        try await ServiceBed.with { bed, test in
            let old = try daily(test, at: move.old, move.guarantee)
            await bed.advance(by: .seconds(move.deployed * 60))
            await old.group.triggerGracefulShutdown()
            let new = try (0..<2).map { _ in try daily(test, at: move.new, move.guarantee) }
            await bed.advance(by: .seconds(86_400))
            #expect(test.started == move.runs && test.errors.isEmpty)
            #expect(new.allSatisfy { $0.failing == 0 })
        }
    }

    @Test("A run that hangs is not cancelled, and is reported when the next one is lost")
    func hangingRun() async throws {
        try await ServiceBed.with { bed, test in
            let only = try ServiceProcess(test) {
                let job = try $0.jobService("job", schedule: .every(.seconds(1800)), ttl: .seconds(60)) { _, _ in
                    try await test.work(for: 86_400)
                }
                return [job]
            }
            await bed.advance(by: .seconds(4000))
            #expect(bed.nodes[0].isHeld("job") && only.failing == 1 && test.reported == [30])
        }
    }

    @Test("A mistyped job can be neither repeated nor dismissed, except by force")
    func mistypedName() async throws {
        try await ServiceBed.with {
            $0.keyPrefix = "shop:"
        } test: { bed, test in
            let job = try hourly(on: bed.locks, test, called: "reprot")
            let errors = [
                await #expect(throws: LockError.self) { try await job.repeatRun(occurrence: Self.start) },
                await #expect(throws: LockError.self) { try await job.dismissRun(occurrence: Self.start) },
            ]
            for error in errors { #expect(error?.message.contains(/"reprot".*"shop:"/) == true) }
            #expect(test.started.isEmpty)
            try await job.repeatRun(occurrence: Self.start, force: true)
            #expect(test.started == [0])
        }
    }

    @Test("A waiting repetition ends at a graceful shutdown, and never starts its body")
    func repetitionAtShutdown() async throws {
        struct Repetition: Service {
            let job: RedisLocks.JobService
            func run() async throws { try await job.repeatRun(occurrence: JobDefaultsTests.start, force: true) }
        }
        try await ServiceBed.with { bed, test in
            let holder = try await bed.locks.acquire("job")
            let only = try ServiceProcess(test) { [Repetition(job: try hourly(on: $0, test))] }
            await bed.advance(by: .seconds(1))
            await only.group.triggerGracefulShutdown()
            let error = await #expect(throws: LockError.self) { try await only.task.value }
            try await holder.release()
            await bed.advance(by: .seconds(5))
            #expect(error?.code == .cancelled && test.started.isEmpty)
        }
    }

    @Test(
        "A run that is cancelled together with its client is recorded as failed",
        arguments: [RunGuarantee.atMostOnce, .untilDone], [1, 3])
    func cancelledWithClient(guarantee: RunGuarantee, nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            let old = try ServiceProcess(test) {
                let job = try $0.jobService("job", schedule: .every(.seconds(3600)), guarantee: guarantee) { _, _ in
                    // The client's shutdown is sure to begin while this body cleans up.
                    try? await test.work(for: 100)
                    try await Task(executorPreference: bed.executor) { try await test.work(for: 1) }.value
                    throw CancellationError()
                }
                return [$0, job]
            }
            await bed.advance(by: .seconds(1))
            old.task.cancel()
            await bed.advance(by: .seconds(10))
            #expect(try await bed.locks.status(of: "job").lastAttempt?.result == .failed)
            let new = try ServiceProcess(test) {
                [
                    try $0.jobService("job", schedule: .every(.seconds(3600)), guarantee: guarantee) { _, time in
                        test.note(time)
                    }
                ]
            }
            await bed.advance(by: .seconds(60))
            #expect(test.errors.count == 1 && test.logged("may have succeeded") == 0, "\(test.errors)")
            #expect(
                new.failing == (guarantee == .atMostOnce ? 1 : 0)
                    && test.started == (guarantee == .atMostOnce ? [] : [0]))
        }
    }

    @Test("A dropped lease is a warning")
    func droppedLease() async throws {
        try await ServiceBed.with { bed, test in
            _ = try await bed.locks.acquire("job")
            await test.waitUntilLogged("dropped without release()")
            #expect(test.warnings.count == 1)
        }
    }
}
