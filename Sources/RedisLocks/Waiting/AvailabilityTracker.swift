import Reactor

/// What a waiter knows of each node since it asked: whether the next attempt may succeed, and who will tell when.
struct AvailabilityTracker {
    enum Advice: Equatable {
        /// A majority may be free.
        case tryNow
        /// The nodes tell when it may be; if they have not by then, it is worth a try.
        case waitUntil(Instant)
        /// Nobody tells, or nobody knows when the names expire.
        case backOff
    }

    private enum View: Equatable {
        case unanswered
        /// It granted us the names, which we have released since, or something has happened since it said "held".
        case open
        case held(until: Instant?)
        /// Silent, or not voting: nobody announces its return.
        case away
    }

    private let quorum: Quorum
    private var views: [View]
    /// The nodes that still announce changes of the names.
    private var watching: NodeSet
    /// Whether we had some nodes: in a refused attempt, competing waiters then had the rest, and nobody a majority.
    private(set) var wasSplit = false

    /// `watching`: the nodes that will tell of changes after they have answered.
    init(_ quorum: Quorum, watching: NodeSet) {
        self.quorum = quorum
        self.watching = watching
        views = Array(repeating: .unanswered, count: quorum.size)
    }

    mutating func answered(by node: Int, _ outcome: NodeReport.Outcome, at now: Instant) {
        switch outcome {
        case .won: (views[node], wasSplit) = (.open, true)
        // A change that was announced before this answer arrived is newer than the answer, so it counts.
        case .heldByOther where views[node] == .open: break
        case .heldByOther(let remaining): views[node] = .held(until: remaining.map { now + $0 })
        default: views[node] = .away
        }
    }

    /// The nodes are asked again in the same attempt: what they said before counts no more.
    mutating func askedAgain() {
        views = Array(repeating: .unanswered, count: quorum.size)
    }

    mutating func changed(at node: Int) {
        if views[node] != .away { views[node] = .open }
    }

    /// The node has lost what was registered.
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

    /// Whether the node had nothing to say, so that it is worth a try when it is back.
    func isAway(_ node: Int) -> Bool { views[node] == .away }

    /// When a majority is free by itself; `nil` when too few nodes know.
    var expiry: Instant? {
        let ends = views.compactMap { if case .held(let end) = $0 { end } else { nil } }.sorted()
        let needed = quorum.majority - views.count { $0 == .open }
        return ends.indices.contains(needed - 1) ? ends[needed - 1] : nil
    }
}
