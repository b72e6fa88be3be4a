import Reactor

/// One task that wants names, from its request until its answer: when it asks the nodes, and when it gives up.
struct WaiterStateMachine {
    enum State: Equatable {
        /// The waiter is behind other tasks of this process. In all later states, it is first in line.
        case queued
        /// Other processes have their turn.
        case yielding
        /// The client's first connections are being made.
        case connecting
        /// The waiter pings nodes that were too slow. An attempt's grants would be useless, and would keep others out.
        case measuring
        case attempting
        /// The name has a queue on the server, so a ``TicketStateMachine`` waits instead. This machine gets no events
        /// meanwhile.
        case ticketed
        /// The waiter reads the name, so that the node announces its next change.
        case registering(until: Instant)
        /// The waiter waits for a change notification, or until the names expire.
        case parked(until: Instant)
        /// The waiter cannot rely on a notification, so it tries again after a back-off.
        case backingOff
        /// A majority may be free, so the waiter tries again after a short delay.
        case retrying
        /// The wait has ended, or the nodes refuse permanently.
        case givingUp
    }

    /// A waiter has one timer, which every action but `none` replaces.
    enum Action: Equatable {
        case none
        case wait(until: Instant)
        /// Wait, and count on notifications meanwhile.
        case park(until: Instant)
        /// Wait, because recent notifications were spurious. `isChronic` means that this is worth logging.
        case throttle(until: Instant, isChronic: Bool)
        case connect
        case ping([Int])
        /// With `claimAge`, the time since its first attempt, the waiter takes turns with those of other processes.
        case attempt(Query, isTracked: Bool, claimAge: Duration? = nil)
        /// Read the name by `deadline`, and park.
        case register(Query, deadline: Instant, parkUntil: Instant)
        case giveUp
    }

    /// Identifies an attempt or a registration. Its answers may arrive after the next has begun, or when another waiter
    /// is first.
    struct Query: Equatable {
        let waiter: LockRequest.ID
        var number = 0
    }

    /// The inputs to a decision that come from outside the waiter.
    struct Conditions {
        var now: Instant
        var isConnected = true
        /// Set when too few nodes answer in time.
        var distance: NodeGroup.Distance?
        /// How long the slowest node may take.
        var timeout: Duration
        /// The nodes that announce changes of the names.
        var watching: NodeSet = []
        /// Whether other processes held the names recently, and how strongly to defer to them, from 0 to 1.
        var isContended = false
        var courtesy = 0.0
        var hasSuccessor = false
        /// Whether the nodes are failing the waiter that is first in line.
        var isBehindOutage: Bool = false
        var usesClaims: Bool = false
    }

    /// How long a server may be slow at first before the waiter concludes that it is too far away.
    private static let slowStart: Duration = .seconds(5)

    private(set) var request: LockRequest
    private(set) var state = State.queued
    private(set) var attempts = 0
    private(set) var diagnosis: WaitDiagnosis
    private let quorum: Quorum
    private var query: Query
    /// What the answers to `query` and later notifications have shown; `nil` while no decision depends on that.
    private var availability: AvailabilityTracker?
    private var retries = RetryPolicy()
    /// The number of the attempt that follows a declined ticket. That attempt must not take a ticket again.
    private var attemptWithoutTicket: Int?
    private(set) var claims: WaiterClaimTracker = WaiterClaimTracker()

    init(_ request: LockRequest, _ quorum: Quorum) {
        self.request = request
        self.quorum = quorum
        diagnosis = WaitDiagnosis(quorum)
        query = Query(waiter: request.id)
    }

    // MARK: First in line

    /// - Parameter pausesUntil: the instant until which other processes have their turn.
    mutating func becameFirst(pausesUntil: Instant?, _ conditions: Conditions) -> Action {
        guard state == .queued else { impossible("becomes first in line") }
        guard let pausesUntil, pausesUntil > conditions.now else { return ask(conditions) }
        state = .yielding
        return .wait(until: min(pausesUntil, request.budgetEnd))
    }

