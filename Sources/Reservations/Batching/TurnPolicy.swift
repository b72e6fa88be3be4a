import RedisLocks

/// Decides whether batches take turns with those of other queues and processes, or run side by side.
///
/// Batches begin to take turns when about a quarter of their members are skipped. While they do, there is no way to
/// tell whether they would still conflict, so they stop after a while. That period grows if the conflicts return soon.
struct TurnPolicy {
    /// The score of eight skipped members in a row.
    private static let threshold: Int = 24

    /// A skipped member adds 3, and any other member subtracts 1.
    private var score: Int = 0
    /// How long a batch waits for its turn. The wait grows with the queue of batches, because in a busy shop, batches
    /// that gave up would lock rows during the turns of others.
    private(set) var wait: Duration = BatchTimes.turnWaits.lowerBound
    /// How long a call that finds its queue idle waits for others to join it. Calls come in bursts as batches end, and
    /// the first of each burst would otherwise take a whole turn for itself.
    private(set) var linger: Duration?
    /// Whether the latest batch that decided anything was slow.
    private var isSlow: Bool = false
    private var period: Duration = .zero
    private var end: ContinuousClock.Instant?

    func takesTurns(at now: ContinuousClock.Instant) -> Bool { end.map { now < $0 } ?? false }

    /// Takes turns for at least as long as the other policy does, and waits and lingers as long.
    mutating func join(_ other: TurnPolicy, at now: ContinuousClock.Instant) {
        guard let theirs = other.end, now < theirs else { return }
        end = max(end ?? theirs, theirs)
        period = max(period, other.period)
        wait = max(wait, other.wait)
        linger = [linger, other.linger].compactMap(\.self).max()
    }

    /// - Parameter duration: how long a batch took, including the wait for its turn.
    mutating func record(duration: Duration) {
        wait = min(max(duration * 2, BatchTimes.turnWaits.lowerBound), BatchTimes.turnWaits.upperBound)
        let share: Duration = duration * BatchTimes.lingerFraction
        linger = share < BatchTimes.lingers.lowerBound ? nil : min(share, BatchTimes.lingers.upperBound)
    }

    mutating func record(members: Int, skipped: Int, wasSlow: Bool = false, at now: ContinuousClock.Instant) {
        if skipped < members { isSlow = wasSlow }
        guard !takesTurns(at: now) else { return }
        score = max(score + 4 * skipped - members, 0)
        let isRecurrence: Bool = end.map { now < $0 + BatchTimes.turnPeriod } ?? false
        // Each skipped member of a slow process may become a slow write of its own, so it cannot wait for more evidence.
        // Nor does a process that has just taken turns, because its batches now make those of others start over.
        guard score >= (isSlow || isRecurrence ? 1 : Self.threshold) else { return }
        score = 0
        let shortest: Duration = isSlow ? BatchTimes.slowTurnPeriod : BatchTimes.turnPeriod
        period = isRecurrence ? min(period * BatchTimes.turnPeriodGrowth, BatchTimes.longestTurnPeriod) : shortest
        end = now + period
    }
}
