import Reservations

package func stateOrError(_ body: () async throws(ReservationError) -> Reservation) async -> String {
    do throws(ReservationError) {
        return try await body().state.rawValue
    } catch {
        return error.code.name
    }
}

package func waitingCount(in store: InMemoryReservationStore) async throws -> Int {
    try await store.lag().map(\.waiting).reduce(0, +)
}
