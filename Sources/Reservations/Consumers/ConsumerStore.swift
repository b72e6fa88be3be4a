/// A store that keeps the bookmarks of the feed's consumers, which ``EventFeed/consumer(_:locks:from:_:)`` needs.
///
/// Keep them beside the ledger, so that a restore takes both back together.
public protocol ConsumerStore: OrderStore {
    /// Returns the cursor of the present: the feed has no event after it, except those that were not committed when the
    /// call began, and any that follow them.
    func currentCursor() async throws(StoreError) -> Int64

    /// Returns a consumer's position, or `nil` if it has none.
    func position(ofConsumer name: String) async throws(StoreError) -> ConsumerPosition?

    /// Saves a consumer's position in one transaction, unless the store has a greater token for it.
    ///
    /// - Parameters:
    ///   - position: the new bookmark and token.
    ///   - name: the consumer's name.
    ///   - previous: the bookmark that the store must have now, or `nil` if it must have none.
    ///   - entry: an entry that the ledger must have, with the same sequence number, reservation and time.
    /// - Returns: whether all conditions held, and the position was saved.
    /// - Throws: ``StoreError`` if the call fails.
    func save(
        _ position: ConsumerPosition, ofConsumer name: String, replacing previous: String?,
        requiring entry: LedgerEntry?
    )
        async throws(StoreError) -> Bool
}

/// How far a consumer has come. You need this type only to implement a ``ConsumerStore``.
public struct ConsumerPosition: Sendable, Hashable {
    /// The bookmark after which the consumer continues.
    public let bookmark: String
    /// The fencing token of the consumer's latest leader, or 0 before its first election.
    public let token: Int64

    /// Creates a position from stored values.
    public init(bookmark: String, token: Int64) {
        self.bookmark = bookmark
        self.token = token
    }
}

extension LedgerEntry {
    /// Whether both are the same entry, and not two that got the same number before and after a restore.
    package func isSame(as other: LedgerEntry?) -> Bool { Bookmark(self) == other.map(Bookmark.init) }
}
