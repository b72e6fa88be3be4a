/// An outcome in which the store changed nothing. It may not be final, because an earlier attempt may still take
/// effect, or expired holds may be the only obstacle.
package struct Refusal: Sendable {
    /// The buckets whose `held` counts may include expired holds.
    var blockedBuckets: [Bucket] = []
    /// Whether releasing the expired holds may free enough units.
    var mayBeCovered = false
    /// Whether a bucket has seen a greater fencing token, in which case the claim is retried under a new lease.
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
        // A reused key proves that none of our attempts had an effect, and a key in progress is not reported as final.
        case .held, .replayed, .key: nil
        }
    }

    /// Creates the refusal that a read proves. Returns `nil` if there are no shortages, or if expired holds may be the
    /// only obstacle.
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
    /// The number of units that expired holds still occupied when the store read the bucket.
    private var overdue: Int { (state?.held ?? 0) - heldByHolder - heldByOthers }

    var countsOverdue: Bool { overdue > 0 }

    /// Whether releasing the expired holds may free enough units. Stores examine at most 1,000 such holds, so there may
    /// be more.
    var mayBeCovered: Bool {
        guard let state, countsOverdue else { return false }
        return state.available + overdue >= min(requested, 1_000)
    }
}
