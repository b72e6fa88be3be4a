import Testing

@testable import RedisLocks

@Suite("When a process runs a job")
struct JobStateMachineTests {
    /// Returns a machine that has asked for the lock for the occurrence at 600 s.
    private func due(_ guarantee: RunGuarantee = .atMostOnce) -> JobStateMachine {
        var machine = JobStateMachine(JobFixtures.terms(guarantee))
        _ = machine.next(at: 600_000)
        return machine
    }

    @Test(
        "A process pauses until the next open occurrence, and waits for the lock until its deadline",
        arguments: [
            (200, 600, .pause(.seconds(30))), (590, 600, .pause(.seconds(10))), (600, 600, .lock(wait: .seconds(30))),
            (719, 600, .lock(wait: .seconds(1))), (720, 1200, .pause(.seconds(30))),
        ] as [(Int64, Int64, JobStateMachine.Action)])
    func next(now: Int64, occurrence: Int64, action: JobStateMachine.Action) {
        var machine = JobStateMachine(JobFixtures.terms())
        #expect(machine.next(at: now * 1000) == action)
        #expect(machine.occurrence == occurrence * 1000)
    }

    @Test(
        "A lock that comes outside the occurrence's time is released",
        arguments: [(599, false), (600, true), (719, true), (720, false)] as [(Int64, Bool)])
    func locked(now: Int64, mayStart: Bool) {
        #expect(due().mayStart(at: now * 1000) == mayStart)
    }

    @Test(
        "An occurrence that is done is skipped only if its run has started",
        arguments: [(0, .waitForStart, 600), (600, .skip, 1200), (1200, .skip, 1200)]
            as [(Int64, JobStateMachine.Review, Int64)])
    func reviewed(started: Int64, step: JobStateMachine.Review, next: Int64) {
        var machine = due()
        #expect(machine.reviewed(JobFixtures.records(attempt: (started, .unfinished))) == step)
        #expect(machine.occurrence == next * 1000)
        #expect(machine.next(at: 600_000) == .pause(.seconds(30)))
    }

    @Test(
        "Only a failed run under `.untilDone` is repeated",
        arguments: [
            (.atMostOnce, true, 1200), (.atMostOnce, false, 1200), (.untilDone, true, 1200), (.untilDone, false, 600),
        ]
            as [(RunGuarantee, Bool, Int64)])
    func runEnded(guarantee: RunGuarantee, hasSucceeded: Bool, next: Int64) {
        var machine = due(guarantee)
        machine.runEnded(hasSucceeded: hasSucceeded)
        _ = machine.next(at: 610_000)
        #expect(machine.occurrence == next * 1000)
    }

    @Test(
        "A back-off takes at most half of the time until the deadline",
        arguments: [(590, .zero), (600, .seconds(60)), (720, .milliseconds(100))] as [(Int64, Duration)])
    func longestPause(now: Int64, pause: Duration) {
        #expect(due().longestPause(at: now * 1000) == pause)
    }

    @Test("A clock that is set back leads to an earlier occurrence")
    func clockSetBack() {
        var machine = due()
        #expect(machine.next(at: 10_000) == .lock(wait: .seconds(30)))
        #expect(machine.occurrence == 0)
    }
}
