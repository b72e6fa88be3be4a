/// Follows the links between an order's reservations in both directions. Its callers set the deadline.
struct OrderHistory {
    let caller: StoreCaller
    let holder: String

    /// Returns the reservations of the order that has this id, oldest first.
    func reservations(around id: ReservationID) async throws(ReservationError) -> [Reservation] {
        guard let given = try await read(id) else { throw .notFound(attempts: 1) }
        var history: [Reservation] = [given]
        while let earlier = try await predecessor(of: history[history.count - 1]) { history.append(earlier) }
        return try await history.reversed() + following(given)
    }

    /// Returns the later reservations of its order, oldest first.
    func following(_ reservation: Reservation) async throws(ReservationError) -> [Reservation] {
        var later: [Reservation] = []
        while let next = try await successor(of: later.last ?? reservation) { later.append(next) }
        return later
    }

    /// A store need not link a late sale with its hold, because each id follows from the other.
    private func predecessor(of reservation: Reservation) async throws(ReservationError) -> Reservation? {
        if let id = reservation.replaces { return try await read(id) }
        guard reservation.state == .confirmed || reservation.storedState == .returned else { return nil }
        return try await read(reservation.id.replacement)
    }

    private func successor(of reservation: Reservation) async throws(ReservationError) -> Reservation? {
        guard let id = reservation.replacedBy else { return try await caller.successor(of: reservation) }
        return try await read(id)
    }

    private func read(_ id: ReservationID) async throws(ReservationError) -> Reservation? {
        try await caller.withRetry { () async throws(StoreError) in
            try await caller.store.reservation(id, holder: holder)
        }
    }
}
