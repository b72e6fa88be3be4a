import RedisLocks
import RedisLocksTesting
import SuiteSupport
import Synchronization
import Testing

@Suite("Drills for the alert on jobs", .timeLimit(.minutes(10)))
struct JobDrills {
    private struct Operator {
        let locks: RedisLocks

        func save(fence: Int64) async throws {}
        func print(_ text: String) { #expect(text == "The run has succeeded") }

        func repeatRun() async throws {
            // begin: docs/reference/jobs-in-detail.md
            let occurrence: Int64 = 1_767_225_600_000
            // Wait for a run that is in progress, and for servers that fail.
            let status = try await locks.withLock("report") { _ in try await locks.status(of: "report") }
            let hasSucceeded = status.lastAttempt?.occurrence == occurrence && status.lastAttempt?.result == .succeeded
            // If this occurrence was never recorded, the one before it must stay done.
            if status.lastRun?.occurrence == occurrence, !hasSucceeded { try await locks.forgetLastRun(of: "report") }
            let outcome = try await locks.runOnce("report", occurrence: occurrence, wait: .seconds(60)) { lease in
                try await save(fence: lease.fencingToken)
            }
            switch outcome {
            case .ran: print("The run has succeeded")
            case .alreadyDone: print(hasSucceeded ? "It had succeeded before" : "A later run has started")
            case .runningElsewhere: print("The lock is held, so try again later")
            }
            // end
        }
    }

    @Test("The copy of the recipe has the same code as its page")
    func copy() throws {
        #expect(try RecipeCopies.expectCurrent(in: "JobDrills.swift") == 1)
    }

    @Test(
        "A monthly job alerts across a deployment, until the manual's code repeats its run",
        arguments: [RunGuarantee.atMostOnce, .untilDone])
    func failedRun(guarantee: RunGuarantee) async throws {
        try await VirtualFleet.drill { fleet in
            func job(in app: VirtualFleet.App) throws -> RedisLocks.JobService {
                try app.locks.jobService(
                    "report", schedule: .monthly(day: 1, hour: 0, in: "UTC"), guarantee: guarantee,
                    startingDeadline: .seconds(60)
                ) { _, _ in throw VirtualFleet.Trouble() }
            }
            try fleet.startTwo { [try job(in: $0)] }
            await fleet.run(minutes: 2)
            for instance in ["a", "b"] { try await fleet.stop(instance) }
            try fleet.startTwo { [try job(in: $0)] }
            await fleet.run(minutes: 20)
            fleet.prometheus.expectFiring("RedisLocksJobFailing")
            #expect(fleet.log.entries(with: "has failed", "report", "1767225600000").contains { $0.level == .error })
            try await fleet.bed.advanceUntilDone { try await Operator(locks: fleet.bed.locks).repeatRun() }
            await fleet.run(minutes: 7)
        }
    }

    @Test(
        "A run that a deployment cuts off alerts, although the next run succeeds before a scrape",
        arguments: [true, false])
    func cutOffRun(keepsInstances: Bool) async throws {
        try await VirtualFleet.drill { fleet in
            func job(in app: VirtualFleet.App) throws -> RedisLocks.JobService {
                try app.locks.jobService("sync", schedule: .every(.seconds(10))) { _, _ in try await fleet.work(for: 3)
                }
            }
            try fleet.startTwo { [try job(in: $0)] }
            await fleet.run(minutes: 2)
            await fleet.bed.advance(by: .seconds(1))
            for instance in ["a", "b"] { try await fleet.stop(instance, isGraceful: false) }
            for instance in keepsInstances ? ["a", "b"] : ["c", "d"] { try fleet.start(instance) { [try job(in: $0)] } }
            await fleet.run(minutes: 1)
            fleet.prometheus.expectFiring("RedisLocksJobFailing")
            #expect(fleet.log.entries(with: "sync", "2026-01-01T00:02:00Z").contains { $0.level == .error })
            await fleet.run(minutes: 11)
        }
    }
}
