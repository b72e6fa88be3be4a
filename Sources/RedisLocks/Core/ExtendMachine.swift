import Reactor

/// Decides one attempt to extend a lease: a majority must say yes before the *old* deadline.
package struct ExtendMachine {
    package enum Action: Equatable {
        case wait
        case extended(deadline: Instant)
        /// A majority can no longer say yes because nodes said that the name is not ours: the lease is lost.
        case taken
        /// A majority can no longer say yes because clocks have jumped: what the deadline was calculated with does not hold.
        case clockStepped
        /// A majority can no longer be heard in this attempt; the lease stands until its deadline, and may be tried again.
        case failed
    }

    private let terms: LockTerms
    private let start: Instant
    private let oldDeadline: Instant
    /// The latest deadline that ``RedisLocks/Configuration/maximumHold`` allows.
    private let latestDeadline: Instant?
    private let majority: Int
    private let nodes: Int
    /// A node that is in none of these four was silent.
    private var pending: NodeSet
    private var yes = NodeSet()
    private var no = NodeSet()
    /// Said yes, but their clocks jumped.
    private var unsteady = NodeSet()
    private var isDecided = false

    package init(
        nodes: Int, terms: LockTerms, start: Instant, oldDeadline: Instant,
        latestDeadline: Instant?
    ) {
        self.terms = terms
        self.start = start
        self.oldDeadline = oldDeadline
        self.latestDeadline = latestDeadline
        majority = nodes / 2 + 1
        self.nodes = nodes
        pending = NodeSet(all: nodes)
    }

    /// Whether a majority has said yes in time.
    package private(set) var hasSucceeded = false
    /// Nodes that have said that the name is not ours there: the lease may be planted there anew once it is extended.
    package var missing: [Int] { (0..<nodes).filter(no.contains) }

    /// - Parameter isSteady: whether the node's clock has run with ours since the extension before.
    package mutating func answered(
        by node: Int, with response: NodeResponse, isSteady: Bool = true, at now: Instant
    ) -> Action {
        guard pending.contains(node) else { return .wait }
        pending.remove(node)
        switch response {
        case .reply(.extended): if isSteady { yes.insert(node) } else { unsteady.insert(node) }
        case .reply(.notOurs): no.insert(node)
        default: break
        }
        return isDecided ? .wait : decide(at: now)
    }

    private mutating func decide(at now: Instant) -> Action {
        let tolerable = nodes - majority
        if yes.count >= majority {
            isDecided = true
            let renewed = terms.times.deadline(from: Mutant.isOn(.extensionFromLastReply) ? now : start)
            let deadline = min(renewed, latestDeadline ?? renewed)
            // Late answers do not count, although the nodes said yes: in between, the name may have been someone else's.
            let isInTime = now <= oldDeadline || Mutant.isOn(.lateExtendAccepted) || Mutant.isOn(.lostLeaseResurrected)
            hasSucceeded = isInTime && deadline > now
            return hasSucceeded ? .extended(deadline: deadline) : .failed
        }
        if no.count > tolerable {
            isDecided = true
            return Mutant.isOn(.denialIgnored) ? .failed : .taken
        }
        if unsteady.count > tolerable {
            isDecided = true
            return .clockStepped
        }
        if yes.count + pending.count < majority {
            isDecided = true
            return .failed
        }
        return .wait
    }
}
