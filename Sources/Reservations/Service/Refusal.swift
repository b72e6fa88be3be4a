/// An outcome that says that nothing was done. It may not be final: an earlier attempt may still take effect, and holds whose
/// time is up may be all that is in the way.
package struct Refusal: Sendable {
    /// The buckets on which such holds may be counted.
    var blockedBuckets: [Bucket] = []
    /// Whether these holds are known to have enough units.
    var mayBeCovered = false
    /// Whether a bucket has seen a greater fencing token. The claim goes again with a new lease.
    var isStaleFence: Bool = false
}

extension Refusal {
    package init(_ shortages: [Shortage]) {
        guard shortages.contains(where: \.countsOverdue) else { return }
        blockedBuckets = shortages.map(\.bucket)
        mayBeCovered = shortages.allSatisfy(\.mayBeCovered)
    }
}

extension ClaimOutcome {
    var refusal: Refusal? {
        switch self {
        case .short(let shortages): Refusal(shortages)
        case .holdLimit, .versionConflict, .staleFence: Refusal()
        // With a key of another request, no attempt of ours had an effect. A key in progress claims no final outcome.
        case .held, .replayed, .key: nil
        }
    }

    /// The refusal that a read proves. `nil` without shortages, and where holds whose time is up may be all that is in the way.
    init?(final shortages: [Shortage]) {
        guard !shortages.isEmpty, !shortages.allSatisfy(\.mayBeCovered) else { return nil }
        self = .short(shortages)
    }
}

extension ResolutionOutcome {
    var refusal: Refusal? {
        switch self {
        case .short(let shortages): Refusal(shortages)
        case .conflict, .notFound: Refusal()
        // The hold already lasts until its hard deadline, so no earlier attempt can extend it further.
        case .done, .repeated, .key, .extensionLimit: nil
        }
    }
}

extension StockOutcome {
    func refusal(for bucket: Bucket) -> Refusal? {
        switch self {
        case .belowCommitments(let committed): Refusal(blockedBuckets: committed > 0 ? [bucket] : [])
        // The request in progress may be our own first attempt.
        case .aboveMaximum, .key(.inProgress): Refusal()
        case .done, .replayed, .key(.reused): nil
        }
    }
}

extension StockLevelOutcome {
    var refusal: Refusal? {
        if case .belowCommitments(let lines) = self { Refusal(blockedBuckets: lines.map(\.bucket)) } else { nil }
    }
}

extension StocktakeOutcome {
    var refusal: Refusal? {
        if case .belowCommitments(let lines) = self { Refusal(blockedBuckets: lines.map(\.bucket)) } else { nil }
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
