/// The number of units of a counted item that are on the shelf, for
/// ``Inventory/count(_:levels:terms:actor:key:dryRun:)``.
public struct StockCount: Sendable, Hashable {
    /// The counted bucket of the item.
    public let bucket: Bucket
    /// The number of units that are not sold yet, including those that buyers hold.
    ///
    /// It must be at least 0. Together with the sold units, it must not exceed ``Bucket/maximumCapacity``.
    public let onHand: Int

    /// Creates the count of one item.
    ///
    /// - Parameters:
    ///   - item: the name of the counted item.
    ///   - onHand: the number of units that are not sold yet, including those that buyers hold.
    public init(_ item: String, onHand: Int) {
        bucket = .counted(item)
        self.onHand = onHand
    }
}

/// The result of a stocktake with ``Inventory/count(_:levels:terms:actor:key:dryRun:)``.
public struct StocktakeResult: Sendable, Hashable {
    /// Whether the counts were skipped, because they had already been applied with this idempotency key.
    public let isRepetition: Bool
    /// The capacities that changed: first those of the counts, then those of the levels.
    public let changes: [CapacityChange]
    /// The number of units that are for sale after the stocktake, for each count in the order in which you passed them.
    public let available: [Int]

    /// Creates a result. Only authors of stores need this initializer.
    ///
    /// - Parameters:
    ///   - isRepetition: whether the counts were skipped.
    ///   - changes: the capacities that changed: first those of the counts, then those of the levels.
    ///   - available: the number of units that are for sale afterwards, for each count.
    public init(isRepetition: Bool, changes: [CapacityChange], available: [Int]) {
        self.isRepetition = isRepetition
        self.changes = changes
        self.available = available
    }
}

/// The request that the service passes to ``InventoryStore/count(_:)``, which only authors of stores need.
///
/// The service has validated it: no bucket appears twice among the counts and levels, and no item appears twice among
/// the terms.
public struct Stocktake: Sendable, Hashable {
    /// The counted units. The array has at least one element.
    public let counts: [StockCount]
    /// The capacities that the store must set in the same transaction.
    public let levels: [StockLevel]
    /// The terms that the store must set in the same transaction.
    public let terms: [ItemTerms]
    /// The actor that the store records in the ledger.
    public let actor: String
    /// The idempotency key, which applies to the counts but not to the levels and terms.
    public let request: RequestKey
    /// Whether the store must only report what would happen, without changing anything or storing the key.
    public let isDryRun: Bool
}

/// The result of ``InventoryStore/count(_:)``, which only authors of stores need.
///
/// With any outcome other than ``done(_:)``, the store must have changed nothing.
public enum StocktakeOutcome: Sendable, Hashable {
    /// The stocktake was applied, or would be in a dry run.
    case done(StocktakeResult)
    /// Some new capacities are too low. Each line has such a bucket and the number of its held and sold units.
    case belowCommitments([Line])
    /// The count and the sold units of this bucket together would exceed ``Bucket/maximumCapacity``.
    case aboveMaximum(Bucket)
    /// The idempotency key was used for different counts, or another request with it is still running.
    case key(KeyProblem)
}
