import Reactor
import TestSupport
import Testing

@testable import RedisLocks

@Suite("TicketStateMachine")
struct TicketStateMachineTests {
    enum Event {
        case begin
        case news(TicketStateMachine.News)
        case refused(AcquireRound.Refusal, [NodeOutcome?] = [])
        /// `time` and `watching` only change the conditions for later events.
        case time(Int64)
        case watching(NodeSet)
    }

    enum Expected {
        case exactly(TicketStateMachine.Action)
        /// Asks at a random time in this range, in ms after the start.
        case asksWithin(ClosedRange<Int64>)
    }

    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let nodes: Int
        let role: LockTicket.Role
        let events: [Event]
        let state: String
        let action: Expected

        init(
            _ title: String, nodes: Int = 1, role: LockTicket.Role = .explicit, _ events: [Event], _ state: String,
            _ action: Expected
        ) {
            testDescription = title
            self.nodes = nodes
            self.role = role
            self.events = events
            self.state = state
            self.action = action
        }
    }

    static let start = Instant.now
    static func at(_ milliseconds: Int64) -> Instant { start + .milliseconds(milliseconds) }
    static func asks(at milliseconds: Int64) -> Expected { .exactly(.ask(at: at(milliseconds))) }

    static func place(
        _ position: Int = 1, expiry: Int64 = 9000, isShutOut: Bool = false, isAnnounced: Bool = true, node: Int = 0
    ) -> Event {
        let place = QueuePlace(
            number: 77, position: position, nextExpiry: expiry, isShutOut: isShutOut, isAnnounced: isAnnounced)
        return .news(.vote(.reply(.queued(place)), node: node))
    }

    static let contended = Event.refused(.contended(hint: nil))
    static let queued: [Event] = [.begin, place(), contended]
    static let shutOut: [Event] = [.begin, place(isShutOut: true), contended]
    static let tracking = [.watching([0])] + shutOut + shutOut
    /// The ticket won the node that the holder lacks, and has released it.
    static let split: [Event] = [
        .begin, .news(.vote(.reply(.granted(top: 3)), node: 0)), place(isShutOut: true, node: 1),
        place(isShutOut: true, node: 2), contended, .news(.changed(node: 0)),
    ]
    static let failed: [Event] = [.begin, .refused(.unreachable)]
    static let held = Event.news(.vote(.reply(.held(remaining: nil)), node: 0))

    /// The wait is 5 s, and the ttl 10 s.
    static let rows = [
        Row("A wake-up before the first attempt changes nothing", [.news(.woken)], "connecting", .exactly(.none)),
        Row("A vote during an attempt causes no action", [.begin, place()], "attempting", .exactly(.none)),
        Row("A queued ticket is refreshed after a third of the ttl", queued, "queued", asks(at: 3333)),
        Row("A ticket asks a last time when its wait ends", [.time(4000)] + queued, "queued", asks(at: 5000)),
        Row("A wake-up makes a ticket ask at once", queued + [.time(10), .news(.woken)], "queued", asks(at: 10)),
        Row(
            "A wake-up that arrives before the refusal makes a ticket ask at once",
            [.begin, .news(.woken), place(), contended], "queued", asks(at: 0)),
        Row(
            "A ticket asks after the next expiry, with a delay that grows with its position",
            [.begin, place(3, expiry: 50), contended], "queued",
            asks(at: 54)),
        Row(
            "A ticket asks again at once if the script left work unfinished", [.begin, place(expiry: 0), contended],
            "queued", asks(at: 0)),
        Row(
            "A ticket without a wake-up channel polls", [.begin, place(isAnnounced: false), contended], "queued",
            .asksWithin(0...100)
        ),
        Row("A ticket polls behind a plain lock that is not watched", shutOut, "queued", .asksWithin(0...100)),
        Row(
            "A ticket behind a plain lock registers at once if the node can watch", [.watching([0])] + shutOut,
            "queued", asks(at: 0)),
        Row("A registered ticket waits for a notification", tracking, "queued", asks(at: 3333)),
        Row(
            "A change of the name makes a ticket ask", tracking + [.time(20), .news(.changed(node: 0))], "queued",
            asks(at: 20)),
        Row(
            "After a renewal, a ticket gives the holder time to repair a node, even one that the ticket changed",
            nodes: 3,
            [.watching([0, 1, 2])] + split + split + [.time(900), .news(.changed(node: 1))], "queued",
            .asksWithin(901...950)),
        Row(
            "A ticket polls again when the node stops watching",
            tracking + [.watching([]), .news(.stoppedWatching(node: 0))],
            "queued", .asksWithin(0...100)),
        Row(
            "A ticket does not poll if only one node of three sends no wake-ups", nodes: 3,
            [.begin, place(), place(node: 1), place(isAnnounced: false, node: 2), contended], "queued", asks(at: 3333)),
        Row("A ticket backs off after a failure", failed, "backingOff", .asksWithin(0...100)),
        Row(
            "A wake-up does not change a ticket's back-off", failed + [.time(900), .news(.woken)], "backingOff",
            .asksWithin(0...100)),
        Row("A ticket gives up when its wait is over", [.time(5000)] + queued, "leaving", .exactly(.giveUp)),
        Row(
            "A ticket retries after its wait if expired tickets are in its way",
            [.time(5000), .begin, place(expiry: 0), contended], "retrying",
            asks(at: 5000)),
        Row(
            "A ticket retries after its wait if the vote was split", nodes: 3,
            [.time(5000), .begin, .refused(.contended(hint: nil), [.won, nil, nil])],
            "retrying", .asksWithin(5000...5500)),
        Row(
            "A ticket gives up after a permanent refusal", [.begin, .refused(.misconfigured)], "leaving",
            .exactly(.giveUp)),
        Row(
            "A ticket gives up if the queue is full", [.begin, .news(.vote(.reply(.queueIsFull), node: 0)), contended],
            "leaving",
            .exactly(.queueIsFull)),
        Row(
            "A plain lock declines its ticket if it is not allowed to queue", role: .plain,
            [.begin, .refused(.misconfigured)], "leaving",
            .exactly(.decline)),
        Row(
            "A plain lock declines its ticket if the queue is gone", role: .plain, [.begin, held, contended], "leaving",
            .exactly(.decline)),
    ]

    private static func run(_ row: Row) -> (TicketStateMachine, TicketStateMachine.Action) {
        let terms = LockTerms.forTests(names: ["a"]).with(kind: .ticket(LockTicket(role: row.role)))
        let request = LockRequest(id: 1, terms: terms, held: [], started: start, budgetEnd: at(5000), hasBody: false)
        var machine = TicketStateMachine(request, Quorum(of: row.nodes))
        var generator = SeededGenerator(seed: 1)
        var now = start
        var watching: NodeSet = []
        var action = TicketStateMachine.Action.none
        for event in row.events {
            switch event {
            case .begin: machine.begin(number: { 0 }, watching: watching, at: now)
            case .news(let news): action = machine.note(news, watching: watching, at: now)
            case .refused(let refusal, let outcomes):
                action = machine.refused(refusal, outcomes: outcomes, watching: watching, at: now, using: &generator)
            case .time(let time): now = at(time)
            case .watching(let nodes): watching = nodes
            }
        }
        return (machine, action)
    }

    @Test(arguments: rows)
    func transitions(_ row: Row) {
        let (machine, action) = Self.run(row)
        #expect("\(machine.state)".prefix { $0 != "(" } == row.state)
        switch (row.action, action) {
        case (.exactly(let expected), _): #expect(action == expected)
        case (.asksWithin(let range), .ask(let instant)): #expect(range.contains((instant - Self.start).milliseconds))
        case (.asksWithin, _): Issue.record("The ticket does not ask again: \(action)")
        }
    }

    @Test("A ticket keeps the number that a single node gave it, and tracks the nodes on which it may still be queued")
    func number() {
        let (machine, _) = Self.run(Row("", Self.queued + [.begin], "", .exactly(.none)))
        #expect(machine.request.terms.kind.ticket?.number == 77 && machine.attempt == 2)
        #expect(machine.position == 1 && machine.possiblyQueued == [0])
        #expect(Self.run(Row("", [.time(5000)] + Self.queued, "", .exactly(.none))).0.possiblyQueued.isEmpty)
    }
}
