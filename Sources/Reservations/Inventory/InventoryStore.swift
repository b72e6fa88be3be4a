/// A store that sets stock in bulk, and keeps terms for items. The promises of ``ReservationStore`` hold here, too.
///
/// Whatever takes units is checked against the terms if there is enough stock, and refused with a ``Shortage/restriction``.
public protocol InventoryStore: ReservationStore {
    /// Sets capacities and terms, all or none; makes buckets that are not there. No bucket or item stands twice. Each change of
    /// a bucket is an entry of the ledger.
    func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome

    /// Closes or reopens an item. If that is news, its first bucket gets a `stock` entry of 0, and a new version.
    ///
    /// - Returns: whether the item has buckets. If not, nothing is done.
    func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool

    /// The items that have terms, or were ever closed, sorted by their bytes, at most `limit` after `last`.
    func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState]

    /// Like ``setStock(_:terms:actor:dryRun:)``, where each count gives its bucket the capacity of its sold units plus the count.
    ///
    /// The key is stored with the effect and never forgotten. If it is known, the counts are skipped, and only the levels and
    /// terms are set. The default implementation throws ``StoreError/Code/misconfigured``.
    func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome
}

extension InventoryStore {
    /// Throws ``StoreError/Code/misconfigured``.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        throw StoreError(.misconfigured, "The store, or a wrapper around it, must implement `count(_:)` for this.")
    }
}

/// The capacity that a bucket is to have.
public struct StockLevel: Sendable, Hashable {
    /// Which bucket.
    public let bucket: Bucket
    /// With what is held and sold: 0 ... ``Bucket/maximumCapacity``.
    public let capacity: Int
    /// Where a seat is. With `nil`, it keeps the location that it has. Only a ``SeatingStore`` keeps locations.
    public var location: SeatLocation?

    /// Makes a level.
    public init(_ bucket: Bucket, capacity: Int) {
        (self.bucket, self.capacity) = (bucket, capacity)
    }

    /// Makes the level of a seat with a location.
    public init(_ bucket: Bucket, capacity: Int = 1, at location: SeatLocation?) {
        self.init(bucket, capacity: capacity)
        self.location = location
    }
}

/// A bucket that is new, or has another capacity.
public struct CapacityChange: Sendable, Hashable {
    /// Which bucket.
    public let bucket: Bucket
    /// `nil` for a new one.
    public let before: Int?
    /// Its new capacity.
    public let after: Int

    /// For stores.
    public init(bucket: Bucket, before: Int?, after: Int) {
        (self.bucket, self.before, self.after) = (bucket, before, after)
    }
}

/// What came of setting capacities.
public enum StockLevelOutcome: Sendable, Hashable {
    /// What changed, or would, in the order of the levels.
    case done([CapacityChange])
    /// These buckets have so many held and sold, which is more than their levels. Nothing was changed.
    case belowCommitments([Line])
}
