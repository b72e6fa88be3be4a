import Foundation
import RedisLocks
import RedisLocksTesting
import Synchronization
import Testing

@Suite("Each occurrence of a job succeeds or is reported", .timeLimit(.minutes(5)))
struct JobAccountTests {
    private static let guarantees = [RunGuarantee.atMostOnce, .untilDone]
    private static let start: Int64 = 1_767_225_600_000

    /// By default, the job runs every ten minutes, may start two minutes late, and takes no time.
    private func process(
        _ test: ServiceBed, _ guarantee: RunGuarantee = .atMostOnce,
        schedule: RedisLocks.JobSchedule = .every(.seconds(600)), deadline: Int = 120,
        mayKeepAccount: Bool = true,
        body: @escaping @Sendable (_ minute: Int) async throws -> Void = { _ in }
    ) throws -> ServiceProcess {
        try ServiceProcess(test, mayKeepAccount: mayKeepAccount) { locks in
            let job = try locks.jobService(
                "job", schedule: schedule, guarantee: guarantee, startingDeadline: .seconds(deadline)
            ) { _, scheduled in
                test.note(scheduled)
                try await body(test.started.last ?? 0)
            }
            return [job]
        }
    }

    private func delete(_ purposes: String..., on bed: LockTestBed) {
        bed.nodes[0].withRedis { redis, now in
            for purpose in purposes {
                let wasThere = redis.delete(Array("{job}:job:{\(purpose)}:fence".utf8), at: now)
                #expect(wasThere)
            }
        }
    }

