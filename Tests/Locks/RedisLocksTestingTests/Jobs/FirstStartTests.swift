import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import Testing

/// All times are in minutes since the first midnight. The job is due at 180.
@Suite("The first start of a job", .timeLimit(.minutes(5)))
struct FirstStartTests {
    private static let daily = RedisLocks.JobSchedule.daily(hour: 3, in: "UTC")
    private static let skip = "earlier than the job's first start"

    private func process(
        _ test: ServiceBed, _ schedule: RedisLocks.JobSchedule = daily, _ guarantee: RunGuarantee = .atMostOnce
    ) throws -> ServiceProcess {
        try ServiceProcess(test) {
            [try $0.jobService("job", schedule: schedule, guarantee: guarantee) { _, time in test.note(time) }]
        }
    }

    @Test(
        "A new job skips an occurrence from before its first start, also after a restart, and raises no alert",
        arguments: [daily, .cron("0 3 * * *", in: "UTC")], [1, 3])
    func skips(schedule: RedisLocks.JobSchedule, nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            await bed.advance(by: .seconds(200 * 60))
            let first = try process(test, schedule)
            await bed.advance(by: .seconds(300))
            await first.group.triggerGracefulShutdown()
            let second = try process(test, schedule)
            await bed.advance(by: .seconds(7200))
            #expect(test.started.isEmpty && test.logged(Self.skip) == 2 && second.failing == 0)
            #expect(try await bed.locks.status(of: "job").lastRun == nil)
            await bed.advance(by: .seconds(86_400))
            #expect(test.started == [1620] && test.errors.isEmpty)
        }
    }

    @Test(
        "A new job with a period, or with `.untilDone`, catches up",
        arguments: [(RedisLocks.JobSchedule.every(.seconds(180 * 60)), RunGuarantee.atMostOnce), (daily, .untilDone)])
    func catchesUp(schedule: RedisLocks.JobSchedule, guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(200 * 60))
            let only = try process(test, schedule, guarantee)
            await bed.advance(by: .seconds(60))
            #expect(test.started == [180] && test.logged(Self.skip) == 0 && only.failing == 0)
        }
    }

    @Test(
        "An occurrence after the first start is caught up by a later process, even if Redis restarted empty in between",
        arguments: [false, true])
    func laterOccurrence(losesData: Bool) async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(170 * 60))
            let old = try process(test)
            await bed.advance(by: .seconds(60))
            if losesData { bed.nodes[0].forgetEverything() }
            await bed.advance(by: .seconds(60))
            old.crash()
            await bed.advance(by: .seconds(28 * 60))
            let new = try process(test)
            await bed.advance(by: .seconds(60))
            #expect(test.started == [180] && test.errors.isEmpty && new.failing == 0)
        }
    }

    @Test("The first start counts even if Redis is unreachable until after the occurrence")
    func outage() async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(179 * 60))
            bed.nodes[0].inject(.unreachable)
            let only = try process(test)
            await bed.advance(by: .seconds(300))
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(120))
            #expect(test.started == [180] && only.failing == 0)
        }
    }

    @Test("A missed first occurrence is reported")
    func missed() async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(179 * 60))
            bed.hold("job")
            let only = try process(test)
            await bed.advance(by: .seconds(65 * 60))
            #expect(test.reported == [180] && only.failing == 1)
        }
    }

    @Test("A skipped occurrence can be run by force")
    func forced() async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(200 * 60))
            let only = try process(test)
            await bed.advance(by: .seconds(60))
            let job = try bed.locks.jobService("job", schedule: Self.daily) { _, time in test.note(time) }
            try await job.repeatRun(occurrence: 1_767_225_600_000 + 180 * 60_000, force: true)
            await bed.advance(by: .seconds(7200))
            #expect(test.started == [180] && test.errors.isEmpty && only.failing == 0)
        }
    }

    @Test("A first start by a clock that was days ahead skips nothing once the clock is corrected")
    func wrongClock() async throws {
        try await ServiceBed.with { bed, test in
            let only = try ServiceProcess(test) {
                bed.stepClock(of: $0, by: .seconds(3 * 86_400))
                return [try $0.jobService("job", schedule: Self.daily) { _, time in test.note(time) }]
            }
            await bed.advance(by: .seconds(60))
            bed.stepClock(of: only.locks, by: .seconds(-3 * 86_400))
            await bed.advance(by: .seconds(181 * 60))
            #expect(test.started == [180])
        }
    }
}
