import Reactor
import RedisLocks

/// Writes batches with their leases' fencing tokens, and keeps slow writes from holding up other processes.
///
/// A write that stalls gives up its lease and goes on. That is safe, because the rows refuse it once a later holder has
/// written.
final class FencedWriter: Sendable {
    struct Write<Answer> {
        var results: [Answer]
        /// The indices of the members whose token was refused after the write had stalled.
        var overtaken: [Int] = []
    }

    /// The latest write, if it was slow. Other processes have the gap after it to themselves.
    private let slowWrite: OutlinedMutex<(time: Duration, gapEnd: ContinuousClock.Instant)?> = OutlinedMutex(nil)
    private let mixesItems: Bool

    init(mixesItems: Bool) {
        self.mixesItems = mixesItems
    }

    /// Call this before you request a lease. Otherwise a slow process would always hold one popular name or another.
    func awaitEndOfGap(on clock: RuntimeClock) async {
        while let end = gapEnd(at: clock.now), !Task.isCancelled { try? await clock.sleep(until: end) }
    }

    /// `nil` outside a gap.
    private func gapEnd(at now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        slowWrite.withLock { $0?.gapEnd }.flatMap { now < $0 ? $0 : nil }
    }

    /// - Parameter releaseEarly: is called if the write stalls.
    func write<Request>(
        _ batch: WriteBatch<Request>, under lease: Lease, releaseEarly: @escaping @Sendable () async -> Void
    ) async
        -> Write<Request.Answer>
    {
        guard let stallTime = batch.stallTime else { return Write(results: await send(batch, under: lease)) }
        let clock: RuntimeClock = batch.clock
        let start: ContinuousClock.Instant = clock.now
        let isSmall: Bool = batch.mode == .wait && batch.members.count < 4
        // Small batches that have queued behind a slow write would each add another one, so they are merged instead.
        if isSmall, mixesItems, !batch.isAlone, batch.stallFactor == 1, gapEnd(at: start) != nil {
            return Write(results: batch.fail(with: StoreError.leftOutOfBatch.with(.postponed)))
        }
        // A write that is as slow as usual keeps its lease, or it would be overtaken and cost the others twice.
        let usual: Duration = slowWrite.withLock { $0?.time ?? .zero } * BatchTimes.slowWriteMargin
        let stallsAt: ContinuousClock.Instant = start + max(stallTime * batch.stallFactor, usual)
        let watchdog: Task<Bool, Never> = clock.detach {
            guard (try? await clock.sleep(until: stallsAt)) != nil else { return false }
            let wasValid: Bool = lease.isValid
            await releaseEarly()
            return wasValid
        }
        var write = Write(results: await send(batch, under: lease))
        watchdog.cancel()
        // A write that timed out on a locked row does not show that this process is slow.
        let wasAnswered: Bool = write.results.contains {
            $0.error == nil || $0.error?.detail == .leftOut || $0.refusingFence != nil
        }
        let time: Duration = min(clock.now - start, BatchTimes.slowestWrite)
        let wasSlow: Bool = wasAnswered && time.isSlow(for: stallTime)
        slowWrite.withLock { $0 = wasSlow ? (time, clock.now + time * BatchTimes.gapFraction) : nil }
        guard stallsAt <= clock.now else { return write }
        write.overtaken = write.results.indices.filter { write.results[$0].refusingFence != nil }
        // Only a lease that was lost is worth an alert, not one that we gave up.
        if await watchdog.value {
            for index in write.overtaken { write.results[index].staleFences = 0 }
        }
        return write
    }

    private func send<Request>(_ batch: WriteBatch<Request>, under lease: Lease) async -> [Request.Answer] {
        let results: [Request.Answer] = await batch.send(by: .fenced(token: lease.fencingToken))
        // If Redis has lost its tokens, every further try is refused until they are raised.
        if let seen = results.compactMap(\.refusingFence).max() { await lease.raiseTokens(above: seen) }
        return results
    }
}