    mutating func timerFired(_ conditions: Conditions) -> Action {
        switch state {
        case .queued where conditions.isBehindOutage:
            request.serversFailed(at: conditions.now)
            return conditions.now < request.budgetEnd ? .wait(until: request.budgetEnd) : giveUp()
        case .queued: return giveUp()
        case .yielding, .registering, .parked, .backingOff, .retrying: return ask(conditions)
        case .connecting, .measuring, .attempting, .ticketed, .givingUp: impossible("has a timer")
        }
    }

    mutating func connected(_ conditions: Conditions) -> Action {
        state == .connecting ? ask(conditions) : .none
    }

    mutating func measured(_ conditions: Conditions, using generator: inout some RandomNumberGenerator) -> Action {
        guard state == .measuring else { return .none }
        guard let distance = conditions.distance else { return ask(conditions) }
        let now = conditions.now
        request.serversFailed(at: now)
        let isHopeless = now >= request.budgetEnd || distance.isLasting && now >= request.started + Self.slowStart
        return isHopeless ? giveUp() : backOff(hint: nil, at: now, using: &generator)
    }

    private mutating func ask(_ conditions: Conditions) -> Action {
        availability = nil
        guard conditions.isConnected else {
            state = .connecting
            return .connect
        }
        if let distance = conditions.distance {
            state = .measuring
            diagnosis.outOfReach(distance)
            return .ping(distance.nodes)
        }
        state = .attempting
        attempts += 1
        // Tracking costs two commands, so it is only for attempts that will probably be refused. A waiter's last
        // attempt needs notifications only if another waiter is next in line.
        let wantsNews =
            (attempts > 1 || conditions.isContended) && (conditions.now < request.budgetEnd || conditions.hasSuccessor)
        if wantsNews, !conditions.watching.isEmpty {
            availability = AvailabilityTracker(quorum, watching: conditions.watching)
        }
        // Without notifications, the waiter would come too late for a name that its claim reserves.
        let mayClaim = conditions.usesClaims && availability != nil && conditions.now < request.budgetEnd
        let age = claims.beginAttempt(claiming: mayClaim, at: conditions.now)
        return .attempt(nextQuery(), isTracked: availability != nil, claimAge: age)
    }

    private mutating func nextQuery() -> Query {
        query = Query(waiter: request.id, number: query.number + 1)
        return query
    }

    private mutating func giveUp() -> Action {
        state = .givingUp
        return .giveUp
    }

    // MARK: A server's queue

    /// Handles a refusal because tickets hold the name. Returns whether the waiter takes a ticket, too. If not, the
    /// refusal is an ordinary one.
    mutating func takeTicket(at now: Instant) -> Bool {
        guard state == .attempting else { impossible("meets a queue") }
        guard now < request.budgetEnd, attempts != attemptWithoutTicket else { return false }
        state = .ticketed
        availability = nil
        return true
    }

    /// Makes a new attempt after the queue has declined the ticket, because the waiter has missed all notifications.
    mutating func ticketDeclined(_ conditions: Conditions) -> Action {
        guard state == .ticketed else { impossible("is declined") }
        attemptWithoutTicket = attempts + 1
        return ask(conditions)
    }

    // MARK: Refusals

