/// Decides when client tracking is set up on one node, when it counts as working, and when it is tried again.
///
/// Tracking needs two connections: a subscriber that receives the invalidations, and the node's command connection,
/// on which `CLIENT TRACKING` redirects to the subscriber. ``ClientTracking`` performs the actions.
struct TrackingStateMachine {
    enum State: Equatable {
        case off
        /// The subscription is not confirmed yet, or its connection is being replaced.
        case subscribing(afterRefusal: Bool)
        /// Waits for demand, or for the command connection.
        case subscribed
        /// `CLIENT TRACKING` and the probe are under way. The probe's invalidation may overtake their replies.
        case enabling(attempt: UInt64, sawProbe: Bool)
        /// The server has accepted; the probe's invalidation is missing.
        case verifying
        case active
        /// Waits for the retry timer. If only the probe's invalidation was missing, a late one still counts.
        case refused(awaitsProbe: Bool)
        /// The pause after a refusal is over; waits for demand, or for the command connection.
        case retryDue(awaitsProbe: Bool)
        case closed
    }

    enum Event: Equatable {
        /// Somebody waits for a lock.
        case wanted
        case unwanted
        /// The command connection is new, and tracks nothing yet.
        case connected
        case disconnected
        case subscribed
        case subscriptionInterrupted
        /// The subscriber has lost its connection, or could not make one, and will try again.
        case subscriberBackedOff(String)
        case subscriberRefused(String)
        case enableAnswered(attempt: UInt64, EnableResult)
        /// The server has announced the change of the probe key.
        case probeInvalidated
        /// A tracked read was refused: a permission was taken back, or a proxy has changed the server.
        case trackingRevoked(String)
        case timerFired(Timer)
        case close
    }

    enum EnableResult: Equatable {
        case accepted
        /// The probe could not be written, for lack of memory or disk space, so tracking is assumed to work.
        case acceptedWithoutProbe
        case refused(String)
    }

    enum Timer: Hashable {
        /// Keeps the subscription for a while after the last waiter has left, so that the next waiter can reuse it.
        case linger
        case verification
        case retry
    }

    enum Action: Equatable {
        case subscribe
        case unsubscribe
        /// Sends `CLIENT TRACKING` and the probe.
        case enable(attempt: UInt64)
        case startTimer(Timer)
        case cancelTimer(Timer)
        case notify(NodeChange)
        case report(NodeEvent)
    }

    private(set) var state = State.off
    private var isWanted = false
    private var isConnected = false
    private var lastAttempt: UInt64 = 0
    /// A failure is reported once, until tracking works again.
    private var isFailureReported = false
    /// A subscriber that has worked usually reconnects at once, so its first back-off is no failure.
    private var toleratesBackOff = false

    mutating func handle(_ event: Event) -> [Action] {
        guard state != .closed else { return [] }
        switch event {
        case .wanted: return setWanted(true)
        case .unwanted: return setWanted(false)
        case .connected: return connected()
        case .disconnected: return disconnected()
        case .subscribed: return subscribed()
        case .subscriptionInterrupted: return subscriptionInterrupted()
        case .subscriberBackedOff(let reason): return subscriberBackedOff(reason)
        case .subscriberRefused(let reason): return reportFailure(reason)
        case .enableAnswered(let attempt, let result): return enableAnswered(attempt, result)
        case .probeInvalidated: return probeInvalidated()
        // In any other state tracking is not on, and the refusal says nothing new.
        case .trackingRevoked(let reason): return state == .active ? refuse(reason) : []
        case .timerFired(let timer): return timerFired(timer)
        case .close: return close()
        }
    }

    // MARK: Events

    private mutating func setWanted(_ isWanted: Bool) -> [Action] {
        guard isWanted != self.isWanted else { return [] }
        self.isWanted = isWanted
        guard isWanted else { return [.startTimer(.linger)] }
        guard state == .off else { return [.cancelTimer(.linger)] + advance() }
        return enter(.subscribing(afterRefusal: false)) + [.subscribe]
    }

    private mutating func connected() -> [Action] {
        isConnected = true
        // The new connection may lead to a server that does not refuse.
        guard case .refused(let awaitsProbe) = state else { return advance() }
        return enter(.retryDue(awaitsProbe: awaitsProbe)) + advance()
    }

    private mutating func disconnected() -> [Action] {
        isConnected = false
        switch state {
        case .enabling, .verifying, .active: return enter(.subscribed)
        case .refused: return enter(.refused(awaitsProbe: false))
        case .retryDue: return enter(.retryDue(awaitsProbe: false))
        case .off, .subscribing, .subscribed, .closed: return []
        }
    }

