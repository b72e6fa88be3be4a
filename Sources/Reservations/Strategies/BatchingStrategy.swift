/// A strategy of the library's own: it brings one claim or a batch to the store in the same way.
protocol BatchingStrategy: ReservationStrategy {
    /// One try. Returns a result for each claim.
    func attempt(_ batch: ClaimBatch) async -> [StrategyResult]

    /// Whether a claim is tried again after this result.
    func retries(_ result: StrategyResult, tries: Int) -> Bool
}

extension BatchingStrategy {
    static var maximumTries: Int { 3 }

    /// Repeats a claim that the database gave up because of a lock timeout, or a deadlock with other statements.
    func retries(_ result: StrategyResult, tries: Int) -> Bool { result.isRetryable && tries < Self.maximumTries }

    func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
        await self.claim(claim, in: store, through: nil)
    }

    /// Each try joins the next batch of `commit`, if the store takes batches.
    func claim(
        _ claim: Claim, in store: any ReservationStore,
        through commit: (claims: GroupCommit<Claim, StrategyResult>, store: any BatchingStore)?
    ) async -> StrategyResult {
        let limits = BatchLimits(members: commit?.store.maximumBatchSize ?? 1, buckets: maximumBuckets ?? .max)
        let process: GroupCommit<Claim, StrategyResult>.Process = {
            await attempt(ClaimBatch(members: $0, store: store, batchingStore: commit?.store))
        }
        var total: StrategyResult?
        var tries = 0
        while true {
            let answer: StrategyResult? =
                if let commit, limits.members > 1 {
                    await commit.claims.submit(claim, limits: limits, process: process)
                } else {
                    await process([BatchMember(claim)]).first
                }
            let result = (answer ?? StrategyResult(.cancelledBeforeSending)).following(total)
            total = result
            tries += 1
            guard retries(result, tries: tries) else { return result }
            guard await RetryDelay().wait(after: tries) else {
                return StrategyResult(.cancelledBeforeSending).following(total)
            }
        }
    }
}

/// The claims that a strategy brings to the store together.
struct ClaimBatch: Sendable {
    var members: [BatchMember<Claim>]
    let store: any ReservationStore
    /// The same store, if it takes batches. Without it there is one member.
    let batchingStore: (any BatchingStore)?

    /// Those of all carts, each once.
    var buckets: [Bucket] { Set(members.lazy.flatMap(\.request.cart.buckets)).sorted() }

    /// One transaction.
    func send(by rule: ClaimRule) async -> [StrategyResult] {
        let answers = await members.send(
            one: { (claim) async throws(StoreError) in try await store.attempt(claim, by: rule) },
            many: { (claims) async throws(StoreError) in
                try await batchingStore?.attempt(batch: claims, by: rule) ?? claims.map { _ in nil }
            })
        return answers.map { answer in
            switch answer {
            case .success(let answer):
                var result = StrategyResult(.success(answer.outcome), attempts: answer.attempts)
                if case .fenced(let token) = rule { result.fencingToken = token }
                if case .staleFence = answer.outcome { result.staleFences = 1 }
                return result
            case .failure(let error): return StrategyResult(error)
            }
        }
    }

    /// For claims that did not get to the store, though they have waited for as long as they may.
    func fail(with error: StoreError) -> [StrategyResult] {
        var result = StrategyResult(.failure(error), attempts: 0)
        result.isExhausted = true
        return members.map { _ in result }
    }
}

extension StrategyResult: BatchAnswer {
    init(_ error: StoreError) {
        self.init(.failure(error), attempts: error.attempts)
    }

    var error: StoreError? { outcome.error }

    var isOutage: Bool { error?.code == .unavailable && attempts == 0 }

    var isRetryable: Bool { error?.code == .busy && error?.effect == StoreError.Effect.none && !isExhausted }

    func following(_ earlier: StrategyResult?) -> StrategyResult {
        guard let earlier else { return self }
        var result = self
        result.attempts += earlier.attempts
        result.staleFences += earlier.staleFences
        result.fellBack = fellBack || earlier.fellBack
        return result
    }
}
