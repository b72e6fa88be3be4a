import Reactor

/// Decides one attempt to acquire, under one owner value: counts votes, and ends as early as the result is certain.
///
/// A node votes for us when it has given us the names *and* accepted our token, which it only does if that is greater
/// than all that it accepted before. Two majorities share a node, so tokens are unique and increasing whatever clocks
/// and messages do.
package struct AcquireRound {
    package enum State: Equatable {
        case voting
        /// The nodes will be asked again, because a lone node's answer was lost, or because the attempt was reopened.
        case awaitingResend
        /// A majority has granted the names. The remaining nodes may still answer.
        case granted
        /// The attempt was refused or abandoned. Any grant that still arrives is released.
        case failed
    }

    package enum Action: Equatable {
        case wait
        /// Call ``restart(at:)`` and ask all nodes once more, as the same owner.
        case askAgain
        /// Like `askAgain`, but after a back-off that ends no later than `limit`.
        case askLater(failures: Int, limit: Instant)
        /// Like `askAgain`, but not before this instant, at which a lone node is ready.
        case askWhenReady(Instant)
        case granted(top: Int64, deadline: Instant)
        /// Call ``abandon(absences:isClosing:)``.
        case refused(Refusal)
        /// The answer came after the grant, and concerns the lease.
        case tellLease
        case release(Release)
    }

    package enum Refusal: Equatable {
        /// Others hold the lock. `hint` is the shortest time after which a majority may be free, if known.
        case contended(hint: Duration?)
        case unreachable
        case misconfigured
        case fencingUnavailable
        /// The lease was granted, but with too little validity left.
        case late
        /// No node was asked, because the answers of a majority would come too late.
        case tooFar(roundTrip: Duration)

        /// Whether other clients were in the way, and nothing has failed.
        var isDueToOthers: Bool { if case .contended = self { true } else { self == .fencingUnavailable } }
    }

    /// A release to send to a node that may have our owner value.
    package struct Release: Equatable {
        package let node: Int
        /// Whether the acquire may still be waiting, unread, in the socket of a stalled server.
        package let mayGrantLater: Bool
    }

    private enum Vote: Equatable {
        case pending
        case won
        /// The node has granted the names, but has already accepted an equal or greater token.
        case passed
        case lost(NodeOutcome, NodeFailure.Effect?)
        /// The round did not wait for the node, because it did not answer its previous request either.
        case skipped(NodeOutcome)
    }

    /// How many times an attempt may ask again with a greater token.
    package static let maximumTokenRounds = 3
    /// An attempt must end even if a node's check does not.
    private static let maximumDeferrals: Int = 3

    package private(set) var state = State.voting
    /// The end of the caller's wait. A refusal after this instant is final, so even a hopeless attempt then waits for
    /// late answers. They may show that the holder is not the obstacle, or that the vote was split between several
    /// waiters and is worth another try.
    package var budgetEnd: Instant?
    /// Whether even a hopeless round waits for all answers, to learn whether anything was written.
    var awaitsAllAnswers: Bool = false
    /// How many times the nodes were asked before the present request.
    package private(set) var number = 0
    /// How many of the repetitions were needed because others had been given an equal or greater token.
    package private(set) var tokenRounds = 0
    /// The greatest token that others were given instead of ours.
    private(set) var passedToken: Int64 = 0
    let firstSent: Instant
    private(set) var sent: Instant

    private let quorum: Quorum
    private let times: LockTimes
    private var votes: [Vote]
    /// The greatest token that was won.
    private var top: Int64 = 0
    private var resends = 0
    private var deferrals: Int = 0
    /// The nodes that may have our owner value, from this request or an earlier one.
    private var mayHold: NodeSet
    private var mayHoldEarlier: NodeSet = []

    package init(_ quorum: Quorum, times: LockTimes, start: Instant, budgetEnd: Instant? = nil) {
        self.quorum = quorum
        self.times = times
        self.budgetEnd = budgetEnd
        firstSent = start
        sent = start
        votes = Array(repeating: .pending, count: quorum.size)
        mayHold = NodeSet(quorum.nodes)
    }

    // MARK: Events

    /// Handles a node's answer to the current request. Do not pass answers to earlier requests.
    ///
    /// - Parameters:
    ///   - node: the node's index.
    ///   - response: the node's answer, or a failure if its clock is not trusted.
    ///   - absences: why each node did not answer the last time it was asked; `nil` where it did.
    ///   - now: the present instant.
    package mutating func answered(
        by node: Int, with response: NodeResponse, absences: [NodeOutcome?] = [], at now: Instant
    ) -> Action {
        switch state {
        case .granted: return .tellLease
        case .failed: return releaseLateGrant(by: node, response)
        case .awaitingResend: return .wait
        case .voting: break
        }
        guard votes[node] == .pending else { return .wait }
        if let failure = response.failure, let action = resend(after: failure, at: now) { return action }
        if case .reply(.deferred(let delay)) = response, deferrals < Self.maximumDeferrals {
            deferrals += 1
            count(response, of: node)
            state = .awaitingResend
            return .askWhenReady(now + .milliseconds(delay))
        }
        count(response, of: node)
        let action = decide(at: now)
        return action == .wait ? decide(without: absences) : action
    }

    /// Prepares to ask all nodes again. If they grant the lease, its validity counts from this new request.
    package mutating func restart(at now: Instant) {
        precondition(state == .voting || state == .awaitingResend, "An attempt that is \(state) is sent again.")
        state = .voting
        sent = now
        top = 0
        number += 1
        mayHoldEarlier = mayHold
        mayHold = NodeSet(quorum.nodes)
        votes = Array(repeating: .pending, count: quorum.size)
    }

    /// Takes a refusal back before anything was released, so that ``restart(at:)`` can follow.
    mutating func reopen() {
        precondition(state == .failed, "An attempt that is \(state) is reopened.")
        state = .awaitingResend
        tokenRounds = 0
        // Outstanding answers will be ignored, so these nodes need a release if the attempt is abandoned.
        for node in quorum.nodes where effect(at: node) == .ambiguous { votes[node] = .lost(.timedOut, .ambiguous) }
    }

    /// Ends an attempt that was refused, or whose waiter has left. Returns where to release now.
    ///
    /// An unresponsive node gets a release only once its outcome shows that the acquire may have reached it. Otherwise
    /// it would be flooded with one release for every attempt when it recovers. A release is deferred in this way only
    /// if the other nodes can form a majority and the client is not closing.
    package mutating func abandon(absences: [NodeOutcome?] = [], isClosing: Bool = false) -> [Release] {
        precondition(state != .granted, "An attempt that is \(state) is abandoned.")
        state = .failed
        let away = NodeSet(absences.indices.filter { absences[$0] != nil })
        let mayDefer = !isClosing && !quorum.isPrevented(by: away.count)
        return quorum.nodes.filter(mayHold.contains).compactMap { node in
            switch votes[node] {
            case .won, .passed: Release(node: node, mayGrantLater: false)
            case .lost: Release(node: node, mayGrantLater: true)
            case .pending, .skipped: mayDefer && away.contains(node) ? nil : Release(node: node, mayGrantLater: false)
            }
        }
    }

    // MARK: What is known

    /// Whether any node may have our owner value.
    var mayHaveWritten: Bool { !mayHold.isEmpty }

    /// The outcome at each node; `nil` for a node that has not answered.
    package var outcomes: [NodeOutcome?] {
        votes.map { vote in
            switch vote {
            case .pending: nil
            case .won, .passed: .won
            case .lost(let outcome, _), .skipped(let outcome): outcome
            }
        }
    }

    /// Whether a node that did not vote for us may have executed a request; `nil` if it has given a definite answer.
    package func effect(at node: Int) -> NodeFailure.Effect? {
        switch votes[node] {
        case .won, .passed: nil
        case .pending, .skipped: .ambiguous
        case .lost(_, let effect): mayHold.contains(node) ? .ambiguous : effect
        }
    }

    // MARK: Deciding

    /// A lone node whose answer got lost is asked again: at least once, and until the budget ends or the ttl has passed.
    private mutating func resend(after failure: NodeFailure, at now: Instant) -> Action? {
        let isUncertain = failure.effect == .ambiguous || (resends > 0 && failure.effect == .notApplied)
        let limit = min(budgetEnd ?? now, firstSent + times.ttl)
        guard quorum.size == 1, isUncertain, failure.mayRepeat, resends == 0 || now < limit else { return nil }
        resends += 1
        votes[0] = .lost(failure.outcome, failure.effect)
        state = .awaitingResend
        return resends == 1 ? .askAgain : .askLater(failures: resends, limit: limit)
    }

    private mutating func count(_ response: NodeResponse, of node: Int) {
        switch response {
        case .reply(.granted(let token)):
            votes[node] = .won
            top = max(top, token)
        case .reply(.passed(let token)):
            votes[node] = .passed
            passedToken = max(passedToken, token)
        case .reply(.held), .reply(.heldByTickets), .reply(.queued), .reply(.queueIsFull), .reply(.quarantined):
            lose(node, response.acquireOutcome, nil)
        case .reply(.deferred): lose(node, response.acquireOutcome, .notApplied)
        case .reply: lose(node, response.acquireOutcome, .ambiguous)
        case .failure(let failure): lose(node, failure.outcome, failure.effect)
        }
    }

    private mutating func lose(_ node: Int, _ outcome: NodeOutcome, _ effect: NodeFailure.Effect?) {
        votes[node] = .lost(outcome, effect)
        if effect != .ambiguous, !mayHoldEarlier.contains(node) { mayHold.remove(node) }
    }

    private func count(of vote: Vote) -> Int { votes.count { $0 == vote } }

    private mutating func decide(at now: Instant) -> Action {
        let won = count(of: .won)
        let passed = count(of: .passed)
        let pending = count(of: .pending)
        if quorum.isReached(by: won) { return grant(at: now) }
        if quorum.isReached(by: won + pending) { return .wait }
        if quorum.isReached(by: won + passed + pending) { return askForLaterTokens() }
        if awaitsAllAnswers, pending > 0 { return .wait }
        let refusal = reasonForTooFewVotes()
        if case .contended = refusal, let budgetEnd, now >= budgetEnd, pending > 0, won + passed == 0 { return .wait }
        return refuse(refusal)
    }

    /// Decides without the nodes that did not answer their previous request either, provided that a majority has
    /// answered. Otherwise the grants that we already have would block everybody until the timeout.
    private mutating func decide(without absences: [NodeOutcome?]) -> Action {
        let isAway = { (node: Int) in absences.indices.contains(node) && absences[node] != nil }
        guard quorum.nodes.allSatisfy({ votes[$0] != .pending || isAway($0) }) else { return .wait }
        let ours = count(of: .won) + count(of: .passed)
        let others = outcomes.count { $0?.isHeldByOther == true }
        if quorum.isReached(by: ours) { return askForLaterTokens() }
        guard others > 0, quorum.isReached(by: ours + others) else { return .wait }
        for node in quorum.nodes where votes[node] == .pending {
            votes[node] = absences[node].map(Vote.skipped) ?? .pending
        }
        return refuse(reasonForTooFewVotes())
    }

    private mutating func askForLaterTokens() -> Action {
        tokenRounds += 1
        return tokenRounds > Self.maximumTokenRounds ? refuse(.fencingUnavailable) : .askAgain
    }

    private mutating func grant(at now: Instant) -> Action {
        // From the request: a node may have set the key at any time since.
        let deadline = times.deadline(from: sent)
        guard deadline - now >= times.minimumValidity else { return refuse(.late) }
        state = .granted
        return .granted(top: top, deadline: deadline)
    }

    private mutating func refuse(_ refusal: Refusal) -> Action {
        state = .failed
        return .refused(refusal)
    }

    /// Releases a grant that arrives after the attempt has failed. The first release may have overtaken the acquire,
    /// which is sent again to a server that does not know the script. Releasing twice does no harm, and an unresponsive
    /// node has not been sent any release yet.
    private func releaseLateGrant(by node: Int, _ response: NodeResponse) -> Action {
        switch response {
        case .reply(.granted), .reply(.passed): .release(Release(node: node, mayGrantLater: false))
        case .failure(let failure) where failure.effect == .ambiguous || number > 0:
            .release(Release(node: node, mayGrantLater: true))
        default: .wait
        }
    }

    private func reasonForTooFewVotes() -> Refusal {
        let refusing = votes.count { if case .lost(_, .permanent) = $0 { true } else { false } }
        if quorum.isPrevented(by: refusing) { return .misconfigured }
        let losses = outcomes.compactMap { $0 == .won ? nil : $0 }
        if quorum.isPrevented(by: losses.count { !$0.isHeldByOther }) { return .unreachable }
        // The hint is the time until enough keys have expired for a majority, or `nil` if too few expiries are known.
        let waits = losses.compactMap { if case .heldByOther(let remaining) = $0 { remaining } else { nil } }.sorted()
        let needed = quorum.majority - (quorum.size - losses.count)
        return .contended(hint: waits.indices.contains(needed - 1) ? waits[needed - 1] : nil)
    }
}

extension NodeResponse {
    var failure: NodeFailure? {
        if case .failure(let failure) = self { failure } else { nil }
    }

    /// This response as the outcome of an ACQUIRE.
    package var acquireOutcome: NodeOutcome {
        switch self {
        case .reply(.granted), .reply(.passed): .won
        case .reply(.queued(let place)): .heldByOther(remaining: .milliseconds(place.nextExpiry))
        case .reply(.queueIsFull): .heldByOther(remaining: nil)
        case .reply(.held(let remaining, _, _)), .reply(.heldByTickets(let remaining)):
            .heldByOther(remaining: remaining.map { .milliseconds($0) })
        case .reply(.quarantined(let remaining)): .quarantined(remaining: .milliseconds(remaining))
        case .reply(.deferred): .timedOut
        case .reply: .refused("sent an unexpected reply")
        case .failure(let failure): failure.outcome
        }
    }
}

extension NodeOutcome {
    fileprivate var isHeldByOther: Bool { if case .heldByOther = self { true } else { false } }
}
