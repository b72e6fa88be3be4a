import Reactor
import TestSupport
import Testing

@testable import RedisLocks

/// In each row, process 1 of a single server granted the lease at 0 ms, and its deadline is at 9,898 ms.
@Suite("LeaseStateMachine on a server that restarts")
struct LeaseReclaimTests {
    enum Event: Sendable {
        case time(Int64)
        case process(Int)
        case renew, postpone, resume, release
        case extend(NodeResponse, renewal: Int = 1)
        case reclaim(NodeResponse, renewal: Int = 1)
        case released(Int64)
        case reclaimForRelease(NodeResponse)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var ignoresPause = false
        let events: [Event]
        /// The actions that the last event returns.
        let actions: [LeaseStateMachine.Action]
    }

    static func at(_ milliseconds: Int64) -> Instant { LeaseStateMachineTests.at(milliseconds) }

    static let (yes, no) = (LeaseStateMachineTests.yes, LeaseStateMachineTests.no)
    static let silence = LeaseStateMachineTests.silence
    static let denied: [Event] = [.time(1000), .process(2), .renew, .extend(no)]
    static let foundNoKey: [Event] = [.process(2), .release, .released(0)]

    static let rows = [
        Row(
            testDescription: "A lease that another process lacks is reclaimed", events: denied,
            actions: [.reclaim(renewal: 1, deadline: at(9898))]),
        Row(
            testDescription: "A reclaim extends the lease", events: denied + [.reclaim(yes)],
            actions: [.extended(to: at(10_898), lag: .zero, took: .zero), .reclaimed]),
        Row(
            testDescription: "A refused reclaim ends the lease", events: denied + [.reclaim(no)],
            actions: [.lost(.taken)]),
        Row(
            testDescription: "An unanswered reclaim is a failed renewal", events: denied + [.reclaim(silence)],
            actions: [.renewalFailed([.timedOut], times: 1)]),
        Row(
            testDescription: "A reclaim that is confirmed after the deadline does not count",
            events: denied + [.time(9898), .reclaim(yes)], actions: []),
        Row(
            testDescription: "A lease that the granting process lacks is lost", events: [.renew, .extend(no)],
            actions: [.lost(.taken)]),
        Row(
            testDescription: "A lease is reclaimed from each process only once",
            events: denied + [.reclaim(yes), .renew, .extend(no, renewal: 2)], actions: [.lost(.taken)]),
        Row(
            testDescription: "A lease that has survived on the new process is not reclaimed later",
            events: [.process(2), .renew, .extend(yes), .renew, .extend(no, renewal: 2)], actions: [.lost(.taken)]),
        Row(
            testDescription: "A lease is reclaimed again after a second restart",
            events: denied + [.reclaim(yes), .process(3), .renew, .extend(no, renewal: 2)],
            actions: [.reclaim(renewal: 2, deadline: at(10_898))]),
        Row(
            testDescription: "A lease that ignores pauses is never reclaimed", ignoresPause: true, events: denied,
            actions: [.lost(.taken)]),
        Row(
            testDescription: "A renewal that has waited for the connection begins again", events: [.renew, .renew],
            actions: [.renew(renewal: 2, deadline: at(9898))]),
        Row(
            testDescription: "A postponed renewal waits for its turn", events: [.renew, .postpone, .renew], actions: []),
        Row(
            testDescription: "It is sent when its turn has come", events: [.renew, .postpone, .resume],
            actions: [.renew(renewal: 2, deadline: at(9898))]),
        Row(
            testDescription: "A lease may expire before its turn", events: [.renew, .postpone, .time(9898), .resume],
            actions: [.lost(.expired)]),
        Row(
            testDescription: "A lease may be released before its turn", events: [.renew, .postpone, .release],
            actions: [.invalidate, .release(0)]),
        Row(
            testDescription: "A release that finds no key on another process asks further", events: foundNoKey,
            actions: [.reclaimForRelease]),
        Row(
            testDescription: "It succeeds if the lease could have been reclaimed",
            events: foundNoKey + [.reclaimForRelease(yes)], actions: [.released(.released)]),
        Row(
            testDescription: "Otherwise the lease was lost", events: foundNoKey + [.reclaimForRelease(no)],
            actions: [.released(.taken)]),
        Row(
            testDescription: "Without an answer, the release is unconfirmed",
            events: foundNoKey + [.reclaimForRelease(silence)], actions: [.released(.unknown([.timedOut]))]),
        Row(
            testDescription: "A release that finds no key on the granting process asks no further",
            events: [.release, .released(0)], actions: [.released(.taken)]),
    ]

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        let terms = LockTerms.forTests(names: ["a"]).with(ignoresPause: row.ignoresPause)
        var (generator, now, process) = (SeededGenerator(seed: 1), Self.at(0), 1)
        var round = AcquireRound(Quorum(of: 1), times: terms.times, start: now)
        _ = round.answered(by: 0, with: LeaseStateMachineTests.won, at: now)
        var machine = LeaseStateMachine(
            terms, wonIn: round, tokens: 3...3, deadline: Self.at(9898), origin: now, process: process, at: now,
            using: &generator)
        var actions: [LeaseStateMachine.Action] = []
        for event in row.events {
            switch event {
            case .time(let time): now = Self.at(time)
            case .process(let next): process = next
            case .renew: actions = machine.renew(at: now)
            case .postpone: machine.postponeRenewal()
            case .resume: actions = machine.resumeRenewal(at: now)
            case .release: actions = machine.release(absences: [nil], at: now)
            case .extend(let response, let renewal):
                actions = machine.extendAnswered(
                    renewal: renewal, by: 0, with: response, isSteady: true, process: process, at: now,
                    using: &generator)
            case .reclaim(let response, let renewal):
                actions = machine.reclaimAnswered(
                    renewal: renewal, with: response, process: process, at: now, using: &generator)
            case .released(let count):
                actions = machine.releaseAnswered(by: 0, with: .reply(.released(count)), process: process)
            case .reclaimForRelease(let response): actions = machine.reclaimForReleaseAnswered(with: response)
            }
        }
        #expect(actions == row.actions)
    }
}
