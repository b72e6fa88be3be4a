extension ReservationError {
    /// The HTTP status that suits this error, for servers that pass it on to a client.
    ///
    /// It is 503 if ``isLoginOutage`` is `true`, and otherwise the ``Code/httpStatus`` of the error's code.
    public var httpStatus: Int { isLoginOutage ? 503 : code.httpStatus }
}

extension ReservationError.Code {
    /// The HTTP status that suits this code. Prefer ``ReservationError/httpStatus``, which also covers a login outage.
    ///
    /// - 404: the reservation or the bucket does not exist.
    /// - 410: the hold has expired.
    /// - 422: the request is invalid, or it reuses an idempotency key.
    /// - 500: an operator has to act.
    /// - 503: the client should retry with the same idempotency key, after ``ReservationError/retryAfter``.
    /// - 409: the request conflicts with the stock or with the reservation's state. This covers all other errors.
    public var httpStatus: Int {
        switch self {
        case .unknownBucket, .notFound: 404
        case .holdExpired: 410
        case .idempotencyKeyReused, .invalidRequest: 422
        case .misconfigured, .failed: 500
        case .busy, .queueFull, .lineClosed, .unavailable, .outcomeUnknown, .cancelled, .closed: 503
        default: 409
        }
    }
}
