import Reservations
import Synchronization

/// Refuses a request for a hold while earlier ones have been waiting for too long, so that those who are admitted are answered
/// quickly. A limit on their number cannot do that: how many are too many depends on how fast the store is at this moment.
///
/// It looks at each bucket by itself, so a blocked bucket does not close the shop.
package final class Backlog: Sendable {
    /// Fewer requests are no crowd, however long they take: they wait for something else, such as a failover.
    package static let smallestCrowd = 64

    private struct Waiting {
        /// When each request came, by its number.
        var arrivals: [Int: ContinuousClock.Instant] = [:]
        var oldest = 0
        var next = 0
    }

    private let maximumWait: Duration
    private let state = Mutex((buckets: [Bucket?: Waiting](), count: 0))

    package init(maximumWait: Duration) {
        self.maximumWait = maximumWait
    }

    /// Runs `body`, or throws a problem.
    ///
    /// - Parameter bucket: that of the request's first line.
    package func admit<Result>(
        _ bucket: Bucket?, at now: ContinuousClock.Instant = .now, _ body: () async throws -> Result
    ) async throws -> Result {
        guard let number = enter(bucket, at: now) else { throw Problem.overloaded }
        defer { leave(bucket, number) }
        return try await body()
    }

    private func enter(_ bucket: Bucket?, at now: ContinuousClock.Instant) -> Int? {
        state.withLock { state in
            var waiting = state.buckets.removeValue(forKey: bucket) ?? Waiting()
            defer { state.buckets[bucket] = waiting }
            if state.count >= Self.smallestCrowd, let first = waiting.arrivals[waiting.oldest],
                now - first > maximumWait
            {
                return nil
            }
            state.count += 1
            waiting.arrivals[waiting.next] = now
            waiting.next += 1
            return waiting.next - 1
        }
    }

    private func leave(_ bucket: Bucket?, _ number: Int) {
        state.withLock { state in
            guard var waiting = state.buckets.removeValue(forKey: bucket) else { return }
            state.count -= 1
            waiting.arrivals[number] = nil
            guard !waiting.arrivals.isEmpty else { return }
            while waiting.arrivals[waiting.oldest] == nil { waiting.oldest += 1 }
            state.buckets[bucket] = waiting
        }
    }
}
