import Reservations

/// Overloads that generate the idempotency key, for tests that never repeat a call.
extension ReservationService {
    package func reserve(
        _ lines: [Line], for holder: String, ttl: Duration? = nil
    ) async throws(ReservationError) -> Reservation {
        try await reserve(lines, for: holder, ttl: ttl, key: "\(ReservationID.make())")
    }

    @discardableResult
    package func restock(
        _ bucket: Bucket, by delta: Int, actor: String
    ) async throws(ReservationError) -> BucketState {
        try await restock(bucket, by: delta, actor: actor, key: "\(ReservationID.make())")
    }
}
