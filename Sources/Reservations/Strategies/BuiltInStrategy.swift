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

/// The claims that a strategy brings to the store together.
struct ClaimBatch: Sendable {
    var members: [BatchMember<Claim>]
    /// A ``BatchingStore``, unless the claim is alone.
    let store: any ReservationStore
    let clock: RuntimeClock
    var mode: BatchMode = .wait
    /// After how long a write stops holding up other calls; `nil` for never.
    var stallTime: Duration?
    /// For how many stall times the write keeps its lease.
    var stallFactor: Int = 1
    /// Whether this is a single claim that bypasses the scheduler, and so cannot be left out.
    var isAlone: Bool = false

    /// The distinct buckets of all carts, sorted.
    var buckets: [Bucket] { Set(members.lazy.flatMap(\.request.cart.buckets)).sorted() }

    /// The same batch with only some of its members.
    func keeping(_ indices: [Int]) -> ClaimBatch {
        var part = self
        part.members = indices.map { members[$0] }
        return part
    }

    /// Sends the claims to the store in one transaction.
    func send(by rule: ClaimRule) async -> [StrategyResult] {
        let answers = await members.send(
            mode: mode,
            one: { (claim) async throws(StoreError) -> ClaimAnswer? in
                if isAlone { return try await store.attempt(claim, by: rule) }
                return try await (store as? any BatchingStore)?.attempt(onlyMember: claim, by: rule)
            },
            many: { (claims) async throws(StoreError) in
                try await (store as? any BatchingStore)?.attempt(batch: claims, by: rule, mode: mode)
                    ?? claims.map { _ in nil }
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

    /// Fails claims that never reached the store. Unless the error has another detail, they count as having used up
    /// their wait.
    func fail(with error: StoreError) -> [StrategyResult] {
        members.map { _ in StrategyResult(.failure(error.with(error.detail ?? .exhausted)), attempts: 0) }
    }
}

extension StrategyResult: Attempt {
    init(_ error: StoreError) {
        self.init(.failure(error), attempts: error.attempts)
    }

    /// Returns this result with the counters of an earlier try added.
    func following(_ earlier: StrategyResult?) -> StrategyResult {
        guard let earlier else { return self }
        var result = self
        result.attempts += earlier.attempts
        result.staleFences += earlier.staleFences
        result.fellBack = fellBack || earlier.fellBack
        return result
    }
}
