import Reactor

/// Decides one attempt to extend a lease: a majority must say yes before the *old* deadline.
struct ExtendRound: Equatable {
    enum State: Equatable {
        case voting
        case decided
    }

    enum Action: Equatable {
        case wait
        case extended(deadline: Instant)
        /// Too many nodes said that the name is not ours: the lease is lost.
        case taken
        /// Too many clocks have jumped, so the deadline can no longer be trusted.
        case clockStepped
        /// No majority confirmed in time. The lease stays valid until its deadline, and the renewal may be retried.
        case failed
    }

    private enum Vote: Equatable {
        case pending, yes, no
        /// The node has extended the lease, but its clock has jumped.
        case unsteady
        case silent(NodeOutcome)
    }

    private(set) var state = State.voting
    let sent: Instant
    private let quorum: Quorum
    private let times: LockTimes
    private let oldDeadline: Instant
    /// The latest deadline that ``RedisLocks/Configuration/maximumHold`` allows.
    private let latestDeadline: Instant?
    private var votes: [Vote]

    init(_ quorum: Quorum, times: LockTimes, start: Instant, oldDeadline: Instant, latestDeadline: Instant?) {
        self.quorum = quorum
        self.times = times
        self.oldDeadline = oldDeadline
        self.latestDeadline = latestDeadline
        sent = start
        votes = Array(repeating: .pending, count: quorum.size)
    }

    /// The nodes that have said that the name is not ours there.
    var missing: [Int] { quorum.nodes.filter { votes[$0] == .no } }

    /// The outcome at each node; `nil` for a node that has not answered.
    var outcomes: [NodeOutcome?] {
        votes.map { vote in
            switch vote {
            case .pending: nil
            case .yes, .unsteady: .won
            case .no: .heldByOther(remaining: nil)
            case .silent(let outcome): outcome
            }
        }
    }

    /// - Parameter isSteady: whether the node's clock has kept pace with ours since the previous extension.
    mutating func answered(by node: Int, with response: NodeResponse, isSteady: Bool = true, at now: Instant) -> Action
    {
        guard votes[node] == .pending else { return .wait }
        switch response {
        case .reply(.extended): votes[node] = isSteady ? .yes : .unsteady
        case .reply(.notOurs): votes[node] = .no
        case .reply: votes[node] = .silent(.refused("sent an unexpected reply"))
        case .failure(let failure): votes[node] = .silent(failure.outcome)
        }
        guard state == .voting, let verdict = decide(at: now) else { return .wait }
        state = .decided
        return verdict
    }

    private func count(of vote: Vote) -> Int { votes.count { $0 == vote } }

    private func decide(at now: Instant) -> Action? {
        if quorum.isReached(by: count(of: .yes)) {
            // After the old deadline somebody else may have held the name.
            guard now <= oldDeadline else { return .failed }
            let renewed = times.deadline(from: sent)
            let deadline = min(renewed, latestDeadline ?? renewed)
            return deadline > now ? .extended(deadline: deadline) : .failed
        }
        if quorum.isPrevented(by: count(of: .no)) { return .taken }
        if quorum.isPrevented(by: count(of: .unsteady)) { return .clockStepped }
        return quorum.isReached(by: count(of: .yes) + count(of: .pending)) ? nil : .failed
    }
}
