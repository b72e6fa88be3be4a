import Foundation
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import Testing

@Suite("What a job reports is true", .timeLimit(.minutes(5)))
struct JobReportTests {
    private static let start: Int64 = 1_767_225_600_000
    private static let lockWasHeld = "lock was held"
    private static let mayBeReported = "has succeeded, but"

    /// By default, the job runs every ten minutes, may start two minutes late, and takes no time.
    private func process(
        _ test: ServiceBed, _ guarantee: RunGuarantee = .atMostOnce, period: Int = 600, clockLead: Int = 0,
        body: @escaping @Sendable (_ scheduled: Int) async throws -> Void = { _ in }
    ) throws -> ServiceProcess {
        try ServiceProcess(test) { locks in
            test.bed.stepClock(of: locks, by: .seconds(clockLead))
            let job = try locks.jobService(
                "job", schedule: .every(.seconds(period)), guarantee: guarantee, startingDeadline: .seconds(120)
            ) { _, scheduled in
                test.note(scheduled)
                try await body(Int(scheduled.timeIntervalSince1970) - Int(Self.start / 1000))
            }
            return [job]
        }
    }

    // MARK: A held lock

    @Test("Every process says that a long run has held the lock, and names its holder", arguments: [1, 10, 600])
    func longRun(period: Int) async throws {
        try await ServiceBed.with {
            $0.holderName = "web-1"
        } test: { bed, test in
            let fleet = try (0..<2).map { _ in
                try process(test, period: period) { if $0 == 0 { try await test.work(for: period * 2 + 7) } }
            }
            await bed.advance(by: .seconds(period * 3 + 20))
            #expect(fleet.allSatisfy { $0.missedRuns ?? 0 > 0 })
            #expect(test.errors.allSatisfy { "\($0.message)".contains(Self.lockWasHeld) }, "\(test.errors)")
            #expect(test.errors.allSatisfy { $0.metadata["holder"] == "web-1" }, "\(test.errors)")
        }
    }

    @Test("A lock that was taken by hand is named only if it was held at the deadline", arguments: [true, false])
    func heldByHand(isHeldAtDeadline: Bool) async throws {
        try await ServiceBed.with {
            $0.holderName = "admin"
        } test: { bed, test in
            let only = try process(test)
            await bed.advance(by: .seconds(590))
            async let _ = bed.locks.withLock("job") { _ in try await test.work(for: isHeldAtDeadline ? 132 : 1000) }
            await bed.advance(by: .seconds(60))
            if !isHeldAtDeadline { bed.nodes[0].inject(.unreachable, into: [.acquire]) }
            await bed.advance(by: .seconds(80))
            try #require(test.reported == [10] && only.failing == 1)
            #expect(test.logged(isHeldAtDeadline ? Self.lockWasHeld : "no run was recorded") == 1, "\(test.errors)")
            #expect(test.errors[0].metadata["holder"] == (isHeldAtDeadline ? "admin" : nil))
        }
    }

    @Test("A lock that the job's own client holds by hand is reported with that client's name")
    func heldByOwnClient() async throws {
        try await ServiceBed.with {
            $0.holderName = "web-1"
        } test: { bed, test in
            let only = try process(test)
            await bed.advance(by: .seconds(590))
            async let _ = only.locks.withLock("job") { _ in try await test.work(for: 200) }
            await bed.advance(by: .seconds(140))
            #expect(test.logged(Self.lockWasHeld) == 1 && test.errors.map { $0.metadata["holder"] } == ["web-1"])
        }
    }

