import Reactor
import TestSupport
import Testing

@testable import RedisLocks

@Suite("WaiterStateMachine")
struct WaiterStateMachineTests {
    typealias State = WaiterStateMachine.State
    typealias Action = WaiterStateMachine.Action

    enum Event {
        case first(pause: Int64? = nil)
        case timer, connected, measured
        case refused(AcquireRound.Refusal, [NodeOutcome?])
        case news(WaiterStateMachine.News)
        /// The remaining cases only change the conditions for later events.
        case time(Int64)
        case watching(NodeSet)
        case isConnected(Bool)
        case distance(NodeGroup.Distance?)
        case contended, claims
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var nodes = 1
        let events: [Event]
        let state: State
        /// The action that the last event returns, or `nil` for a wait of random length.
        let action: Action?
    }

    static let start = Instant.now
    static func at(_ milliseconds: Int64) -> Instant { start + .milliseconds(milliseconds) }
    static func query(_ number: Int) -> WaiterStateMachine.Query { .init(waiter: 1, number: number) }

    static let heldOutcome = NodeOutcome.heldByOther(remaining: .seconds(2))
    static let held = Event.refused(.contended(hint: .seconds(2)), [heldOutcome])
    static let heldReply = NodeResponse.reply(.held(remaining: 2000))
    static let far = NodeGroup.Distance(nodes: [0], roundTrip: .seconds(9), isLasting: false)
    static let registering: [Event] = [.watching([0]), .first(), held]
    static let parked = registering + [.news(.registration(heldReply, query(2)))]
    static let split = Event.refused(.contended(hint: nil), [.won, heldOutcome, heldOutcome])

    static let claiming: [Event] = [.claims, .watching([0]), .first(), .time(7), held]
    static let quiet: [Event] =
        claiming + [.news(.vote(.reply(.held(remaining: 2000, quiet: 30_000)), node: 0, query(2))), held]

    /// The wait is 5 s, and a node may take 500 ms.
    static let rows = [
        Row(
            testDescription: "The first waiter in the queue makes an attempt", events: [.first()], state: .attempting,
            action: .attempt(query(1), isTracked: false)),
        Row(
            testDescription: "A waiter behind others gives up when its timer fires", events: [.timer], state: .givingUp,
            action: .giveUp),
        Row(
            testDescription: "A waiter yields to other processes during a pause", events: [.first(pause: 3)],
            state: .yielding,
            action: .wait(until: at(3))),
        Row(
            testDescription: "A pause does not outlast the wait", events: [.first(pause: 9000)], state: .yielding,
            action: .wait(until: at(5000))),
        Row(
            testDescription: "The first request connects", events: [.isConnected(false), .first()], state: .connecting,
            action: .connect),
        Row(
            testDescription: "A waiter makes an attempt once it is connected",
            events: [.isConnected(false), .first(), .isConnected(true), .connected],
            state: .attempting,
            action: .attempt(query(1), isTracked: false)),
        Row(
            testDescription: "A queued waiter ignores a new connection", events: [.connected], state: .queued,
            action: Action.none),
        Row(
            testDescription: "Nodes that are too far are pinged", events: [.distance(far), .first()], state: .measuring,
            action: .ping([0])),
        Row(
            testDescription: "A waiter backs off while the nodes are too far",
            events: [.distance(far), .first(), .measured],
            state: .backingOff, action: nil),
        Row(
            testDescription: "A waiter gives up if the nodes are still too far when its wait ends",
            events: [.distance(far), .first(), .time(5000), .measured],
            state: .givingUp, action: .giveUp),
        Row(
            testDescription: "A name that others had lately is tracked at once",
            events: [.contended, .watching([0]), .first()],
            state: .attempting, action: .attempt(query(1), isTracked: true)),
        Row(
            testDescription: "Without notifications, a refused waiter backs off", events: [.first(), held],
            state: .backingOff,
            action: nil),
        Row(
            testDescription: "With notifications, a refused waiter registers the name", events: registering,
            state: .registering(until: at(500)),
            action: .register(query(2), deadline: at(500), parkUntil: at(501))),
        Row(
            testDescription: "A registered waiter parks until the lock expires", events: parked,
            state: .parked(until: at(2000)),
            action: .park(until: at(2001))),
        Row(
            testDescription: "A waiter makes an attempt if the registration finds the name free",
            events: registering + [.news(.registration(.reply(.free), query(2)))],
            state: .attempting, action: .attempt(query(3), isTracked: true)),
        Row(
            testDescription: "A malformed answer means back-off",
            events: registering + [.news(.registration(.reply(.pong), query(2)))],
            state: .backingOff, action: nil),
        Row(
            testDescription: "A repeated answer changes nothing",
            events: parked + [.news(.registration(heldReply, query(2)))],
            state: .parked(until: at(2000)), action: Action.none),
        Row(
            testDescription: "A late answer to an earlier attempt changes nothing",
            events: parked + [.news(.vote(.reply(.granted(top: 1)), node: 0, query(1)))],
            state: .parked(until: at(2000)), action: Action.none),
        Row(
            testDescription: "A change wakes a parked waiter", events: parked + [.news(.changed(node: 0))],
            state: .attempting,
            action: .attempt(query(3), isTracked: true)),
        Row(
            testDescription: "A parked waiter backs off when notifications end",
            events: parked + [.news(.stoppedWatching(node: 0))], state: .backingOff, action: nil),
        Row(
            testDescription: "A waiter makes a last, untracked attempt when its wait ends",
            events: parked + [.time(5000), .timer], state: .attempting,
            action: .attempt(query(3), isTracked: false)),
        Row(
            testDescription: "A waiter gives up if its last attempt is refused", events: [.first(), .time(5000), held],
            state: .givingUp,
            action: .giveUp),
        Row(
            testDescription: "A waiter retries if its last attempt ends in a split vote", nodes: 3,
            events: [.first(), .time(5000), split],
            state: .retrying, action: nil),
        Row(
            testDescription: "A waiter gives up after five retries that end in split votes", nodes: 3,
            events: [.first(), .time(5000), split] + Array(repeating: [.timer, split], count: 5).joined(),
            state: .givingUp, action: .giveUp),
        Row(
            testDescription: "With claims, a refused waiter asks again with its age", events: claiming,
            state: .attempting, action: .attempt(query(2), isTracked: true, claimAge: .milliseconds(7))),
        Row(
            testDescription: "Without notifications, a waiter leaves no claim",
            events: [.claims, .first(), held, .timer],
            state: .attempting, action: .attempt(query(2), isTracked: false)),
        Row(
            testDescription: "A waiter in a quiet period parks until the lock expires", events: quiet,
            state: .parked(until: at(2007)), action: .park(until: at(2008))),
        Row(
            testDescription: "A waiter defers a change until its quiet period ends",
            events: quiet + [.news(.changed(node: 0))], state: .retrying,
            action: .wait(until: at(37))),
        Row(
            testDescription: "A waiter reacts to a change at once after its quiet period",
            events: quiet + [.time(37), .news(.changed(node: 0))],
            state: .attempting, action: .attempt(query(3), isTracked: true, claimAge: .milliseconds(37))),
        Row(
            testDescription: "A quiet period ends with the wait",
            events: claiming + [.time(4990)] + quiet.suffix(2) + [.news(.changed(node: 0))], state: .retrying,
            action: .wait(until: at(5000))),
        Row(
            testDescription: "An attempt that respects claims is never the last",
            events: claiming + [.time(5000), held], state: .attempting, action: .attempt(query(3), isTracked: false)),
        Row(
            testDescription: "Silent nodes mean back-off", events: [.first(), .refused(.unreachable, [.timedOut])],
            state: .backingOff, action: nil),
        Row(
            testDescription: "A permanent refusal ends the wait", events: [.first(), .refused(.misconfigured, [nil])],
            state: .givingUp, action: .giveUp),
    ]

