import RedisLocks
import RedisLocksTesting
import Testing

@Suite("Drills for the alert on jobs", .timeLimit(.minutes(10)))
struct JobDrills {
    @Test(
        "A monthly job alerts across a deployment, until its run is repeated or dismissed",
        arguments: [RunGuarantee.atMostOnce, .untilDone], [true, false])
    func failedRun(guarantee: RunGuarantee, isRepeated: Bool) async throws {
        try await VirtualFleet.drill { fleet in
            func job(on locks: RedisLocks, isFixed: Bool = false) throws -> RedisLocks.JobService {
                try locks.jobService(
                    "report", schedule: .monthly(day: 1, hour: 0, in: "UTC"), guarantee: guarantee,
                    startingDeadline: .seconds(60)
                ) { _, _ in if !isFixed { throw VirtualFleet.Trouble() } }
            }
            try fleet.startTwo { [try job(on: $0.locks)] }
            await fleet.run(minutes: 2)
            for instance in ["a", "b"] { try await fleet.stop(instance) }
            try fleet.startTwo { [try job(on: $0.locks)] }
            await fleet.run(minutes: 20)
            fleet.prometheus.expectFiring("RedisLocksJobFailing")
            #expect(fleet.log.entries(with: "has failed", "report", "1767225600000").contains { $0.level == .error })
            let report = try job(on: fleet.bed.locks, isFixed: isRepeated)
            _ = try await fleet.bed.advanceUntilDone {
                if isRepeated { return try await report.repeatRun(occurrence: 1_767_225_600_000) }
                return try await report.dismissRun(occurrence: 1_767_225_600_000)
            }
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
