import Reactor

/// Decides how a set of names waits. It has no clock and does no I/O: ``BatchLocks`` performs its actions.
///
/// A waiting set keeps its free names from others, or it could starve. But that would spread the delay of one blocked
/// name to all the others. So a set waits in short rounds, and keeps nothing while it waits for a blocked name.
struct RoundPolicy {
    struct Limits {
        var wait: Duration
        /// Whether to wait for a blocked name, too. Otherwise the wait ends when one is found.
        var waitsForBlocked: Bool = false
        /// See ``RedisLocks/Configuration/waitsOutPauses``.
        var waitsOutPauses: Bool = false
        /// How long this process has recently held its own leases.
        var usualHoldTime: Duration?
    }

    enum Event {
        case roundFailed(LockError)
        case foundBlocked(String)
        case foundNoneBlocked
        case unblocked
    }

    enum Action: Equatable {
        /// Wait for all names, and keep those that become free.
        case runRound(Duration)
        case findBlocked
        /// Wait until this name is free.
        case awaitName(String, Duration)
        /// Make a last attempt, which also takes free names that are kept for another set.
        case barge
        case giveUp
    }

    private let limits: Limits
    private var deadline: Instant
    private var round: Duration = .zero
    private var roundEnd: Instant
    private var wasBlocked: Bool = false

    /// Begins with a round that does not wait.
    init(_ limits: Limits, at now: Instant) {
        self.limits = limits
        deadline = now + limits.wait
        roundEnd = now
    }

    mutating func next(after event: Event, at now: Instant) -> Action {
        switch event {
        case .roundFailed(let error):
            return roundFailed(error, at: now)
        case .foundNoneBlocked:
            return startRound(at: now)
        case .foundBlocked(let name):
            guard limits.waitsForBlocked, now < deadline else { return .giveUp }
            return .awaitName(name, deadline - now)
        case .unblocked:
            // Restart the wait once. Many sets may have waited for the names of a killed process, and all need time now.
            if !wasBlocked { deadline = now + limits.wait }
            wasBlocked = true
            // The holder may be slow and not dead. It takes its names again unless a round outlasts one of its writes.
            round = BatchTimes.longestRound
            return .findBlocked
        }
    }

    private mutating func roundFailed(_ error: LockError, at now: Instant) -> Action {
        guard error.isTransient, error.code != .overloaded else { return .giveUp }
        // A pause of the servers has prolonged the round, and does not count against the wait.
        if limits.waitsOutPauses, now > roundEnd { deadline = deadline + (now - roundEnd) }
        let wasRefused: Bool = error.code == .waitTimedOut
        guard now < deadline else { return wasRefused && limits.waitsForBlocked ? .barge : .giveUp }
        return wasRefused ? .findBlocked : startRound(at: now)
    }

    private mutating func startRound(at now: Instant) -> Action {
        round = round == .zero ? firstRound : min(round * 2, BatchTimes.longestRound)
        roundEnd = now + round
        return .runRound(min(round, deadline - now))
    }

    private var firstRound: Duration {
        guard let usual = limits.usualHoldTime else { return BatchTimes.firstRounds.upperBound }
        return min(max(usual * 2, BatchTimes.firstRounds.lowerBound), BatchTimes.firstRounds.upperBound)
    }
}
