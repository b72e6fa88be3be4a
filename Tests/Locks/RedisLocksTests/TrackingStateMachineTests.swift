import Testing

@testable import RedisLocks

@Suite("The state machine of client tracking", .timeLimit(.minutes(5)))
struct TrackingStateMachineTests {
    typealias Event = TrackingStateMachine.Event
    typealias Action = TrackingStateMachine.Action
    typealias State = TrackingStateMachine.State

    struct Transition: CustomTestStringConvertible {
        let testDescription: String
        let history: [Event]
        let event: Event
        let state: State
        let actions: [Action]

        init(_ name: String, _ history: [Event], on event: Event, to state: State, _ actions: [Action] = []) {
            testDescription = name
            self.history = history
            self.event = event
            self.state = state
            self.actions = actions
        }
    }

    // The events that lead to each state.
    static let subscribing: [Event] = [.connected, .wanted]
    static let enabling = subscribing + [.subscribed]
    static let verifying = enabling + [.enableAnswered(attempt: 1, .accepted)]
    static let active = verifying + [.probeInvalidated]
    static let refused = enabling + [.enableAnswered(attempt: 1, .refused("no"))]
    static let unverified = verifying + [.timerFired(.verification)]
    static let retryDue = refused + [.unwanted, .timerFired(.retry)]

    static let setUp: [Transition] = [
        .init("a connection alone starts nothing", [], on: .connected, to: .off),
        .init("demand starts a subscription", [], on: .wanted, to: .subscribing(afterRefusal: false), [.subscribe]),
        .init("a subscription waits for the connection", [.wanted], on: .subscribed, to: .subscribed),
        .init("a subscription waits for demand", subscribing + [.unwanted], on: .subscribed, to: .subscribed),
        .init(
            "tracking is enabled when the subscription arrives last", subscribing, on: .subscribed,
            to: .enabling(attempt: 1, sawProbe: false), [.enable(attempt: 1)]),
        .init(
            "tracking is enabled when the connection arrives last", [.wanted, .subscribed], on: .connected,
            to: .enabling(attempt: 1, sawProbe: false), [.enable(attempt: 1)]),
        .init(
            "tracking is enabled when demand arrives last", subscribing + [.unwanted, .subscribed], on: .wanted,
            to: .enabling(attempt: 1, sawProbe: false), [.cancelTimer(.linger), .enable(attempt: 1)]),
        .init(
            "verification starts when the server accepts tracking", enabling,
            on: .enableAnswered(attempt: 1, .accepted), to: .verifying,
            [.startTimer(.verification)]),
        .init(
            "the probe's invalidation activates tracking", verifying, on: .probeInvalidated, to: .active,
            [.cancelTimer(.verification), .notify(.began)]),
        .init(
            "the probe may overtake the replies", enabling + [.probeInvalidated],
            on: .enableAnswered(attempt: 1, .accepted), to: .active, [.notify(.began)]),
        .init(
            "tracking is active without a probe if the server cannot write", enabling,
            on: .enableAnswered(attempt: 1, .acceptedWithoutProbe),
            to: .active, [.notify(.began)]),
    ]

    static let demand: [Transition] = [
        .init("tracking lingers without demand", active, on: .unwanted, to: .active, [.startTimer(.linger)]),
        .init(
            "new demand keeps lingering tracking active", active + [.unwanted], on: .wanted, to: .active,
            [.cancelTimer(.linger)]),
        .init(
            "new demand does not repeat a set-up", verifying + [.unwanted], on: .wanted, to: .verifying,
            [.cancelTimer(.linger)]),
        .init(
            "tracking stops when the linger timer fires", active + [.unwanted], on: .timerFired(.linger), to: .off,
            [.unsubscribe, .notify(.ended)]),
        .init(
            "the linger timer clears a refusal", refused + [.unwanted], on: .timerFired(.linger), to: .off,
            [.unsubscribe, .cancelTimer(.retry)]),
        .init(
            "closing cancels the timers", verifying + [.unwanted], on: .close, to: .closed,
            [.cancelTimer(.verification), .cancelTimer(.linger)]),
        .init("closing notifies no listener", active, on: .close, to: .closed),
        .init("closed is final", [.close], on: .wanted, to: .closed),
    ]

