/// How many units of a counted item are on the shelf.
public struct StockCount: Sendable, Hashable {
    /// The item's only bucket.
    public let bucket: Bucket
    /// The units that are not sold yet, including those that are held.
    public let onHand: Int

    /// Makes a count.
    public init(_ item: String, onHand: Int) {
        bucket = .counted(item)
        self.onHand = onHand
    }
}

/// The result of ``Inventory/count(_:levels:terms:actor:key:dryRun:)``.
public struct StocktakeResult: Sendable, Hashable {
    /// Whether the counts were skipped, because they had been applied under this key before.
    public let isRepetition: Bool
    /// The capacities that changed: first those of the counts, then those of the levels.
    public let changes: [CapacityChange]
    /// For each count, how many units are for sale afterwards.
    public let available: [Int]

    /// Makes a result. Stores call this.
    public init(isRepetition: Bool, changes: [CapacityChange], available: [Int]) {
        self.isRepetition = isRepetition
        self.changes = changes
        self.available = available
    }
}

/// What a store gets in ``InventoryStore/count(_:)``. No bucket and no item stands twice.
public struct Stocktake: Sendable, Hashable {
    /// There is at least one count.
    public let counts: [StockCount]
    /// Capacities to set in the same transaction.
    public let levels: [StockLevel]
    /// Terms to set in the same transaction.
    public let terms: [ItemTerms]
    /// Who has counted, for the ledger.
    public let actor: String
    /// The idempotency key of the counts.
    public let request: RequestKey
    /// Whether the store only reports what would happen.
    public let isDryRun: Bool
}

/// What a store answers to ``InventoryStore/count(_:)``. Only ``done(_:)`` changes anything.
public enum StocktakeOutcome: Sendable, Hashable {
    /// The stocktake was applied, or would be.
    case done(StocktakeResult)
    /// These buckets have this many units held and sold, which is more than their new capacities.
    case belowCommitments([Line])
    /// With its sold units, this bucket would exceed ``Bucket/maximumCapacity``.
    case aboveMaximum(Bucket)
    /// The key cannot be used.
    case key(KeyProblem)
}
