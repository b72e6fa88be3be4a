import Reactor

/// What a refused attempt has left behind: whether a next one may succeed, who will tell when, and when at the latest.
///
/// Pure. A node is *open* if it granted us the names, which we have released since, or if something has happened there
/// since it said that they are held. A node that is silent or does not vote is *away*: nobody announces its return.
///
/// An object, because the waiter keeps it while it rests, and the attempt adds late answers. The attempt itself, which is much
/// larger, is not needed then. It calls nobody while it changes, so its accesses are not checked for overlap.
final class Outlook {
    enum Advice: Sendable, Equatable {
        /// A majority may be free.
        case tryNow
        /// The nodes tell when it may be; if they have not by then, it is worth a look.
        case waitUntil(Instant)
        /// Nobody tells, or nobody knows when the names expire.
        case backOff
    }

    private enum View: Equatable {
        case open
        case held(until: Instant?)
        case away
    }

    /// `nil` of a node that has not answered yet.
    @exclusivity(unchecked) private var views: PerNode<View>
    /// The nodes that still announce changes of the names.
    @exclusivity(unchecked) private var watched: NodeSet
    private let majority: Int
    private var hasWon = false

    /// - Parameter watched: the nodes that will tell of changes after they have answered.
    init(nodes: Int, watched: NodeSet) {
        views = PerNode(nodes)
        self.watched = watched
        majority = nodes / 2 + 1
    }

    /// What the answers of an attempt that nobody tracked have left.
    convenience init(_ outcomes: [NodeReport.Outcome?], at now: Instant) {
        self.init(nodes: outcomes.count, watched: [])
        for (node, outcome) in outcomes.enumerated() {
            if let outcome { note(outcome, of: node, at: now) }
        }
    }

    func answered(by node: Int, with response: NodeResponse, at now: Instant) {
        note(response.acquireOutcome, of: node, at: now)
    }

    /// What a look at the names has found, which is all that is known of the node.
    func looked(at node: Int, _ response: NodeResponse, now: Instant) {
        if response == .reply(.free) { changed(at: node) } else { note(response.acquireOutcome, of: node, at: now) }
    }

    private func note(_ outcome: NodeReport.Outcome, of node: Int, at now: Instant) {
        switch outcome {
        case .won:
            views[node] = .open
            hasWon = true
        // A change that was announced before this answer arrived is newer than the answer, so it counts.
        case .heldByOther(let remaining):
            if views[node] != .open || Mutant.isOn(.answerHidesChange) {
                views[node] = .held(until: remaining.map { now + $0 })
            }
        default: views[node] = .away
        }
    }

    /// The node is asked again in the same attempt: what it said before counts no more.
    func asked(_ node: Int) {
        views[node] = nil
    }

    func changed(at node: Int) {
        if views[node] != .away { views[node] = .open }
    }

    /// The node has lost what was registered.
    func stoppedWatching(at node: Int) {
        watched.remove(node)
    }

    /// Whether the vote was split: we had some nodes, competing waiters had the rest, and nobody a majority.
    var wasSplit: Bool { hasWon }

    var advice: Advice {
        let open = views.count { $0 == .open }
        if open >= majority { return .tryNow }
        let told = held(isWatched: true)
        // If nodes that announce nothing could complete a majority, the names may become free unannounced.
        let maySurprise = open + held(isWatched: false) >= majority && !Mutant.isOn(.silentMajority)
        guard open + told >= majority, !maySurprise, let expiry else { return .backOff }
        return .waitUntil(expiry)
    }

    private func held(isWatched wanted: Bool) -> Int {
        views.indices.count { node in
            if case .held = views[node] { watched.contains(node) == wanted } else { false }
        }
    }

    /// Whether the node had nothing to say, so that it is worth a look when it is back.
    func isAway(_ node: Int) -> Bool { views[node] == .away }

    /// When a majority is free by itself; `nil` when too few nodes know.
    var expiry: Instant? {
        if views.count == 1, case .held(let end) = views[0] { return end }
        let missing = majority - views.count { $0 == .open }
        var ends: [Instant] = []
        for case .held(let end?) in views { ends.append(end) }
        guard missing >= 1, missing <= ends.count else { return nil }
        ends.sort()
        return ends[missing - 1]
    }
}
