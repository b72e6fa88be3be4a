/// A store behind a network, which reads many items or reservations in one round trip.
package protocol BulkReadingStore: SeatingStore {
    /// Reads a page of the buckets of these items, sorted by bucket.
    func states(ofItems items: [String], after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState]

    /// Reads a page of the seats of these items, sorted by bucket.
    func seats(ofItems items: [String], after last: Bucket?, limit: Int) async throws(StoreError) -> [ItemSeat]

    /// Reads those of the reservations that exist, in any order.
    func reservations(_ ids: [ReservationID]) async throws(StoreError) -> [Reservation]
}

package struct ItemSeat: Sendable {
    package let item: String
    package let seat: Seat

    package init(item: String, seat: Seat) {
        self.item = item
        self.seat = seat
    }
}