    /// Handles a failed attempt. `outcomes` are the answers that decided it, and `latency` is how long they took.
    mutating func refused(
        _ refusal: AcquireRound.Refusal, outcomes: [NodeOutcome?], latency: Duration, _ conditions: Conditions,
        using generator: inout some RandomNumberGenerator
    ) -> Action {
        guard state == .attempting else { impossible("is refused") }
        diagnosis.refused(refusal, outcomes: outcomes)
        let now = conditions.now
        guard case .contended(let hint) = diagnosis.refusal else {
            availability = nil
            request.serversFailed(at: now)
            if diagnosis.refusal == .misconfigured || now >= request.budgetEnd { return giveUp() }
            return backOff(hint: nil, at: now, using: &generator)
        }
        guard now < request.budgetEnd else {
            // The name may be free, but claimed by another waiter. Make one last attempt, which ignores claims.
            if claims.isClaiming { return ask(conditions) }
            // A waiter that got no vote may give up, because those that got some will try again.
            guard outcomes.contains(.won),
                let delay = retries.lateTry(latency: latency, timeout: conditions.timeout, using: &generator)
            else { return giveUp() }
            state = .retrying
            availability = nil
            return .wait(until: now + delay)
        }
        let wasTracked = availability != nil
        var known = availability ?? AvailabilityTracker(quorum, watching: [])
        for case (let node, let outcome?) in outcomes.enumerated() where !wasTracked {
            known.answered(by: node, outcome, at: now)
        }
        availability = known
        retries.refused(remaining: hint, wasSplit: known.wasSplit, latency: latency, at: now)
        if !wasTracked, quorum.isReached(by: conditions.watching.count) { return register(conditions) }
        let advice = known.advice == .tryNow && retries.isFutile ? .backOff : known.advice
        return follow(advice, hint: hint, conditions, using: &generator)
    }

    /// Whether the lock is one name on one node, which is either held or free, never partly held.
    private var isOneKey: Bool { quorum.size == 1 && request.terms.names.count == 1 }

    private mutating func register(_ conditions: Conditions) -> Action {
        guard isOneKey, !conditions.usesClaims else { return ask(conditions) }
        let deadline = conditions.now + conditions.timeout
        state = .registering(until: deadline)
        availability = AvailabilityTracker(quorum, watching: [0])
        retries.resetBackOff()
        return .register(nextQuery(), deadline: deadline, parkUntil: wakeUp(after: deadline))
    }

    private mutating func follow(
        _ advice: AvailabilityTracker.Advice, hint: Duration?, _ conditions: Conditions,
        using generator: inout some RandomNumberGenerator
    ) -> Action {
        switch advice {
        case .tryNow: return retry(conditions, using: &generator)
        case .backOff: return backOff(hint: hint, at: conditions.now, using: &generator)
        case .waitUntil(let expiry):
            state = .parked(until: expiry)
            retries.resetBackOff()
            return .park(until: wakeUp(after: expiry))
        }
    }

    /// Wakes one millisecond past the expiry, because the key exists until then.
    private func wakeUp(after expiry: Instant) -> Instant { min(expiry + BackOff.nodes.shortest, request.budgetEnd) }

