/// The error that a store throws when it cannot carry out a call.
///
/// A store reports expected refusals, such as too little stock, as return values, and throws this error for everything
/// else. An application receives it only from direct calls to a store, such as ``ReservationStore/migrate()``.
/// ``ReservationService`` converts it to a ``ReservationError``.
public struct StoreError: Error, Sendable, CustomStringConvertible {
    /// The reason why a call to a store failed.
    public enum Code: String, Hashable, Sendable {
        /// The call failed because of contention, so a retry may succeed.
        ///
        /// A row stayed locked for too long, the transaction met a deadlock or a conflict, or no connection became free
        /// in time.
        case busy
        /// The database is unreachable, or the connection to it broke.
        case unavailable
        /// A constraint of the schema refused a write. This indicates a bug, but the constraint has prevented any
        /// damage.
        case refusedByConstraint
        /// The setup is wrong, and the error's message says what to change.
        ///
        /// Examples are a wrong password, a missing permission, and a schema of another version.
        case misconfigured
        /// The calling task was cancelled.
        case cancelled
        /// The store has been closed and accepts no more calls.
        case closed
        /// The database reported an error that fits no other code. The error's message describes it.
        case failed
    }

    /// What is known about whether a failed call changed the store.
    public enum Effect: Hashable, Sendable {
        /// The call changed nothing in the store.
        case none
        /// The call may have taken effect, for example because the connection broke after the commit was sent.
        case unknown
    }

    /// The reason why the call failed.
    public let code: Code
    /// Whether the call is known to have changed nothing, or may have taken effect.
    public let effect: Effect
    /// An English description of the failure. It contains no secrets and no values from the database's rows.
    public let message: String
    /// The number of times that the store sent the call to the database before it gave up.
    ///
    /// It is 0 if the call was never sent, for example because the store was closed or too many calls were waiting.
    public let attempts: Int
    package private(set) var detail: Detail?
    /// What is behind a `misconfigured` error, if that is known.
    @_spi(ReservationService) public package(set) var cause: FailureCause?

    /// Internal details from which the library decides how to retry or report the error.
    package enum Detail: Equatable, Sendable {
        /// The batch has not decided this member.
        case leftOut
        /// The batch has not decided this member, for a reason that outlasts other batches, such as a blocked lock or
        /// an outage.
        case unfit
        /// The batch was not sent, because its members should join a larger one.
        case postponed
        /// One try has used up all the time, or all the repetitions, that the call has.
        case exhausted
        /// The condition of the terms at this index does not hold.
        case itemChanged(index: Int)
        /// A bucket has refused an edit, because it has seen this greater fencing token.
        case staleFence(seen: Int64)
    }

    /// Creates an error. You need this initializer only to implement a store or a strategy.
    ///
    /// - Parameters:
    ///   - code: The reason for the failure.
    ///   - message: A description for operators, without secrets or values from rows.
    ///   - effect: Whether the call may have taken effect. The default states that it changed nothing, so you must pass
    ///     ``StoreError/Effect/unknown`` whenever you cannot be sure of that.
    ///   - attempts: The number of times that the call was sent to the database. The default is 1, and a negative
    ///     number is stored as 0.
    public init(_ code: Code, _ message: String, effect: Effect = .none, attempts: Int = 1) {
        self.code = code
        self.effect = effect
        self.message = message
        self.attempts = max(attempts, 0)
    }

    /// Returns the error with which a store refuses a ``Replacement/fencingToken``. Its code is ``Code/busy``, and the
    /// service repeats the edit under a new lock.
    ///
    /// - Parameters:
    ///   - bucket: the bucket that has seen a greater token.
    ///   - seen: that token.
    /// - Returns: an error without an effect.
    public static func staleFence(_ bucket: Bucket, seen: Int64) -> StoreError {
        StoreError(.busy, "\(bucket) has seen a greater fencing token than that of the edit's lock.").with(
            .staleFence(seen: seen))
    }

    package var refusingFence: Int64? { if case .staleFence(let seen) = detail { seen } else { nil } }

    /// Whether the store was busy, and the call has time left to try again.
    var isContention: Bool { code == .busy && detail != .exhausted }

    /// Returns a copy with the given total number of attempts.
    package func after(attempts: Int) -> StoreError {
        restated(effect: effect, attempts: attempts).with(detail)
    }

    /// Returns this failure as the result of another call. The cause stays, but the detail applies to one try only.
    package func restated(effect: Effect = .none, attempts: Int = 1) -> StoreError {
        var error: StoreError = StoreError(code, message, effect: effect, attempts: attempts)
        error.cause = cause
        return error
    }

    package func with(_ detail: Detail?) -> StoreError {
        var error = self
        error.detail = detail
        return error
    }

    /// The same text as the error's ``message``.
    public var description: String { message }
}
