import Reactor
import TestSupport
import Testing

@testable import RedisLocks

@Suite("LeaseStateMachine")
struct LeaseStateMachineTests {
    typealias Action = LeaseStateMachine.Action

    enum Event {
        case time(Int64)
        case timer, release, shutdown
        case extend(Int, NodeResponse, renewal: Int = 1, isSteady: Bool = true)
        case repair(Int, NodeResponse)
        case lateAcquire(Int, NodeResponse)
        case released(Int)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var maximumHold: Duration?
        let events: [Event]
        /// The name of the state.
        let state: String
        /// The actions that the last event returns.
        let actions: [Action]
    }

    static let start = Instant.now
    static func at(_ milliseconds: Int64) -> Instant { start + .milliseconds(milliseconds) }

    static let (yes, no) = (NodeResponse.reply(.extended), NodeResponse.reply(.notOurs))
    static let won = NodeResponse.reply(.granted(top: 3))
    static let silence = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
    static let renewing: [Event] = [.time(4000), .timer]
    static let renewed = renewing + [.extend(0, yes), .extend(1, yes)]
    static let taken = NodeResponse.reply(.held(remaining: 9000))
    static let contested = renewed + [.extend(2, no), .repair(2, taken)]
    static let retriedTwice = contested + [4050, 4150].flatMap { [.time($0), .timer, .repair(2, taken)] }
    static let everywhere = (0..<3).map { Action.releaseInBackground($0, mayGrantLater: false) }

    /// In each row, nodes 0 and 1 of three granted the lease at 0 ms, and its deadline is at 9,898 ms.
    static let rows = [
        Row(
            testDescription: "A lease is renewed after a third of the ttl", events: renewing, state: "renewing",
            actions: [.renew(renewal: 1, deadline: at(9898))]),
        Row(
            testDescription: "Confirmations from one node of three do not extend the lease",
            events: renewing + [.extend(0, yes), .extend(0, yes)],
            state: "renewing", actions: []),
        Row(
            testDescription: "Confirmations from two nodes of three extend the lease", events: renewed, state: "held",
            actions: [.extended(to: at(13_898), lag: .zero, took: .zero)]),
        Row(
            testDescription: "A node that denies a successful renewal is repaired", events: renewed + [.extend(2, no)],
            state: "held", actions: [.repair(2)]),
        Row(
            testDescription: "A successful repair is reported", events: renewed + [.extend(2, no), .repair(2, won)],
            state: "held",
            actions: [.repaired(2)]),
        Row(
            testDescription: "A repair that meets another client's key is soon sent again",
            events: contested + [.time(4050), .timer], state: "held", actions: [.repair(2)]),
        Row(
            testDescription: "A refused repair is retried a third time", events: retriedTwice + [.time(4350), .timer],
            state: "held",
            actions: [.repair(2)]),
        Row(
            testDescription: "A refused repair is not retried a fourth time",
            events: retriedTwice + [.time(4350), .timer, .repair(2, taken), .time(5000), .timer], state: "held",
            actions: []),
        Row(
            testDescription: "A refused repair is not retried once the next renewal has begun",
            events: renewed + [.extend(2, no), .time(8000), .timer, .repair(2, taken), .time(8050), .timer],
            state: "renewing", actions: []),
        Row(
            testDescription: "A repair that the release overtook is released",
            events: renewed + [.extend(2, no), .release, .repair(2, won)],
            state: "releasing", actions: [.releaseInBackground(2, mayGrantLater: false)]),
        Row(
            testDescription: "Denials from two nodes of three end the lease as taken",
            events: renewing + [.extend(0, no), .extend(2, no)], state: "lost",
            actions: [.lost(.taken)]),
        Row(
            testDescription: "Clock jumps on two nodes of three end the lease",
            events: renewing + [.extend(0, yes, isSteady: false), .extend(1, yes, isSteady: false)],
            state: "lost", actions: [.lost(.clockStepped)]),
        Row(
            testDescription: "An unanswered renewal fails, and the lease stays held until its deadline",
            events: renewing + [.extend(0, silence), .extend(1, silence)], state: "held",
            actions: [.renewalFailed([.timedOut, .timedOut, nil], times: 1)]),
        Row(
            testDescription: "Replies to another renewal are ignored",
            events: renewing + [.extend(0, yes, renewal: 0), .extend(1, yes, renewal: 0)],
            state: "renewing", actions: []),
        Row(
            testDescription: "Replies after the deadline are ignored",
            events: renewing + [.time(9898), .extend(0, yes), .extend(1, yes)], state: "renewing", actions: []),
        Row(
            testDescription: "The holder is warned when the deadline is near",
            events: renewing + [.time(7000), .timer], state: "renewing",
            actions: [.warn(remaining: .milliseconds(2898))]),
        Row(
            testDescription: "A lease expires at its deadline", events: renewing + [.time(9898), .timer], state: "lost",
            actions: [.lost(.expired)]),
        Row(
            testDescription: "A lease ends at the maximum hold", maximumHold: .seconds(10),
            events: renewed + [.time(10_000), .timer], state: "lost",
            actions: [.lost(.maximumHold)]),
        Row(
            testDescription: "A lost lease stays lost",
            events: renewing + [.shutdown, .extend(0, yes), .extend(1, yes), .shutdown], state: "lost", actions: []),
        Row(
            testDescription: "A node that missed the grant brings the renewal forward",
            events: [.lateAcquire(2, silence), .time(150), .timer],
            state: "renewing", actions: [.renew(renewal: 1, deadline: at(9898))]),
        Row(
            testDescription: "All nodes are asked to release", events: [.release], state: "releasing",
            actions: [.invalidate, .release(0), .release(1), .release(2)]),
        Row(
            testDescription: "A release is confirmed by a majority", events: [.release, .released(0), .released(2)],
            state: "releasing", actions: [.released(.released)]),
        Row(
            testDescription: "A grant that arrives after the release is released",
            events: [.release, .released(2), .lateAcquire(2, won)], state: "releasing",
            actions: [.releaseInBackground(2, mayGrantLater: false)]),
        Row(
            testDescription: "A lost lease is released in the background", events: [.shutdown, .release],
            state: "abandoned", actions: everywhere),
        Row(
            testDescription: "An expired lease is released in the background even before its timer fires",
            events: [.time(9898), .release], state: "abandoned",
            actions: everywhere + [.lost(.expired)]),
    ]

