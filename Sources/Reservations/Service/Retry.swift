/// What one try of a request came to.
protocol Attempt {
    associatedtype Outcome
    var outcome: Result<Outcome, StoreError> { get }
    /// How often the database was asked.
    var attempts: Int { get }
    init(_ outcome: Result<Outcome, StoreError>, attempts: Int)
}

extension Attempt {
    var error: StoreError? { if case .failure(let error) = outcome { error } else { nil } }
    /// Whether the store or the lock could not even be reached.
    var isOutage: Bool { error?.code == .unavailable && attempts == 0 }
}

extension Result: Attempt where Failure == StoreError {
    var outcome: Self { self }
    var attempts: Int { if case .failure(let error) = self { error.attempts } else { 1 } }

    init(_ outcome: Self, attempts: Int) {
        self = outcome
    }
}

/// The one loop above the store. It decides what follows a try: regroup, repeat, expire holds, settle a doubt, or give up.
///
/// After a lost answer the request is in doubt: that attempt may have taken effect, or still may. The store may then say "sold out"
/// to the second attempt while the first is about to take the last unit. So a refusal is final only if it was asked for after
/// all earlier attempts must have ended. A success is always final.
struct Retry {
    /// How often a request is tried while the store is busy.
    var maximumTries: Int
    /// How often it is tried once it is in doubt, including the try whose answer was lost.
    let maximumRounds: Int
    /// See ``ReservationStore/settlingTime``.
    var settlingTime: Duration = .zero
    /// See ``ReservationService/Configuration/settlingPatience``.
    var maximumSettlingWait: Duration = .zero
    var reaper: Reaper?
    private(set) var doubtEndsAt: ContinuousClock.Instant?
    /// How often the database was asked. In one try, that may be several times.
    private(set) var attempts: Int = 0

    /// Whether the effect of any try was unknown.
    var wasInDoubt: Bool { doubtEndsAt != nil }

    private var remainingDoubt: Duration { doubtEndsAt.map { max($0 - .now, .zero) } ?? .zero }

    /// Calls the store until the answer is final. `body` must be safe to repeat.
    mutating func call<Answer>(
        refusal: (Answer) -> Refusal? = { _ in nil }, _ body: () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        let result = await run(refusal: refusal) { _ in await Result(body) }
        return try result.mapError(explain).get()
    }

    /// The same for a claim. The result has what all tries have counted.
    mutating func claim(_ attempt: (Grouping) async -> StrategyResult) async -> StrategyResult {
        var total: StrategyResult?
        let outcome: Result<ClaimOutcome, StoreError> = await run { (outcome: ClaimOutcome) in
            if case .staleFence = outcome, total?.fencingToken != nil {
                Refusal(isStaleFence: true)
            } else {
                outcome.refusal
            }
        } _: { grouping in
            let result = await attempt(grouping)
            total = result.following(total)
            return result
        }
        var result = StrategyResult(outcome, attempts: 0).following(total)
        result.fencingToken = total?.fencingToken
        return result
    }

    /// An error of ``run(refusal:_:)`` as callers get it.
    func explain(_ error: StoreError) -> ReservationError {
        ReservationError(error, attempts: attempts, doubt: remainingDoubt)
    }

    /// Returns an answer that is final, or an error whose effect is that of all tries. `attempt` must be safe to repeat.
    mutating func run<Try: Attempt>(
        refusal: (Try.Outcome) -> Refusal?, _ attempt: (Grouping) async -> Try
    ) async -> Result<Try.Outcome, StoreError> {
        var grouping = Grouping.anyItem
        var budget = RetryBudget()
        var tries = 0
        var rounds = 0
        while true {
            let start = ContinuousClock.now
            let result = await attempt(grouping)
            attempts += result.attempts
            switch result.outcome {
            case .success(let answer):
                guard let refusal = refusal(answer) else { return .success(answer) }
                if refusal.isStaleFence { tries += 1 }
                if refusal.isStaleFence, tries < maximumTries {
                    guard await RetryDelay().wait(after: tries) else { return failure(.cancelledBeforeSending) }
                } else if let reaper, budget.allowsRetry(after: refusal) {
                    // The sweeper, or another request, is ending them: their units are free when it has committed.
                    if budget.refusals > 1 { _ = await RetryDelay().wait(after: budget.refusals) }
                    await reaper.reap(refusal.blockedBuckets)
                } else {
                    guard let doubtEndsAt, start < doubtEndsAt else { return .success(answer) }
                    rounds += 1
                    guard rounds < maximumRounds, remainingDoubt <= maximumSettlingWait,
                        (try? await Task.sleep(until: doubtEndsAt, clock: .continuous)) != nil
                    else { return failure(Self.unsettled) }
                }
            case .failure(let error):
                if case .regroup(let next) = error.detail {
                    grouping = next
                    continue
                }
                // One that is known to have had no effect does not undo what an earlier try may have done.
                if error.effect == .unknown { doubtEndsAt = .now + min(max(settlingTime, .zero), .seconds(86_400)) }
                if wasInDoubt { rounds += 1 } else { tries += 1 }
                let isBusy = error.code == .busy && error.detail != .exhausted
                guard wasInDoubt ? rounds < maximumRounds : isBusy && tries < maximumTries else {
                    return failure(error)
                }
                guard await RetryDelay().wait(after: tries + rounds) else {
                    return failure(wasInDoubt ? error : .cancelledBeforeSending)
                }
                if isBusy, grouping != .alone { grouping = .sameCart }
            }
        }
    }

    private static let unsettled: StoreError = StoreError(
        .unavailable,
        "An earlier attempt got no response, and may still take effect. Repeat the call with the same arguments.")

    private func failure<Answer>(_ error: StoreError) -> Result<Answer, StoreError> {
        .failure(StoreError(error.code, error.message, effect: wasInDoubt ? .unknown : .none, attempts: attempts))
    }
}

extension Result where Failure == StoreError {
    init(_ body: () async throws(StoreError) -> Success) async {
        do {
            self = .success(try await body())
        } catch {
            self = .failure(error)
        }
    }
}

/// How often a request is repeated because holds whose time is up are in its way.
package struct RetryBudget {
    /// Enough for a transaction of the sweeper, which may take some tenths of a second when many holds end at once.
    private static let maximumRefusals = 9
    /// An attempt may take seconds, for instance when it waits for the item's lock in Redis. Buyers should not wait for several
    /// of these, nor make that lock's queue longer for others.
    private static let timeout: Duration = .seconds(5)

    private(set) var refusals = 0
    private var end: ContinuousClock.Instant?

    package init() {}

    /// Call this once for each refusal.
    package mutating func allowsRetry(after refusal: Refusal, at now: ContinuousClock.Instant = .now) -> Bool {
        guard !refusal.blockedBuckets.isEmpty else { return false }
        refusals += 1
        guard let end else {
            end = now + Self.timeout
            return true
        }
        return refusals < Self.maximumRefusals && now < end && refusal.mayBeCovered
    }
}