    static let connections: [Transition] = [
        .init("tracking ends with the connection", active, on: .disconnected, to: .subscribed, [.notify(.ended)]),
        .init(
            "verification ends with the connection", verifying, on: .disconnected, to: .subscribed,
            [.cancelTimer(.verification)]),
        .init(
            "a new connection is set up again", active + [.disconnected], on: .connected,
            to: .enabling(attempt: 2, sawProbe: false), [.enable(attempt: 2)]),
        .init(
            "tracking ends with the subscription", active, on: .subscriptionInterrupted,
            to: .subscribing(afterRefusal: false), [.notify(.ended)]),
        .init(
            "one back-off is tolerated", active + [.subscriptionInterrupted], on: .subscriberBackedOff("lost"),
            to: .subscribing(afterRefusal: false)),
        .init(
            "a second back-off is reported", active + [.subscriptionInterrupted, .subscriberBackedOff("lost")],
            on: .subscriberBackedOff("down"), to: .subscribing(afterRefusal: false), [.report(.watchFailed("down"))]),
        .init(
            "a subscriber that never connected is reported", subscribing, on: .subscriberBackedOff("down"),
            to: .subscribing(afterRefusal: false), [.report(.watchFailed("down"))]),
        .init(
            "a refused subscriber is reported", subscribing, on: .subscriberRefused("no"),
            to: .subscribing(afterRefusal: false), [.report(.watchFailed("no"))]),
    ]

    static let refusals: [Transition] = [
        .init(
            "a refusal starts the retry timer and is reported", enabling,
            on: .enableAnswered(attempt: 1, .refused("no")),
            to: .refused(awaitsProbe: false), [.startTimer(.retry), .report(.watchFailed("no"))]),
        .init(
            "a missing probe is a refusal", verifying, on: .timerFired(.verification), to: .refused(awaitsProbe: true),
            [
                .cancelTimer(.verification), .startTimer(.retry),
                .report(.watchFailed("It allows CLIENT TRACKING, but sends no notifications.")),
            ]),
        .init(
            "tracking can be revoked", active, on: .trackingRevoked("no"), to: .refused(awaitsProbe: false),
            [.startTimer(.retry), .notify(.ended), .report(.watchFailed("no"))]),
        .init(
            "a retry replaces the subscriber", refused, on: .timerFired(.retry), to: .subscribing(afterRefusal: false),
            [.cancelTimer(.retry), .unsubscribe, .subscribe]),
        .init(
            "new demand does not shorten the pause", refused + [.unwanted], on: .wanted,
            to: .refused(awaitsProbe: false), [.cancelTimer(.linger)]),
        .init(
            "a retry waits for demand", retryDue, on: .wanted, to: .subscribing(afterRefusal: false),
            [.cancelTimer(.linger), .unsubscribe, .subscribe]),
        .init(
            "a new connection ends the pause", refused + [.disconnected], on: .connected,
            to: .subscribing(afterRefusal: false), [.cancelTimer(.retry), .unsubscribe, .subscribe]),
        .init(
            "a new subscription ends the pause", refused + [.subscriptionInterrupted], on: .subscribed,
            to: .subscribing(afterRefusal: false), [.unsubscribe, .subscribe]),
        .init(
            "a failure is reported once", refused + [.timerFired(.retry), .subscribed],
            on: .enableAnswered(attempt: 2, .refused("no")), to: .refused(awaitsProbe: false), [.startTimer(.retry)]),
        .init(
            "a recovery is reported", refused + [.timerFired(.retry), .subscribed, .probeInvalidated],
            on: .enableAnswered(attempt: 2, .accepted), to: .active, [.report(.watchRecovered), .notify(.began)]),
    ]