    private mutating func backOff(
        hint: Duration?, at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Action {
        state = .backingOff
        return .wait(until: min(now + retries.backOff(hint: hint, using: &generator), request.budgetEnd))
    }

    private mutating func retry(_ conditions: Conditions, using generator: inout some RandomNumberGenerator) -> Action {
        state = .retrying
        let now = conditions.now
        if let end = claims.endOfQuiet(quorum), end > now {
            return .wait(until: min(end, request.budgetEnd))
        }
        if let earliest = retries.throttle.earliest(at: now, isOneHolder: isOneKey) {
            // Add jitter, because many waiters were notified at the same time.
            let delay = (earliest - now) * Double.random(in: 0.75...1, using: &generator)
            // Log only if the notifications are certainly spurious. With several keys, some may really have changed,
            // and quick changes of holder look the same at first.
            let isChronic = isOneKey && retries.throttle.age(at: now).map { $0 > .seconds(1) } ?? false
            return .throttle(until: min(now + delay, request.budgetEnd), isChronic: isChronic)
        }
        guard let delay = retries.delay(quorum, courtesy: conditions.courtesy, using: &generator) else {
            return ask(conditions)
        }
        return .wait(until: min(now + delay, request.budgetEnd))
    }

    // MARK: News

    enum News {
        /// A node's vote in an attempt, which may already be decided.
        case vote(NodeResponse, node: Int, Query)
        case askedAgain
        /// The answer to a registration.
        case registration(NodeResponse, Query)
        case changed(node: Int)
        case stoppedWatching(node: Int)
    }

    /// Records news from a node. Returns whether the caller must call ``reconsider(_:using:)``.
    mutating func note(_ news: News, at now: Instant) -> Bool {
        switch news {
        case .vote(let vote, let node, let asked):
            if asked == query || asked.waiter == request.id { diagnosis.answered(by: node, with: vote) }
            guard asked == query else { return false }
            claims.answered(with: vote, at: now)
            availability?.answered(by: node, vote.acquireOutcome, at: now)
        case .registration(let response, let asked):
            guard asked == query else { return false }
            if response == .reply(.free) {
                availability?.changed(at: 0)
            } else {
                availability?.answered(by: 0, response.acquireOutcome, at: now)
            }
        case .askedAgain: availability?.askedAgain()
        case .changed(let node): availability?.changed(at: node)
        case .stoppedWatching(let node): availability?.stoppedWatching(at: node)
        }
        return availability != nil && state != .attempting
    }

    /// Checks whether news change what a waiter does between two attempts.
    mutating func reconsider(_ conditions: Conditions, using generator: inout some RandomNumberGenerator) -> Action {
        guard let availability else { return .none }
        let advice = availability.advice
        switch (state, advice) {
        case (.attempting, _), (.retrying, .tryNow), (.backingOff, .backOff): return .none
        case (.parked(let expiry), .waitUntil(let advised)) where expiry == advised: return .none
        case (.registering, _), (.parked, _), (.backingOff, _), (.retrying, _):
            return follow(advice, hint: availability.expiry.map { $0 - conditions.now }, conditions, using: &generator)
        case (.queued, _), (.yielding, _), (.connecting, _), (.measuring, _), (.ticketed, _), (.givingUp, _):
            impossible("follows the nodes' news")
        }
    }

    /// Whether to make another attempt to register the names, now that this node has begun to announce changes.
    func wantsToRegister(at node: Int) -> Bool {
        guard let availability, state != .attempting else { return false }
        return state == .backingOff || availability.isAway(node)
    }

    // MARK: Taking over from a waiter that leaves

    /// Nodes that were unreachable for the predecessor are unreachable for this waiter, too.
    mutating func inheritOutage(from predecessor: WaiterStateMachine) {
        if predecessor.diagnosis.refusal == .unreachable { diagnosis = predecessor.diagnosis }
    }

    /// Continues the predecessor's attempt, and returns whether that is allowed. Otherwise every waiter that is
    /// cancelled while a server is slow would send that server two more requests.
    mutating func takeOverAttempt(firstSent: Instant, from predecessor: WaiterStateMachine) -> Bool {
        guard state == .queued else { impossible("takes an attempt over") }
        // Our token must be greater than all that were granted before we asked.
        guard request.terms == predecessor.request.terms, request.started <= firstSent else { return false }
        inherit(.attempting, from: predecessor)
        attempts = predecessor.attempts
        return true
    }

    /// Waits on the predecessor's registration for notifications, which saves a request. Returns `nil` if there is
    /// none.
    mutating func takeOverRegistration(from predecessor: WaiterStateMachine) -> Action? {
        guard state == .queued else { impossible("takes a registration over") }
        guard request.terms.names == predecessor.request.terms.names else { return nil }
        let expiry: Instant
        switch (predecessor.state, predecessor.availability?.advice) {
        case (.registering(let end), _), (.parked(let end), _):
            expiry = end
            inherit(predecessor.state, from: predecessor)
        case (.givingUp, .waitUntil(let end)):
            expiry = end
            inherit(.parked(until: end), from: predecessor)
        default: return nil
        }
        attempts = 1
        return .park(until: wakeUp(after: expiry))
    }

    private mutating func inherit(_ state: State, from predecessor: WaiterStateMachine) {
        self.state = state
        diagnosis = predecessor.diagnosis
        query = predecessor.query
        availability = predecessor.availability
        claims = predecessor.claims
    }

    private func impossible(_ event: String) -> Never {
        preconditionFailure("A waiter that is \(state) \(event).")
    }
}
