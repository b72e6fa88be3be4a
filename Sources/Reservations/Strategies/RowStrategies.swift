/// Claims wait for their rows in the database, first come, first served: the default.
struct AtomicStrategy: BatchingStrategy {
    let name = "atomic"

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        await batch.send(by: .atomic)
    }
}

/// The same with a limit of its own for the wait.
struct PessimisticStrategy: BatchingStrategy {
    let name = "pessimistic"
    let lockTimeout: Duration

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        await batch.send(by: .pessimistic(lockTimeout: lockTimeout))
    }
}

/// Reads versions, and writes only where nothing has changed since: the first to commit wins.
struct OptimisticStrategy: BatchingStrategy {
    let name = "optimistic"
    let maximumAttempts: Int
    /// Of several batches that have read one version, only one can win.
    private let semaphore = BucketSemaphore(width: 1)

    init(maximumAttempts: Int) {
        self.maximumAttempts = maximumAttempts
    }

    /// Conflicts are repeated with the permit kept. A claim that queued again could lose to every batch that passes it.
    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        await semaphore.withPermit(for: batch) {
            var results = await compareAndWrite(batch)
            for round in 1..<maximumAttempts {
                let losers = results.indices.filter { results[$0].isConflict }
                // A conflict or two may only be confirmations, and the others of this process are waiting.
                guard !losers.isEmpty, await round < 3 ? true : RetryDelay().wait(after: round - 2) else { break }
                var rest = batch
                rest.members = losers.map { batch.members[$0] }
                for (index, result) in zip(losers, await compareAndWrite(rest)) {
                    results[index] = result.following(results[index])
                }
            }
            return results.map { $0.isConflict ? giveUp(after: $0) : $0 }
        }
    }

    func retries(_ result: StrategyResult, tries: Int) -> Bool {
        result.isRetryable && tries < maximumAttempts
    }

    private func compareAndWrite(_ batch: ClaimBatch) async -> [StrategyResult] {
        do throws(StoreError) {
            let versions = try await batch.store.states(of: batch.buckets).map { ($0.bucket, $0.version) }
            return await batch.send(by: .optimistic(versions: Dictionary(versions) { first, _ in first }))
        } catch {
            return batch.fail(with: error)
        }
    }

    private func giveUp(after conflict: StrategyResult) -> StrategyResult {
        guard !Task.isCancelled else { return StrategyResult(.cancelledBeforeSending).following(conflict) }
        let advice =
            "Other requests changed the stock first, \(maximumAttempts) times in a row. Retry, or choose another strategy."
        var result = StrategyResult(.failure(StoreError(.busy, advice)), attempts: conflict.attempts)
        result.isExhausted = true
        return result
    }
}

extension StrategyResult {
    fileprivate var isConflict: Bool { if case .success(.versionConflict) = outcome { true } else { false } }
}
