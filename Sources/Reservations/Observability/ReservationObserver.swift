/// A type that is notified of what a service or a waiting line does, for your own statistics, logs or response headers.
///
/// ```swift
/// struct TokenLog: ReservationObserver {
///     func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
///         if let token = result.fencingToken { print(claim.id, token) }
///     }
/// }
///
/// configuration.observer = TokenLog()
/// ```
///
/// Set ``ReservationService/Configuration/observer`` to receive `didClaim` and `didReplay`. Set
/// ``WaitingLine/Configuration/observer`` to receive `didEnqueue` and `didDecide`. The methods are called from many
/// tasks at once, and must return quickly. By default they do nothing.
///
/// Prefer an observer to a wrapper around the store. A wrapper receives each call separately, which turns off group
/// commit.
public protocol ReservationObserver: Sendable {
    /// Called when a strategy has the result of a claim, or when a read has found that the claim's cart is sold out.
    ///
    /// One call of `reserve` can cause several notifications, for example if it has to choose other seats. The
    /// method sees the caller's task-local values, even if the claim was part of a batch.
    ///
    /// - Parameters:
    ///   - claim: the request for a hold.
    ///   - result: the store's outcome or error, with the number of attempts and the fencing token.
    ///   - duration: how long the caller waited for this result.
    func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration)

    /// Called when a call has returned the result of an earlier request, and has changed nothing.
    ///
    /// The method sees the caller's task-local values.
    ///
    /// - Parameter operation: the name of the operation as it appears in the metrics, such as `reserve`, `confirm` or
    ///   `restock`.
    func didReplay(operation: String)

    /// Called when a waiting line has accepted requests in this process.
    ///
    /// - Parameter claims: the accepted requests.
    func didEnqueue(_ claims: [Claim])

    /// Called when this process has decided requests of a waiting line.
    ///
    /// - Parameter verdicts: the decision on each request. Another process may have accepted these requests.
    func didDecide(_ verdicts: [BatchOutcome.Verdict])
}

extension ReservationObserver {
    /// Ignores the claim. This is the default implementation.
    public func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {}

    /// Ignores the repeated request. This is the default implementation.
    public func didReplay(operation: String) {}

    /// Ignores the accepted requests. This is the default implementation.
    public func didEnqueue(_ claims: [Claim]) {}

    /// Ignores the decisions. This is the default implementation.
    public func didDecide(_ verdicts: [BatchOutcome.Verdict]) {}
}
