import Reactor

/// One task with a ticket, from its request until its answer: when it asks the nodes, and when it gives up.
///
/// Every attempt is the same request, which joins the queue, keeps the ticket alive, and collects an admission.
struct TicketStateMachine {
    enum Action: Equatable {
        /// An attempt is under way.
        case none
        case ask(at: Instant)
        case giveUp
        case queueIsFull
        /// A plain lock goes back to waiting without a ticket.
        case decline
    }

    /// Those further back look later when something expires, so that many expiries cause no herd.
    private static let stagger: Duration = .milliseconds(2)

    /// With the ticket of the last attempt.
    private(set) var request: LockRequest
    private(set) var diagnosis: WaitDiagnosis
    /// The nodes that may have the ticket.
    private(set) var mayStand: NodeSet = []
    /// The nodes that have announced a change of the name since the last attempt began.
    private(set) var changed: NodeSet = []
    /// The nodes that were asked to announce that.
    private(set) var tracked: NodeSet = []

    private let quorum: Quorum
    private var ticket: LockTicket
    private var sent: Instant
    private var answers: [Int: (vote: NodeResponse, at: Instant)] = [:]
    private var isWoken = false
    /// When to ask if no node will tell; `nil` until the attempt is refused.
    private var poll: Instant?
    /// When the first change was announced, and how long to leave the nodes alone after it if the holder lacks one.
    private var firstChange: Instant
    private var repairTime = Duration.zero
    private var retries = RetryPolicy()
    private var lastPosition: Int?

    init(_ request: LockRequest, _ quorum: Quorum) {
        self.request = request
        self.quorum = quorum
        ticket = request.terms.kind.ticket ?? LockTicket(role: .plain)
        diagnosis = WaitDiagnosis(quorum)
        (sent, firstChange) = (request.started, request.started)
    }

    var attempt: Int64 { ticket.attempt }
    var isShutOut: Bool { places.contains { $0.place.isShutOut } }

    /// Of several nodes the worst, for a majority must admit it.
    var position: Int? { ticket.mayWait ? places.map(\.place.position).max() : nil }

    private var places: [(node: Int, place: QueuePlace, at: Instant)] {
        answers.compactMap { node, answer in
            if case .reply(.queued(let place)) = answer.vote { (node, place, answer.at) } else { nil }
        }
    }

    // MARK: Events

    /// An attempt begins. `number` is asked while the ticket has none; `watching` are the nodes that can announce changes.
    mutating func begin(number: () -> Int64, watching: NodeSet, at now: Instant) {
        if ticket.number == 0 { ticket.number = number() }
        ticket.attempt += 1
        ticket.mayWait = now < request.budgetEnd
        request.terms = request.terms.with(kind: .ticket(ticket))
        if ticket.mayWait { mayStand = NodeSet(quorum.nodes) }
        tracked = isShutOut ? watching : []
        (sent, answers, changed, isWoken, poll) = (now, [:], [], false, nil)
    }

    /// A node has answered the last attempt, in time or late.
    mutating func answered(by node: Int, with vote: NodeResponse, at now: Instant) {
        answers[node] = (vote, now)
        diagnosis.answered(by: node, with: vote)
        switch vote {
        case .reply(.queued) where !ticket.mayWait, .reply(.held), .reply(.queueIsFull): mayStand.remove(node)
        // If it is dropped, as while it reconnects, it returns to its place.
        case .reply(.queued(let place)) where quorum.size == 1: ticket.number = place.number
        // The script may have failed only when it came to the token.
        case .failure(let failure) where failure.effect == .permanent: mayStand.insert(node)
        default: break
        }
    }

    /// It was admitted, or may have missed that.
    mutating func wake() { isWoken = true }

    mutating func nameChanged(at node: Int, now: Instant) {
        if changed.isEmpty { firstChange = now }
        changed.insert(node)
    }

    mutating func stoppedWatching(at node: Int) { tracked.remove(node) }

    /// Its attempt has failed. `outcomes` are those of the nodes that decided it.
    mutating func refused(
        _ refusal: AcquireRound.Refusal, outcomes: [NodeReport.Outcome?], watching: NodeSet, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> Action {
        diagnosis.refused(refusal, outcomes: outcomes)
        if diagnosis.refusal == .misconfigured { return ticket.role == .plain ? .decline : .giveUp }
        if isKeptOut(by: .queueIsFull) { return .queueIsFull }
        if ticket.role == .plain, isKeptOut(by: .held(remaining: nil)) { return .decline }
        guard now < request.budgetEnd else { return afterBudget(outcomes, at: now, using: &generator) }
        if position != lastPosition { retries.resetBackOff() }
        lastPosition = position
        poll = now + retries.backOff(hint: nil, using: &generator)
        repairTime = BackOff.delay(failures: 1, hint: nil, using: &generator)
        return plan(watching: watching, at: now)
    }

    /// What follows from all that is known since the last refusal.
    func plan(watching: NodeSet, at now: Instant) -> Action {
        guard let poll else { return .none }
        var next = min(sent + request.terms.times.renewalInterval, request.budgetEnd)
        // A wake-up does not shorten the back-off of one whose attempts fail.
        guard case .contended = diagnosis.refusal else { return .ask(at: min(next, poll)) }
        var silent = answers.count
        for (node, place, answered) in places {
            let mustTrack = place.isShutOut && !tracked.contains(node)
            if mustTrack && watching.contains(node) || place.nextExpiry == 0 { return .ask(at: now) }
            if place.isShutOut, changed.contains(node) { next = min(next, afterChange) }
            next = min(next, answered + .milliseconds(place.nextExpiry) + Self.stagger * (place.position - 1))
            if place.isAnnounced, !mustTrack { silent -= 1 }
        }
        return .ask(at: isWoken ? now : quorum.isReached(by: silent) ? min(next, poll) : next)
    }

    /// The change may be a plain holder's renewal, after which it repairs the nodes that it lacks. A ticket that asked at once
    /// would take those each time, and leave it with a bare majority.
    private var afterChange: Instant {
        answers.values.count { $0.vote.failure == nil } > places.count ? firstChange + repairTime : firstChange
    }

    /// Whether nodes that say this leave no majority.
    private func isKeptOut(by reply: NodeReply) -> Bool {
        let refusing = answers.values.count { $0.vote == .reply(reply) }
        return refusing > 0 && quorum.isPrevented(by: refusing + answers.values.count { $0.vote.failure != nil })
    }

    /// A name that may be free is worth a few more requests: after a split vote, and behind expired tickets.
    private mutating func afterBudget(
        _ outcomes: [NodeReport.Outcome?], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Action {
        guard diagnosis.refusal?.isDueToOthers == true else { return .giveUp }
        let times = request.terms.times
        if places.contains(where: { $0.place.nextExpiry == 0 }), now < request.budgetEnd + times.ttl {
            return .ask(at: now)
        }
        guard outcomes.contains(.won),
            let delay = retries.lateTry(latency: now - sent, timeout: times.nodeTimeout, using: &generator)
        else { return .giveUp }
        return .ask(at: now + delay)
    }
}
