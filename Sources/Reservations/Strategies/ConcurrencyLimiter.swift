import Reactor

/// Limits how many unbatched claims of this process compete for a bucket at once, by scheduling them as batches of one.
/// All claims for a custom store are unbatched.
///
/// A claim need not wait for a permit to learn that its bucket is sold out, or that the store or the lock is unavailable.
final class ConcurrencyLimiter: Sendable {
    /// The batch only holds the claim's permit. The claim itself runs in its caller's task, because a custom store may
    /// read task-local values.
    private typealias Request = (permit: Promise<Bool>, done: Promise<Answer>, hasReadStock: Bool)

    private enum Answer {
        case result(StrategyResult, buckets: Int)
        case soldOut
    }

    private typealias Permits = Batcher<Int, Request, Answer>

    private let width: Int
    /// A strategy learns its clock only from its claims.
    private let batchers: OutlinedMutex<[ObjectIdentifier: Permits]> = OutlinedMutex([:])

    init(width: Int) {
        self.width = width
    }

    private func batcher(on clock: RuntimeClock) -> Permits {
        batchers.withLock { batchers in
            if let known = batchers[ObjectIdentifier(clock)] { return known }
            let batcher: Permits = makeBatcher(on: clock)
            batchers[ObjectIdentifier(clock)] = batcher
            return batcher
        }
    }

    private func makeBatcher(on clock: RuntimeClock) -> Permits {
        Batcher(clock: clock) { [width] _ in
            BatchLimits(places: .max, placesPerBucket: width, members: 1)
        } broadcast: { answer in
            guard case .result(let result, let buckets) = answer else { return nil }
            switch result.outcome {
            case .success(.short(let shortages)) where shortages.contains(where: \.isSoldOut):
                return { $0.hasReadStock ? nil : .soldOut }
            // `busy` is passed on only for a single bucket, because with several it is unknown which lock was busy.
            case .failure(let error)
            where error.code == .unavailable || error.isLoginOutage
                || error.code == .busy && result.attempts == 0 && buckets == 1:
                let failure = error.restated().with(.exhausted)
                return { _ in .result(StrategyResult(.failure(failure), attempts: 0), buckets: buckets) }
            default: return nil
            }
        } work: { _, members, _ in
            guard members[0].markSent() else { return [] }
            members[0].request.permit.fulfill(true)
            return [await members[0].request.done.value]
        }
    }

    func attempt(_ batch: ClaimBatch, by strategy: any BuiltInStrategy, hasReadStock: Bool = false) async
        -> StrategyResult
    {
        let claim = batch.members[0].request
        let request: Request = (Promise(), Promise(), hasReadStock)
        async let answer: Answer? = submit(request, buckets: claim.cart.buckets, on: batch.clock)
        if await request.permit.value {
            let results = await strategy.attempt(batch)
            request.done.fulfill(.result(results[0], buckets: claim.cart.lines.count))
        }
        switch await answer {
        case .result(let result, _): return result
        case nil: return StrategyResult(.cancelledBeforeSending)
        case .soldOut:
            let shortages = try? await batch.store.shortages(for: [claim]).first
            if let refusal = ClaimOutcome(final: shortages ?? []) {
                return StrategyResult(.success(refusal), attempts: 1)
            }
            return await attempt(batch, by: strategy, hasReadStock: true)
        }
    }

    private func submit(_ request: Request, buckets: [Bucket], on clock: RuntimeClock) async -> Answer? {
        defer { request.permit.fulfill(false) }
        return await batcher(on: clock).submit(request, key: 0, buckets: buckets)
    }
}

extension Shortage {
    fileprivate var isSoldOut: Bool { state?.available == 0 && !countsOverdue && restriction == nil }
}