    private static func run(_ events: [Event], maximumHold: Duration? = nil) -> (LeaseStateMachine, [Action]) {
        var times = LockTerms.forTests(names: ["a"]).times
        times.maximumHold = maximumHold
        let terms = LockTerms.forTests(names: ["a"]).with(times: times)
        var generator = SeededGenerator(seed: 1)
        var round = AcquireRound(Quorum(of: 3), times: terms.times, start: start)
        for node in 0..<2 { _ = round.answered(by: node, with: won, at: start) }
        var machine = LeaseStateMachine(
            terms, wonIn: round, tokens: 2...3, deadline: at(9898), origin: start, process: nil, at: start,
            using: &generator)
        var (now, actions) = (start, [Action]())
        for event in events {
            switch event {
            case .time(let time): now = at(time)
            case .timer: actions = machine.timerFired(at: now)
            case .release: actions = machine.release(absences: [nil, nil, nil], at: now)
            case .shutdown: actions = machine.lose(.shutdown)
            case .extend(let node, let response, let renewal, let isSteady):
                actions = machine.extendAnswered(
                    renewal: renewal, by: node, with: response, isSteady: isSteady, process: nil, at: now,
                    using: &generator)
            case .repair(let node, let response):
                actions = machine.repairAnswered(by: node, with: response, at: now, using: &generator)
            case .lateAcquire(let node, let response):
                actions = machine.acquireAnswered(
                    by: node, with: response, wasRepeated: false, at: now, using: &generator)
            case .released(let node):
                actions = machine.releaseAnswered(by: node, with: .reply(.released(1)), process: nil)
            }
        }
        return (machine, actions)
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        let (machine, actions) = Self.run(row.events, maximumHold: row.maximumHold)
        #expect("\(machine.state)".prefix { $0 != "(" } == row.state)
        // The lag depends on the jitter.
        let steady: [Action] = actions.map {
            if case .extended(let to, _, let took) = $0 { .extended(to: to, lag: .zero, took: took) } else { $0 }
        }
        #expect(steady == row.actions)
        #expect((machine.nextWakeUp != nil) == ["held", "renewing"].contains(row.state))
    }

    @Test(
        "A lease may be handed off only while it is held, has no request in flight and has enough validity left",
        arguments: [
            ([Event](), Int64(0), true), ([], 4898, false), (renewing, 4000, false), (renewed, 4000, true),
            (renewed + [.extend(2, no)], 4000, false), ([.shutdown], 0, false),
        ])
    func mayHandOff(events: [Event], time: Int64, isAllowed: Bool) {
        #expect(Self.run(events).0.mayHandOff(at: Self.at(time)) == isAllowed)
    }

    @Test("Each holder has the next token and a maximum hold of its own, until the block is used up or discarded")
    func handOff() {
        var (machine, _) = Self.run([], maximumHold: .seconds(10))
        var discarded = machine
        machine.handOff(at: Self.at(50))
        #expect(machine.token == 3 && machine.latestDeadline == Self.at(10_050))
        discarded.discardTokens()
        #expect(!machine.mayHandOff(at: Self.at(50)) && !discarded.mayHandOff(at: Self.at(50)))
    }
}
