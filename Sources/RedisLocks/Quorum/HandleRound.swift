/// Decides whether a majority of the nodes has a detached lease, while it is read or deleted.
struct HandleRound {
    enum Verdict: Equatable {
        case found
        /// Too many nodes lack the lease.
        case missing
        /// Too few nodes have responded.
        case unknown
    }

    private enum Vote: Equatable {
        case pending, found, missing, failed
    }

    /// The last failure of each node that has not voted.
    private(set) var failures: [NodeFailure?]
    private let quorum: Quorum
    /// During a deletion, the nodes on which the lease was read.
    private let seen: NodeSet
    private var votes: [Vote]
    /// The nodes that may have executed a request whose response was lost.
    private var ambiguous: NodeSet = []

    init(_ quorum: Quorum, seen: NodeSet = []) {
        self.quorum = quorum
        self.seen = seen
        votes = Array(repeating: .pending, count: quorum.size)
        failures = Array(repeating: nil, count: quorum.size)
    }

    var isDeletion: Bool { !seen.isEmpty }

    /// The round that deletes what this one has found.
    var deletion: HandleRound { HandleRound(quorum, seen: NodeSet(quorum.nodes.filter { votes[$0] == .found })) }

    /// Whether no majority will respond until somebody changes a setting.
    var isRefused: Bool { quorum.isPrevented(by: failures.count { $0?.effect == .permanent }) }

    /// `nil` until the result is certain.
    var verdict: Verdict? {
        if quorum.isReached(by: votes.count { $0 == .found }) { return .found }
        if quorum.isPrevented(by: votes.count { $0 == .missing }) { return .missing }
        return isRefused || !votes.contains(.pending) ? .unknown : nil
    }

    mutating func answered(by node: Int, hasLease: Bool) {
        // A repeated deletion finds nothing if the first one has arrived.
        let wasDeleted: Bool = seen.contains(node) && ambiguous.contains(node)
        votes[node] = hasLease || wasDeleted ? .found : .missing
        failures[node] = nil
    }

    /// Returns whether to ask the node again. After its first lost response, it is asked even if the wait is over.
    mutating func failed(at node: Int, with failure: NodeFailure, isWaitOver: Bool) -> Bool {
        let isFirstLoss: Bool = failure.effect == .ambiguous && !ambiguous.contains(node)
        if isFirstLoss { ambiguous.insert(node) }
        failures[node] = failure
        if failure.effect == .permanent || (isWaitOver && !isFirstLoss) { votes[node] = .failed }
        return votes[node] == .pending
    }
}
