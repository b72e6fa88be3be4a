import Reactor
import RedisLocks

/// The retry loop for all calls to the store. It repeats a request as ``RetryPolicy`` decides.
struct Retry {
    let limits: RetryPolicy.Limits
    let clock: RuntimeClock
    var reaper: Reaper?
    private(set) var doubtEndsAt: ContinuousClock.Instant?
    /// How often the database was asked. In one try, that may be several times.
    private(set) var attempts: Int = 0

    /// Whether the effect of any try was unknown.
    var wasInDoubt: Bool { doubtEndsAt != nil }

    private var remainingDoubt: Duration { doubtEndsAt.map { max($0 - clock.now, .zero) } ?? .zero }

    /// Calls the store until the answer is final. `body` must be safe to repeat.
    mutating func call<Answer>(
        refusal: (Answer) -> Refusal? = { _ in nil }, _ body: () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        let result = await run(refusal: refusal) { _ in await Result(body) }
        return try result.mapError(explain).get()
    }

    /// Tries a claim until its outcome is final. The result's counters are summed over all tries.
    mutating func claim(_ attempt: (Grouping) async -> GroupedAttempt<StrategyResult>) async -> StrategyResult {
        var total: StrategyResult?
        let outcome: Result<ClaimOutcome, StoreError> = await run { (outcome: ClaimOutcome) in
            if case .staleFence = outcome, total?.fencingToken != nil {
                Refusal(isStaleFence: true)
            } else {
                outcome.refusal
            }
        } _: { grouping in
            var result = await attempt(grouping)
            // A batch's fallback does not count for a claim that the batch did not decide.
            if let error = result.error, case .regroup = grouping.next(after: error, in: result.batch) {
                result.answer.fellBack = false
            }
            total = result.answer.following(total)
            return result
        }
        var result = StrategyResult(outcome, attempts: 0).following(total)
        result.fencingToken = total?.fencingToken
        return result
    }

    /// Converts an error of ``run(refusal:_:)`` into the error that callers see.
    func explain(_ error: StoreError) -> ReservationError {
        ReservationError(error, attempts: attempts, doubt: remainingDoubt)
    }

    /// Returns the error to throw instead of a refusal if an earlier attempt may still have taken effect.
    func inconclusive(because reason: String) -> ReservationError {
        explain(
            StoreError(
                .unavailable, "An attempt got no response, and may have taken effect. \(reason)", effect: .unknown))
    }

    /// Returns a final answer, or an error whose effect is unknown if that of any try was. `attempt` must be safe to
    /// repeat.
    mutating func run<Try: Attempt>(
        refusal: (Try.Outcome) -> Refusal?, _ attempt: (Grouping) async -> Try
    ) async -> Result<Try.Outcome, StoreError> {
        var policy = RetryPolicy(limits, canExpireHolds: reaper != nil, doubtEndsAt: doubtEndsAt)
        while true {
            let start = clock.now
            let result = await attempt(policy.grouping)
            attempts += result.attempts
            let event: RetryPolicy.Event =
                switch result.outcome {
                case .success(let answer): refusal(answer).map { .refused($0, askedAt: start) } ?? .succeeded
                case .failure(let error): .failed(error, result.batch)
                }
            let action = policy.next(after: event, at: clock.now)
            doubtEndsAt = policy.doubtEndsAt
            switch action {
            case .finish:
                return result.outcome
            case .giveUp:
                return failure(result.error ?? Self.unsettled)
            case .regroup:
                continue
            case .backOff(let step):
                if await BackOff.calls.wait(failures: step, on: clock) { continue }
                if wasInDoubt, let error = result.error { return failure(error) }
                return failure(.cancelledBeforeSending)
            case .expireHolds(let buckets, let step):
                if let step { _ = await BackOff.calls.wait(failures: step, on: clock) }
                await reaper?.reap(buckets)
            case .settle(let end):
                do {
                    try await clock.sleep(until: end)
                } catch {
                    return failure(Self.unsettled)
                }
            }
        }
    }

    static let unsettled: StoreError = StoreError(
        .unavailable,
        "An earlier attempt got no response, and may still take effect. Repeat the call with the same arguments.")

    private func failure<Answer>(_ error: StoreError) -> Result<Answer, StoreError> {
        .failure(error.restated(effect: wasInDoubt ? .unknown : .none, attempts: attempts))
    }
}
