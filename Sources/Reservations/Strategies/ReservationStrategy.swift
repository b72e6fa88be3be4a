/// How a claim is brought to the store: what is read before, what is locked, how often it is tried.
///
/// No strategy can oversell, and all may be used on the same buckets at the same time: the store's rows decide. They differ
/// in what they cost and whom they serve first; see `docs/reservations.md#strategies`. A strategy of your own gets one claim at a
/// time, in the caller's task.
public protocol ReservationStrategy: Sendable {
    /// A constant word: for metrics, errors and operators.
    var name: String { get }

    /// How many buckets a cart may have, if there is a limit: larger ones are refused as
    /// ``ReservationError/Code/invalidRequest(_:)`` before anything is asked. No limit by default.
    var maximumBuckets: Int? { get }

    /// The line in which its requests wait, if any. The service then puts them there itself, gives tickets, and does not call
    /// ``claim(_:in:)``. None by default.
    var waitingLine: WaitingLine? { get }

    /// Brings the claim to the store.
    ///
    /// Its result must report every effect that it has. After an error whose effect is unknown, a claim may be tried
    /// again with the same ``Claim/id``, and finds what the first has done.
    func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult
}

extension ReservationStrategy {
    /// No limit.
    public var maximumBuckets: Int? { nil }

    /// None.
    public var waitingLine: WaitingLine? { nil }
}

/// What a strategy came to.
public struct StrategyResult: Sendable {
    /// The store's last answer, or why there is none.
    public let outcome: Result<ClaimOutcome, StoreError>
    /// How often a database was asked to claim, by the strategy or by the store itself: the sum of
    /// ``ClaimAnswer/attempts`` and ``StoreError/attempts``. 0 when it never came to that.
    public var attempts: Int
    /// How many of them a row refused because a holder with a greater fencing token had been there. Worth an alarm.
    public var staleFences = 0
    /// Whether it went on without the distributed lock, because Redis was away.
    public var fellBack = false
    /// The fencing token under which the store gave its last answer; `nil` without a distributed lock.
    public var fencingToken: Int64?
    /// Whether one try has used up all the time, or all the repetitions, that the claim has.
    var isExhausted = false

    /// Makes a result.
    public init(_ outcome: Result<ClaimOutcome, StoreError>, attempts: Int) {
        self.outcome = outcome
        self.attempts = attempts
    }
}

/// How long to wait between tries: full jitter, so that contenders spread out.
struct RetryDelay: Sendable {
    var shortest: Duration = .milliseconds(5)
    var longest: Duration = .milliseconds(200)

    func delay(after attempt: Int) -> Duration {
        let ceiling = min(shortest * (1 << min(attempt, 16)), longest)
        let microseconds = max(1, ceiling / .microseconds(1))
        return .microseconds(Int64.random(in: 1...Int64(microseconds)))
    }

    /// Returns `false` when the task was cancelled meanwhile.
    func wait(after attempt: Int) async -> Bool {
        do {
            try await Task.sleep(for: delay(after: attempt))
            return true
        } catch {
            return false
        }
    }
}
