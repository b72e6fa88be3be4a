import Reactor

/// What the nodes have told a ticket since its last attempt began, and when that makes it ask again.
struct TicketTracker {
    /// The delay for each position in the queue before a ticket reacts to an expiry. It prevents a thundering herd.
    private static let stagger: Duration = .milliseconds(2)

    let sent: Instant
    /// The nodes that will announce a change of the name.
    private(set) var tracked: NodeSet
    /// The nodes that have announced a change.
    var changed: NodeSet { NodeSet(firstChanges.keys) }

    private let quorum: Quorum
    private var answers: [Int: (vote: NodeResponse, at: Instant)] = [:]
    /// When each node first announced a change. Kept per node, because a ticket's own admission also changes the name.
    private var firstChanges: [Int: Instant] = [:]
    private var isWoken: Bool = false

    init(_ quorum: Quorum, sent: Instant, tracked: NodeSet = []) {
        self.quorum = quorum
        self.sent = sent
        self.tracked = tracked
    }

    mutating func note(_ news: TicketStateMachine.News, at now: Instant) {
        switch news {
        case .vote(let vote, let node): answers[node] = (vote, now)
        case .woken: isWoken = true
        case .changed(let node):
            if firstChanges[node] == nil { firstChanges[node] = now }
        case .stoppedWatching(let node): tracked.remove(node)
        }
    }

    private var places: [(node: Int, place: QueuePlace, at: Instant)] {
        answers.compactMap { node, answer in
            if case .reply(.queued(let place)) = answer.vote { (node, place, answer.at) } else { nil }
        }
    }

    /// Whether a plain lock has the name. Its release wakes no ticket.
    var isShutOut: Bool { places.contains { $0.place.isShutOut } }

    /// Whether a script has left expired tickets for its next run.
    var hasUnfinishedWork: Bool { places.contains { $0.place.nextExpiry == 0 } }

    /// The ticket's worst position among the nodes, because a majority must admit it.
    var position: Int? { places.map(\.place.position).max() }

    /// Whether the nodes that give this reply leave no majority.
    func isKeptOut(by reply: NodeReply) -> Bool {
        let refusing = answers.values.count { $0.vote == .reply(reply) }
        return refusing > 0 && quorum.isPrevented(by: refusing + answers.values.count { $0.vote.failure != nil })
    }

    /// When a queued ticket must ask again; `nil` if it can wait for a notification.
    ///
    /// - Parameters:
    ///   - poll: when to ask if a majority will send no notification.
    ///   - repairTime: how long to leave the nodes alone after a change, if the holder lacks one of them.
    ///   - watching: the nodes that can announce changes.
    ///   - now: the present instant.
    func nextAttempt(poll: Instant, repairTime: Duration, watching: NodeSet, at now: Instant) -> Instant? {
        if isWoken || hasUnfinishedWork { return now }
        var reasons: [Instant] = []
        var silent = answers.count
        for (node, place, answered) in places {
            let mustTrack = place.isShutOut && !tracked.contains(node)
            if mustTrack, watching.contains(node) { return now }
            if place.isShutOut, let change = firstChanges[node] {
                reasons.append(change + (mayRepair ? repairTime : .zero))
            }
            reasons.append(answered + .milliseconds(place.nextExpiry) + Self.stagger * (place.position - 1))
            if place.isAnnounced, !mustTrack { silent -= 1 }
        }
        if quorum.isReached(by: silent) { reasons.append(poll) }
        return reasons.min()
    }

    /// A change may be a plain holder's renewal, after which it repairs the nodes that it lacks. A ticket that asked at once
    /// would take those each time, and leave the holder with a bare majority.
    private var mayRepair: Bool { answers.values.count { $0.vote.failure == nil } > places.count }
}
