import Reactor

/// Names that were released while no other task of this process waited for them, and the turn of the next request.
///
/// A task that asks again right after its release always beats other processes, which have yet to hear of it. So such
/// a request continues the streak, which ends in a pause as others do.
struct RecentReleases {
    /// A request that comes later than this after a release has given other processes their chance.
    private static let gap: Duration = .milliseconds(1)
    /// When the table reaches this size, its outdated entries are removed.
    private static let capacity = 256

    private var releases: [LockName: (next: HandOffPolicy.Turn, at: Instant)] = [:]

    mutating func released(_ names: [LockName], next: HandOffPolicy.Turn, at now: Instant) {
        if releases.count >= Self.capacity {
            releases = releases.filter { now - $0.value.at < Self.gap || ($0.value.next.pausesUntil ?? now) > now }
        }
        // If still too many are left, names change so fast that none is held for long.
        if releases.count >= Self.capacity { releases = [:] }
        for name in names { releases[name] = (next, now) }
    }

    /// Returns a turn with the longest pause among the names, or with their longest streak if none has a pause.
    func turn(for names: [LockName], at now: Instant) -> HandOffPolicy.Turn {
        var turn = HandOffPolicy.Turn()
        for name in names {
            guard let (next, released) = releases[name] else { continue }
            if let pause = next.pausesUntil, pause > turn.pausesUntil ?? now { turn.pausesUntil = pause }
            guard now - released < Self.gap, let streak = next.streak else { continue }
            if turn.streak.map({ streak.began < $0.began }) ?? true { turn.streak = streak }
        }
        if turn.pausesUntil != nil { turn.streak = nil }
        return turn
    }
}
