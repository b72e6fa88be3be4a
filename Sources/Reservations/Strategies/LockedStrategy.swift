import RedisLocks

/// Takes the distributed locks of all buckets first, and only then a database connection; the rows check the fencing token.
///
/// A batch has one lease and one token. The lock provides efficiency and order, while the row provides safety. Its
/// fence refuses a holder that was paused past its lease, and its constraint prevents overselling even if Redis loses
/// all data.
final class LockedStrategy: BuiltInStrategy {
    let name = "locked"
    let locks: RedisLocks
    let options: Strategy.LockOptions
    private let batchLocks: BatchLocks
    private let breaker = CircuitBreaker()
    private let writer: FencedWriter
    private let known = KnownBuckets()
    /// This many claims keep the lock busy. Those behind them learn that a bucket is sold out without taking the lock.
    let limiter: ConcurrencyLimiter? = ConcurrencyLimiter(width: 32)

    init(locks: RedisLocks, options: Strategy.LockOptions) {
        self.locks = locks
        self.options = options
        batchLocks = BatchLocks(locks, ttl: options.ttl)
        writer = FencedWriter(mixesItems: !locks.isCluster)
    }

    var maximumBuckets: Int? { locks.maximumNamesPerLock }
    /// In a Cluster, the names of different items cost a round trip each, all within one `nodeTimeout`.
    var mixesItems: Bool { !locks.isCluster }
    var maximumBatchBuckets: Int? { mixesItems ? BatchLocks.maximumNames : maximumBuckets }

    func attempt<Request>(_ batch: WriteBatch<Request>) async -> [Request.Answer] {
        let blocked: Set<Bucket> = await blockedBuckets(of: batch)
        var pending: [Int] = batch.members.indices.filter {
            blocked.isDisjoint(with: batch.members[$0].request.wantedBuckets)
        }
        var results: [Request.Answer] = batch.fail(with: .unfitForBatch)
        var batch: WriteBatch<Request> = batch
        // The repetition of an overtaken write does not count as a try.
        while !pending.isEmpty {
            let write: FencedWriter.Write<Request.Answer> = await decide(batch.keeping(pending))
            for (index, result) in zip(pending, write.results) { results[index] = result.following(results[index]) }
            pending = write.overtaken.map { pending[$0] }
            batch.stallFactor *= BatchTimes.stallGrowth
        }
        return results
    }

    /// Locks, writes with the token, and releases. Fails with `busy` if another holder has the lock, and with
    /// `unavailable` if Redis is unreachable.
    private func writeUnderLock<Request>(_ batch: WriteBatch<Request>) async -> Result<
        FencedWriter.Write<Request.Answer>, StoreError
    > {
        await writer.awaitEndOfGap(on: batch.clock)
        let (turn, wait) = await turnAndWait(for: batch)
        var write: FencedWriter.Write<Request.Answer>?
        var lockError: (any Error)?
        do {
            try await batchLocks.withLock(names(of: batch), wait: wait, waitsForBlocked: batch.mode == .wait) { lease in
                breaker.close()
                write = await writer.write(batch, under: lease) { [batchLocks] in
                    await batchLocks.release(lease)
                    await batchLocks.release(turn)
                }
            }
        } catch {
            lockError = error
        }
        await batchLocks.release(turn)
        // The store's answers count even if the lease was lost meanwhile: the rows have checked the token.
        if let write { return .success(write) }
        return .failure(storeError(for: lockError, in: batch))
    }

    /// Chooses between the write under the lock and the fallback.
    private func decide<Request>(_ batch: WriteBatch<Request>) async -> FencedWriter.Write<Request.Answer> {
        if let results = await resultsBeforeLocking(batch) { return .init(results: results) }
        // Without a fallback, every claim must wait for Redis.
        if mayFallBack, breaker.isOpen { return await writeWithoutLock(batch) }
        switch await writeUnderLock(batch) {
        case .success(let write):
            return .init(
                results: zip(write.results, batch.members).map(Self.reportingLostLease), overtaken: write.overtaken)
        case .failure(let error):
            if mayFallBack, error.code == .unavailable { return await writeWithoutLock(batch) }
            return .init(results: batch.fail(with: error))
        }
    }

    private func writeWithoutLock<Request>(_ batch: WriteBatch<Request>) async -> FencedWriter.Write<Request.Answer> {
        var results: [Request.Answer] = await batch.send(by: .atomic)
        for index in results.indices { results[index].fellBack = true }
        return .init(results: results)
    }

