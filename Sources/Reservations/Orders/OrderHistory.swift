/// Follows the links between an order's reservations in both directions. Its callers set the deadline.
struct OrderHistory {
    let caller: StoreCaller
    let holder: String

    /// Returns the reservations of the order that has this id, oldest first.
    func reservations(around id: ReservationID) async throws(ReservationError) -> [Reservation] {
        guard let given = try await read(id) else { throw .notFound(attempts: 1) }
        var history: [Reservation] = [given]
        while let earlier = try await read(history.last?.link.previous) { history.append(earlier) }
        history.reverse()
        while let later = try await read(history.last?.link.next) { history.append(later) }
        return history
    }

    private func read(_ id: ReservationID?) async throws(ReservationError) -> Reservation? {
        guard let id else { return nil }
        return try await caller.reservation(id, holder: holder)
    }
}
