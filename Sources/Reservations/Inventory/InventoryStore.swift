/// The protocol that authors of stores implement to support bulk changes of stock and the terms of items.
///
/// Applications use these features through ``Inventory``. All guarantees of ``ReservationStore`` apply to the methods
/// of this protocol, too.
///
/// A conforming store must enforce the terms in every operation that takes units. It checks the stock first. If there
/// are enough units but the terms forbid the request, the store refuses it with a ``Shortage`` that has a
/// ``Shortage/restriction``.
public protocol InventoryStore: ReservationStore {
    /// Sets capacities and terms in one transaction, or changes nothing.
    ///
    /// The store creates the buckets that do not exist, and writes a ledger entry for each bucket that it changes.
    ///
    /// - Parameters:
    ///   - levels: the new capacities. No bucket appears twice.
    ///   - terms: the terms that replace those of each item. No item appears twice.
    ///   - actor: the actor to record in the ledger.
    ///   - dryRun: whether to return the outcome without changing anything.
    /// - Returns: the changed capacities, or the buckets whose levels are too low.
    func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome

    /// Closes or reopens an item.
    ///
    /// If this changes the item's state, the store writes a ledger entry of the kind `stock` with a delta of 0 for the
    /// item's first bucket, and raises that bucket's version. A repeated call may raise the version again.
    ///
    /// Once a call that closes the item has returned, no write may take units of it, not even one that began earlier.
    ///
    /// - Parameters:
    ///   - isClosed: `true` to close the item, or `false` to reopen it.
    ///   - item: the name of the item.
    ///   - actor: the actor to record in the ledger.
    /// - Returns: whether the item has any buckets. If it has none, the store must change nothing.
    func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool

    /// Reads a page of the items that have terms or have ever been closed.
    ///
    /// - Parameters:
    ///   - last: the name after which the page begins, or `nil` for the first page.
    ///   - limit: the maximum number of items to return.
    /// - Returns: the items, sorted by the bytes of their names.
    func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState]

    /// Reads items by their names.
    ///
    /// - Parameter items: the names of the items. No name appears twice.
    /// - Returns: those of the items that have terms or have ever been closed, in any order.
    func itemStates(of items: [String]) async throws(StoreError) -> [ItemState]

    /// Applies a stocktake in one transaction, or changes nothing.
    ///
    /// The method works like ``setStock(_:terms:actor:dryRun:)``, and also sets the capacity of each counted bucket to
    /// its sold units plus the count.
    ///
    /// The store must write the idempotency key in the same transaction, and must never delete it. If it already has
    /// the key, it skips the counts, and sets only the levels and terms.
    ///
    /// - Parameter stocktake: the counts, levels and terms, with the idempotency key.
    /// - Returns: the result of the stocktake, or the reason why nothing was changed.
    func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome

    /// Reads the totals of items by their names, in one snapshot.
    ///
    /// - Parameter items: the names of the items. No name appears twice.
    /// - Returns: the totals of those items that have buckets, in any order.
    func totals(of items: [String]) async throws(StoreError) -> [ItemTotals]

    /// Reads the totals of the first items in a range of names, in one snapshot. Names are compared by their bytes.
    ///
    /// - Parameters:
    ///   - first: the first name of the range.
    ///   - end: the first name after the range, or `nil` for no end.
    ///   - limit: the maximum number of items to return.
    /// - Returns: the totals of those items that have buckets, in any order.
    func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals]
}

/// The capacity that you want a bucket to have, for ``Inventory/set(_:terms:actor:dryRun:)``.
///
/// ```swift
/// let shirts = StockLevel(.counted("shirt"), capacity: 200)
/// let seat = StockLevel(.seat("gala", "A1"), at: SeatLocation(row: "A", position: 1))
/// ```
public struct StockLevel: Sendable, Hashable {
    /// The bucket whose capacity is set.
    public let bucket: Bucket
    /// The total number of units, including those that are held and sold, from 0 to ``Bucket/maximumCapacity``.
    public let capacity: Int
    /// The location of a seat in its hall, or `nil` to keep the location that is stored.
    ///
    /// Only seats can have a location, and only a ``SeatingStore`` can store it.
    public var location: SeatLocation?

    /// Creates a level that sets the capacity of a bucket.
    ///
    /// - Parameters:
    ///   - bucket: the bucket whose capacity is set.
    ///   - capacity: the total number of units, including those that are held and sold.
    public init(_ bucket: Bucket, capacity: Int) {
        self.bucket = bucket
        self.capacity = capacity
    }

    /// Creates a level that sets the capacity and the location of a seat.
    ///
    /// - Parameters:
    ///   - bucket: the seat.
    ///   - capacity: 1 to offer the seat, or 0 to withhold it from sale.
    ///   - location: the seat's location, or `nil` to keep the location that is stored.
    public init(_ bucket: Bucket, capacity: Int = 1, at location: SeatLocation?) {
        self.init(bucket, capacity: capacity)
        self.location = location
    }
}

/// A report that a bucket was created or got a different capacity.
public struct CapacityChange: Sendable, Hashable {
    /// The bucket that was created or changed.
    public let bucket: Bucket
    /// The previous capacity, or `nil` if the bucket is new.
    public let before: Int?
    /// The capacity after the change.
    public let after: Int

    /// Creates a change. Only authors of stores need this initializer.
    ///
    /// - Parameters:
    ///   - bucket: the bucket that was created or changed.
    ///   - before: the previous capacity, or `nil` if the bucket is new.
    ///   - after: the capacity after the change.
    public init(bucket: Bucket, before: Int?, after: Int) {
        self.bucket = bucket
        self.before = before
        self.after = after
    }
}

/// The result of ``InventoryStore/setStock(_:terms:actor:dryRun:)``, which only authors of stores need.
public enum StockLevelOutcome: Sendable, Hashable {
    /// The levels and terms were set, or would be in a dry run. The value lists the changed capacities in the order of
    /// the levels.
    case done([CapacityChange])
    /// Nothing was changed, because some levels are too low. Each line has such a bucket and the number of its held and
    /// sold units.
    case belowCommitments([Line])
}
