import DequeModule
import Synchronization

/// Lets only so many batches of a process try for a bucket at once; the others wait in the order of their arrival.
///
/// A waiter needs no permit to hear that a bucket is sold out, or that the store or the lock is unavailable. That matters where
/// each claim is a batch by itself, as it is before a user's own store.
final class BucketSemaphore: Sendable {
    private enum Event {
        case permit
        case soldOut
        case failure(StoreError)
    }

    private final class Waiter: Sendable {
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        let buckets: [Bucket]
        let ignoresSoldOut: Bool

        init(_ buckets: [Bucket], ignoresSoldOut: Bool) {
            self.buckets = buckets
            self.ignoresSoldOut = ignoresSoldOut
        }
    }

    /// A cart joins the queues of all its buckets at once, so all queues have one order, and the oldest waits for nobody.
    private struct Queues {
        let width: Int
        private var queues: [Bucket: Deque<Waiter>] = [:]
        /// Those in the queues that have no permit yet.
        private var waiting: Set<ObjectIdentifier> = []

        init(width: Int) {
            self.width = width
        }

        /// - Returns: whether it has a permit.
        mutating func join(_ waiter: Waiter) -> Bool {
            for bucket in waiter.buckets { queues[bucket, default: []].append(waiter) }
            if isAhead(waiter) { return true }
            waiting.insert(ObjectIdentifier(waiter))
            return false
        }

        /// Those that an event is for leave, too.
        ///
        /// - Returns: whom to tell what.
        mutating func leave(_ waiter: Waiter, telling events: [Bucket: Event]) -> [(Waiter, Event)] {
            remove(waiter)
            var told: [(Waiter, Event)] = []
            for (bucket, event) in events {
                for other in queues[bucket] ?? [] where waiting.contains(ObjectIdentifier(other)) {
                    if case .soldOut = event, other.ignoresSoldOut { continue }
                    remove(other)
                    told.append((other, event))
                }
            }
            for bucket in Set(waiter.buckets + told.flatMap(\.0.buckets)) {
                for next in queues[bucket, default: []].prefix(width)
                where waiting.contains(ObjectIdentifier(next)) && isAhead(next) {
                    waiting.remove(ObjectIdentifier(next))
                    told.append((next, .permit))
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

    func withPermit(for batch: ClaimBatch, _ body: () async -> [StrategyResult]) async -> [StrategyResult] {
        let buckets = batch.buckets
        // The claims of a larger batch learn of a shortage in one statement anyway.
        var ignoresSoldOut = batch.members.count > 1
        while true {
            let waiter = Waiter(buckets, ignoresSoldOut: ignoresSoldOut)
            switch await wait(waiter) {
            case .permit:
                let results = await body()
                leave(waiter, telling: results.last.map { Self.events(after: $0, for: buckets) } ?? [:])
                return results
            case .failure(let error): return batch.fail(with: error)
            case .soldOut:
                if let result = await Self.refusal(of: batch.members[0].request, in: batch.store) { return [result] }
                ignoresSoldOut = true
            }
        }
    }

    private func wait(_ waiter: Waiter) async -> Event {
        if queues.withLock({ $0.join(waiter) }) { return .permit }
        for await event in waiter.events { return event }
        leave(waiter, telling: [:])
        return .failure(StoreError(.cancelled, "The task was cancelled while it waited for its turn.", attempts: 0))
    }

    private func leave(_ waiter: Waiter, telling events: [Bucket: Event]) {
        for (other, event) in queues.withLock({ $0.leave(waiter, telling: events) }) { other.continuation.yield(event) }
    }

    /// What those who wait would find out, one after the other.
    private static func events(after result: StrategyResult, for buckets: [Bucket]) -> [Bucket: Event] {
        var events: [Bucket: Event] = [:]
        switch result.outcome {
        case .success(.short(let shortages)):
            for short in shortages where short.state?.available == 0 && !short.countsOverdue && short.restriction == nil
            {
                events[short.bucket] = .soldOut
            }
        case .failure(let error):
            // Of a cart it is not known which lock was busy.
            let isLockBusy = error.code == .busy && result.attempts == 0 && buckets.count == 1
            guard isLockBusy || error.code == .unavailable else { break }
            for bucket in buckets { events[bucket] = .failure(StoreError(error.code, error.message)) }
        case .success: break
        }
        return events
    }

    private static func refusal(of claim: Claim, in store: any ReservationStore) async -> StrategyResult? {
        do throws(StoreError) {
            let refusal = ClaimOutcome(final: try await store.shortages(for: [claim]).first ?? [])
            return refusal.map { StrategyResult(.success($0), attempts: 1) }
        } catch {
            return error.code == .busy ? nil : StrategyResult(error)
        }
    }
}
