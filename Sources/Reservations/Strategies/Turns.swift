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
        let buckets: [Bucket]
        /// It has looked for itself, and found that it is not sold out.
        let hasLooked: Bool

        init(_ buckets: [Bucket], hasLooked: Bool) {
            (self.buckets, self.hasLooked) = (buckets, hasLooked)
        }
    }

    /// A cart joins the queues of all its buckets at once, so all queues have one order, and the oldest waits for nobody.
    private struct Queues {
        let width: Int
        private var queues: [Bucket: Deque<Waiter>] = [:]
        /// Those in the queues whose turn has not come.
        private var waiting: Set<ObjectIdentifier> = []

        init(width: Int) {
            self.width = width
        }

        /// - Returns: whether it is its turn.
        mutating func join(_ waiter: Waiter) -> Bool {
            for bucket in waiter.buckets { queues[bucket, default: []].append(waiter) }
            if isAhead(waiter) { return true }
            waiting.insert(ObjectIdentifier(waiter))
            return false
        }

        /// Those that the news is for leave, too.
        ///
        /// - Returns: whom to tell what.
        mutating func leave(_ waiter: Waiter, telling news: [Bucket: News]) -> [(Waiter, News)] {
            remove(waiter)
            var told: [(Waiter, News)] = []
            for (bucket, news) in news {
                for other in queues[bucket] ?? [] where waiting.contains(ObjectIdentifier(other)) {
                    if case .soldOut = news, other.hasLooked { continue }
                    remove(other)
                    told.append((other, news))
                }
            }
            for bucket in Set(waiter.buckets + told.flatMap(\.0.buckets)) {
                for next in queues[bucket, default: []].prefix(width)
                where waiting.contains(ObjectIdentifier(next)) && isAhead(next) {
                    waiting.remove(ObjectIdentifier(next))
                    told.append((next, .turn))
                }
            }
            return told
        }

        private func isAhead(_ waiter: Waiter) -> Bool {
            waiter.buckets.allSatisfy { queues[$0]?.prefix(width).contains { $0 === waiter } == true }
        }

        private mutating func remove(_ waiter: Waiter) {
            waiting.remove(ObjectIdentifier(waiter))
            for bucket in waiter.buckets {
                if let index = queues[bucket]?.firstIndex(where: { $0 === waiter }) {
                    queues[bucket]?.remove(at: index)
                }
                if queues[bucket]?.isEmpty == true { queues[bucket] = nil }
            }
        }
    }

    private let queues: Mutex<Queues>

    init(width: Int) {
        queues = Mutex(Queues(width: width))
    }

    func run(_ claim: Claim, in store: any ReservationStore, _ body: () async -> StrategyResult) async -> StrategyResult
    {
        var hasLooked = false
        while true {
            // A claim that was not made by the service may name a bucket twice.
            let waiter = Waiter(Array(Set(claim.cart.buckets)), hasLooked: hasLooked)
            switch await wait(waiter) {
            case .turn:
                let result = await body()
                leave(waiter, telling: Self.news(of: result, for: waiter.buckets))
                return result
            case .failure(let error): return StrategyResult(.failure(error), attempts: 0)
            case .soldOut:
                if let result = await Self.look(for: claim, in: store) { return result }
                hasLooked = true
            }
        }
    }

    private func wait(_ waiter: Waiter) async -> News {
        if queues.withLock({ $0.join(waiter) }) { return .turn }
        for await news in waiter.news { return news }
        leave(waiter, telling: [:])
        return .failure(StoreError(.cancelled, "The task was cancelled while it waited for its turn.", attempts: 0))
    }

    private func leave(_ waiter: Waiter, telling news: [Bucket: News]) {
        for (other, news) in queues.withLock({ $0.leave(waiter, telling: news) }) { other.teller.yield(news) }
    }

    /// What those who wait would find out, one after the other.
    private static func news(of result: StrategyResult, for buckets: [Bucket]) -> [Bucket: News] {
        var news: [Bucket: News] = [:]
        switch result.outcome {
        case .success(.short(let shortages)):
            for short in shortages where short.state?.available == 0 && !short.countsOverdue && short.restriction == nil
            {
                news[short.bucket] = .soldOut
            }
        case .failure(let error):
            // Of a cart it is not known which lock was busy.
            let isLockBusy = error.code == .busy && result.attempts == 0 && buckets.count == 1
            guard isLockBusy || error.code == .unavailable else { break }
            for bucket in buckets { news[bucket] = .failure(StoreError(error.code, error.message, attempts: 0)) }
        case .success: break
        }
        return news
    }

    private static func look(for claim: Claim, in store: any ReservationStore) async -> StrategyResult? {
        do throws(StoreError) {
            let refusal = ClaimOutcome(final: try await store.shortages(for: [claim]).first ?? [])
            return refusal.map { StrategyResult(.success($0), attempts: 1) }
        } catch {
            return error.code == .busy ? nil : StrategyResult(.failure(error), attempts: error.attempts)
        }
    }
}
