import RedisLocks

/// A batch that was written with a lease's fencing token.
///
/// A write that stalls gives up its lease and goes on. That is safe, because the rows refuse it once a later holder has
/// written.
struct FencedWrite {
    let results: [StrategyResult]
    private let didStall: Bool

    /// - Parameter releaseEarly: is called if the write takes longer than the batch's stall time.
    init(_ batch: ClaimBatch, under lease: Lease, releaseEarly: @escaping @Sendable () async -> Void) async {
        let stallsAt: ContinuousClock.Instant? = batch.stallTime.map { .now + $0 }
        let watchdog: Task<Void, any Error>? = stallsAt.map { instant in
            Task.detached(priority: .high) {
                try await Task.sleep(until: instant, clock: .continuous)
                await releaseEarly()
            }
        }
        results = await batch.send(by: .fenced(token: lease.fencingToken))
        watchdog?.cancel()
        // If Redis has lost its tokens, every further try is refused until they are raised.
        if let seen = results.compactMap(\.refusingFence).max() { await lease.raiseTokens(above: seen) }
        didStall = stallsAt.map { $0 <= .now } ?? false
    }

    /// The indices of the claims whose token was refused after the lease was released early.
    var overtaken: [Int] { results.indices.filter { didStall && results[$0].refusingFence != nil } }
}

extension StrategyResult {
    fileprivate var refusingFence: Int64? {
        if case .success(.staleFence(_, let seen)) = outcome { seen } else { nil }
    }
}
