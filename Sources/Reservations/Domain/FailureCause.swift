/// What is behind a `misconfigured` error, where a program has to tell such errors apart.
@_spi(ReservationService)
public enum FailureCause: Sendable {
    /// A server refuses a login that has worked before.
    case loginOutage
    /// A table of the store does not exist. PostgreSQL also has this cause for a missing column or function.
    case missingSchema
    /// A table of the store lacks a column.
    case otherSchemaVersion
}

extension StoreError {
    /// Whether a server has refused a login that worked before, for example because a token has expired.
    ///
    /// The code is then ``Code/misconfigured``, but the call may succeed if you repeat it later.
    public var isLoginOutage: Bool { code == .misconfigured && cause == .loginOutage }

    /// Creates an error whose ``isLoginOutage`` is `true`, for your own store or for a test.
    public static func loginOutage(_ message: String) -> StoreError {
        var error: StoreError = StoreError(.misconfigured, message)
        error.cause = .loginOutage
        return error
    }
}

extension ReservationError {
    /// Whether a server has refused a login that worked before, for example because a token has expired.
    ///
    /// The code is then ``Code/misconfigured``, but the call may succeed if you repeat it later.
    public var isLoginOutage: Bool { code == .misconfigured && cause == .loginOutage }
}
