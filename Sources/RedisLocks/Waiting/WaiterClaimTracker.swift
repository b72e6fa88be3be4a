import Reactor

/// Tracks a waiter's age, and the quiet period in which it makes no attempts so that older waiters can go first.
struct WaiterClaimTracker {
    /// Whether the last attempt respected claims.
    private(set) var isClaiming: Bool = false
    /// The end of the quiet period that each node has advised.
    private var advice: [Instant] = []
    private var firstAttempt: Instant?

    func age(at now: Instant) -> Duration { now - (firstAttempt ?? now) }

    /// Until a majority expects the waiter, a release is no reason for an attempt.
    func endOfQuiet(_ quorum: Quorum) -> Instant? { advice.sorted().prefix(quorum.majority).last }

    /// Returns the waiter's age if this attempt respects claims.
    mutating func beginAttempt(claiming: Bool, at now: Instant) -> Duration? {
        firstAttempt = firstAttempt ?? now
        isClaiming = claiming
        advice = []
        return claiming ? age(at: now) : nil
    }

    mutating func answered(with vote: NodeResponse, at now: Instant) {
        switch vote {
        case .reply(.held(_, let quiet, _)): advice.append(now + .microseconds(quiet))
        case .reply(.granted), .reply(.passed): advice.append(now)
        default: break
        }
    }
}