    @Test("A run that is cancelled with its group is an error that names the occurrence", arguments: guarantees)
    func cancelled(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, guarantee) { _ in try await test.work(for: 100) }
            await bed.advance(by: .seconds(20))
            old.task.cancel()
            await bed.advance(by: .seconds(1))
            #expect(
                test.errors.map { "\($0.metadata["service"] ?? "") \($0.metadata["scheduled"] ?? "")" } == [
                    "job 2026-01-01T00:00:00Z"
                ])
            let new = try process(test, guarantee)
            await bed.advance(by: .seconds(1))
            #expect(test.errors.count == 1 && new.failing == (guarantee == .atMostOnce ? 1 : 0))
        }
    }

    @Test("The next process reports a gap in one message, and counts each occurrence", arguments: [1, 3])
    func gap(nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            let old = try process(test)
            await bed.advance(by: .seconds(60))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(31 * 60 + 2))
            let first = try process(test)
            await bed.advance(by: .seconds(1))
            let second = try process(test)
            await bed.advance(by: .seconds(1))
            #expect(test.reported == [10, 20, 30] && test.errors.count == 1 && test.logged("no run was recorded") == 1)
            #expect(first.missedRuns == 3 && second.missedRuns == 0 && first.failing == 1 && second.failing == 1)
            await bed.advance(by: .seconds(8 * 60))
            #expect(test.started == [0, 40] && test.errors.count == 1 && first.failing == 0 && second.failing == 0)
        }
    }

    @Test(
        "A run that a crash has cut off is reported, and the gauge stays bad during the next run", arguments: guarantees
    )
    func crash(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, guarantee) { _ in try await test.work(for: 300) }
            await bed.advance(by: .seconds(200))
            old.crash()
            let fleet = try (0..<2).map { _ in try process(test, guarantee) { _ in try await test.work(for: 200) } }
            await bed.advance(by: .seconds(70))
            #expect(test.reported == [0] && test.logged("no end was recorded") == 1)
            await bed.advance(by: .seconds(500))
            let late = try process(test, guarantee)
            await bed.advance(by: .seconds(1))
            #expect((fleet + [late]).map(\.failing) == [1, 1, 1])
            await bed.advance(by: .seconds(60))
            #expect((fleet + [late]).map(\.failing) == [0, 0, 0] && test.reported == [0])
        }
    }

    @Test("The records of a quarterly job outlast its gap, so a missed quarter is reported")
    func quarterly() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, schedule: .cron("0 0 1 */3 *", in: "UTC"))
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(100 * 86_400))
            let status = try await bed.locks.status(of: "job")
            #expect(status.lastRun?.occurrence == Self.start && status.lastAttempt?.result == .succeeded)
            let new = try process(test, schedule: .cron("0 0 1 */3 *", in: "UTC"))
            await bed.advance(by: .seconds(1))
            #expect(test.reported == [90 * 1440] && new.failing == 1)
        }
    }

    @Test(
        "The alarm of a yearly job stays off when the record of a repetition by hand has expired", arguments: [1, 130])
    func expiredRepetition(after seconds: Int) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, .untilDone, schedule: .cron("@yearly", in: "UTC")) { _ in
                throw ServiceBed.Trouble()
            }
            await bed.advance(by: .seconds(seconds))
            try await bed.locks.runOnce("job", occurrence: Self.start) { _ in }
            // The first attempt to enter the success into the account finds the lock taken.
            bed.hold("job", for: .seconds(140))
            await bed.advance(by: .seconds(200))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(100 * 86_400))
            let new = try process(test, .untilDone, schedule: .cron("@yearly", in: "UTC"))
            await bed.advance(by: .seconds(1))
            #expect(new.failing == 0 && test.reported == (seconds > 120 ? [0] : []))
        }
    }

    @Test("A switch from a daily schedule to the same cron line repeats no run, and gets no warning")
    func switchToCron() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, schedule: .daily(hour: 0, in: "UTC"))
            await bed.advance(by: .seconds(1))
            let new = try process(test, schedule: .cron("@daily", in: "UTC"))
            await bed.advance(by: .seconds(1))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(86_400))
            #expect(test.started == [0, 1440] && test.logged("have changed") + test.logged("skipped") == 0)
            #expect(new.failing == 0)
        }
    }

    @Test("A repetition by hand ends the alarm of a failed run, and raises none", arguments: guarantees)
    func repetition(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test, guarantee) { if $0 == 0 { throw ServiceBed.Trouble() } }
            await bed.advance(by: .seconds(119))
            #expect(only.failing == (guarantee == .atMostOnce ? 1 : 0))
            await bed.advance(by: .seconds(7))
            #expect(only.failing == 1 && only.missedRuns == 1)
            try await bed.locks.forgetLastRun(of: "job")
            try await bed.advanceUntilDone {
                _ = try await bed.locks.runOnce("job", occurrence: Self.start) { _ in try await test.work(for: 100) }
            }
            await bed.advance(by: .seconds(31))
            #expect(only.failing == 0)
            await bed.advance(by: .seconds(600))
            #expect(test.reported == [0] && test.started.last == 10)
        }
    }

    @Test("A long run is no alarm, but the only process reports what it has covered while it still runs")
    func overrun() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test) { if $0 == 0 { try await test.work(for: 900) } }
            await bed.advance(by: .seconds(724))
            #expect(test.reported == [] && only.failing == 0)
            await bed.advance(by: .seconds(2))
            #expect(test.reported == [10] && only.failing == 1)
            await bed.advance(by: .seconds(473))
            #expect(only.failing == 1)
            await bed.advance(by: .seconds(2))
            #expect(test.reported == [10] && only.failing == 0 && test.started == [0, 20])
        }
    }

    enum Change: CaseIterable { case deletedAccount, deletedKeys, expiry, runWithoutAccount, otherSchedule }

    @Test("No gap is reported if the account cannot show one", arguments: Change.allCases)
    func noFalseAlarm(change: Change) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test)
            await bed.advance(by: .seconds(60))
            await old.group.triggerGracefulShutdown()
            await bed.advance(by: .seconds(32 * 60))
            switch change {
            case .deletedAccount: delete("account", on: bed)
            case .deletedKeys: delete("account", "attempt", "done", on: bed)
            case .expiry: await bed.advance(by: .seconds(62 * 86_400))
            case .runWithoutAccount: try await bed.locks.runOnce("job", every: .seconds(600)) { _ in }
            case .otherSchedule: break
            }
            let new = try process(test, schedule: .every(.seconds(change == .otherSchedule ? 1200 : 600)))
            await bed.advance(by: .seconds(1))
            #expect(new.failing == 0)
            await bed.advance(by: .seconds(600))
            #expect(test.started.count == 2 && test.errors.isEmpty && new.missedRuns == 0)
        }
    }

    @Test("A failed run that kept no account is reported, but begins no gap of the new schedule")
    func foreignFailure() async throws {
        try await ServiceBed.with { bed, test in
            _ = try? await bed.locks.runOnce("job", every: .seconds(86_400)) { _ in throw ServiceBed.Trouble() }
            await bed.advance(by: .seconds(33 * 60))
            let new = try process(test)
            await bed.advance(by: .seconds(8 * 60))
            #expect(
                test.reported == [0] && test.started == [40] && test.logged("have changed") == 0 && new.failing == 0)
        }
    }

    @Test("A run that records its start just after the deadline, or one failed read, is no alarm")
    func closeCalls() async throws {
        try await ServiceBed.with { bed, test in
            bed.hold("job")
            let early = try process(test) { _ in try await test.work(for: 200) }
            await bed.advance(by: .milliseconds(119_500))
            bed.nodes[0].expire("job")
            // The lock is granted behind the first read, at 119.9 s, and the run starts after the deadline.
            bed.nodes[0].inject(.delayReply(.milliseconds(400)), into: [.inspect], times: 4)
            let fleet = [early, try process(test) { _ in try await test.work(for: 200) }]
            await bed.advance(by: .seconds(605))
            #expect(test.started == [0, 10] && test.reported == [])
            bed.nodes[0].inject(.hang, into: [.inspect], times: 6)
            await bed.advance(by: .seconds(100))
            #expect(test.errors.isEmpty && fleet.map(\.failing) == [0, 0], "\(test.errors)")
        }
    }

    @Test("A cancellation just after a run has succeeded does not repeat it")
    func cancelledAfterSuccess() async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, .untilDone) { _ in
                bed.nodes[0].inject(.delayReply(.milliseconds(300)), into: [.inspect], times: 1)
            }
            await bed.advance(by: .milliseconds(100))
            old.task.cancel()
            let new = try process(test, .untilDone)
            await bed.advance(by: .seconds(30))
            #expect(test.started == [0] && test.errors.isEmpty && new.failing == 0)
        }
    }

    @Test("A deadline of a year does not slow down a job that runs each second")
    func longDeadline() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test, schedule: .every(.seconds(1)), deadline: 366 * 86_400)
            await bed.advance(by: .seconds(30))
            #expect(test.started.count == 31 && only.failing == 0)
        }
    }

    @Test("A first start just before a deadline is no alarm")
    func lateFirstStart() async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .milliseconds(119_900))
            bed.nodes[0].inject(.delayReply(.milliseconds(300)), times: 1)
            let only = try process(test)
            await bed.advance(by: .seconds(60))
            #expect(test.started == [] && test.errors.isEmpty && only.failing == 0)
        }
    }

    @Test("A process that sees its keys deleted reports nothing")
    func deletedWhileRunning() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test)
            await bed.advance(by: .seconds(1260))
            delete("account", "attempt", "done", on: bed)
            await bed.advance(by: .seconds(600))
            #expect(test.started == [0, 10, 20, 30] && test.errors.isEmpty && only.failing == 0)
        }
    }

    @Test("An outage that lasts beyond the deadline is reported once, and the gauge stays bad after it")
    func outage() async throws {
        try await ServiceBed.with { bed, test in
            bed.nodes[0].inject(.unreachable)
            let only = try process(test)
            await bed.advance(by: .seconds(200))
            #expect(test.reported == [0] && only.failing == 1)
            bed.nodes[0].heal()
            await bed.advance(by: .seconds(60))
            let late = try process(test)
            await bed.advance(by: .seconds(1))
            #expect(test.reported == [0] && only.failing == 1 && late.failing == 1)
        }
    }

    @Test("A job runs without its account, and warns once")
    func refusedAccount() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test, mayKeepAccount: false)
            await bed.advance(by: .seconds(1400))
            #expect(test.started == [0, 10, 20] && test.logged("cannot be written") == 1)
            #expect(test.errors.isEmpty && only.failing == 0)
        }
    }

    @Test("A daily and a monthly job that share a name get the warning")
    func sharedName() async throws {
        let warnings = ServiceBed.Lines()
        try await ServiceBed.with {
            $0.onUnexplainedSkip = { warnings.append($0) }
        } test: { bed, test in
            let fleet = try [.daily(hour: 0, in: "UTC"), .monthly(day: 1, hour: 0, in: "UTC")].map {
                try process(test, schedule: $0)
            }
            await bed.advance(by: .seconds(200))
            #expect(test.started == [0] && test.logged("another schedule has the same occurrence") == 1)
            #expect(warnings.count == 1 && fleet.map(\.failing) == [0, 0])
        }
    }

    @Test(
        "A later time, or another zone, runs with a warning if that time is still to come, and an equal schedule does neither",
        arguments: [
            (RedisLocks.JobSchedule.daily(hour: 0, minute: 50, in: "UTC"), [0, 50]),
            (.daily(hour: 7, in: "Asia/Kolkata"), [0, 90]), (.daily(hour: 0, in: "UTC"), [0]),
        ])
    func changedSchedule(schedule: RedisLocks.JobSchedule, started: [Int]) async throws {
        try await ServiceBed.with { bed, test in
            let old = try process(test, schedule: .daily(hour: 0, in: "UTC"), deadline: 3600)
            await bed.advance(by: .seconds(42 * 60))
            await old.group.triggerGracefulShutdown()
            let new = try process(test, schedule: schedule, deadline: 3600)
            await bed.advance(by: .seconds(3600))
            #expect(test.started == started && test.logged("have changed") == started.count - 1)
            #expect(test.errors.isEmpty && test.logged("was skipped") == 0 && new.failing == 0)
        }
    }

    @Test("An account whose writer had other rules for the zone shows a changed schedule, and no gap")
    func otherRules() async throws {
        try await ServiceBed.with { bed, test in
            let written = Self.start - 3 * 86_400_000 + 3_600_000
            let record = "\(written) succeeded \(written + 86_400_000) 1 0 1 * * * in Europe/Berlin"
            bed.nodes[0].withRedis { redis, now in
                let name = try? LockName("job")
                _ = name.map {
                    try? redis.account(
                        of: $0, writing: JobAccount(record: Array(record.utf8)), keeping: 60_000, at: now)
                }
            }
            let new = try process(test, schedule: .daily(hour: 1, in: "Europe/Berlin"))
            await bed.advance(by: .seconds(1))
            #expect(test.started == [0] && test.logged("have changed") == 1 && new.missedRuns == 0)
        }
    }

    @Test("A healthy job reads nothing between its deadline and its next run")
    func idle() async throws {
        try await ServiceBed.with { bed, test in
            let only = try process(test)
            await bed.advance(by: .seconds(126))
            let reads = bed.nodes[0].requestCount(.inspect)
            await bed.advance(by: .seconds(473))
            #expect(bed.nodes[0].requestCount(.inspect) == reads && only.failing == 0)
        }
    }
}
