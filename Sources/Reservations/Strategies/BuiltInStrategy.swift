import Reactor

/// One of the library's own strategies, which send single claims and batches in the same way. ``Retry`` handles their
/// failures.
protocol BuiltInStrategy: AnyObject, Sendable {
    var name: String { get }
    /// See ``ReservationStrategy/maximumBuckets``.
    var maximumBuckets: Int? { get }
    /// How often a claim is tried if the store is busy, or refuses its fencing token.
    var maximumTries: Int { get }
    /// Whether a batch may have claims for different items.
    var mixesItems: Bool { get }
    /// Limits the unbatched claims that compete for a bucket. `nil` means no limit.
    var limiter: ConcurrencyLimiter? { get }
    /// How many distinct buckets a batch may have.
    var maximumBatchBuckets: Int? { get }
    /// How long a claim waits for a locked row, or `nil` for the store's limit.
    var lockTimeout: Duration? { get }

    /// Tries the batch once, and returns a result for each claim.
    func attempt(_ batch: ClaimBatch) async -> [StrategyResult]
}

extension BuiltInStrategy {
    var maximumBuckets: Int? { nil }
    var maximumTries: Int { 3 }
    var mixesItems: Bool { true }
    var limiter: ConcurrencyLimiter? { nil }
    var maximumBatchBuckets: Int? { nil }
    var lockTimeout: Duration? { nil }

    func attemptAlone(
        _ claim: Claim, in store: any ReservationStore, on clock: RuntimeClock, stallTime: Duration? = nil
    ) async
        -> StrategyResult
    {
        let batch = ClaimBatch(
            members: [BatchMember(claim)], store: store, clock: clock, stallTime: stallTime, isAlone: true)
        if let limiter { return await limiter.attempt(batch, by: self) }
        return await attempt(batch)[0]
    }
}

typealias ClaimBatch = WriteBatch<Claim>

extension Claim: StockRequest {
    var wantedBuckets: [Bucket] { cart.buckets }
    var changedBuckets: [Bucket] { cart.buckets }

    static func send(_ batch: ClaimBatch, by rule: ClaimRule) async -> [StrategyResult] {
        let answers = await batch.members.send(
            mode: batch.mode,
            one: { (claim) async throws(StoreError) -> ClaimAnswer? in
                if batch.isAlone { return try await batch.store.attempt(claim, by: rule) }
                return try await (batch.store as? any BatchingStore)?.attempt(onlyMember: claim, by: rule)
            },
            many: { (claims) async throws(StoreError) in
                try await (batch.store as? any BatchingStore)?.attempt(batch: claims, by: rule, mode: batch.mode)
                    ?? claims.map { _ in nil }
            })
        return answers.map { answer in
            switch answer {
            case .success(let answer):
                var result = StrategyResult(.success(answer.outcome), attempts: answer.attempts)
                result.fencingToken = rule.fencingToken
                if case .staleFence = answer.outcome { result.staleFences = 1 }
                return result
            case .failure(let error): return StrategyResult(error)
            }
        }
    }
}

extension StrategyResult: StrategyAnswer {
    var refusingFence: Int64? { if case .success(.staleFence(_, let seen)) = outcome { seen } else { nil } }
}
