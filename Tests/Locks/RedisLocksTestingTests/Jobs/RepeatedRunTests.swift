import Foundation
import RedisLocksTesting
import ServiceLifecycle
import Testing

@testable import RedisLocks

@Suite("Repeating and dismissing a job's run", .timeLimit(.minutes(5)))
struct RepeatedRunTests {
    private typealias Body = @Sendable () async throws -> Void

    private static let guarantees = [RunGuarantee.atMostOnce, .untilDone]

    private func minute(_ minute: Int64) -> Int64 { 1_767_225_600_000 + minute * 60_000 }

    /// The job runs every two hours, may start two minutes late, and may take three hours.
    private func job(
        _ test: ServiceBed, on locks: RedisLocks? = nil, _ guarantee: RunGuarantee = .atMostOnce,
        body: @escaping Body = {}
    ) throws -> RedisLocks.JobService {
        try (locks ?? test.bed.locks).jobService(
            "job", schedule: .every(.seconds(7200)), guarantee: guarantee, startingDeadline: .seconds(120),
            maximumHold: .seconds(3 * 3600)
        ) { _, scheduled in
            try await body()
            test.note(scheduled)
        }
    }

    private func process(_ test: ServiceBed, _ guarantee: RunGuarantee = .atMostOnce, body: @escaping Body = {}) throws
        -> ServiceProcess
    {
        try ServiceProcess(test) { [try job(test, on: $0, guarantee, body: body)] }
    }

    /// Returns a healthy process after the first occurrence has failed, and its deadline has passed.
    private func processAfterLoss(_ test: ServiceBed, _ guarantee: RunGuarantee = .atMostOnce) async throws
        -> ServiceProcess
    {
        let broken = try process(test, guarantee) { throw ServiceBed.Trouble() }
        await test.bed.advance(by: .seconds(180))
        await broken.group.triggerGracefulShutdown()
        let healthy = try process(test, guarantee)
        await test.bed.advance(by: .seconds(1))
        try #require(healthy.failing == 1)
        return healthy
    }

    private func hasRun(_ outcome: RunOutcome<Void>) -> Bool { if case .ran = outcome { true } else { false } }