    static let lateAnswers: [Transition] = [
        .init(
            "a late probe still activates tracking", unverified, on: .probeInvalidated, to: .active,
            [.cancelTimer(.retry), .report(.watchRecovered), .notify(.began)]),
        .init(
            "a late probe from a lost connection does not activate tracking", unverified + [.disconnected],
            on: .probeInvalidated,
            to: .refused(awaitsProbe: false)),
        .init("a probe does not undo a refusal", refused, on: .probeInvalidated, to: .refused(awaitsProbe: false)),
        .init("a repeated probe is ignored", active, on: .probeInvalidated, to: .active),
        .init("a repeated confirmation is ignored", active, on: .subscribed, to: .active),
        .init("a repeated answer is ignored", active, on: .enableAnswered(attempt: 1, .refused("no")), to: .active),
        .init(
            "the answer to an earlier attempt is ignored", enabling + [.disconnected, .connected],
            on: .enableAnswered(attempt: 1, .refused("no")), to: .enabling(attempt: 2, sawProbe: false)),
        .init("a revocation before tracking is on is ignored", verifying, on: .trackingRevoked("no"), to: .verifying),
    ]

    @Test(
        "Each event leads to the expected state and actions",
        arguments: [setUp, demand, connections, refusals, lateAnswers].flatMap { $0 })
    func transition(_ row: Transition) {
        var machine = TrackingStateMachine()
        for event in row.history { _ = machine.handle(event) }
        #expect(machine.handle(row.event) == row.actions)
        #expect(machine.state == row.state)
    }

    @Test(
        "No order of events traps, leaks a timer or subscription, or misinforms listeners about whether tracking is active",
        arguments: [[], subscribing, enabling, verifying, active, refused, unverified, retryDue])
    func anyOrder(after history: [Event]) {
        var shell = Shell()
        for event in history { shell.handle(event) }
        #expect(shell.firstInconsistency(within: 3) == nil)
    }

    @Test("Firing a timer that was never started traps")
    func impossibleTimer() async {
        await #expect(processExitsWith: .failure) {
            var machine = TrackingStateMachine()
            _ = machine.handle(.timerFired(.retry))
        }
    }

    /// Tracks the effects of the machine's actions.
    private struct Shell {
        var machine = TrackingStateMachine()
        var timers: [TrackingStateMachine.Timer] = []
        var subscriptions = 0
        var beginnings = 0
        var attempt: UInt64 = 0

        mutating func handle(_ event: Event) {
            if case .timerFired(let timer) = event { timers.removeAll { $0 == timer } }
            for action in machine.handle(event) {
                switch action {
                case .subscribe: subscriptions += 1
                case .unsubscribe: subscriptions -= 1
                case .enable(let number): attempt = number
                case .startTimer(let timer): timers.append(timer)
                case .cancelTimer(let timer): timers.removeAll { $0 == timer }
                case .notify(let change): beginnings += change == .began ? 1 : -1
                case .report: break
                }
            }
        }

        var isConsistent: Bool {
            guard machine.state != .closed else { return timers.isEmpty }
            return Set(timers).count == timers.count && subscriptions == (machine.state == .off ? 0 : 1)
                && beginnings == (machine.state == .active ? 1 : 0)
        }

        func firstInconsistency(within depth: Int) -> [Event]? {
            guard isConsistent else { return [] }
            guard depth > 0 else { return nil }
            let events: [Event] = [
                .wanted, .unwanted, .connected, .disconnected, .subscribed, .subscriptionInterrupted,
                .subscriberBackedOff("down"), .subscriberRefused("no"), .enableAnswered(attempt: attempt, .accepted),
                .enableAnswered(attempt: attempt, .refused("no")), .probeInvalidated, .trackingRevoked("no"), .close,
            ]
            for event in events + timers.map(Event.timerFired) {
                var next = self
                next.handle(event)
                if let rest = next.firstInconsistency(within: depth - 1) { return [event] + rest }
            }
            return nil
        }
    }
}
