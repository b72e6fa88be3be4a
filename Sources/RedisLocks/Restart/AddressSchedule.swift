import Reactor

/// Decides at which checks of the replicas a client also asks where the address leads, which costs a connection.
struct AddressSchedule {
    /// A replica may have been promoted before this client came, and the address may move only later.
    private static let newConnectionTime: Duration = .seconds(120)
    /// An address usually moves soon after a promotion. A replica that is missing for longer has probably just ended,
    /// or was a backup.
    private static let urgentTime: Duration = .seconds(300)
    private static let longestSearch: Duration = .seconds(3_600)

    private let connected: Instant
    private var hasBacklog: Bool = false
    private var replicas: Int = 0
    private var expectedReplicas: Int = 0
    /// When the latest of the missing replicas has left.
    private var lastLoss: Instant?
    /// When the question of an overdue check has got no answer, unless one has come since.
    private var doubt: Instant?
    private var checksSinceQuestion: Int = 0

    init(_ handshake: ReplicationReading, at now: Instant) {
        connected = now
        count(handshake.healthyReplicas, hasBacklog: handshake.hasBacklog, at: now)
    }

    /// Whether the server has replicas, or has had some lately.
    var mayFailOver: Bool { hasBacklog || lastLoss != nil || doubt != nil }

    /// Returns whether to ask at this check. A server that does not respond counts as having no replicas.
    mutating func note(_ reading: ReplicationReading?, at now: Instant) -> Bool {
        count(reading?.healthyReplicas ?? 0, hasBacklog: reading?.hasBacklog ?? hasBacklog, at: now)
        if let since = doubt, now - since >= Self.longestSearch { doubt = nil }
        checksSinceQuestion += 1
        guard let interval = checksPerQuestion(at: now), checksSinceQuestion >= interval else { return false }
        checksSinceQuestion = 0
        return true
    }

    mutating func noteDoubt(at now: Instant) { doubt = now }
    mutating func noteAnswer() { doubt = nil }

    private mutating func count(_ healthy: Int, hasBacklog: Bool, at now: Instant) {
        let hasMissedReplica: Bool = hasBacklog && !self.hasBacklog && healthy == 0
        if healthy < replicas || hasMissedReplica { lastLoss = now }
        replicas = healthy
        self.hasBacklog = hasBacklog
        let isComplete: Bool = healthy >= max(expectedReplicas, 1)
        let hasGivenUp: Bool = lastLoss.map { now - $0 >= searchTime } ?? false
        if isComplete || hasGivenUp { (expectedReplicas, lastLoss) = (healthy, nil) }
    }

    /// A short `repl-backlog-ttl` must not end the search for a real replica before the address has had time to move.
    private var searchTime: Duration {
        guard !hasBacklog else { return Self.longestSearch }
        return expectedReplicas > 0 ? Self.urgentTime : .zero
    }

    private func checksPerQuestion(at now: Instant) -> Int? {
        if let doubt, now - doubt < Self.urgentTime { return 1 }
        if let lastLoss, hasBacklog, now - lastLoss < Self.urgentTime { return 1 }
        if lastLoss != nil || doubt != nil { return 10 }
        return hasBacklog && now - connected <= Self.newConnectionTime ? 5 : nil
    }
}
