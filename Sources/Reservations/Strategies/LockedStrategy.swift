import RedisLocks
import Synchronization

/// Takes the distributed locks of all buckets first, and only then a database connection; the rows check the fencing token.
///
/// A batch has one lease and one token. The lock gives efficiency and order. The row gives safety: a holder that was paused past
/// its lease is refused by the fence, and if Redis forgets everything the constraint still counts.
final class LockedStrategy: BuiltInStrategy {
    let name = "locked"
    let locks: RedisLocks
    let options: Strategy.LockOptions
    private let breaker = CircuitBreaker()
    private let known = KnownBuckets()
    /// Enough to keep the lock busy. The others hear that it is sold out without taking it.
    let turns: ClaimQueue? = ClaimQueue(width: 32)

    init(locks: RedisLocks, options: Strategy.LockOptions) {
        self.locks = locks
        self.options = options
    }

    var maximumBuckets: Int? { locks.maximumNamesPerLock }
    /// In a Cluster, the names of different items cost a round trip each, all within one `nodeTimeout`.
    var mixesItems: Bool { !locks.isCluster }

    func attempt(_ batch: ClaimBatch) async -> [StrategyResult] {
        guard await known.contains(batch.buckets, in: batch.store) else {
            // The store refuses a claim for an unknown bucket. If the bucket is made just now, its row still decides.
            return batch.members.count == 1 ? await batch.send(by: .atomic) : batch.fail(with: .leftOutOfBatch)
        }
        // A cart that waited for a row under its lease would delay the buyers of its other items.
        if batch.mayWait, let store = batch.store as? any BatchingStore, case let buckets = batch.buckets,
            buckets.first?.item != buckets.last?.item
        {
            do throws(StoreError) {
                try await store.awaitBuckets(buckets)
            } catch {
                return batch.members.map { _ in StrategyResult(error) }
            }
        }
        switch await tryOnce(batch) {
        case .success(let results): return results
        case .failure(let error) where mayFallBack && error.code == .unavailable:
            var results = await batch.send(by: .atomic)
            for index in results.indices { results[index].fellBack = true }
            return results
        case .failure(let error): return batch.fail(with: error)
        }
    }

    private var mayFallBack: Bool { options.whenUnavailable == .fallback }

    /// A failure means that there was no lock: `busy` when another holder has it, `unavailable` when Redis is away.
    private typealias Try = Result<[StrategyResult], StoreError>

    private func tryOnce(_ batch: ClaimBatch) async -> Try {
        // Without a fallback, every claim must wait for Redis.
        guard mayFallBack else { return await tryWithLock(batch) }
        return await breaker.run { await tryWithLock(batch) }
            ?? .failure(StoreError(.unavailable, "The lock's Redis servers were unreachable on the last attempt."))
    }

    private final class Answers: Sendable {
        let results = Mutex<[StrategyResult]?>(nil)
    }

    /// The transaction is committed when `withLock` releases: the next holder reads what was written.
    private func tryWithLock(_ batch: ClaimBatch) async -> Try {
        let names = batch.buckets.map { options.prefix + $0.lockName }
        // The store's answers count even if the lease was lost meanwhile: the rows have checked the token.
        let answers = Answers()
        var lockError: (any Error)?
        do {
            try await locks.withLock(names, ttl: options.ttl, wait: batch.mayWait ? options.wait : .zero) { lease in
                breaker.close()
                let results = await batch.send(by: .fenced(token: lease.fencingToken))
                answers.results.withLock { $0 = results }
                // Redis has lost its tokens: unless they are raised, every further try is refused.
                let fences = results.compactMap {
                    if case .success(.staleFence(_, let seen)) = $0.outcome { seen } else { nil }
                }
                if let seen = fences.max() { await locks.raiseTokens(of: lease, above: seen) }
            }
        } catch {
            lockError = error
        }
        guard let results = answers.results.withLock({ $0 }) else {
            return .failure(withoutLock(lockError, didWait: batch.mayWait))
        }
        return .success(
            zip(batch.members, results).map { member, result in
                guard let error = result.error, error.code == .cancelled, !Task.isCancelled, !member.isCancelled else {
                    return result
                }
                // The lease was lost, and its loss cancelled the statement: not what the caller asked for.
                let lost = StoreError(.busy, "The lock was lost before the store responded.", effect: error.effect)
                return StrategyResult(.failure(lost), attempts: result.attempts)
            })
    }