    private static func waiter(_ id: UInt64, nodes: Int = 1, started: Int64 = 0) -> WaiterStateMachine {
        let request = LockRequest(
            id: id, terms: .forTests(names: ["a"]), held: [], started: at(started), budgetEnd: at(5000), hasBody: false)
        return WaiterStateMachine(request, Quorum(of: nodes))
    }

    @discardableResult
    private static func run(_ events: [Event], on machine: inout WaiterStateMachine) -> Action {
        var generator = SeededGenerator(seed: 1)
        var conditions = WaiterStateMachine.Conditions(now: start, timeout: .milliseconds(500))
        var action = Action.none
        for event in events {
            switch event {
            case .first(let pause): action = machine.becameFirst(pausesUntil: pause.map(at), conditions)
            case .timer: action = machine.timerFired(conditions)
            case .connected: action = machine.connected(conditions)
            case .measured: action = machine.measured(conditions, using: &generator)
            case .refused(let refusal, let outcomes):
                action = machine.refused(refusal, outcomes: outcomes, latency: .zero, conditions, using: &generator)
            case .news(let news):
                action =
                    machine.note(news, at: conditions.now) ? machine.reconsider(conditions, using: &generator) : .none
            case .time(let time): conditions.now = at(time)
            case .watching(let nodes): conditions.watching = nodes
            case .isConnected(let isConnected): conditions.isConnected = isConnected
            case .distance(let distance): conditions.distance = distance
            case .contended: conditions.isContended = true
            case .claims: conditions.usesClaims = true
            }
        }
        return action
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        var machine = Self.waiter(1, nodes: row.nodes)
        let action = Self.run(row.events, on: &machine)
        #expect(machine.state == row.state)
        if case .wait = action, row.action == nil { return }
        #expect(action == row.action)
    }

    @Test(
        "A task may take over an attempt only if it was already waiting when the attempt was sent",
        arguments: [(0, true), (1, false)])
    func takeOver(started: Int64, isAllowed: Bool) {
        var (first, second) = (Self.waiter(1), Self.waiter(2, started: started))
        Self.run([.first()], on: &first)
        expect(second.takeOverAttempt(firstSent: Self.start, from: first), is: isAllowed)
        #expect(second.state == (isAllowed ? .attempting : .queued))
    }

    @Test(
        "A waiter takes a ticket when it meets a server's queue, and tries once without one if the ticket is declined")
    func ticket() {
        var machine = Self.waiter(1)
        Self.run([.first()], on: &machine)
        expect(machine.takeTicket(at: Self.at(5000)), is: false)
        expect(machine.takeTicket(at: Self.start), is: true)
        #expect(machine.state == .ticketed)
        let conditions = WaiterStateMachine.Conditions(now: Self.start, timeout: .milliseconds(500))
        expect(machine.ticketDeclined(conditions), is: .attempt(Self.query(2), isTracked: false))
        expect(machine.takeTicket(at: Self.start), is: false)
        Self.run([Self.held, .timer], on: &machine)
        expect(machine.takeTicket(at: Self.start), is: true)
    }

    @Test("The next waiter takes over a pending registration and receives its reply")
    func registration() {
        var (first, second) = (Self.waiter(1), Self.waiter(2))
        expect(second.takeOverRegistration(from: first), is: nil)
        Self.run(Self.registering, on: &first)
        expect(second.takeOverRegistration(from: first), is: .park(until: Self.at(501)))
        Self.run([.news(.registration(Self.heldReply, Self.query(2)))], on: &second)
        #expect(second.state == .parked(until: Self.at(2000)))
    }
}
