import Logging
import Metrics
import RedisLocks
import ServiceLifecycle

/// Reports a consumer's errors, and pauses for longer after each one in a row.
struct ConsumerBackOff {
    static var isStopping: Bool { Task.isCancelled || Task.isShuttingDownGracefully }

    private let keeper: BookmarkKeeper
    private var failures: Int = 0

    init(_ keeper: BookmarkKeeper) { self.keeper = keeper }

    mutating func reset() { failures = 0 }

    /// - Parameters:
    ///   - error: the error of the store or of the handler.
    ///   - event: the event for which the handler has thrown.
    mutating func wait(after error: any Error, at event: ReservationEvent? = nil) async {
        // Stopping cancels the calls to the store.
        if Self.isStopping, event == nil || error is CancellationError { return }
        Counter(label: "reservations_consumer_failures_total", dimensions: [("consumer", keeper.name)]).increment()
        var metadata: Logger.Metadata = ["error": "\(error)"]
        metadata["event"] = event.map { "\($0.kind.rawValue) \($0.bookmark)" }
        metadata["reservation"] = event.map { "\($0.reservation.id)" }
        keeper.logger.warning("A consumer of the feed has had an error, and tries again", metadata: metadata)
        let pause: Duration = min(.milliseconds(250 << min(failures, 7)), .seconds(30))
        failures += 1
        try? await cancellingAtGracefulShutdown { [clock = keeper.feed.clock] in try await clock.sleep(for: pause) }
    }
}
