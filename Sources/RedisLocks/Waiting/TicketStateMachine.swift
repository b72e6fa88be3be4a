import Reactor

/// One task with a ticket, from its request until its answer: when it asks the nodes, and when it gives up.
///
/// Every attempt is the same request, which joins the queue, keeps the ticket alive, and collects an admission.
struct TicketStateMachine {
    enum State: Equatable {
        /// The client's first connections are being made.
        case connecting
        case attempting
        /// Others are ahead of the ticket. See ``TicketTracker/nextAttempt(poll:repairTime:watching:at:)``.
        case queued(poll: Instant, repairTime: Duration)
        /// The last attempt failed for a reason other than contention. A wake-up does not shorten this wait.
        case backingOff(until: Instant)
        /// The wait has ended, but the name may be free, which is worth a few more attempts.
        case retrying
        /// The task gives up, or goes back to waiting for a plain lock.
        case leaving
    }

    enum Action: Equatable {
        case none
        case ask(at: Instant)
        case giveUp
        case queueIsFull
        /// A plain lock goes back to waiting without a ticket.
        case decline
    }

    enum News {
        /// An answer to the last attempt, in time or late.
        case vote(NodeResponse, node: Int)
        /// The ticket was admitted, or may have missed the notification of its admission.
        case woken
        case changed(node: Int)
        case stoppedWatching(node: Int)
    }

    private(set) var state: State = .connecting
    /// The request, whose terms contain the ticket of the last attempt.
    private(set) var request: LockRequest
    private(set) var tracker: TicketTracker
    private(set) var diagnosis: WaitDiagnosis
    /// The nodes that may have the ticket.
    private(set) var possiblyQueued: NodeSet = []
    /// The ticket's position in the queue at the last refusal.
    private(set) var position: Int?
    /// When the ticket first asked. This is set if a pause may have cost it its place before it learnt its number.
    private(set) var arrival: Instant?

    private let quorum: Quorum
    private var ticket: LockTicket
    private var retries: RetryPolicy = RetryPolicy()

    init(_ request: LockRequest, _ quorum: Quorum) {
        self.request = request
        self.quorum = quorum
        ticket = request.terms.kind.ticket ?? LockTicket(role: .plain)
        tracker = TicketTracker(quorum, sent: request.started)
        diagnosis = WaitDiagnosis(quorum)
        arrival = request.isProlonged ? request.started : nil
    }

    var attempt: Int64 { ticket.attempt }

    /// Begins an attempt. `number` is called if the ticket has no number yet. `watching` are the nodes that can
    /// announce changes.
    mutating func begin(number: () -> Int64, watching: NodeSet, at now: Instant) {
        guard state != .attempting, state != .leaving else { impossible("begins an attempt") }
        state = .attempting
        if ticket.number == 0 { ticket.number = number() }
        ticket.attempt += 1
        ticket.mayWait = now < request.budgetEnd
        request.terms = request.terms.with(kind: .ticket(ticket))
        if ticket.mayWait { possiblyQueued = NodeSet(quorum.nodes) }
        tracker = TicketTracker(quorum, sent: now, tracked: tracker.isShutOut ? watching : [])
    }

    mutating func note(_ news: News, watching: NodeSet, at now: Instant) -> Action {
        tracker.note(news, at: now)
        if case .vote(let vote, let node) = news { count(vote, of: node) }
        return plan(watching: watching, at: now)
    }

    private mutating func count(_ vote: NodeResponse, of node: Int) {
        diagnosis.answered(by: node, with: vote)
        switch vote {
        case .reply(.queued) where !ticket.mayWait, .reply(.held), .reply(.queueIsFull): possiblyQueued.remove(node)
        // If it is dropped, as while it reconnects, it returns to its place.
        case .reply(.queued(let place)) where quorum.size == 1: ticket.number = place.number
        // That reply has no number, so the next attempt derives one from when the ticket arrived.
        case .reply(.quarantined) where ticket.number == 0: arrival = arrival ?? tracker.sent
        // The script may have queued the ticket, and failed only when it came to issue the token.
        case .failure(let failure) where failure.effect == .permanent: possiblyQueued.insert(node)
        default: break
        }
    }

    /// Handles a failed attempt. `outcomes` are the answers that decided it.
    mutating func refused(
        _ refusal: AcquireRound.Refusal, outcomes: [NodeOutcome?], watching: NodeSet, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> Action {
        guard state == .attempting else { impossible("is refused") }
        diagnosis.refused(refusal, outcomes: outcomes)
        let newPosition = ticket.mayWait ? tracker.position : nil
        if newPosition != position { retries.resetBackOff() }
        position = newPosition
        if diagnosis.refusal == .misconfigured { return leave(ticket.role == .plain ? .decline : .giveUp) }
        if tracker.isKeptOut(by: .queueIsFull) { return leave(.queueIsFull) }
        if ticket.role == .plain, tracker.isKeptOut(by: .held(remaining: nil)) { return leave(.decline) }
        guard now < request.budgetEnd else { return afterBudget(outcomes, at: now, using: &generator) }
        let poll = now + retries.backOff(hint: nil, using: &generator)
        let repairTime = BackOff.nodes.delay(failures: 1, using: &generator)
        if case .contended = diagnosis.refusal {
            state = .queued(poll: poll, repairTime: repairTime)
        } else {
            state = .backingOff(until: poll)
        }
        return plan(watching: watching, at: now)
    }

    private func plan(watching: NodeSet, at now: Instant) -> Action {
        // An attempt also keeps the ticket alive.
        let latest = min(tracker.sent + request.terms.times.renewalInterval, request.budgetEnd)
        switch state {
        case .connecting, .attempting, .retrying, .leaving: return .none
        case .backingOff(let end): return .ask(at: min(end, latest))
        case .queued(let poll, let repairTime):
            let next = tracker.nextAttempt(poll: poll, repairTime: repairTime, watching: watching, at: now)
            return .ask(at: min(next ?? latest, latest))
        }
    }

    /// Retries after the wait has ended if the name may be free, as it may be behind expired tickets or after a split
    /// vote.
    private mutating func afterBudget(
        _ outcomes: [NodeOutcome?], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Action {
        guard diagnosis.refusal?.isDueToOthers == true else { return leave(.giveUp) }
        let times = request.terms.times
        state = .retrying
        if tracker.hasUnfinishedWork, now < request.budgetEnd + times.ttl { return .ask(at: now) }
        guard outcomes.contains(.won),
            let delay = retries.lateTry(latency: now - tracker.sent, timeout: times.nodeTimeout, using: &generator)
        else { return leave(.giveUp) }
        return .ask(at: now + delay)
    }

    private mutating func leave(_ action: Action) -> Action {
        state = .leaving
        return action
    }

    private func impossible(_ event: String) -> Never {
        preconditionFailure("A ticket that is \(state) \(event).")
    }
}
