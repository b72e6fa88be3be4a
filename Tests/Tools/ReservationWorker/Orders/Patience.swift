import Reservations

/// Retries while the store is unavailable or busy.
func patiently<Answer>(_ ask: () async throws -> Answer) async throws -> Answer {
    while true {
        do {
            return try await ask()
        } catch let error as ReservationError {
            guard error.isRetryable, !["closed", "out-of-stock", "item-not-open"].contains(error.code.name) else {
                throw error
            }
            try await Task.sleep(for: .milliseconds(.random(in: 10...80)))  // sleep: retry interval
        }
    }
}

extension OrderAnswer {
    /// The library's final answer.
    init(to ask: () async throws -> Reservation) async throws {
        do {
            self = .done(try await patiently(ask).id)
        } catch let error as ReservationError {
            self = .refused(code: error.code == .failed ? error.message : error.code.name)
        }
    }
}
