/// What an item must still have for new terms to be written: see ``ItemTerms/ifUnchanged(from:seats:)``.
package struct ItemCondition: Sendable, Hashable {
    private struct Terms: Hashable {
        let limit: Int?
        let attributes: [String: String]
        /// In milliseconds, as the stores keep them.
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

    init(_ terms: ItemTerms, seats: [Seat]?) {
        self.terms = Terms(terms)
        locations = seats?.reduce(into: [:]) { $0[.seat(terms.item, $1.label)] = $1.location }
    }

    package var includesSeats: Bool { locations != nil }

    /// Throws unless the stored item is as it was read, or as the call would leave it, which a repetition finds.
    ///
    /// - Parameter seats: the stored seats, if ``includesSeats``.
    package func check(
        _ new: ItemTerms, at index: Int, levels: [StockLevel], stored: ItemTerms?, seats: [Seat]?
    ) throws(StoreError) {
        let found = ItemCondition(stored ?? ItemTerms(new.item), seats: seats)
        guard found != self else { return }
        var moved = locations
        for level in levels where level.location != nil && level.bucket.item.hasSameBytes(as: new.item) {
            moved?[level.bucket] = level.location
        }
        guard found.terms != Terms(new) || found.locations != moved else { return }
        throw StoreError(.failed, "An item has changed since it was read.").with(.itemChanged(index: index))
    }
}
