@_spi(ReservationService) import Reservations

extension StoreError {
    /// Translates a database error for the store's callers.
    init(_ error: DatabaseError) {
        let effect: Effect = error.effectIsUnknown ? .unknown : .none
        switch error.code {
        // No statement was sent, so this does not count as an attempt.
        case .connectFailed: self.init(.unavailable, error.message, attempts: 0)
        case .connectionLost: self.init(.unavailable, error.message, effect: effect)
        case .refused, .invalidURL: self.init(.misconfigured, error.message, effect: effect)
        // The statement was cancelled cleanly, so the server is still reachable.
        case .timedOut: self.init(.busy, error.message, effect: effect)
        case .exhausted: self.init(.busy, error.message, effect: effect, attempts: 0)
        case .cancelled: self.init(.cancelled, error.message, effect: effect)
        case .closed: self.init(.closed, "The store was closed.", effect: effect, attempts: 0)
        case .failed: self.init(.failed, error.message, effect: effect)
        case .server: self.init(sqlState: error.sqlState ?? "", error, effect)
        }
        if error.isLoginOutage { cause = .loginOutage }
    }

    private init(sqlState: String, _ error: DatabaseError, _ effect: Effect) {
        switch sqlState {
        // Serialization, deadlock, lock timeout, statement timeout.
        case "40001", "40P01", "55P03", "57014": self.init(.busy, error.message, effect: effect)
        // Class 53 means insufficient resources, such as memory or disk space.
        case _ where sqlState.hasPrefix("53"): self.init(.unavailable, error.message, effect: effect)
        case _ where sqlState.hasPrefix("23"): self.init(.refusedByConstraint, error.message, effect: effect)
        case "42P01", "42883", "42704", "42703":
            self.init(
                .misconfigured,
                "The schema is missing or has another version: call `migrate()` as the schema's owner, because no "
                    + "other user can upgrade it. \(error.message)",
                effect: effect)
            cause = .missingSchema
        default: self.init(.failed, error.message, effect: effect)
        }
    }

    /// A function of the schema returned a result that this library cannot decode.
    static let unexpectedResult = StoreError(
        .misconfigured, "The schema's functions do not match this version of the library: migrate once as their owner.")
}
