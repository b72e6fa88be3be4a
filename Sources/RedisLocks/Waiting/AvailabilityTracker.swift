import Reactor

/// Tracks what each node has reported since a waiter's attempt, and advises the waiter when to try again.
struct AvailabilityTracker {
    enum Advice: Equatable {
        /// A majority may be free.
        case tryNow
        /// The nodes will announce a release. If none is announced by this instant, try again anyway.
        case waitUntil(Instant)
        /// A release may go unannounced, or the expiry of the names is unknown.
        case backOff
    }

    private enum View: Equatable {
        case unanswered
        /// The names may be free. Either the node granted them and we released them, or it has announced a change.
        case open
        case held(until: Instant?)
        /// The node is silent or does not vote, and its recovery will not be announced.
        case away
    }

    private let quorum: Quorum
    private var views: [View]
    /// The nodes that still announce changes of the names.
    private var watching: NodeSet
    /// Whether some nodes voted for us. In a refused attempt, this suggests that competing waiters split the vote.
    private(set) var wasSplit = false

    /// - Parameter watching: the nodes that will announce changes after they have answered.
    init(_ quorum: Quorum, watching: NodeSet) {
        self.quorum = quorum
        self.watching = watching
        views = Array(repeating: .unanswered, count: quorum.size)
    }

    mutating func answered(by node: Int, _ outcome: NodeOutcome, at now: Instant) {
        switch outcome {
        case .won:
            views[node] = .open
            wasSplit = true
        // A change that was announced before this answer arrived is newer than the answer, so it counts.
        case .heldByOther where views[node] == .open: break
        case .heldByOther(let remaining): views[node] = .held(until: remaining.map { now + $0 })
        default: views[node] = .away
        }
    }

    /// Discards the earlier answers, because the same attempt asks the nodes again.
    mutating func askedAgain() {
        views = Array(repeating: .unanswered, count: quorum.size)
    }

    mutating func changed(at node: Int) {
        if views[node] != .away { views[node] = .open }
    }

    /// Records that the node has lost our registration for notifications.
    mutating func stoppedWatching(at node: Int) {
        watching.remove(node)
    }

    var advice: Advice {
        let open = views.count { $0 == .open }
        if quorum.isReached(by: open) { return .tryNow }
        let held = quorum.nodes.filter { if case .held = views[$0] { true } else { false } }
        let told = held.count(where: watching.contains)
        // If nodes that announce nothing could complete a majority, the names may become free unannounced.
        let maySurprise = quorum.isReached(by: open + held.count - told)
        guard quorum.isReached(by: open + told), !maySurprise, let expiry else { return .backOff }
        return .waitUntil(expiry)
    }

    /// Whether the node was silent or did not vote, so that its recovery is a reason to try again.
    func isAway(_ node: Int) -> Bool { views[node] == .away }

    /// When the names will have expired on a majority; `nil` if too few nodes have reported an expiry.
    var expiry: Instant? {
        let ends = views.compactMap { if case .held(let end) = $0 { end } else { nil } }.sorted()
        let needed = quorum.majority - views.count { $0 == .open }
        return ends.indices.contains(needed - 1) ? ends[needed - 1] : nil
    }
}
