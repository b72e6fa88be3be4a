import Reservations
import Synchronization

/// A buyer that makes one reservation after another, and records the answers.
struct Buyer: Sendable {
    let number: Int
    let field: Field
    /// When the buyer was due to arrive, or `nil` in a closed loop.
    var came: ContinuousClock.Instant?
    /// All buyers of an open loop share this, because thousands of separate tallies would cost too much.
    let notes: Notes
    /// The buyer's present holds, oldest first.
    var live: [Reservation] = []

    /// How often a buyer tries a request before giving up.
    static let maximumAttempts = 20
    /// How long a patient buyer keeps retrying.
    static let patience = Duration.seconds(5)

    init(number: Int, field: Field, notes: Notes, came: ContinuousClock.Instant? = nil) {
        (self.number, self.field, self.notes, self.came) = (number, field, notes, came)
    }

    static func makeHolder() -> String { "buyer \(UInt64.random(in: 0...UInt64.max))" }

    /// Reserves, and repeats the request with the same key while its outcome is unknown; if the buyer is patient, also
    /// while the service is too busy. Notes the result.
    func reserve(
        _ lines: [Line], for holder: String = makeHolder(), ttl: Duration? = nil, key: String = "reserve",
        isPatient: Bool = false
    ) async -> Result<Reservation, ReservationError> {
        let start = came ?? .now
        var attempt = 0
        while true {
            attempt += 1
            do throws(ReservationError) {
                let reservation = try await field.service.reserve(lines, for: holder, ttl: ttl, key: key)
                notes.write { $0.succeeded(after: .now - start) }
                field.book.held(reservation, for: lines)
                return .success(reservation)
            } catch {
                let isWilling = isPatient && ContinuousClock.now - start < Self.patience
                guard attempt < Self.maximumAttempts, Self.isWorthAnother(error, isPatient: isWilling) else {
                    notes.write { $0.refused(error.code.name, after: .now - start) }
                    return .failure(error)
                }
                notes.write { $0.repetitions += 1 }
                // sleep: the buyer waits for the retry delay that the service gave
                try? await Task.sleep(for: min(error.retryAfter ?? .milliseconds(100), .seconds(2)))
            }
        }
    }

    /// Errors without an effect are final, unless the buyer is patient.
    private static func isWorthAnother(_ error: ReservationError, isPatient: Bool) -> Bool {
        switch error.code {
        case .outcomeUnknown, .idempotencyInProgress: true
        case .busy, .unavailable, .lineClosed, .queueFull: isPatient
        default: false
        }
    }

    /// Confirms a reservation, with retries. Returns whether it is sold.
    func confirm(_ reservation: Reservation) async -> Bool {
        await settle { service in try await service.confirm(reservation.id, for: reservation.holder, key: "confirm") }
    }

    /// Cancels a reservation, with retries.
    func cancel(_ reservation: Reservation) async -> Bool {
        field.book.giveUp(reservation)
        return await settle { service in
            try await service.cancel(reservation.id, for: reservation.holder, key: "cancel")
        }
    }

    private func settle(
        _ body: @Sendable (ReservationService) async throws -> Reservation
    ) async -> Bool {
        for _ in 1...Self.maximumAttempts {
            do {
                _ = try await body(field.service)
                return true
            } catch let error as ReservationError where error.isRetryable && !Task.isCancelled {
                notes.write { $0.repetitions += 1 }
                // sleep: the buyer waits for the retry delay that the service gave
                try? await Task.sleep(for: min(error.retryAfter ?? .milliseconds(100), .seconds(2)))
            } catch {
                return false
            }
        }
        return false
    }
}

/// A tally that several tasks can write to.
final class Notes: Sendable {
    private let state = Mutex(Tally())

    func write(_ body: (inout sending Tally) -> Void) { state.withLock { body(&$0) } }

    var tally: Tally { state.withLock { $0 } }
}
