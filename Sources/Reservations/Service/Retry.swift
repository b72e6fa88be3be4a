/// Repeats one request until its answer is final: after a busy store, after a lost answer, and after ending expired holds.
///
/// After a lost answer the request is in doubt: that attempt may have taken effect, or still may. The store may then say "sold out"
/// to the second attempt while the first is about to take the last unit. So a refusal is final only if it was asked for after
/// all earlier attempts must have ended. A success is always final.
struct Retry {
    /// See ``ReservationStore/settlingTime``.
    private let settlingTime: Duration
    /// See ``ReservationService/Configuration/settlingPatience``.
    private let maximumSettlingWait: Duration
    private let maximumRounds: Int
    private let reaper: Reaper?
    private var doubtEndsAt: ContinuousClock.Instant?
    /// How often the database was asked. In one round, that may be several times.
    private(set) var attempts = 0

    init(
        settlingTime: Duration = .zero, maximumSettlingWait: Duration = .zero, maximumRounds: Int, reaper: Reaper? = nil
    ) {
        self.settlingTime = min(max(settlingTime, .zero), .seconds(86_400))
        self.maximumSettlingWait = maximumSettlingWait
        self.maximumRounds = maximumRounds
        self.reaper = reaper
    }

    /// Whether the effect of any round was unknown.
    var wasInDoubt: Bool { doubtEndsAt != nil }

    private var remainingDoubt: Duration { doubtEndsAt.map { max($0 - .now, .zero) } ?? .zero }

    /// Calls the store until the answer is final. `body` must be safe to repeat.
    mutating func call<Answer>(
        refusal: (Answer) -> Refusal? = { _ in nil }, _ body: () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        do throws(StoreError) {
            return try await run(refusal: refusal) { await Self.attempt(&$0, body) }
        } catch {
            throw explain(error)
        }
    }

    /// An error of ``run(repeatsBusy:refusal:_:)`` as callers get it.
    func explain(_ error: StoreError) -> ReservationError {
        ReservationError(error, attempts: attempts, doubt: remainingDoubt)
    }

    /// Returns an answer that is final, or throws an error whose effect is that of all rounds.
    ///
    /// - Parameter round: must be safe to repeat. It adds how often it has asked the database.
    mutating func run<Answer>(
        repeatsBusy: Bool = true, refusal: (Answer) -> Refusal?,
        _ round: (inout Int) async -> Result<Answer, StoreError>
    ) async throws(StoreError) -> Answer {
        var budget = RetryBudget()
        var rounds = 1
        while true {
            let start = ContinuousClock.now
            switch await round(&attempts) {
            case .success(let answer):
                guard let refusal = refusal(answer) else { return answer }
                if let reaper, budget.allowsRetry(after: refusal) {
                    // The sweeper, or another request, is ending them: their units are free when it has committed.
                    if budget.refusals > 1 { _ = await RetryDelay().wait(after: budget.refusals) }
                    await reaper.reap(refusal.blockedBuckets)
                    continue
                }
                guard let doubtEndsAt, start < doubtEndsAt else { return answer }
                guard rounds < maximumRounds, remainingDoubt <= maximumSettlingWait,
                    (try? await Task.sleep(until: doubtEndsAt, clock: .continuous)) != nil
                else {
                    let message =
                        "An earlier attempt got no response, and may still take effect. Repeat the call with the same arguments."
                    throw StoreError(.unavailable, message, effect: .unknown, attempts: attempts)
                }
            case .failure(let error):
                // One that is known to have had no effect does not undo what an earlier round may have done.
                if error.effect == .unknown { doubtEndsAt = .now + settlingTime }
                guard wasInDoubt || repeatsBusy && error.code == .busy, rounds < maximumRounds,
                    await RetryDelay().wait(after: rounds)
                else {
                    throw StoreError(
                        error.code, error.message, effect: wasInDoubt ? .unknown : .none, attempts: attempts)
                }
            }
            rounds += 1
        }
    }

    /// A round that is one call of the store.
    static func attempt<Answer>(
        _ attempts: inout Int, _ body: () async throws(StoreError) -> Answer
    ) async -> Result<Answer, StoreError> {
        do throws(StoreError) {
            let answer = try await body()
            attempts += 1
            return .success(answer)
        } catch {
            attempts += error.attempts
            return .failure(error)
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
