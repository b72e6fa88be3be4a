import Foundation
import Logging
import RedisLocks
import Reservations
import Synchronization

/// Runs a consumer that only notes how old its events are.
final class FeedWatch: Sendable {
    private let greatestLag: Mutex<Double> = Mutex(0)

    /// Prints the greatest lag once `sale` has returned and the leader has handled all events.
    func run(_ name: String, on store: any ConsumerStore, locks: RedisLocks, during sale: () async throws -> Void)
        async throws
    {
        // The harness reads this process's output, and fails on any log line.
        var logger: Logger = Logger(label: "consumer")
        logger.logLevel = .warning
        let feed: EventFeed = try ReservationService(store: store, logger: logger).feed
        async let _ = feed.consumer(name, locks: locks, from: .beginning) { event in
            self.greatestLag.withLock { $0 = max($0, -event.at.timeIntervalSinceNow) }
        }.run()
        try await sale()
        while try await !feed.page(after: store.position(ofConsumer: name)?.bookmark ?? "0", limit: 1).events
            .isEmpty
        {
            try await Task.sleep(for: .milliseconds(100))
        }
        print("greatest_lag_ms", greatestLag.withLock { $0 } * 1_000)
    }
}
