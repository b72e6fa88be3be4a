import Reactor

/// Tracks which nodes lack a lease, and decides when to write it to them.
///
/// A bare majority does not survive the loss of a node. Some nodes did not grant the lease because they were late,
/// failed, or had the key of another client's failed attempt; others restart while it is held. A repair always follows
/// a renewal: only a majority that still says yes shows that nobody else has had the names since. A retry relies on that
/// same renewal, so it comes soon after it, and never once the next has begun.
struct LeaseRepair {
    /// The first repair is delayed, so that a lease that is released soon costs no extra requests.
    private static let delay: Duration = .milliseconds(100)
    private static let mostEarlyRenewals = 3
    private static let mostRetries: Int = 3

    /// When to renew early, for the nodes that have never had the lease.
    private(set) var nextRenewal: Instant?
    private var earlyRenewals = 0
    /// The nodes that were not part of the original majority, and have not granted the lease since.
    private var missing: NodeSet = []
    private var underWay: NodeSet = []
    /// When to repeat the repairs that have met another client's key since the last renewal.
    private(set) var nextRetry: Instant?
    private var contested: [Int] = []
    private var retries: Int = 0
    /// For each node that did not answer an acquire: whether it may have carried it out.
    private var unanswered: [Int: NodeFailure.Effect] = [:]

    /// Whether a node was sent the lease again although an earlier acquire may still reach it.
    private(set) var mayWriteTwice: Bool = false
    /// While the holder waits to detach the lease, the nodes that have neither confirmed it nor failed.
    private var awaited: NodeSet = []

    var isUnderWay: Bool { !underWay.isEmpty }
    var isComplete: Bool { awaited.isEmpty }
    private var isNeeded: Bool { !missing.isEmpty || !awaited.isEmpty }

    /// Renews at once, and then repeatedly, until all nodes are accounted for.
    mutating func expectAll(of quorum: Quorum, at now: Instant) {
        awaited = NodeSet(quorum.nodes)
        nextRenewal = now
    }

    /// Call this when the node has the lease, or cannot accept it now.
    mutating func stopExpecting(_ node: Int) { awaited.remove(node) }

    /// The nodes that no acquire has reached, so that there is nothing to release.
    var unreached: NodeSet { NodeSet(unanswered.compactMap { $0.value == .notApplied ? $0.key : nil }) }

    /// Whether an acquire may still be waiting, unread, in the node's socket.
    func mayGrantLater(_ node: Int) -> Bool { unanswered[node] == .ambiguous }

    /// Records that the node has not voted for the lease.
    mutating func missed(_ node: Int, _ outcome: NodeOutcome, effect: NodeFailure.Effect?) {
        if let effect { unanswered[node] = effect }
        if mayGrantLater(node), underWay.contains(node) { mayWriteTwice = true }
        switch outcome {
        // The node may well grant the same request a moment later.
        case .heldByOther, .timedOut, .unreachable: missing.insert(node)
        case .won, .refused, .quarantined, .clockSkewed, .unreplicated, .notNeeded: break
        }
    }

    mutating func plan(_ times: LockTimes, at now: Instant, using generator: inout some RandomNumberGenerator) {
        if !isComplete { earlyRenewals = min(earlyRenewals, Self.mostEarlyRenewals - 1) }
        guard nextRenewal == nil, isNeeded, earlyRenewals < Self.mostEarlyRenewals else { return }
        let base = min(Self.delay, times.renewalInterval / 4) * (1 << earlyRenewals)
        nextRenewal = now + base * Double.random(in: 0.5...1.5, using: &generator)
    }

    /// Returns whether an early renewal is due for the missing nodes, and if so, counts it as sent.
    mutating func takeRenewal(at now: Instant) -> Bool {
        guard let due = nextRenewal, now >= due else { return false }
        nextRenewal = nil
        guard isNeeded else { return false }
        earlyRenewals += 1
        return true
    }

    /// Cancels the early renewal and any planned retries, because every renewal finds the nodes that lack the lease.
    mutating func renewalBegan() {
        nextRenewal = nil
        nextRetry = nil
        contested = []
        retries = 0
    }

    /// Schedules a retry of a repair that another client's key has blocked.
    ///
    /// A renewal wakes the waiters, whose attempts take the free node for a moment. They would be in the way after
    /// every renewal, so the repair is repeated without a new one.
    mutating func planRetry(of node: Int, at now: Instant, using generator: inout some RandomNumberGenerator) {
        guard retries < Self.mostRetries else { return }
        contested.append(node)
        nextRetry = nextRetry ?? now + BackOff.nodes.delay(failures: retries + 1, using: &generator)
    }

    /// Returns the nodes whose repair is due again, and counts the retry as sent.
    mutating func takeRetries(at now: Instant) -> [Int] {
        guard let due = nextRetry, now >= due else { return [] }
        nextRetry = nil
        retries += 1
        defer { contested = [] }
        return contested
    }

    /// Returns whether to send the acquire, which is `false` while another is under way to that node.
    mutating func begin(at node: Int) -> Bool {
        guard !underWay.contains(node) else { return false }
        underWay.insert(node)
        if mayGrantLater(node) { mayWriteTwice = true }
        unanswered[node] = nil
        return true
    }

    /// Returns whether the node has the lease again after it had lost it.
    mutating func answered(by node: Int, with response: NodeResponse) -> Bool {
        underWay.remove(node)
        if response.failure?.effect == .ambiguous { unanswered[node] = .ambiguous }
        // Another client's key may be gone in a moment.
        if case .heldByOther = response.acquireOutcome { return false }
        stopExpecting(node)
        guard response.acquireOutcome == .won else { return false }
        defer { missing.remove(node) }
        return !missing.contains(node)
    }
}
