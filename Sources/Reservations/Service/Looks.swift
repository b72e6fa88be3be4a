/// Whether to bring a request that lacked units to the store again: the units may be those of holds that are over, and be
/// free in a moment.
package struct Looks {
    /// Enough for a transaction of the sweeper, which may take some tenths of a second when many holds end at once.
    private static let maximum = 9
    /// A look may take seconds, for instance when it waits for the item's lock in Redis. Buyers should not wait for several
    /// of these, nor make that lock's line longer for others.
    private static let patience: Duration = .seconds(5)

    /// How often the store has answered that there is too little.
    private(set) var count = 0
    private var end: ContinuousClock.Instant?

    /// For a request that has not been brought to the store yet.
    package init() {}

    /// Call this once for each answer.
    package mutating func isWorthAnother(
        after shortages: [Shortage], at now: ContinuousClock.Instant = .now
    ) -> Bool {
        count += 1
        guard let end else {
            end = now + Self.patience
            return true
        }
        return count < Self.maximum && now < end && shortages.allSatisfy(\.mayBeCovered)
    }
}

extension Shortage {
    /// How many units were counted as held by holds whose time was up when the store looked.
    private var overdue: Int { (state?.held ?? 0) - heldByHolder - heldByOthers }

    var countsOverdue: Bool { overdue > 0 }

    /// Whether there will be enough when these holds are ended. Stores look at 1,000 of them at most, so there may be more.
    var mayBeCovered: Bool {
        guard let state, countsOverdue else { return false }
        return state.available + overdue >= min(requested, 1_000)
    }
}
