import Reactor

/// Tracks a waiter's age, and the quiet period in which it makes no attempts so that older waiters can go first.
struct ClaimTracker {
    /// Whether the last attempt respected claims.
    private(set) var isClaiming: Bool = false
    /// The end of the quiet period that the nodes have advised.
    private var quietUntil: Instant?
    private var firstAttempt: Instant?

    func age(at now: Instant) -> Duration { now - (firstAttempt ?? now) }

    /// The instant until which older waiters go first, so that a release is no reason for an attempt.
    ///
    /// The nodes see only the waiters' ages, so after one long hold they overestimate how many are waiting. The quiet
    /// period is therefore limited to the usual wait. Otherwise the lock would be idle, or go to the same process again
    /// and again.
    func endOfQuiet(usualWait: Duration) -> Instant? {
        guard let quietUntil, let firstAttempt else { return nil }
        return min(quietUntil, firstAttempt + usualWait)
    }

    /// Returns the waiter's age if this attempt respects claims.
    mutating func beginAttempt(claiming: Bool, at now: Instant) -> Duration? {
        firstAttempt = firstAttempt ?? now
        isClaiming = claiming
        quietUntil = nil
        return claiming ? age(at: now) : nil
    }

    mutating func answered(with vote: NodeResponse, at now: Instant) {
        guard case .reply(.held(_, let quiet, _)) = vote, quiet > 0 else { return }
        quietUntil = max(quietUntil ?? now, now + .microseconds(quiet))
    }
}
