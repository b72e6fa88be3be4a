/// A store that keeps ``StockLevel/location``, and tells which seats are free. The promises of ``ReservationStore`` hold here, too.
public protocol SeatingStore: InventoryStore {
    /// Returns all seats of an item, in any order. Seats whose capacity is 0 are among them.
    func seats(ofItem item: String) async throws(StoreError) -> [Seat]

    /// Tells which seats of an item are free. A seat whose hold is overdue counts as free.
    ///
    /// - Parameters:
    ///   - item: the event.
    ///   - cursor: ``SeatAvailability/cursor`` of an earlier answer. The store may then name only the seats that have changed
    ///     since. Without it, the answer must be complete.
    func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability
}

/// What ``SeatingStore/availability(ofSeats:since:)`` answers.
public struct SeatAvailability: Sendable, Hashable {
    /// The labels of free seats.
    public let free: [String]
    /// The labels of seats that were taken since the cursor. If this is `nil`, the answer is complete: ``free`` has all free seats,
    /// as of one moment. An answer that is not complete is only a hint, and may miss a change.
    public let taken: [String]?
    /// What to pass next time.
    public let cursor: Int64
    /// Changes whenever a location of the item's seats does.
    public let layoutVersion: Int64

    /// Makes an answer. Stores call this.
    public init(free: [String], taken: [String]? = nil, cursor: Int64 = 0, layoutVersion: Int64) {
        self.free = free
        self.taken = taken
        self.cursor = cursor
        self.layoutVersion = layoutVersion
    }

    /// After more entries of the ledger than this, it is cheaper to read the whole item.
    package static let mostChanges: Int = 5_000
}
