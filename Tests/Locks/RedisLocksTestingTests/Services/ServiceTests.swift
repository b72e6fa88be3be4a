import Foundation
import RedisLocks
import RedisLocksTesting
import ServiceLifecycle
import TestSupport
import Testing

@Suite("Leaders and jobs as services", .timeLimit(.minutes(5)))
struct ServiceTests {
    private let hourly = RedisLocks.JobSchedule.every(.seconds(3600))

    @Test(
        "A process that starts runs only an occurrence whose deadline has not passed", arguments: [179, 239, 240, 840])
    func firstStart(minute: Int) async throws {
        try await ServiceBed.with { bed, test in
            await bed.advance(by: .seconds(minute * 60))
            let schedule = RedisLocks.JobSchedule.daily(hour: 3, in: "UTC")
            async let _ = bed.locks.jobService("job", schedule: schedule, guarantee: .untilDone) { test.note($1) }.run()
            await bed.advance(by: .seconds(1620 * 60 - minute * 60))
            #expect(test.started == (minute < 240 ? [180, 1620] : [1620]) && test.logged("service") == 1)
            #expect(test.logged(minute < 180 ? "2026-01-01T03:00:00Z" : "2026-01-02T03:00:00Z") == 1)
        }
    }

    @Test("A job runs although the responses to its record were lost for longer than its ttl", arguments: [1, 3])
    func lostRecord(nodes: Int) async throws {
        try await ServiceBed.with(nodes: nodes) { bed, test in
            loseRecord(on: bed)
            async let _ = bed.locks.jobService("job", schedule: hourly) { test.note($1) }.run()
            await bed.settle()
            async let _ = bed.makeClient().jobService("job", schedule: hourly) { test.note($1) }.run()
            await bed.advance(by: .seconds(120))
            #expect(test.started == [] && test.logged("keep the record") > 0)
            for node in bed.nodes { node.heal() }
            await bed.advance(by: .seconds(120))
            #expect(test.started == [0])
        }
    }

    /// Lets the job's seven reads and its account pass. Its record then reaches only the first node, and gets no response.
    private func loseRecord(on bed: LockTestBed) {
        for node in bed.nodes {
            node.inject(.delayReply(.zero), into: [.inspect], times: 8)
            node.inject(node === bed.nodes[0] ? .applyThenLoseReply : .hang, into: [.inspect])
        }
    }

    @Test("A run is reported as missed if its process stops between the record and the body")
    func stoppedAfterRecord() async throws {
        try await ServiceBed.with { bed, test in
            let job = try bed.locks.jobService("job", schedule: hourly, startingDeadline: .seconds(300)) {
                test.note($1)
            }
            let old = test.group(job)
            loseRecord(on: bed)
            async let _ = old.run()
            await bed.advance(by: .seconds(1))
            await old.triggerGracefulShutdown()
            await bed.advance(by: .seconds(60))
            bed.nodes[0].heal()
            async let _ = job.run()
            await bed.advance(by: .seconds(250))
            #expect(test.started == [] && test.logged("missed its deadline") == 1)
        }
    }

    @Test("Under untilDone, a run that hangs beyond the deadline is reported as missed")
    func hungRun() async throws {
        try await ServiceBed.with {
            $0.maximumHold = .seconds(60)
        } test: { bed, test in
            async let _ = bed.locks.jobService(
                "job", schedule: hourly, guarantee: .untilDone, startingDeadline: .seconds(60)
            ) { _, _ in
                try await test.work(for: 1000)
            }.run()
            await bed.advance(by: .seconds(70))
            #expect(test.logged("missed its deadline") == 1)
        }
    }

    @Test("A pause that outlasts the deadline costs the run, and is logged", arguments: [false, true])
    func missed(waitsOutPauses: Bool) async throws {
        try await ServiceBed.with(nodes: 3) {
            $0.waitsOutPauses = waitsOutPauses
        } test: { bed, test in
            for node in bed.nodes { node.forgetEverything() }
            async let _ = bed.locks.jobService("job", schedule: hourly, startingDeadline: .seconds(40)) {
                test.note($1)
            }.run()
            await bed.advance(by: .seconds(3601))
            #expect(test.started == [60] && test.logged("missed its deadline") == 1)
        }
    }

