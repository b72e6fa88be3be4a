import Reactor
import RedisLocks

/// Writes batches with their leases' fencing tokens, and keeps slow writes from holding up other processes.
///
/// A write that stalls gives up its lease and goes on. That is safe, because the rows refuse it once a later holder has
/// written.
final class FencedWriter: Sendable {
    struct Write {
        var results: [StrategyResult]
        /// The indices of the claims whose token was refused after the write had stalled.
        var overtaken: [Int] = []
    }

    private let pacer: OutlinedMutex<WritePacer> = OutlinedMutex(WritePacer())
    private let mixesItems: Bool

    init(mixesItems: Bool) {
        self.mixesItems = mixesItems
    }

    /// Call this before you request a lease. It returns at once unless this process is slow.
    func pace(_ batch: ClaimBatch) async {
        guard let start = pacer.withLock({ $0.nextStart }) else { return }
        let buckets: [Bucket] = batch.buckets
        // The wait ends early if a write under way turns out to be fast.
        while pacer.withLock({ $0.holdsBack(buckets) && .now < start || $0.isInGap(at: .now) }), !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// - Parameter releaseEarly: is called if the write stalls.
    func write(_ batch: ClaimBatch, under lease: Lease, releaseEarly: @escaping @Sendable () async -> Void) async
        -> Write
    {
        guard let stallTime = batch.stallTime else { return Write(results: await send(batch, under: lease)) }
        let start: ContinuousClock.Instant = .now
        let isSmall: Bool = batch.mode == .wait && batch.members.count < 4
        // Small batches that have queued behind a slow write would each add another one, so they are merged instead.
        if isSmall, mixesItems, !batch.isAlone, batch.stallFactor == 1, pacer.withLock({ $0.isInGap(at: start) }) {
            return Write(results: batch.fail(with: StoreError.leftOutOfBatch.with(.postponed)))
        }
        let usual: Duration? = pacer.withLock { pacer in
            // A batch that may be waiting for a row must not delay the buyers of other items.
            pacer.started(holdingBack: batch.mode == .wait ? batch.buckets : nil, at: start)
            return pacer.slowWriteTime
        }
        // A write that is as slow as usual keeps its lease, or it would be overtaken and cost the others twice.
        let stallsAt: ContinuousClock.Instant = start + max(stallTime * batch.stallFactor, (usual ?? .zero) * 3 / 2)
        let watchdog: Task<Bool, any Error> = Task.detached(priority: .high) {
            try await Task.sleep(until: stallsAt, clock: .continuous)
            let wasValid: Bool = lease.isValid
            await releaseEarly()
            return wasValid
        }
        var write: Write = Write(results: await send(batch, under: lease))
        watchdog.cancel()
        // A write that timed out on a locked row does not show that this process is slow.
        let wasAnswered: Bool = write.results.contains { $0.error == nil || $0.error?.detail == .leftOut }
        let time: Duration = wasAnswered ? .now - start : .zero
        pacer.withLock { $0.finished(after: time, stallTime: stallTime, at: .now) }
        guard stallsAt <= .now else { return write }
        write.overtaken = write.results.indices.filter { write.results[$0].refusingFence != nil }
        // Only a lease that was lost is worth an alert, not one that we gave up.
        if case .success(true) = await watchdog.result {
            for index in write.overtaken { write.results[index].staleFences = 0 }
        }
        return write
    }

    private func send(_ batch: ClaimBatch, under lease: Lease) async -> [StrategyResult] {
        let results: [StrategyResult] = await batch.send(by: .fenced(token: lease.fencingToken))
        // If Redis has lost its tokens, every further try is refused until they are raised.
        if let seen = results.compactMap(\.refusingFence).max() { await lease.raiseTokens(above: seen) }
        return results
    }
}

extension StrategyResult {
    fileprivate var refusingFence: Int64? {
        if case .success(.staleFence(_, let seen)) = outcome { seen } else { nil }
    }
}