    /// The buckets whose carts a batch that does not wait must leave out.
    private func blockedBuckets<Request>(of batch: WriteBatch<Request>) async -> Set<Bucket> {
        guard batch.mode != .wait else { return [] }
        let indices: [Int] = await batchLocks.indicesOfBlocked(names(of: batch))
        guard !indices.isEmpty else { return [] }
        let buckets: [Bucket] = batch.buckets
        return Set(indices.map { buckets[$0] })
    }

    /// Returns `nil` if the batch should go on to take its lock.
    private func resultsBeforeLocking<Request>(_ batch: WriteBatch<Request>) async -> [Request.Answer]? {
        guard await known.contains(batch.buckets, in: batch.store) else {
            // No lock is needed to refuse an unknown bucket. If the bucket is being created, its row still prevents
            // overselling.
            return batch.members.count == 1 ? await batch.send(by: .atomic) : batch.fail(with: .unfitForBatch)
        }
        guard batch.mode == .wait else { return nil }
        // A cart that waited for a row under its lease would delay the buyers of its other items.
        let buckets: [Bucket] = Set(batch.members.lazy.flatMap(\.request.changedBuckets)).sorted()
        guard buckets.first?.item != buckets.last?.item else { return nil }
        do throws(StoreError) {
            try await (batch.store as? any BatchingStore)?.awaitBuckets(buckets)
            return nil
        } catch {
            return batch.members.map { _ in Request.Answer(error) }
        }
    }

    /// Takes the turn if the batch needs it, and returns how long the batch may wait for its lock.
    ///
    /// Batches wait for the turn first, so that a release wakes requests for one name instead of requests for 128.
    private func turnAndWait<Request>(for batch: WriteBatch<Request>) async -> (turn: Lease?, wait: Wait) {
        switch batch.mode {
        case .wait:
            return (nil, options.wait)
        // During an outage, a batch that waited would hold up those behind it.
        case .takeTurn(let limit) where !breaker.isOpen:
            let wait: Wait = .upTo(min(options.wait.budget, limit * BatchTimes.redisTurnMargin))
            // This name cannot collide, because no bucket's lock name begins with a single slash.
            return (await batchLocks.takeTurn(options.prefix + "/turn", wait: wait), wait)
        case .skip, .takeTurn:
            return (nil, .zero)
        }
    }

    private func names<Request>(of batch: WriteBatch<Request>) -> [String] {
        batch.buckets.map { options.prefix + $0.lockName }
    }

    private var mayFallBack: Bool { options.whenUnavailable == .fallback }

    /// The loss of a lease cancels its statement. A caller who did not cancel gets `busy` instead.
    private static func reportingLostLease<Request: StockRequest>(
        _ result: Request.Answer, to member: BatchMember<Request>
    ) -> Request.Answer {
        guard let error = result.error, error.code == .cancelled, !Task.isCancelled, !member.isCancelled else {
            return result
        }
        let lost = StoreError(.busy, "The lock was lost before the store responded.", effect: error.effect)
        return Request.Answer(.failure(lost), attempts: result.attempts)
    }

    private func storeError<Request>(for error: (any Error)?, in batch: WriteBatch<Request>) -> StoreError {
        guard let error = error as? LockError, error.code != .cancelled, !Task.isCancelled else {
            return StoreError(.cancelled, "The task was cancelled while it waited for the lock.")
        }
        // Regroup the claims instead of failing them: a single name may be the cause, and Redis may recover while each
        // item waits for its own lock.
        guard batch.mode == .wait else { return error.code == .waitTimedOut ? .leftOutOfBatch : .unfitForBatch }
        switch error.code {
        // The client has too many waiters only because Redis is not responding.
        case .overloaded where breaker.isOpen: return StoreError(.unavailable, error.message)
        case .overloaded: return StoreError(.busy, error.message, attempts: 0)
        case .waitTimedOut: return StoreError(.busy, error.message)
        case .quorumUnreachable, .fencingUnavailable, .closed: return openBreaker(after: error, in: batch)
        case .misconfigured where error.isLoginOutage && mayFallBack: return openBreaker(after: error, in: batch)
        case .misconfigured where error.isLoginOutage: return .loginOutage(error.message)
        case .reentrant, .notHeld: return StoreError(.failed, error.message)
        default: return StoreError(error.code.leaseLossReason == nil ? .misconfigured : .busy, error.message)
        }
    }

    private func openBreaker<Request>(after error: LockError, in batch: WriteBatch<Request>) -> StoreError {
        breaker.open(on: batch.clock) { [batchLocks, names = names(of: batch)] in
            await batchLocks.awaitNodes(for: names)
        }
        return StoreError(.unavailable, error.message)
    }
}
