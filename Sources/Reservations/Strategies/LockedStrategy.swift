import RedisLocks
import Synchronization

/// Takes the distributed locks of all buckets first, and only then a database connection; the rows check the fencing token.
///
/// Choose it with many servers, a small pool of connections, or a critical section that is slow: those who wait hold no
/// connection. The lock gives efficiency and order. The row gives safety: a holder that was paused past its lease is refused
/// by the fence, and if Redis forgets everything the constraint still counts.
struct LockedStrategy: ReservationStrategy {
    let name = "locked"
    let locks: RedisLocks
    let options: Strategy.LockOptions
    private let outage = Outage()
    private let known = KnownBuckets()
    /// Enough to keep the lock busy. The others hear that it is sold out without taking it.
    private let turns = Turns(width: 32)

    init(locks: RedisLocks, options: Strategy.LockOptions) {
        self.locks = locks
        self.options = options
    }

    var maximumBuckets: Int? { locks.maximumNamesPerLock }

    func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
        guard await known.contains(claim.cart.buckets, in: store) else {
            // The store refuses this. If a bucket is made just now, its row still decides.
            return await AtomicStrategy().claim(claim, in: store)
        }
        return await turns.run(claim, in: store) { await tries(claim, in: store) }
    }

    private func tries(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult {
        var attempts = 0
        var staleFences = 0
        while true {
            var result: StrategyResult
            switch await tryOnce(claim, in: store) {
            case .noLock(let error) where mayFallBack && error.code == .unavailable:
                result = await AtomicStrategy().claim(claim, in: store)
                result.fellBack = true
            case .noLock(let error):
                result = StrategyResult(.failure(error), attempts: 0)
            case .asked(let answer):
                result = answer
            }
            attempts += result.attempts
            if case .success(.staleFence) = result.outcome {
                // A bucket has seen a greater token. Try again with a new lease, and never without the token.
                staleFences += 1
                if staleFences < Self.maximumTries, await RetryDelay().wait(after: staleFences) { continue }
            }
            result.attempts = attempts
            result.staleFences = staleFences
            return result
        }
    }

    private static let maximumTries = 3

    private var mayFallBack: Bool { options.whenUnavailable == .fallback }

    private final class Answer: Sendable {
        let result = Mutex<StrategyResult?>(nil)
    }

    private enum Try {
        /// The store was asked.
        case asked(StrategyResult)
        /// It was not, since there was no lock: `busy` when another holder has it, `unavailable` when Redis is away.
        case noLock(StoreError)
    }

    private func tryOnce(_ claim: Claim, in store: any ReservationStore) async -> Try {
        // Without a fallback, every claim must wait for Redis.
        guard mayFallBack else { return await tryWithLock(claim, in: store) }
        return await outage.ask { await tryWithLock(claim, in: store) }
            ?? .noLock(StoreError(.unavailable, "The lock's servers are away, as far as is known."))
    }

    /// The transaction is committed when `withLock` releases: the next holder reads what was written.
    private func tryWithLock(_ claim: Claim, in store: any ReservationStore) async -> Try {
        let names = claim.cart.buckets.map { options.prefix + $0.lockName }
        // The store's answer counts even if the lease was lost meanwhile: the row has checked the token.
        let answer = Answer()
        var lockError: (any Error)?
        do {
            try await locks.withLock(names, ttl: options.ttl, wait: options.wait) { lease in
                outage.isOver()
                let result = await RowRetry().run(claim, by: .fenced(token: lease.fencingToken), in: store)
                answer.result.withLock { $0 = result }
                // Redis has lost its tokens: unless they are raised, every further try is refused.
                if case .success(.staleFence(_, let seen)) = result.outcome {
                    await locks.raiseTokens(of: lease, above: seen)
                }
            }
        } catch {
            lockError = error
        }
        guard let result = answer.result.withLock({ $0 }) else { return withoutLock(lockError) }
        if case .failure(let error) = result.outcome, error.code == .cancelled, !Task.isCancelled {
            // The lease was lost, and its loss cancelled the statement: not what the caller asked for.
            let lost = StoreError(.busy, "The lock was lost before the store had answered.", effect: error.effect)
            return .asked(StrategyResult(.failure(lost), attempts: result.attempts))
        }
        return .asked(result)
    }

    private func withoutLock(_ error: (any Error)?) -> Try {
        guard let error = error as? LockError, error.code != .cancelled, !Task.isCancelled else {
            return .noLock(StoreError(.cancelled, "The task was cancelled while it waited for the lock."))
        }
        switch error.code {
        // Too many wait only because Redis does not answer.
        case .overloaded where outage.isKnown: return .noLock(StoreError(.unavailable, error.message))
        case .waitTimedOut, .overloaded:
            return .noLock(StoreError(.busy, error.message))
        case .quorumUnreachable, .fencingUnavailable, .closed:
            outage.begins()
            return .noLock(StoreError(.unavailable, error.message))
        case .reentrant, .notHeld: return .noLock(StoreError(.failed, error.message))
        default: return .noLock(StoreError(error.code.leaseLossReason == nil ? .misconfigured : .busy, error.message))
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
private final class Outage: Sendable {
    private struct State {
        var isKnown = false
        var isAsked = false
    }

    private let state = Mutex(State())

    /// Asks Redis; `nil` when it is away and another claim is asking it already.
    func ask<Answer>(_ body: () async -> Answer) async -> Answer? {
        let (mayAsk, isScout) = state.withLock { state in
            guard state.isKnown else { return (true, false) }
            defer { state.isAsked = true }
            return (!state.isAsked, true)
        }
        guard mayAsk else { return nil }
        defer { if isScout { state.withLock { $0.isAsked = false } } }
        return await body()
    }

    var isKnown: Bool { state.withLock { $0.isKnown } }

    func begins() { state.withLock { $0.isKnown = true } }

    /// Somebody got a lock.
    func isOver() { state.withLock { $0.isKnown = false } }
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