    @Test(
        "A failed run is repeated with a back-off only under untilDone",
        arguments: [RunGuarantee.atMostOnce, .untilDone])
    func failingBody(guarantee: RunGuarantee) async throws {
        try await ServiceBed.with { bed, test in
            let errors: [any Error] = [
                LockError(.misconfigured, "inner"), CancellationError(), LockError(.closed, "inner"),
            ]
            async let _ = bed.locks.jobService("job", schedule: hourly, guarantee: guarantee) {
                test.note($1)
                if test.started.count <= 3 { throw errors[test.started.count - 1] }
            }.run()
            await bed.advance(by: .seconds(2))
            #expect(test.started == (guarantee == .untilDone ? [0, 0] : [0]))
            await bed.advance(by: .seconds(3600))
            #expect(test.started == (guarantee == .untilDone ? [0, 0, 0, 0, 60] : [0, 60]))
            #expect(test.logged("goes on") == (guarantee == .untilDone ? 3 : 2))
        }
    }

    @Test("A long run has its own maximum hold, and only the occurrence that it covers is missed")
    func longRun() async throws {
        try await ServiceBed.with {
            $0.maximumHold = .seconds(20)
        } test: { bed, test in
            let jobs = try [bed.locks, bed.makeClient()].map {
                try $0.jobService("job", schedule: .every(.seconds(60)), maximumHold: .seconds(150)) {
                    test.note($1)
                    if test.started == [0] { try await test.work(for: 1000) }
                }
            }
            async let _ = test.group(jobs[0], jobs[1]).run()
            await bed.advance(by: .seconds(149))
            #expect(test.started == [0] && Set(test.reported) == [1])
            await bed.advance(by: .seconds(40))
            #expect(test.started == [0, 2, 3])
        }
    }

    @Test("A clock that is ahead suppresses no run, and one that is set back repeats none")
    func clockSteps() async throws {
        try await ServiceBed.with { bed, test in
            bed.stepClock(of: bed.locks, by: .seconds(3600))
            async let _ = bed.locks.jobService("job", schedule: hourly) { test.note($1) }.run()
            await bed.advance(by: .seconds(60))
            #expect(test.started == [] && (1...7).contains(test.logged("ahead of the server")))
            for _ in 1...2 {
                bed.stepClock(of: bed.locks, by: .seconds(-3600))
                await bed.advance(by: .seconds(3600))
            }
            #expect(test.started == [0, 60])
        }
    }

    @Test("A graceful shutdown ends every wait at once, and lets a running body finish")
    func gracefulShutdown() async throws {
        try await ServiceBed.with { bed, test in
            bed.hold("held")
            let waiting = try test.group(
                bed.locks.leaderService("held") { _ in Issue.record() },
                bed.locks.leaderService("failing") { _ in throw ServiceBed.Trouble() },
                bed.locks.jobService("held", schedule: hourly) { _, _ in Issue.record() },
                bed.locks.jobService("later", schedule: .daily(hour: 3, in: "UTC")) { _, _ in Issue.record() })
            let working = try test.group(
                bed.locks.jobService("job", schedule: hourly) {
                    try await test.work(for: 120)
                    test.note($1)
                })
            async let waited: Void = waiting.run()
            async let worked: Void = working.run()
            await bed.advance(by: .seconds(100))
            for group in [waiting, working] { await group.triggerGracefulShutdown() }
            try await waited
            await bed.advance(by: .seconds(20))
            try await worked
            #expect(test.started == [0] && !bed.nodes[0].isHeld("job") && test.logged("goes on") == 8)
        }
    }

