import Reactor

/// Performs what one ``AcquireRound`` decides, until the last node has answered.
final class AttemptDriver {
    enum Event {
        /// A node's vote. Late votes are reported, too, unless the attempt has succeeded.
        case vote(NodeResponse, node: Int)
        case askedAgain
        case granted(tokens: ClosedRange<Int64>, deadline: Instant)
        case refused(AcquireRound.Refusal)
    }

    private(set) var round: AcquireRound
    /// What the nodes were asked last.
    private(set) var request: AcquireRequest
    /// How long each node took to answer `request`. Empty unless ``LockRuntime/measuresLatency`` is set.
    private(set) var latencies: [Int: Duration] = [:]
    /// Whether a node has said that tickets have the name.
    private(set) var hasMetQueue = false
    /// Gets the answers that come after the grant.
    var onLateAnswer: (NodeResponse, Int) -> Void = { _, _ in }
    /// Returns when to ask again as the same owner, or `nil` to let a refusal end the attempt.
    var nextRound: ((AcquireRound.Refusal) -> Instant?)?

    private var terms: LockTerms
    private let context: EngineContext
    private let tell: (Event) -> Void
    private var timer: TimerID?

    /// Sends the first requests. `tell` is not called before this returns.
    init(
        _ waiter: LockRequest, owner: OwnerID? = nil, block: Int64, isTracked: Bool, claim: WaiterClaim? = nil,
        _ context: EngineContext, tell: @escaping (Event) -> Void
    ) {
        self.context = context
        self.tell = tell
        terms = waiter.terms
        round = AcquireRound(context.nodes.quorum, times: terms.times, start: context.now, budgetEnd: waiter.budgetEnd)
        round.awaitsAllAnswers = waiter.waitsForServers
        request = AcquireRequest(terms, owner: owner ?? context.makeOwner())
        request.block = block
        request.isTracked = isTracked
        request.claim = claim
        request.handle = waiter.handle
        send(took: .zero)
    }

    /// Changes the end of the wait, for example when another waiter takes over the attempt.
    func continues(until budgetEnd: Instant) { round.budgetEnd = budgetEnd }

    /// The release follows the acquire on the same connection, so the attempt leaves no key behind.
    func abandon(isClosing: Bool = false) {
        context.reset(&timer)
        round.abandon(absences: context.nodes.health.absences, isClosing: isClosing).forEach(release)
    }

    private func send(took: Duration) {
        let nodes = context.nodes
        request.top = context.tokens.propose(
            request.block, for: terms, in: round, took: took, clocks: nodes.clocks)
        for node in nodes.quorum.nodes {
            let deadline = round.sent + nodes.timeout(at: node, terms.times)
            nodes.send(.acquire(request), to: node, deadline: deadline) { [number = round.number] response in
                if number == self.round.number { self.answered(by: node, with: response) }
            }
        }
    }

    private func sendAgain() {
        let before = round.sent
        round.restart(at: context.now)
        latencies = [:]
        tell(.askedAgain)
        send(took: round.sent - before)
    }

    private func reopen(at instant: Instant) {
        round.reopen()
        context.reset(&timer, to: instant) { [self] in
            round.restart(at: context.now)
            // The back-off says nothing about how far ahead a token must be.
            send(took: .zero)
        }
    }

    private func answered(by node: Int, with response: NodeResponse) {
        let now = context.now
        let vote = context.nodes.vote(in: response, of: node, times: terms.times)
        if context.runtime.measuresLatency { latencies[node] = now - round.sent }
        if case .reply = vote, !vote.isDeferral { context.startDelay.noteVote() }
        if case .reply(.heldByTickets) = vote { hasMetQueue = true }
        let action = round.answered(by: node, with: vote, absences: context.nodes.health.absences, at: now)
        if round.state != .granted, !vote.isDeferral { tell(.vote(vote, node: node)) }
        switch action {
        case .wait: break
        case .askWhenReady(let instant):
            if instant > now { context.startDelay.note(end: instant) }
            context.reset(&timer, to: instant, sendAgain)
        case .askAgain: sendAgain()
        case .askLater(let failures, let limit):
            let delay = BackOff.nodes.delay(failures: failures, using: &context.generator)
            context.reset(&timer, to: min(now + delay, limit), sendAgain)
        case .granted(let top, let deadline):
            context.tokens.granted(after: now - round.sent)
            // Tokens are positive.
            tell(.granted(tokens: max(top - request.block + 1, 1)...top, deadline: deadline))
        case .refused(let refusal):
            if let instant = nextRound?(refusal) { return reopen(at: instant) }
            // A ticket stays queued only if other clients were in the way. After any other failure, it leaves so that
            // it blocks nobody, but keeps its number.
            if refusal.isDueToOthers, var ticket = terms.kind.ticket, ticket.mayWait {
                ticket.yields = true
                terms = terms.with(kind: .ticket(ticket))
            }
            abandon()
            tell(.refused(refusal))
        case .tellLease: onLateAnswer(response, node)
        case .release(let late): release(late)
        }
    }

    private func release(_ release: AcquireRound.Release) {
        context.releases.release(terms, owner: request.owner, at: release.node, mayGrantLater: release.mayGrantLater)
    }
}
