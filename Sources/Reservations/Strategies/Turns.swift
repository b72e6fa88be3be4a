import DequeModule
import Synchronization

/// Lets only so many claims of a process try for a bucket at once; the others wait in the order of their arrival.
///
/// They need no turn to hear that it is sold out, nor that the store or the lock is not to be had.
final class Turns: Sendable {
    private enum News {
        case turn
        case soldOut
        case failure(StoreError)
    }

    private final class Waiter: Sendable {
        let (news, teller) = AsyncStream.makeStream(of: News.self)
        /// It has looked for itself, and found that it is not sold out.
        let hasLooked: Bool

        init(hasLooked: Bool) {
            self.hasLooked = hasLooked
        }
    }

    private struct Queue {
        var trying: [Waiter] = []
        var waiting: Deque<Waiter> = []
    }

    private let width: Int
    private let queues = Mutex<[Bucket: Queue]>([:])

    init(width: Int) {
        self.width = width
    }

    func run(_ claim: Claim, in store: any ReservationStore, _ body: () async -> StrategyResult) async -> StrategyResult
    {
        var taken: [(bucket: Bucket, waiter: Waiter)] = []
        var result: StrategyResult?
        var hasLooked = false
        let buckets = claim.cart.buckets
        // In the order of the cart, so that no two wait for each other.
        while result == nil, taken.count < buckets.count {
            let (bucket, waiter) = (buckets[taken.count], Waiter(hasLooked: hasLooked))
            switch await wait(waiter, at: bucket) {
            case .turn: taken.append((bucket, waiter))
            case .failure(let error): result = StrategyResult(.failure(error), attempts: 0)
            case .soldOut: (result, hasLooked) = (await Self.look(for: claim, in: store), true)
            }
        }
        let outcome = if let result { result } else { await body() }
        for (bucket, waiter) in taken {
            leave(waiter, at: bucket, telling: result == nil ? Self.news(of: outcome, for: bucket) : nil)
        }
        return outcome
    }

    private func wait(_ waiter: Waiter, at bucket: Bucket) async -> News {
        let isFree = queues.withLock { queues in
            let isFree = queues[bucket]?.trying.count ?? 0 < width
            if isFree {
                queues[bucket, default: Queue()].trying.append(waiter)
            } else {
                queues[bucket]?.waiting.append(waiter)
            }
            return isFree
        }
        if isFree { return .turn }
        for await news in waiter.news { return news }
        leave(waiter, at: bucket, telling: nil)
        return .failure(StoreError(.cancelled, "The task was cancelled while it waited for its turn.", attempts: 0))
    }

    private func leave(_ waiter: Waiter, at bucket: Bucket, telling news: News?) {
        let told: [(Waiter, News)] = queues.withLock { queues in
            guard var queue = queues.removeValue(forKey: bucket) else { return [] }
            defer { if !queue.trying.isEmpty { queues[bucket] = queue } }
            if let index = queue.trying.firstIndex(where: { $0 === waiter }) {
                queue.trying.remove(at: index)
            } else if let index = queue.waiting.firstIndex(where: { $0 === waiter }) {
                queue.waiting.remove(at: index)
            }
            var told: [(Waiter, News)] = []
            if let news {
                let isTold = { (other: Waiter) in if case .soldOut = news { !other.hasLooked } else { true } }
                told = queue.waiting.filter(isTold).map { ($0, news) }
                queue.waiting.removeAll(where: isTold)
            }
            guard queue.trying.count < width, let next = queue.waiting.popFirst() else { return told }
            queue.trying.append(next)
            return told + [(next, .turn)]
        }
        for (waiter, news) in told { waiter.teller.yield(news) }
    }

    /// What those who wait would find out, one after the other.
    private static func news(of result: StrategyResult, for bucket: Bucket) -> News? {
        switch result.outcome {
        case .success(.short(let shortages)):
            shortages.contains { $0.bucket == bucket && $0.state?.available == 0 && !$0.countsOverdue } ? .soldOut : nil
        case .failure(let error) where error.code == .unavailable || error.code == .busy && result.attempts == 0:
            .failure(StoreError(error.code, error.message, attempts: 0))
        default: nil
        }
    }

    private static func look(for claim: Claim, in store: any ReservationStore) async -> StrategyResult? {
        do throws(StoreError) {
            let refusal = ClaimOutcome(final: try await store.shortages(for: [claim]).first ?? [])
            return refusal.map { StrategyResult(.success($0), attempts: 1) }
        } catch {
            return StrategyResult(.failure(error), attempts: error.attempts)
        }
    }
}
