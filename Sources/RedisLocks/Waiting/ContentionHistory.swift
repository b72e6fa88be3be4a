/// Names that were refused lately because another process had them. The next request for one of them will probably have
/// to wait, and should let those processes go first that have waited for longer.
///
/// Claims order the processes that use them, and the grant counts are for those that do not. Without the courtesy delay,
/// some of those processes get a far smaller share of a lock that is held only briefly.
///
/// The history is bounded. When it has too many names, the older half is forgotten.
struct ContentionHistory {
    /// How often this process and the others were granted a name.
    private struct GrantCounts {
        /// How often we were refused since we last held the name, which estimates how many grants others have had.
        var ofOthers = 0
        /// A moving average of `ofOthers` at the times when we get the name.
        var usual = 0.0
        /// How many times in a row the name was free at our first attempt.
        var unopposed = 0
        /// How often we have given way since another process last held the name.
        var offered = 0
    }

    private var recent: [LockName: GrantCounts] = [:]
    private var older: [LockName: GrantCounts] = [:]
    private static let generationSize = 1_024
    /// After this many unopposed grants, we assume that no other process wants the name. One is not enough, because a
    /// task that comes back at once beats waiters that a loaded machine has yet to wake.
    private static let mostUnopposed = 8
    /// Giving way wastes time if nobody takes the lock. We try twice, because a waiter may have been slow to wake.
    private static let mostOffered = 2
    /// The greatest `usual` that a single rival explains. It holds a name once between our grants, and sometimes twice.
    private static let oneRival = 1.5

    /// Records that another process holds the names.
    mutating func refused(_ names: [LockName]) {
        for name in names {
            var counts = self[name] ?? GrantCounts()
            counts.ofOthers += 1
            counts.unopposed = 0
            counts.offered = 0
            set(counts, for: name)
        }
    }

    /// Records that this process has acquired the names.
    ///
    /// - Parameters:
    ///   - names: what was granted.
    ///   - atOnce: whether the first attempt succeeded.
    mutating func granted(_ names: [LockName], atOnce: Bool) {
        for name in names {
            guard var counts = self[name] else { continue }
            if atOnce { counts.unopposed += 1 } else { counts.usual = (counts.usual + Double(counts.ofOthers)) / 2 }
            counts.ofOthers = 0
            if counts.unopposed < Self.mostUnopposed { set(counts, for: name) } else { forget(name) }
        }
    }

    /// The fraction of the longest courtesy delay that this process should wait: 0 when its turn has come, and nearly 1
    /// right after its turn. With a single rival, the result is always 0, because nobody has waited longer.
    func courtesy(for names: [LockName]) -> Double {
        names.reduce(0) { most, name in
            guard let counts = self[name], counts.usual > Self.oneRival else { return most }
            return max(most, 1 - Double(counts.ofOthers) / counts.usual)
        }
    }

    /// Returns whether to leave the names to another process, which held one of them recently and is probably waiting.
    /// If so, the offer is counted.
    mutating func givesWay(_ names: [LockName]) -> Bool {
        var isWanted = false
        for name in names {
            guard var counts = self[name], counts.offered < Self.mostOffered else { continue }
            counts.offered += 1
            set(counts, for: name)
            isWanted = true
        }
        return isWanted
    }

    func contains(anyOf names: [LockName]) -> Bool {
        names.contains { self[$0] != nil }
    }

    private subscript(name: LockName) -> GrantCounts? { recent[name] ?? older[name] }

    private mutating func set(_ counts: GrantCounts, for name: LockName) {
        if recent.count >= Self.generationSize, recent[name] == nil {
            older = recent
            recent = [:]
        }
        recent[name] = counts
    }

    private mutating func forget(_ name: LockName) {
        recent[name] = nil
        older[name] = nil
    }
}
