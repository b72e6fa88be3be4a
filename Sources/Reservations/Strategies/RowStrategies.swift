import Reactor
import RedisLocks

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

/// Reads versions, and writes only where nothing has changed since: the first to commit wins.
final class OptimisticStrategy: BuiltInStrategy {
    let name = "optimistic"
    let maximumTries: Int
    /// Claims for a bucket run one at a time, because only one of those that read the same version could succeed.
    let limiter: ConcurrencyLimiter? = ConcurrencyLimiter(width: 1)

    init(maximumTries: Int) {
        self.maximumTries = maximumTries
    }

    /// The versions that a batch has read would be outdated by the time of its turn.
    var mayTakeTurns: Bool { false }

    /// Retries conflicts without giving up the batch's place. A claim that queued again would run after another new hold, whose
    /// confirmation would cause the next conflict.
    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        var results = await compareAndWrite(batch)
        for round in 1..<maximumTries where batch.mode == .wait {
            let losers = results.indices.filter { results[$0].isConflict }
            // The first two retries have no delay: the conflicts may only come from confirmations, and other claims of
            // this process are waiting.
            guard !losers.isEmpty, await round < 3 ? true : BackOff.calls.wait(failures: round - 2, on: batch.clock)
            else {
                break
            }
            for (index, result) in zip(losers, await compareAndWrite(batch.keeping(losers))) {
                results[index] = result.following(results[index])
            }
        }
        return results.map { result in
            guard result.isConflict else { return result }
            return StrategyResult(.failure(batch.mode == .wait ? defeat : .leftOutOfBatch), attempts: result.attempts)
        }
    }

    private func compareAndWrite(_ batch: ClaimBatch) async -> [StrategyResult] {
        do throws(StoreError) {
            let versions = try await batch.store.states(of: batch.buckets).map { ($0.bucket, $0.version) }
            return await batch.send(by: .optimistic(versions: Dictionary(versions) { first, _ in first }))
        } catch {
            return batch.fail(with: error)
        }
    }

    private var defeat: StoreError {
        guard !Task.isCancelled else { return .cancelledBeforeSending }
        let advice =
            "Other requests changed the stock first, \(maximumTries) times in a row. Retry, or choose another strategy."
        return StoreError(.busy, advice).with(.exhausted)
    }
}

extension StrategyResult {
    fileprivate var isConflict: Bool { if case .success(.versionConflict) = outcome { true } else { false } }
}
