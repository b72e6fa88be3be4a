/// Hears what a service or a waiting line does, for your own statistics, logs or response headers.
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
/// Use an observer in place of a wrapper around the store: a wrapper gets every call by itself, and so loses group commit.
/// The methods are called from many tasks at once, and must return quickly. By default they do nothing.
public protocol ReservationObserver: Sendable {
    /// A strategy has brought a claim to the store, or a read has found its cart sold out. One `reserve` may do this several times,
    /// for example after a lost answer. The method sees the caller's task-local values, also if the claim was part of a batch.
    ///
    /// - Parameters:
    ///   - claim: what was asked for.
    ///   - result: the store's answer, with the number of attempts and the fencing token.
    ///   - duration: how long the caller waited for this result.
    func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration)

    /// A call got the answer of an earlier request, and changed nothing. The method sees the caller's task-local values.
    ///
    /// - Parameter operation: as in the metrics: `reserve`, `confirm`, `restock` and so on.
    func didReplay(operation: String)

    /// A waiting line has accepted these claims in this process.
    func didEnqueue(_ claims: [Claim])

    /// This process has decided these requests of a waiting line. Another process may have accepted them.
    func didDecide(_ verdicts: [BatchOutcome.Verdict])
}

extension ReservationObserver {
    /// Does nothing.
    public func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {}

    /// Does nothing.
    public func didReplay(operation: String) {}

    /// Does nothing.
    public func didEnqueue(_ claims: [Claim]) {}

    /// Does nothing.
    public func didDecide(_ verdicts: [BatchOutcome.Verdict]) {}
}
