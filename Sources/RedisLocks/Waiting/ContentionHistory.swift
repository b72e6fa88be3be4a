/// Names that were refused lately because another process had them. The next request for one of them will probably have
/// to wait, and should let those processes go first that have waited for longer.
///
/// Claims order the processes that use them, and the turn counts are for those that do not. Earlier releases of this
/// client delay their attempts out of courtesy, and would get only a quarter of their share beside a client that did
/// not.
///
/// The history is bounded. When it has too many names, the older half is forgotten.
struct ContentionHistory {
    /// How this process and the others take turns with a name.
    private struct Turns {
        /// How often we were refused since we last held the name, which estimates how many turns others have had.
        var ofOthers = 0
        /// A moving average of `ofOthers` at the times when we get the name.
        var usual = 0.0
        /// How many times in a row the name was free at our first attempt.
        var unopposed = 0
        /// How often we have given way since another process last held the name.
        var offered = 0
    }

    private var recent: [LockName: Turns] = [:]
    private var older: [LockName: Turns] = [:]
    private static let generationSize = 1_024
    /// After this many unopposed grants, we assume that no other process wants the name. One is not enough, because a
    /// task that comes back at once beats waiters that a loaded machine has yet to wake.
    private static let mostUnopposed = 8
    /// Giving way wastes time if nobody takes the lock. We try twice, because a waiter may have been slow to wake.
    private static let mostOffered = 2
    /// The greatest `usual` that a single rival explains. It holds a name once between our turns, and sometimes twice.
    private static let oneRival = 1.5

    /// Records that another process holds the names.
    mutating func refused(_ names: [LockName]) {
        for name in names {
            var turns = self[name] ?? Turns()
            turns.ofOthers += 1
            (turns.unopposed, turns.offered) = (0, 0)
            set(turns, for: name)
        }
    }

    /// Records that this process has acquired the names.
    ///
    /// - Parameters:
    ///   - names: what was granted.
    ///   - atOnce: whether the first attempt succeeded.
    mutating func granted(_ names: [LockName], atOnce: Bool) {
        for name in names {
            guard var turns = self[name] else { continue }
            if atOnce { turns.unopposed += 1 } else { turns.usual = (turns.usual + Double(turns.ofOthers)) / 2 }
            turns.ofOthers = 0
            if turns.unopposed < Self.mostUnopposed { set(turns, for: name) } else { forget(name) }
        }
    }

    /// The fraction of the longest courtesy delay that this process should wait: 0 when its turn has come, and nearly 1
    /// right after its turn. With a single rival, the result is always 0, because nobody has waited longer.
    func courtesy(for names: [LockName]) -> Double {
        names.reduce(0) { most, name in
            guard let turns = self[name], turns.usual > Self.oneRival else { return most }
            return max(most, 1 - Double(turns.ofOthers) / turns.usual)
        }
    }

    /// Returns whether to leave the names to another process, which held one of them recently and is probably waiting.
    /// If so, the offer is counted.
    mutating func givesWay(_ names: [LockName]) -> Bool {
        var isWanted = false
        for name in names {
            guard var turns = self[name], turns.offered < Self.mostOffered else { continue }
            turns.offered += 1
            set(turns, for: name)
            isWanted = true
        }
        return isWanted
    }

    func contains(anyOf names: [LockName]) -> Bool {
        names.contains { self[$0] != nil }
    }

    private subscript(name: LockName) -> Turns? { recent[name] ?? older[name] }

    private mutating func set(_ turns: Turns, for name: LockName) {
        if recent.count >= Self.generationSize, recent[name] == nil {
            older = recent
            recent = [:]
        }
        recent[name] = turns
    }

    private mutating func forget(_ name: LockName) {
        recent[name] = nil
        older[name] = nil
    }
}
