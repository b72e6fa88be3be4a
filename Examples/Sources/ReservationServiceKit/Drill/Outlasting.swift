import Reservations

/// Repeats a call of the demonstration for up to a minute while its servers are busy or unreachable, so that a machine
/// that stalls does not end the show. The call must have a key, which makes each repetition the same request.
func outlastingStalls<Value>(_ call: () async throws -> Value) async throws -> Value {
    let end: ContinuousClock.Instant = .now + .seconds(60)
    let transient: Set<ReservationError.Code> = [.busy, .unavailable, .outcomeUnknown]
    while true {
        do {
            return try await call()
        } catch let error as ReservationError where transient.contains(error.code) && ContinuousClock.now < end {
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
