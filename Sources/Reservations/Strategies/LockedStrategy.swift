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
    private let known = KnownBuckets()
    /// This many claims keep the lock busy. Those behind them learn that a bucket is sold out without taking the lock.
    let turns: ClaimQueue? = ClaimQueue(width: 32)

    init(locks: RedisLocks, options: Strategy.LockOptions) {
        self.locks = locks
        self.options = options
        batchLocks = BatchLocks(locks, ttl: options.ttl)
    }

    var maximumBuckets: Int? { locks.maximumNamesPerLock }
    /// In a Cluster, the names of different items cost a round trip each, all within one `nodeTimeout`.
    var mixesItems: Bool { !locks.isCluster }
    var maximumBatchBuckets: Int? { mixesItems ? BatchLocks.maximumNames : maximumBuckets }

    /// This strategy takes turns through a lock in Redis, so it needs no support from the store.
    func mayTakeTurns(in store: any BatchingStore) -> Bool { true }

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        guard batch.mode != .wait else { return await attemptAll(batch) }
        let indices = await batchLocks.indicesOfBlocked(names(of: batch))
        guard !indices.isEmpty else { return await attemptAll(batch) }
        let buckets = batch.buckets
        let blocked = Set(indices.map { buckets[$0] })
        let free = batch.members.indices.filter { blocked.isDisjoint(with: batch.members[$0].request.cart.buckets) }
        var results = batch.fail(with: .unfitForBatch)
        guard !free.isEmpty else { return results }
        for (index, result) in zip(free, await attemptAll(batch.keeping(free))) { results[index] = result }
        return results
    }

    private func names(of batch: ClaimBatch) -> [String] { batch.buckets.map { options.prefix + $0.lockName } }

    private func attemptAll(_ batch: ClaimBatch) async -> [StrategyResult] {
        guard await known.contains(batch.buckets, in: batch.store) else {
            // No lock is needed to refuse an unknown bucket. If the bucket is being created, its row still prevents
            // overselling.
            return batch.members.count == 1 ? await batch.send(by: .atomic) : batch.fail(with: .unfitForBatch)
        }
        // A cart that waited for a row under its lease would delay the buyers of its other items.
        if batch.mode == .wait, let store = batch.store as? any BatchingStore, case let buckets = batch.buckets,
            buckets.first?.item != buckets.last?.item
        {
            do throws(StoreError) {
                try await store.awaitBuckets(buckets)
            } catch {
                return batch.members.map { _ in StrategyResult(error) }
            }
        }
        switch await tryOnce(batch) {
        case .success(let write): return await repeatOvertaken(of: batch, after: write)
        case .failure(let error) where mayFallBack && error.code == .unavailable:
            var results = await batch.send(by: .atomic)
            for index in results.indices { results[index].fellBack = true }
            return results
        case .failure(let error): return batch.fail(with: error)
        }
    }

    /// Resends the claims that met a stale fence because their stalled write released its lease early. This does not
    /// count as a try. The new write keeps its lease longer, so that slow writes eventually succeed.
    private func repeatOvertaken(of batch: ClaimBatch, after write: Write) async -> [StrategyResult] {
        var results = write.results
        let stale = results.indices.filter { results[$0].staleFences > 0 }
        guard write.didStall, !stale.isEmpty else { return results }
        var rest = batch.keeping(stale)
        rest.stallTime = batch.stallTime.map { $0 * 4 }
        for (index, result) in zip(stale, await attemptAll(rest)) { results[index] = result.following(results[index]) }
        return results
    }

    private var mayFallBack: Bool { options.whenUnavailable == .fallback }

    private typealias Write = (results: [StrategyResult], didStall: Bool)
    /// A failure means that the lock was not acquired: `busy` if another holder has it, `unavailable` if Redis is
    /// unreachable.
    private typealias Try = Result<Write, StoreError>

    private func tryOnce(_ batch: ClaimBatch) async -> Try {
        // Without a fallback, every claim must wait for Redis.
        guard mayFallBack else { return await tryWithLock(batch) }
        return await breaker.run { await tryWithLock(batch) }
            ?? .failure(StoreError(.unavailable, "The lock's Redis servers were unreachable on the last attempt."))
    }

    /// Unless the write stalls, it commits before `withLock` releases the lock, so the next holder sees it.
    private func tryWithLock(_ batch: ClaimBatch) async -> Try {
        let names = names(of: batch)
        var wait: Wait = batch.mode == .wait ? options.wait : .zero
        var turn: Lease?
        // During an outage, a batch that waited would hold up those behind it, which may fall back at once.
        if case .takeTurn(let limit) = batch.mode, !breaker.isOpen {
            // Wait long enough for a stalled write to give up its lease.
            wait = .upTo(min(options.wait.budget, limit * 3 / 2))
            // This name cannot collide, because no bucket's lock name begins with a single slash.
            turn = await batchLocks.takeTurn(options.prefix + "/turn", wait: wait)
        }
        // The store's answers count even if the lease was lost meanwhile: the rows have checked the token.
        var write: Write?
        var lockError: (any Error)?
        do {
            try await batchLocks.withLock(names, wait: wait, waitsForBlocked: batch.mode == .wait) { lease in
                breaker.close()
                write = await send(batch, under: lease, turn: turn)
            }
        } catch {
            lockError = error
        }
        await batchLocks.release(turn)
        guard let write else { return .failure(withoutLock(lockError, didWait: batch.mode == .wait)) }
        let results = zip(batch.members, write.results).map { member, result in
            guard let error = result.error, error.code == .cancelled, !Task.isCancelled, !member.isCancelled else {
                return result
            }
            // The loss of the lease cancelled the statement. The caller did not cancel, so report `busy`.
            let lost = StoreError(.busy, "The lock was lost before the store responded.", effect: error.effect)
            return StrategyResult(.failure(lost), attempts: result.attempts)
        }
        return .success((results, write.didStall))
    }

    /// A write that stalls gives up its lease and goes on. That is safe, because the rows refuse it once a later holder has written.
    private func send(_ batch: ClaimBatch, under lease: Lease, turn: Lease?) async -> Write {
        let stallsAt: ContinuousClock.Instant? = batch.stallTime.map { .now + $0 }
        let watchdog = stallsAt.map { [batchLocks] instant in
            Task.detached(priority: .high) {
                try await Task.sleep(until: instant, clock: .continuous)
                await batchLocks.release(lease)
                await batchLocks.release(turn)
            }
        }
        let results = await batch.send(by: .fenced(token: lease.fencingToken))
        watchdog?.cancel()
        // Redis has lost its tokens: unless they are raised, every further try is refused.
        let fences = results.compactMap {
            if case .success(.staleFence(_, let seen)) = $0.outcome { seen } else { nil }
        }
        if let seen = fences.max() { await lease.raiseTokens(above: seen) }
        return (results, stallsAt.map { $0 <= .now } ?? false)
    }

    private func withoutLock(_ error: (any Error)?, didWait: Bool) -> StoreError {
        guard let error = error as? LockError, error.code != .cancelled, !Task.isCancelled else {
            return StoreError(.cancelled, "The task was cancelled while it waited for the lock.")
        }
        // Regroup the claims instead of failing them: a single name may be the cause, and Redis may recover while each
        // item waits for its own lock.
        guard didWait else { return error.code == .waitTimedOut ? .leftOutOfBatch : .unfitForBatch }
        switch error.code {
        // The client has too many waiters only because Redis is not responding.
        case .overloaded where breaker.isOpen: return StoreError(.unavailable, error.message)
        case .overloaded: return StoreError(.busy, error.message, attempts: 0)
        case .waitTimedOut: return StoreError(.busy, error.message)
        case .quorumUnreachable, .fencingUnavailable, .closed,
            .misconfigured where error.isLoginOutage && mayFallBack:
            breaker.open()
            return StoreError(.unavailable, error.message)
        case .reentrant, .notHeld: return StoreError(.failed, error.message)
        default: return StoreError(error.code.leaseLossReason == nil ? .misconfigured : .busy, error.message)
        }
    }
}
