/// The state that an item must still be in for new terms to be written. See ``ItemTerms/ifUnchanged(from:seats:)``.
package struct ItemCondition: Sendable, Hashable {
    private struct Terms: Hashable {
        let limit: Int?
        let attributes: [String: String]
        /// The bounds of the sale window in milliseconds, which is the precision of the stores.
        let times: [Double?]

        init(_ terms: ItemTerms) {
            limit = terms.limitPerBuyer
            attributes = terms.attributes
            times = [terms.window.opensAt, terms.window.closesAt].map {
                $0.map { ($0.timeIntervalSince1970 * 1000).rounded() }
            }
        }
    }

    private let terms: Terms
    private let locations: [Bucket: SeatLocation]?
    var allowsUnplacedSeats: Bool = false

    init(_ terms: ItemTerms, seats: [Seat]?) {
        self.terms = Terms(terms)
        locations = seats?.reduce(into: [:]) { $0[.seat(terms.item, $1.label)] = $1.location }
    }

    package var includesSeats: Bool { locations != nil }

    /// Throws if the stored item has changed since it was read. An item that already has the new values passes, so that
    /// the call can be repeated.
    ///
    /// - Parameter seats: the stored seats, if ``includesSeats``.
    package func check(
        _ new: ItemTerms, at index: Int, levels: [StockLevel], stored: ItemTerms?, seats: [Seat]?
    ) throws(StoreError) {
        let found = ItemCondition(stored ?? ItemTerms(new.item), seats: seats)
        guard found.terms != terms || found.locations != locations else { return }
        var moved = locations
        for level in levels where level.location != nil && level.bucket.item.hasSameBytes(as: new.item) {
            moved?[level.bucket] = level.location
        }
        guard found.terms != Terms(new) || found.locations != moved else { return }
        throw StoreError(.failed, "An item has changed since it was read.").with(.itemChanged(index: index))
    }
}
