/// Claims wait for their rows in the database, first come, first served.
final class RowLockStrategy: BuiltInStrategy {
    /// The default. There is one instance, so that all its claims can share batches.
    static let atomic: RowLockStrategy = RowLockStrategy(name: "atomic", rule: .atomic)

    let name: String
    private let rule: ClaimRule

    init(name: String, rule: ClaimRule) {
        self.name = name
        self.rule = rule
    }

    var lockTimeout: Duration? { if case .pessimistic(let timeout) = rule { timeout } else { nil } }

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        await batch.send(by: rule)
    }
}

/// Reads versions, and writes only where nothing has changed since. A claim that loses goes on with row locks, because
/// confirmations change the versions of a popular item faster than it could read them again.
final class OptimisticStrategy: BuiltInStrategy {
    let name = "optimistic"
    /// Claims for a bucket run one at a time, because only one of those that read the same version could pass its check.
    let limiter: ConcurrencyLimiter? = ConcurrencyLimiter(width: 1)
    private let versionChecks: Int

    init(versionChecks: Int) {
        self.versionChecks = versionChecks
    }

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        // The versions that a batch has read would be outdated by the time of its turn.
        if case .takeTurn = batch.mode { return await batch.send(by: .atomic) }
        var results: [StrategyResult] = await compareAndWrite(batch)
        for check in 1...versionChecks {
            let losers: [Int] = results.indices.filter { results[$0].isConflict }
            guard !losers.isEmpty else { break }
            let rest: ClaimBatch = batch.keeping(losers)
            let retried: [StrategyResult] = await check < versionChecks ? compareAndWrite(rest) : rest.send(by: .atomic)
            for (index, result) in zip(losers, retried) { results[index] = result.following(results[index]) }
        }
        return results
    }

    private func compareAndWrite(_ batch: ClaimBatch) async -> [StrategyResult] {
        do throws(StoreError) {
            let versions = try await batch.store.states(of: batch.buckets).map { ($0.bucket, $0.version) }
            return await batch.send(by: .optimistic(versions: Dictionary(versions) { first, _ in first }))
        } catch {
            return batch.fail(with: error)
        }
    }
}

extension StrategyResult {
    fileprivate var isConflict: Bool { if case .success(.versionConflict) = outcome { true } else { false } }
}