    private mutating func subscribed() -> [Action] {
        guard case .subscribing(let afterRefusal) = state else { return [] }
        toleratesBackOff = true
        return enter(afterRefusal ? .retryDue(awaitsProbe: false) : .subscribed) + advance()
    }

    private mutating func subscriptionInterrupted() -> [Action] {
        switch state {
        case .subscribed, .enabling, .verifying, .active: enter(.subscribing(afterRefusal: false))
        case .refused, .retryDue: enter(.subscribing(afterRefusal: true))
        case .off, .subscribing, .closed: []
        }
    }

    private mutating func subscriberBackedOff(_ reason: String) -> [Action] {
        guard toleratesBackOff else { return reportFailure(reason) }
        toleratesBackOff = false
        return []
    }

    private mutating func enableAnswered(_ attempt: UInt64, _ result: EnableResult) -> [Action] {
        guard case .enabling(attempt, let sawProbe) = state else { return [] }
        switch result {
        case .accepted: return sawProbe ? activate() : enter(.verifying)
        case .acceptedWithoutProbe: return activate()
        case .refused(let reason): return refuse(reason)
        }
    }

    private mutating func probeInvalidated() -> [Action] {
        switch state {
        case .enabling(let attempt, _): enter(.enabling(attempt: attempt, sawProbe: true))
        case .verifying: activate()
        case .refused(let awaitsProbe), .retryDue(let awaitsProbe): awaitsProbe ? activate() : []
        case .off, .subscribing, .subscribed, .active, .closed: []
        }
    }

    private mutating func timerFired(_ timer: Timer) -> [Action] {
        switch (timer, state) {
        case (.linger, _) where isLingering:
            return [.unsubscribe] + enter(.off)
        case (.verification, .verifying):
            return refuse("It allows CLIENT TRACKING, but sends no notifications.", awaitsProbe: true)
        case (.retry, .refused(let awaitsProbe)):
            return enter(.retryDue(awaitsProbe: awaitsProbe)) + advance()
        default:
            preconditionFailure("The \(timer) timer of client tracking fired in the state \(state).")
        }
    }

    /// Sends no notification, because the node is closing, too.
    private mutating func close() -> [Action] {
        let timers = [state.timer, isLingering ? .linger : nil]
        state = .closed
        return timers.compactMap { $0.map(Action.cancelTimer) }
    }

    // MARK: Transitions

    private var isLingering: Bool { !isWanted && state != .off }

    /// Leaves a state that only waits for demand and for the command connection, if both are there.
    private mutating func advance() -> [Action] {
        guard isWanted, isConnected else { return [] }
        switch state {
        case .subscribed:
            lastAttempt += 1
            return enter(.enabling(attempt: lastAttempt, sawProbe: false)) + [.enable(attempt: lastAttempt)]
        case .retryDue:
            // After a failover the subscriber may still be connected to the former master.
            return enter(.subscribing(afterRefusal: false)) + [.unsubscribe, .subscribe]
        case .off, .subscribing, .enabling, .verifying, .active, .refused, .closed:
            return []
        }
    }

    private mutating func activate() -> [Action] {
        let recovery: [Action] = isFailureReported ? [.report(.watchRecovered)] : []
        isFailureReported = false
        return enter(.active) + recovery + [.notify(.began)]
    }

    private mutating func refuse(_ reason: String, awaitsProbe: Bool = false) -> [Action] {
        enter(.refused(awaitsProbe: awaitsProbe)) + reportFailure(reason)
    }

    private mutating func reportFailure(_ reason: String) -> [Action] {
        guard !isFailureReported else { return [] }
        isFailureReported = true
        return [.report(.watchFailed(reason))]
    }

    /// Changes the state and its timer, and sends a notification if that ends the tracking.
    private mutating func enter(_ next: State) -> [Action] {
        var actions: [Action] = []
        if state.timer != next.timer {
            if let timer = state.timer { actions.append(.cancelTimer(timer)) }
            if let timer = next.timer { actions.append(.startTimer(timer)) }
        }
        if state == .active { actions.append(.notify(.ended)) }
        state = next
        return actions
    }
}

extension TrackingStateMachine.State {
    /// The timer that runs for as long as this state lasts.
    fileprivate var timer: TrackingStateMachine.Timer? {
        switch self {
        case .verifying: .verification
        case .refused: .retry
        case .off, .subscribing, .subscribed, .enabling, .active, .retryDue, .closed: nil
        }
    }
}