    @Test("A service ends with its client, and throws only for a setting that cannot work")
    func ends() async throws {
        try await ServiceBed.with { bed, _ in
            let locks = try bed.makeClient()
            let services: [any Service] = try [
                locks.leaderService("a") { _ in }, locks.jobService("b", schedule: hourly) { _, _ in },
            ]
            bed.nodes[0].inject(.refuse("NOPERM this user has no permissions"))
            for service in services {
                #expect(await #expect(throws: LockError.self) { try await service.run() }?.code == .misconfigured)
            }
            bed.nodes[0].heal()
            async let leader: Void = services[0].run()
            async let job: Void = services[1].run()
            await bed.advance(by: .seconds(5))
            await locks.shutdown()
            await bed.advance(by: .seconds(30))
            _ = try await (leader, job)
        }
    }

    @Test("A service tells its next time", arguments: ["Europe/Berlin", " Europe/Berlin\r\n", "\"Europe/Berlin\""])
    func nextRun(zone: String) async throws {
        try await LockTestBed.with { bed in
            let nightly = try bed.locks.jobService("a", schedule: .daily(hour: 3, in: zone)) { _, _ in }
            let first = nightly.nextRun(after: try Date("2027-03-27T00:00:00Z", strategy: .iso8601))
            #expect(
                [first, nightly.nextRun(after: first)].map { $0.ISO8601Format() } == [
                    "2027-03-27T02:00:00Z", "2027-03-28T01:00:00Z",
                ])
            for date in [Date.distantPast, .distantFuture] { #expect(nightly.nextRun(after: date) > date) }
            let odd = try bed.locks.jobService("a", schedule: .every(.milliseconds(1001))) { _, _ in }
            #expect(Set(sequence(first: first, next: odd.nextRun).prefix(1000)).count == 1000)
        }
    }

    @Test(
        "A zone that cannot be used is an error that says what to write",
        arguments: [
            "", "Europe", "Berlin", "Europe/Berln", "+02:00", "../zoneinfo/UTC", "/etc/localtime", "leapseconds",
            "right/UTC",
        ])
    func badZone(name: String) async throws {
        try await LockTestBed.with { bed in
            let error = #expect(throws: LockError.self) {
                try bed.locks.jobService("a", schedule: .daily(hour: 3, in: name)) { _, _ in }
            }
            #expect(error?.code == .misconfigured && error?.message.contains(#"such as "Europe/Berlin""#) == true)
        }
    }

    @Test("A maximum hold below the ttl is an error whose advice works")
    func shortHold() async throws {
        try await LockTestBed.with { bed in
            let error = #expect(throws: LockError.self) {
                try bed.locks.jobService("a", schedule: hourly, maximumHold: .seconds(5)) { _, _ in }
            }
            #expect(error?.message.hasSuffix("lower the ttl, too.") == true)
            _ = try bed.locks.jobService("a", schedule: hourly, ttl: .seconds(5), maximumHold: .seconds(5)) { _, _ in }
        }
    }

    @Test("A bad argument throws when the service is created")
    func badArguments() async throws {
        try await LockTestBed.with { bed in
            let locks = bed.locks
            let schedules: [RedisLocks.JobSchedule] = [
                .every(.zero), .daily(hour: 24, in: "UTC"), .weekly(on: .friday, hour: 0, minute: -1, in: "UTC"),
                .monthly(day: 0, hour: 0, in: "UTC"),
            ]
            for schedule in schedules {
                #expect(throws: LockError.self) { try locks.jobService("a", schedule: schedule) { _, _ in } }
            }
            #expect(throws: LockError.self) {
                try locks.jobService("a", schedule: hourly, startingDeadline: .zero) { _, _ in }
            }
            #expect(throws: LockError.self) {
                try locks.jobService("a", schedule: hourly, maximumHold: .zero) { _, _ in }
            }
            #expect(throws: LockError.self) { try locks.leaderService("") { _ in } }
            #expect(throws: LockError.self) { try locks.leaderService("a", ttl: .seconds(61)) { _ in } }
        }
    }
}
