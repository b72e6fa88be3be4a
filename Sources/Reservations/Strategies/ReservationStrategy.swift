/// A way to send claims to the store, which determines what is read first, what is locked, and when to retry.
///
/// You need this protocol only to write a strategy of your own. ``Strategy`` has the built-in ones, and also wraps
/// yours for the service's configuration.
///
/// No strategy can oversell, and different strategies can work on the same buckets at the same time, because the store
/// makes the final decision. Strategies differ in their cost and in the order in which they serve requests; see
/// `docs/reservations/strategies.md#strategies`.
///
/// A strategy of your own receives each claim separately, in the caller's task, without group commit.
public protocol ReservationStrategy: Sendable {
    /// A short, constant name that identifies the strategy in metrics, logs and error messages.
    var name: String { get }

    /// The maximum number of different buckets in a cart, or `nil` for no limit, which is the default.
    ///
    /// The service refuses a larger cart with ``ReservationError/Code/invalidRequest(_:)`` and does not call the
    /// strategy.
    var maximumBuckets: Int? { get }

    /// The waiting line in which this strategy's requests are queued, or `nil` for none, which is the default.
    ///
    /// If there is a waiting line, the service queues the requests and issues their tickets itself, and does not call
    /// ``claim(_:in:)``.
    var waitingLine: WaitingLine? { get }

    /// Sends a claim to the store and reports the result.
    ///
    /// The result must report every effect that the call has had. After an error whose effect is unknown, the claim may
    /// be retried with the same ``Claim/id``. If the first attempt created a reservation, the retry finds it.
    ///
    /// - Parameters:
    ///   - claim: The validated request for a hold.
    ///   - store: The store of the service that received the request.
    /// - Returns: The store's decision or the error that prevented one, with the number of attempts.
    func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult
}

extension ReservationStrategy {
    /// Returns `nil`, so the strategy does not limit the number of buckets in a cart.
    public var maximumBuckets: Int? { nil }

    /// Returns `nil`, so the strategy's requests are not queued in a waiting line.
    public var waitingLine: WaitingLine? { nil }
}

/// The result of sending one claim to the store through a strategy.
///
/// You need this type only to implement a strategy or a ``ReservationObserver``.
public struct StrategyResult: Sendable {
    /// The store's last decision on the claim, or the error that prevented a decision.
    public let outcome: Result<ClaimOutcome, StoreError>
    /// The number of times that the claim was sent to the database, including the store's own retries.
    ///
    /// This is the sum of ``ClaimAnswer/attempts`` and ``StoreError/attempts`` over all calls to the store. It is 0 if
    /// the claim never reached the database.
    public var attempts: Int
    /// The number of attempts that a bucket refused because it had seen a greater fencing token. The default is 0.
    ///
    /// Set an alarm on any other value. It means that a process was paused past its lease, or that Redis lost its
    /// tokens. A refusal does not count if a slow write had released its lease on purpose.
    public var staleFences = 0
    /// Whether the claim was made without the distributed lock because Redis was unreachable. The default is `false`.
    public var fellBack = false
    /// The fencing token under which the store made its last decision, or `nil` if no distributed lock was used.
    public var fencingToken: Int64?

    /// Creates a result without stale fences, a fallback or a fencing token.
    ///
    /// - Parameters:
    ///   - outcome: The store's last decision, or the error that prevented a decision.
    ///   - attempts: The number of times that the claim was sent to the database.
    public init(_ outcome: Result<ClaimOutcome, StoreError>, attempts: Int) {
        self.outcome = outcome
        self.attempts = attempts
    }
}
