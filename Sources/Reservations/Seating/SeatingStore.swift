/// The protocol that authors of stores implement to support the locations of seats and the choice of the best seats.
///
/// Applications use these features through ``Inventory`` and ``ReservationService/reserve(best:for:ttl:key:)``. A
/// conforming store must save the ``StockLevel/location`` of each level that has one. All guarantees of
/// ``ReservationStore`` apply to the methods of this protocol, too.
public protocol SeatingStore: InventoryStore {
    /// Reads all seats of an item with their stored locations.
    ///
    /// - Parameter item: the name of the item.
    /// - Returns: the seats in any order, including those whose capacity is 0.
    func seats(ofItem item: String) async throws(StoreError) -> [Seat]

    /// Reads which seats of an item are free.
    ///
    /// A seat whose hold has expired counts as free, even if the hold has not been swept yet.
    ///
    /// - Parameters:
    ///   - item: the name of the item.
    ///   - cursor: the ``SeatAvailability/cursor`` of an earlier result. The store may then list only the seats that
    ///     have changed since. If it is `nil`, the result must be complete.
    /// - Returns: all free seats, or the changes since `cursor`.
    func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability
}

/// The result of ``SeatingStore/availability(ofSeats:since:)``, which only authors of stores need.
///
/// A result is either complete or incremental. A complete result lists all free seats at one moment. An incremental
/// result lists the changes since a cursor. The service treats it only as a hint, so it may miss a change.
public struct SeatAvailability: Sendable, Hashable {
    /// The labels of free seats. A complete result lists all of them.
    public let free: [String]
    /// The labels of the seats that were taken since the cursor, or `nil` if the result is complete.
    public let taken: [String]?
    /// The value that the service passes as the cursor of its next read.
    public let cursor: Int64
    /// A number that must change whenever the location of any seat of the item changes.
    public let layoutVersion: Int64

    /// Creates a result for a store to return.
    ///
    /// - Parameters:
    ///   - free: the labels of free seats.
    ///   - taken: the labels of the seats that were taken since the cursor, or `nil` if the result is complete.
    ///   - cursor: the cursor for the next read. A store that always returns complete results can leave it at 0.
    ///   - layoutVersion: a number that changes whenever the location of a seat changes.
    public init(free: [String], taken: [String]? = nil, cursor: Int64 = 0, layoutVersion: Int64) {
        self.free = free
        self.taken = taken
        self.cursor = cursor
        self.layoutVersion = layoutVersion
    }

    /// After more entries of the ledger than this, it is cheaper to read the whole item.
    package static let mostChanges: Int = 5_000
}
