import Reactor

/// Decides one attempt to acquire: counts votes, and ends as early as it is certain.
///
/// Pure: it is told what happened and answers what to do. One node is a quorum of one.
///
/// A node votes for us when it has given us the names *and* accepted our token, which it only does if that is greater than all that it
/// accepted before. Two majorities share a node, so tokens are unique and increasing whatever clocks and messages do.
package struct AcquireMachine: ~Copyable {
    package enum Action: Equatable {
        case wait
        /// Ask all nodes once more, as the same owner, by the script, and for later tokens: see ``restart(at:)``.
        case askAgain
        case granted(top: Int64, deadline: Instant)
        case refused(Refusal)
    }

    package enum Refusal: Equatable {
        /// Others hold it. `hint`: the shortest time after which a majority may be free, if known.
        case contended(hint: Duration?)
        case unreachable
        case misconfigured
        case fencingUnavailable
        /// Granted, but with too little validity left.
        case late
        /// Not asked: the answers of a majority would come too late.
        case tooFar(roundTrip: Duration)
    }

    /// An answer that is no vote for us.
    private struct Loss {
        var outcome: NodeReport.Outcome
        var failure: NodeFailure.Effect?

        var isHeldByOther: Bool { if case .heldByOther = outcome { true } else { false } }
    }

    /// How many times an attempt asks for later tokens.
    package static let maximumRounds = 3

    private let times: LockTimes
    private let majority: Int
    /// From then on a refusal ends the wait, and even a hopeless attempt waits for late answers: they may show that the holder is not
    /// the obstacle, or that the vote was split between several waiters, and is worth another try.
    package var budgetEnd: Instant?
    private var start: Instant
    /// Each node is in one of these three sets, or has a loss.
    private var pending: NodeSet
    private var won = NodeSet()
    /// The names are ours there, but the token is not.
    private var passed = NodeSet()
    private var losses: PerNode<Loss>
    /// The greatest token that was won.
    private var top: Int64 = 0
    /// Our owner value may stand there: they need a RELEASE when the attempt fails.
    private var mayHold: NodeSet
    /// An earlier request of the attempt may have put it there.
    private var mayHoldEarlier = NodeSet()
    /// How many times several nodes were asked again because others had been given the token, or a later one.
    package private(set) var rounds = 0
    /// Nodes were asked by plain commands, which do not tell all.
    private var isVague = false
    private var isDecided = false
    /// Until then a refusal is followed by a look at the name, which tells for how long it is held.
    package var looksUntil: Instant?

    package init(nodes: Int, terms: LockTerms, start: Instant, budgetEnd: Instant? = nil) {
        times = terms.times
        self.budgetEnd = budgetEnd
        majority = nodes / 2 + 1
        self.start = start
        pending = NodeSet(all: nodes)
        mayHold = pending
        losses = PerNode(nodes)
    }

    private var nodes: Range<Int> { losses.indices }

    /// What came of each node; `nil` of one that has not answered.
    package var outcomes: [NodeReport.Outcome?] { nodes.map { outcome(of: $0) } }

    package func outcome(of node: Int) -> NodeReport.Outcome? { isOurs(node) ? .won : losses[node]?.outcome }

    private func isOurs(_ node: Int) -> Bool { won.contains(node) || passed.contains(node) }

    /// Whether the node's answer was no vote for us.
    func hasLost(_ node: Int) -> Bool { !isOurs(node) && !pending.contains(node) }

    /// The nodes that get a RELEASE after a refusal. One that answered a plain no to the only request it ever got needs none.
    package var nodesToRelease: [Int] { nodes.filter(mayHold.contains) }

    /// Whether a node that has not answered may have carried the request out; `nil` if it has answered.
    package func effect(at node: Int) -> NodeFailure.Effect? {
        if isOurs(node) { return nil }
        return mayHold.contains(node) ? .ambiguous : losses[node]?.failure
    }

    /// All nodes are asked once more, with the same owner value: validity counts from this request, should they answer it.
    ///
    /// Answers to the request before count no more, and must not be told.
    package mutating func restart(at now: Instant) {
        start = now
        isVague = false
        mayHoldEarlier = mayHold
        pending = NodeSet(all: nodes.count)
        mayHold = pending
        (won, passed, top) = (NodeSet(), NodeSet(), 0)
        losses = PerNode(nodes.count)
    }

    package mutating func acquireAnswered(
        by node: Int, with response: NodeResponse, at now: Instant
    ) -> Action {
        guard !isDecided, pending.contains(node) else { return .wait }
        pending.remove(node)
        switch response {
        case .reply(.granted(let token)):
            won.insert(node)
            top = max(top, token)
        case .reply(.passed): passed.insert(node)
        case .reply(.held), .reply(.quarantined):
            lose(node, response.acquireOutcome, failure: nil)
        case .reply: lose(node, response.acquireOutcome, failure: .ambiguous)
        case .failure(let failure): lose(node, failure.outcome, failure: failure.effect)
        }
        return decide(at: now)
    }

    /// Does not wait for nodes that did not answer the last time either. If others hold some nodes, and a majority is possible without
    /// the silent ones, the attempt ends: the nodes that we have must not block everybody meanwhile.
    ///
    /// - Parameter absences: why a node did not answer the last time it was asked; `nil` when it did.
    package mutating func doWithout(_ absences: [NodeReport.Outcome?]) -> Action {
        guard !isDecided else { return .wait }
        for node in nodes where pending.contains(node) && absences[node] == nil { return .wait }
        let (ours, others) = (won.count + passed.count, losses.count { $0?.isHeldByOther == true })
        if ours >= majority { return askForLater() }
        guard others > 0, ours + others >= majority else { return .wait }
        for node in nodes where pending.contains(node) {
            if let absence = absences[node] { lose(node, absence, failure: .ambiguous) }
        }
        pending = NodeSet()
        return refuse(reasonForTooFewVotes())
    }

    private mutating func lose(_ node: Int, _ outcome: NodeReport.Outcome, failure: NodeFailure.Effect?) {
        losses[node] = Loss(outcome: outcome, failure: failure)
        if failure != .ambiguous, !mayHoldEarlier.contains(node) { mayHold.remove(node) }
    }

    private mutating func decide(at now: Instant) -> Action {
        let (won, passed, pending) = (won.count, passed.count, pending.count)
        if won >= majority { return grant(at: now) }
        if Mutant.isOn(.tokenOfMinority), won > 0, won + passed >= majority { return grant(at: now) }
        guard won + passed + pending >= majority else {
            let reason = reasonForTooFewVotes()
            if case .contended = reason {
                // Whoever has to wait needs to know for how long.
                if isVague, looksUntil.map({ now >= $0 }) ?? true { return .askAgain }
                if let budgetEnd, now >= budgetEnd, pending > 0, won + passed == 0 { return .wait }
            }
            return refuse(reason)
        }
        return won + pending < majority ? askForLater() : .wait
    }

    private mutating func askForLater() -> Action {
        // The script may find that it is not too late, or that there were no tokens yet.
        if isVague { return .askAgain }
        rounds += 1
        return rounds > Self.maximumRounds ? refuse(.fencingUnavailable) : .askAgain
    }

    private mutating func grant(at now: Instant) -> Action {
        let deadline = times.deadline(from: Mutant.isOn(.validityFromLastReply) ? now : start)
        let leastLeft = Mutant.isOn(.minimumValidityIgnored) ? .nanoseconds(1) : times.minimumValidity
        guard deadline - now >= leastLeft else { return refuse(.late) }
        isDecided = true
        return .granted(top: top, deadline: deadline)
    }

    private mutating func refuse(_ refusal: Refusal) -> Action {
        isDecided = true
        return .refused(refusal)
    }

    private func reasonForTooFewVotes() -> Refusal {
        let tolerable = nodes.count - majority
        if losses.count(where: { $0?.failure == .permanent }) > tolerable { return .misconfigured }
        let silent = losses.count { $0?.isHeldByOther == false }
        if silent > tolerable { return .unreachable }
        return .contended(hint: shortestUsefulWait(tolerable: tolerable))
    }

    /// After how long enough held nodes may be free for a majority; `nil` when one of them never tells.
    private func shortestUsefulWait(tolerable: Int) -> Duration? {
        var waits: [Duration] = []
        for node in nodes {
            guard case .heldByOther(let remaining) = losses[node]?.outcome else { continue }
            waits.append(remaining ?? .seconds(1 << 40))
        }
        waits.sort()
        let mustFree = losses.count { $0 != nil } - tolerable
        guard mustFree >= 1, mustFree <= waits.count, waits[mustFree - 1] < .seconds(1 << 40) else { return nil }
        return waits[mustFree - 1]
    }

    /// What each node did, for a log or a metric.
    package func reports(labels: [String]) -> [NodeReport] {
        zip(labels, outcomes).map { NodeReport(node: $0, outcome: $1 ?? .notNeeded) }
    }
}

extension NodeResponse {
    /// What an answer to ACQUIRE tells of the node.
    package var acquireOutcome: NodeReport.Outcome {
        switch self {
        case .reply(.granted), .reply(.passed): .won
        case .reply(.held(let remaining)): .heldByOther(remaining: remaining.map { .milliseconds($0) })
        case .reply(.quarantined(let remaining)): .quarantined(remaining: .milliseconds(remaining))
        case .reply: .refused("answered something else than was asked")
        case .failure(let failure): failure.outcome
        }
    }
}