    private func withoutLock(_ error: (any Error)?, didWait: Bool) -> StoreError {
        guard let error = error as? LockError, error.code != .cancelled, !Task.isCancelled else {
            return StoreError(.cancelled, "The task was cancelled while it waited for the lock.")
        }
        // One name may be to blame, and Redis may come back while each item waits for its own lock.
        guard didWait else { return .leftOutOfBatch }
        switch error.code {
        // Too many wait only because Redis does not answer.
        case .overloaded where breaker.isOpen: return StoreError(.unavailable, error.message)
        case .overloaded: return StoreError(.busy, error.message, attempts: 0)
        case .waitTimedOut: return StoreError(.busy, error.message)
        case .quorumUnreachable, .fencingUnavailable, .closed:
            breaker.open()
            return StoreError(.unavailable, error.message)
        case .reentrant, .notHeld: return StoreError(.failed, error.message)
        default: return StoreError(error.code.leaseLossReason == nil ? .misconfigured : .busy, error.message)
        }
    }
}

/// Buckets that were found in the store, which keeps them for ever.
///
/// Only they get a lock. In a Redis Cluster its fencing tokens stay for days, so buyers who make up names could fill the server.
private final class KnownBuckets: Sendable {
    private let buckets = Mutex<Set<Bucket>>([])
    /// Then it begins anew.
    private static let most = 100_000

    /// Whether the store has them all. It is asked only for new ones.
    func contains(_ wanted: [Bucket], in store: any ReservationStore) async -> Bool {
        let new = buckets.withLock { known in wanted.filter { !known.contains($0) } }
        // If the store cannot tell now, the claim finds out what is wrong with it.
        guard !new.isEmpty, let found = try? await store.states(of: new) else { return true }
        buckets.withLock { known in
            if known.count > Self.most { known = [] }
            known.formUnion(found.map(\.bucket))
        }
        return found.count == new.count
    }
}

/// Tells all claims of a strategy that Redis is away. Otherwise each would find out only after its whole wait, and with
/// many claims there would be more waiters than the client accepts.
private final class CircuitBreaker: Sendable {
    private struct State {
        var isOpen = false
        var isProbing = false
    }

    private let state = Mutex(State())

    /// Asks Redis; `nil` when it is away and another claim is probing it already.
    func run<Answer>(_ body: () async -> Answer) async -> Answer? {
        let (mayRun, isProbe) = state.withLock { state in
            guard state.isOpen else { return (true, false) }
            defer { state.isProbing = true }
            return (!state.isProbing, true)
        }
        guard mayRun else { return nil }
        defer { if isProbe { state.withLock { $0.isProbing = false } } }
        return await body()
    }

    var isOpen: Bool { state.withLock { $0.isOpen } }

    func open() { state.withLock { $0.isOpen = true } }

    /// Somebody got a lock.
    func close() { state.withLock { $0.isOpen = false } }
}

extension Bucket {
    /// The name of the bucket's lock: never with the holder in it, for then it would keep nobody apart.
    ///
    /// No two buckets have the same: each slash of the item is written twice, and the first that stands alone ends it.
    package var lockName: String {
        let slash = UInt8(ascii: "/")
        let item =
            item.utf8.contains(slash)
            ? String(decoding: item.utf8.flatMap { $0 == slash ? [slash, slash] : [$0] }, as: UTF8.self) : item
        switch kind {
        // With prefixes as they are by default, these would be the key of fencing tokens and the name of a waiting line's lock.
        case .counted: return item.hasSameBytes(as: "fence") || item.hasPrefix("line:") ? item + "/" : item
        case .seat: return "\(item)/seat/\(label)"
        case .night: return "\(item)/night/\(night)"
        }
    }
}