    @Test("A process that starts during a long run names that run, and not an outage")
    func startDuringLongRun() async throws {
        try await ServiceBed.with {
            $0.holderName = "web-1"
        } test: { bed, test in
            let old = try process(test) { _ in try await test.work(for: 2000) }
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(900))
            let new = try process(test)
            await bed.advance(by: .seconds(1))
            #expect(new.missedRuns == 1 && test.logged("may have held its lock") == 1)
            #expect(test.errors.map { $0.metadata["holder"] } == ["web-1"])
        }
    }

    // MARK: The alert

    @Test("The gauge of a recent loss also returns to 0 if the service has ended meanwhile")
    func endedService() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test, period: 10) { if $0 == 0 { throw ServiceBed.Trouble() } }
            await bed.advance(by: .seconds(11))
            only.task.cancel()
            await bed.advance(by: .seconds(290))
            #expect(only.failedRecently == 1)
            await bed.advance(by: .seconds(10))
            #expect(only.failedRecently == 0)
        }
    }

    @Test("With the test bed's own client, a loss is forgotten by the bed's clock")
    func ownClient() async throws {
        try await ServiceBed.with { bed, test in
            let metrics = TestMetrics()
            let job = try bed.locks.jobService("job", schedule: .every(.seconds(600))) { _, _ in
                throw ServiceBed.Trouble()
            }
            let service = withMetricsFactory(metrics) { Task(executorPreference: bed.executor) { try await job.run() } }
            await bed.advance(by: .seconds(10))
            service.cancel()
            let gauge = try metrics.expectGauge("redis_locks_job_failed_recently", [("service", "job")])
            #expect(gauge.lastValue == 1)
            await bed.advance(by: .seconds(330))
            #expect(gauge.lastValue == 0)
        }
    }

    @Test("The gauges of a job that is still failing fall when its service ends", arguments: [true, false])
    func endedWhileFailing(isCancelled: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test) { _ in throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(10))
            if isCancelled { only.task.cancel() } else { await only.locks.shutdown() }
            await bed.advance(by: .seconds(30))
            #expect(only.failing == 0 && only.failedRecently == 1)
            await bed.advance(by: .seconds(300))
            #expect(only.failedRecently == 0)
        }
    }

    @Test("A loss stays visible for five minutes, although the next run succeeds at once")
    func recentFailure() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, period: 10) { _ in try await test.work(for: 100) }
            await bed.advance(by: .seconds(9))
            #expect(old.failedRecently == 0)
            old.task.cancel()
            let new = try process(test, period: 10)
            await bed.advance(by: .seconds(2))
            #expect(new.failing == 0 && new.missedRuns == 0 && new.failedRecently == 1)
            bed.stepClock(of: new.locks, by: .seconds(-2))
            await bed.advance(by: .seconds(298))
            #expect(new.failedRecently == 1)
            await bed.advance(by: .seconds(2))
            #expect(new.failedRecently == 0)
        }
    }

    @Test("An account that shows a loss raises the alert once, even if a later run by hand has succeeded")
    func outdatedAccount() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test) { _ in throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(600))
            try await bed.locks.runOnce("job", every: .seconds(600)) { _ in }
            let new = try process(test)
            await bed.advance(by: .seconds(1))
            #expect(new.failing == 0 && new.failedRecently == 1)
            await bed.advance(by: .seconds(300))
            #expect(new.failedRecently == 0)
        }
    }

    @Test("An empty run of the last lost occurrence ends the alert")
    func dismissal() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, period: 3600)
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(2 * 3600 + 200))
            let new = try process(test, period: 3600)
            await bed.advance(by: .seconds(1))
            let last = try #require(test.errors.first?.metadata["last_occurrence"].flatMap { Int64("\($0)") })
            #expect(new.failing == 1 && last == Self.start + 2 * 3_600_000)
            try await bed.locks.runOnce("job", occurrence: last) { _ in }
            await bed.advance(by: .seconds(331))
            #expect(new.failing == 0 && new.failedRecently == 0)
        }
    }

    // MARK: Runs that may have succeeded

    @Test(
        "A body that returns after its cancellation still counts as failed, but is not said to have thrown",
        arguments: [RunGuarantee.atMostOnce, .untilDone])
    func returnedAfterCancellation(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, guarantee) { _ in try? await test.work(for: 100) }
            await bed.advance(by: .seconds(1))
            old.task.cancel()
            await bed.advance(by: .seconds(200))
            let new = try process(test, guarantee)
            await bed.advance(by: .seconds(1))
            #expect(new.failing == 1 && test.logged("has returned") == 1 && test.logged("CancellationError") == 0)
            #expect(test.errors.allSatisfy { "\($0.message)".contains("may have succeeded") }, "\(test.errors)")
        }
    }

    @Test("A body that has thrown is not said to have succeeded")
    func thrown() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test) { _ in throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(200))
            #expect(only.missedRuns == 1 && test.logged("may have succeeded") == 0)
        }
    }

    @Test("If the records cannot be read, or Redis has lost them, a run may have succeeded", arguments: [true, false])
    func missingRecords(isLost: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test)
            await bed.advance(by: .seconds(590))
            if isLost {
                bed.nodes[0].withRedis { redis, _ in redis.flush() }
                bed.hold("job", for: .seconds(140))
            } else {
                bed.nodes[0].inject(.unreachable)
            }
            await bed.advance(by: .seconds(160))
            #expect(only.missedRuns == 1 && test.logged("may have succeeded") == 1, "\(test.errors)")
        }
    }

    // MARK: A wrong clock

    @Test("The clock is blamed only for occurrences whose deadline has not passed on the server", arguments: [8, 900])
    func oldLossWithClockAhead(lead: Int) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test)
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(900))
            let ahead = try process(test, clockLead: lead)
            await bed.advance(by: .seconds(1))
            #expect(test.reported == (lead == 8 ? [10] : [10, 20]) && ahead.failing == 1)
            #expect(test.errors.map { $0.metadata["clock_ahead_by"] } == (lead == 8 ? [nil] : [nil, "900 s"]))
        }
    }

    @Test("A process whose clock is days ahead names the difference, and misleads no other process", arguments: [1, 3])
    func clockAhead(nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            let healthy = try process(test)
            await bed.advance(by: .seconds(300))
            let ahead = try process(test, clockLead: 3 * 86_400)
            await bed.advance(by: .seconds(60))
            #expect(ahead.failing == 1 && test.errors.map { $0.metadata["clock_ahead_by"] } == ["259200 s"])
            #expect(test.logged("synchronize the clocks") == 1)
            await ahead.group.triggerGracefulShutdown()
            let late = try process(test)
            await bed.advance(by: .seconds(60))
            #expect(healthy.failing == 0 && late.failing == 0 && late.failedRecently == 0)
        }
    }

    @Test("A process whose clock is ahead writes only the occurrences that are missed by the server's clock")
    func realGapWithClockAhead() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test)
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(900))
            let ahead = try process(test, clockLead: 86_400)
            await bed.advance(by: .seconds(1))
            await ahead.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(600))
            let before = test.errors.count
            let new = try process(test)
            await bed.advance(by: .seconds(1))
            #expect(test.errors.dropFirst(before).map { $0.metadata["scheduled"] } == ["2026-01-01T00:20:00Z"])
            #expect(new.missedRuns == 1)
        }
    }

    @Test("A process whose clock is ahead does not give up a run that may still be repeated")
    func repeatableRunWithClockAhead() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, .untilDone) { _ in throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            let ahead = try process(test, .untilDone, clockLead: 300)
            await bed.advance(by: .seconds(5))
            let new = try process(test, .untilDone)
            await bed.advance(by: .seconds(1))
            #expect(ahead.missedRuns == 1 && new.failedRecently == 0)
        }
    }

    // MARK: An outage at the end of a run

    /// Returns a process whose first run ends at once, while the node refuses to keep records.
    private func processWithOutage(_ test: ServiceBed, period: Int = 600) throws -> ServiceProcess {
        try process(test, period: period) { if $0 == 0 { test.bed.nodes[0].inject(.loading, into: [.inspect]) } }
    }

    @Test("A success is written when Redis is back", arguments: [2, 9])
    func shortOutage(seconds: Int) async throws {
        try await ServiceBed.with { bed, test in
            let only = try processWithOutage(test)
            await bed.advance(by: .seconds(seconds))
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(300))
            #expect(try await bed.locks.status(of: "job").lastAttempt?.result == .succeeded)
            #expect(test.errors.isEmpty && only.failedRecently == 0)
            #expect(test.logged(Self.mayBeReported) + test.logged("unnoticed") == 0)
        }
    }

    @Test(
        "At the end of the lease, or when the next occurrence is due, a warning says that the run has succeeded",
        arguments: [(600, 10), (4, 4)])
    func longOutage(period: Int, end: Int) async throws {
        try await ServiceBed.with { bed, test in
            let only = try processWithOutage(test, period: period)
            await bed.advance(by: .seconds(end - 1))
            #expect(test.logged(Self.mayBeReported) == 0)
            await bed.advance(by: .seconds(1))
            #expect(test.logged(Self.mayBeReported) == 1 && test.logged("unnoticed") == 0)
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(130))
            #expect(test.logged("may have succeeded") == 1 && only.missedRuns == 1)
        }
    }

    @Test("An outage of the whole server at the end of a run costs no lease")
    func silentServer() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test) { _ in bed.nodes[0].inject(.hang) }
            await bed.advance(by: .seconds(20))
            #expect(test.logged(Self.mayBeReported) == 1 && test.logged("Lease lost") == 0 && only.failing == 0)
        }
    }

    @Test("Repeating the write delays neither a shutdown nor a cancellation", arguments: [true, false])
    func shutdownDuringOutage(isGraceful: Bool) async throws {
        try await ServiceBed.with { bed, test in
            let only = try processWithOutage(test)
            await bed.advance(by: .milliseconds(1050))
            if isGraceful { await only.group.triggerGracefulShutdown() } else { only.task.cancel() }
            _ = await only.task.result
            #expect(test.logged(Self.mayBeReported) == 1 && !bed.nodes[0].isHeld("job"))
        }
    }

    @Test("A run that is recorded as done, but has no end, is reported as one that may have succeeded")
    func crashAfterRecord() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, .untilDone) { _ in
                bed.nodes[0].inject(.delayReply(.seconds(1)), into: [.inspect], times: 1)
            }
            await bed.advance(by: .milliseconds(500))
            old.crash()
            let new = try process(test, .untilDone)
            await bed.advance(by: .seconds(130))
            #expect(test.started == [0] && test.logged("may have succeeded") == 1 && new.missedRuns == 1)
        }
    }
}
