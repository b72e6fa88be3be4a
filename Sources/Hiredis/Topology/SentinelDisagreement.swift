import Reactor

/// Remembers the reports of Sentinels that name different masters, so that errors can show them.
struct SentinelDisagreement {
    /// Empty while the Sentinels agree.
    private(set) var reports: [SentinelReport] = []
    private var lastSeen: Instant?

    /// - Parameters:
    ///   - master: the client's master after this poll.
    ///   - former: its master before this poll. Behind a balancer, Sentinels disagree only from one poll to the next.
    mutating func record(_ poll: SentinelPoll, master: SentinelReport?, former: SentinelReport?, at now: Instant) {
        let current: [SentinelReport] = poll.reports
        guard let latest = current.max(by: { $0.epoch < $1.epoch }) else { return forgetIfOld(at: now) }
        let hasSeveral: Bool = poll.sentinelCount(naming: latest) > 1
        var seen: [SentinelReport] = current
        if let known = hasSeveral ? master : former, known.epoch >= latest.epoch,
            !current.contains(where: known.namesSameMaster)
        {
            seen.append(known)
        }
        guard seen.nameOneMaster else {
            reports = seen
            lastSeen = now
            return
        }
        if hasSeveral, poll.isComplete { reports = [] }
        forgetIfOld(at: now)
    }

    private mutating func forgetIfOld(at now: Instant) {
        if let lastSeen, now - lastSeen >= SentinelArbiter.streakTime { reports = [] }
    }

    /// `nil` while the Sentinels agree.
    func sentence(about service: String) -> String? {
        guard !reports.isEmpty else { return nil }
        let claims: [String] = reports.map { "\($0.sentinel) names \($0.endpoint.location) (epoch \($0.epoch))" }
        return
            "The Sentinels disagreed about the master of \(service) when they were last asked: \(claims.joined(separator: ", ")). If that lasts, "
            + "correct or stop each Sentinel that names a wrong master."
    }
}