    @Test("Two operators repeat a run of 90 minutes once, which ends the alert", arguments: guarantees, [1, 3])
    func twoOperators(guarantee: RunGuarantee, nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) {
            // The renewals of so long a run take most of this test's time.
            $0.ttl = .seconds(60)
        } test: { bed, test in
            let fleet = try await processAfterLoss(test, guarantee)
            let jobs = try (0..<2).map { _ in
                try job(test, on: bed.makeClient(), guarantee) { try await test.work(for: 90 * 60) }
            }
            let outcomes = try await bed.advanceUntilDone {
                async let first = jobs[0].repeatRun(occurrence: minute(0))
                async let second = jobs[1].repeatRun(occurrence: minute(0))
                return try await [first, second]
            }
            await bed.advance(by: .seconds(31))
            #expect(outcomes.count(where: hasRun) == 1 && test.started == [0])
            #expect(fleet.failing == 0 && test.reported == [0])
        }
    }

    @Test("A dismissal is stored as a success, and runs nothing", arguments: guarantees)
    func dismissal(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let fleet = try await processAfterLoss(test, guarantee)
            let job = try job(test, guarantee)
            #expect(hasRun(try await job.dismissRun(occurrence: minute(0))))
            #expect(!hasRun(try await job.dismissRun(occurrence: minute(0))))
            #expect(!hasRun(try await job.repeatRun(occurrence: minute(0), force: true)))
            await bed.advance(by: .seconds(31))
            let status = try await bed.locks.status(of: "job")
            #expect(status.lastRun?.occurrence == minute(0) && status.lastAttempt?.result == .succeeded)
            #expect(fleet.failing == 0 && test.started == [])
        }
    }

    @Test("The body's error reaches the caller, the alert stays, and a second call can succeed", arguments: guarantees)
    func failure(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let fleet = try await processAfterLoss(test, guarantee)
            let broken = try job(test, guarantee) { throw ServiceBed.Trouble() }
            await #expect(throws: ServiceBed.Trouble.self) { try await broken.repeatRun(occurrence: minute(0)) }
            await bed.advance(by: .seconds(60))
            #expect(fleet.failing == 1 && test.started == [])
            #expect(hasRun(try await job(test, guarantee).repeatRun(occurrence: minute(0))))
        }
    }

    @Test("Missed occurrences are repeated oldest first, and only the last ends the alert", arguments: [true, false])
    func gap(isReportedFirst: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test)
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(370 * 60))
            let job = try job(test)
            if !isReportedFirst { try await job.repeatRun(occurrence: minute(120)) }
            let new = try process(test)
            for minutes in [120, 240, 360] as [Int64] {
                await bed.advance(by: .seconds(31))
                #expect(new.failing == 1)
                try await job.repeatRun(occurrence: minute(minutes))
            }
            await bed.advance(by: .seconds(31))
            #expect(new.failing == 0 && test.started == [0, 120, 240, 360])
            #expect(test.reported == (isReportedFirst ? [120, 240, 360] : [240, 360]))
        }
    }

    @Test("After a later run, only `force` runs the body, and no call changes a record", arguments: guarantees)
    func laterRun(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let fleet = try process(test, guarantee) { throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(125 * 60))
            let job = try job(test, guarantee)
            let before = try await bed.locks.status(of: "job")
            let error = await #expect(throws: LockError.self) { try await job.repeatRun(occurrence: minute(0)) }
            #expect(error?.message.contains(/may have succeeded.*later occurrence 1767232800000.*force/) == true)
            #expect(!hasRun(try await job.dismissRun(occurrence: minute(0))))
            for _ in 0..<2 { #expect(hasRun(try await job.repeatRun(occurrence: minute(0), force: true))) }
            await bed.advance(by: .seconds(31))
            let after = try await bed.locks.status(of: "job")
            #expect(after.lastRun == before.lastRun && after.lastAttempt == before.lastAttempt)
            #expect(test.started == [0, 0] && fleet.failing == 1)
        }
    }

    @Test(
        "A time that the job cannot have missed is refused at once, even with a fast clock and `force`",
        arguments: [
            (1_767_232_800_000, "future"), (Int64.max, "future"), (1_767_225_600, "no time of its schedule"),
            (1_767_225_599_999, "no time of its schedule"), (Int64.min, "no time of its schedule"),
        ])
    func refusal(occurrence: Int64, words: String) async throws {
        try await ServiceBed.with { bed, test in
            bed.hold("job")
            bed.stepClock(of: bed.locks, by: .seconds(86_400))
            let job = try job(test)
            let errors = [
                await #expect(throws: LockError.self) { try await job.repeatRun(occurrence: occurrence, force: true) },
                await #expect(throws: LockError.self) { try await job.dismissRun(occurrence: occurrence) },
            ]
            #expect(
                errors.allSatisfy { $0?.code == .misconfigured && $0?.message.contains(words) == true }, "\(errors)")
        }
    }

    @Test("One node whose clock is ahead lets no future occurrence run", arguments: guarantees)
    func fastNode(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with(nodes: 3) { bed, test in
            bed.nodes[0].stepClock(by: .seconds(86_400))
            let job = try job(test, guarantee)
            let error = await #expect(throws: LockError.self) {
                try await bed.advanceUntilDone { try await job.repeatRun(occurrence: minute(120), force: true) }
            }
            #expect(error?.message.contains("future") == true && test.started == [], "\(error)")
            #expect(try await bed.locks.status(of: "job").lastRun == nil)
        }
    }

    @Test("Earlier losses that nobody has reported are logged before their records are replaced")
    func unreportedLosses() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test) { try await test.work(for: 60) }
            await bed.advance(by: .seconds(1))
            old.crash()
            await bed.advance(by: .seconds(250 * 60))
            let caller = try ServiceProcess(test) { [$0] }
            try await job(test, on: caller.locks).repeatRun(occurrence: minute(240))
            #expect(test.reported == [0, 120] && test.started == [240])
        }
    }

    @Test("A service that has missed the response to its record does not start a dismissed run")
    func pendingStart() async throws {
        try await ServiceBed.with { bed, test in
            let job = try job(test)
            let run = job.makeRun(of: minute(0))
            func record() async throws -> Occurrence.Verdict {
                try await bed.locks.withLock("job") {
                    try await run.verdict(recording: true, under: $0)
                }
            }
            #expect(try await record() == .due)
            try await job.dismissRun(occurrence: minute(0))
            #expect(try await record() == .done)
        }
    }

    @Test("A failed run of an earlier schedule can be repeated")
    func otherSchedule() async throws {
        try await ServiceBed.with { bed, test in
            _ = try? await bed.locks.runOnce("job", occurrence: minute(-7)) { _ in throw ServiceBed.Trouble() }
            let outcome = try await job(test).repeatRun(occurrence: minute(-7))
            #expect(hasRun(outcome) && test.started == [-7])
        }
    }

    @Test(
        "After a call is killed, the service takes over only an occurrence of `.untilDone` that is still due",
        arguments: guarantees, [0, 180])
    func killed(guarantee: RunGuarantee, delay: Int) async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(delay))
            let caller = try ServiceProcess(test) { locks in
                let job = try job(test, on: locks, guarantee) { try await test.work(for: 60) }
                return [Call { try await job.repeatRun(occurrence: minute(0), force: true) }]
            }
            await bed.advance(by: .seconds(1))
            caller.crash()
            let fleet = try process(test, guarantee)
            await bed.advance(by: .seconds(200))
            let isRepeated = guarantee == .untilDone && delay == 0
            #expect(test.started == (isRepeated ? [0] : []) && fleet.failing == (isRepeated ? 0 : 1))
        }
    }

    @Test("A call that waits for a long run can be cancelled")
    func cancelledWait() async throws {
        try await ServiceBed.with { bed, test in
            bed.hold("job")
            let job = try job(test)
            let call = Task(executorPreference: bed.executor) {
                try await job.repeatRun(occurrence: minute(0), force: true)
            }
            await bed.advance(by: .seconds(600))
            call.cancel()
            await #expect(throws: CancellationError.self) { try await call.value }
        }
    }

    @Test(
        "If the body returns after a cancellation or a loss, the error says that it may have succeeded",
        arguments: [true, false])
    func returnedLate(isLost: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let job = try job(test) { try? await test.work(for: 60) }
            let call = Task(executorPreference: bed.executor) {
                try await job.repeatRun(occurrence: minute(0), force: true)
            }
            await bed.advance(by: .seconds(1))
            if isLost { bed.hold("job") } else { call.cancel() }
            await bed.advance(by: .seconds(10))
            let error = try await #require(throws: LockError.self) { try await call.value }
            #expect(
                error.isLeaseLost == isLost && error.message.contains("has returned, and may have succeeded"),
                "\(error)")
        }
    }

    @Test("A scheduled run whose deadline passes during a repetition is reported")
    func blockedRun() async throws {
        try await ServiceBed.with { bed, test in
            let fleet = try await processAfterLoss(test)
            let job = try job(test) { try await test.work(for: 125 * 60) }
            _ = try await bed.advanceUntilDone { try await job.repeatRun(occurrence: minute(0)) }
            await bed.advance(by: .seconds(31))
            #expect(test.reported == [0, 120] && test.logged("lock was held") == 1 && fleet.failing == 1)
        }
    }
}

private struct Call: Service {
    let work: @Sendable () async throws -> Void

    func run() async throws { try await work() }
}
