import Logging
import Metrics
import Reactor
import RedisLocks
import ServiceLifecycle

/// The log messages and the metrics of a consumer in one process.
final class ConsumerReporter: Sendable {
    static var isStopping: Bool { Task.isCancelled || Task.isShuttingDownGracefully }

    private static let storeWarningInterval: Duration = .seconds(10)

    private let lag: Gauge
    private let stall: Gauge
    private let failures: Counter
    private let keeper: BookmarkKeeper
    private let lastStoreWarning: OutlinedMutex<ContinuousClock.Instant?> = OutlinedMutex(nil)
    private let hasSilentStore: OutlinedMutex<Bool> = OutlinedMutex(false)

    private var logger: Logger { keeper.logger }

    init(_ keeper: BookmarkKeeper) {
        self.keeper = keeper
        lag = Gauge(label: "reservations_consumer_lag_seconds", dimensions: [("consumer", keeper.name)])
        stall = Gauge(label: "reservations_consumer_stall_seconds", dimensions: [("consumer", keeper.name)])
        failures = Counter(label: "reservations_consumer_failures_total", dimensions: [("consumer", keeper.name)])
    }

    /// Both are in seconds. A backlog that moves has a lag, but no stall.
    func record(lag: Double, stall: Double) {
        self.lag.record(lag)
        self.stall.record(stall)
    }

    func storeFailed(_ error: ReservationError) {
        // Stopping cancels the calls to the store.
        guard !Self.isStopping else { return }
        failures.increment()
        let now: ContinuousClock.Instant = keeper.feed.clock.now
        let isDue: Bool = lastStoreWarning.withLock { last in
            if let last, now - last < Self.storeWarningInterval { return false }
            last = now
            return true
        }
        if isDue { warn(of: error, [:]) }
    }

    func handlerFailed(_ error: any Error, at event: ReservationEvent) {
        failures.increment()
        warn(of: error, Self.metadata(of: event))
    }

    func ended(_ end: ConsumerStateMachine.End) {
        switch end {
        case .reload: logger.notice("The stored position has changed, so a consumer of the feed reloads it")
        case .failingHandler: logger.notice("A consumer of the feed resigns, so that another process can try its event")
        case .silentStore:
            hasSilentStore.withLock { $0 = true }
            failures.increment()
            logger.warning("A consumer of the feed resigns, because its store has failed to answer for 15 s")
        }
    }

    /// Whether this process has resigned, and cannot stand for election because a call to the store still hangs.
    var isWaitingForStore: Bool { hasSilentStore.withLock { $0 } }

    func termEnded() { hasSilentStore.withLock { $0 = false } }

    func handlerIgnoredCancellation(at event: ReservationEvent) {
        logger.warning(
            "A consumer's handler ignores its cancellation, so this process resigns until the handler returns",
            metadata: Self.metadata(of: event))
    }

    func lastSaveFailed() {
        logger.warning("A consumer of the feed has not saved its last bookmark, so events may be repeated")
    }

    /// `lock` is `nil` if Redis could not be asked.
    func stalled(
        at position: ConsumerPosition, before event: ReservationEvent, cause: StallDiagnosis.Cause, lock: LockStatus?
    ) {
        var metadata: Logger.Metadata = Self.metadata(of: event)
        metadata["bookmark"] = "\(position.bookmark)"
        if let lock, lock.isHeld == true {
            let holders: [String] = (lock.holderNames + lock.holders.compactMap(\.metadata)).filter { !$0.isEmpty }
            metadata["holder"] =
                "\(holders.isEmpty ? "a process without a holderName" : holders.joined(separator: ", "))"
        }
        logger.warning(Self.message(for: cause), metadata: metadata)
    }

    private static func message(for cause: StallDiagnosis.Cause) -> Logger.Message {
        switch cause {
        case .unreadableLock: "A consumer of the feed is stalled, and its lock cannot be read: check Redis"
        case .noLeader:
            "A consumer of the feed is stalled, and seems to have no leader: read the errors of Redis and of the store in all its processes"
        case .event:
            """
            A consumer of the feed is stalled at an event: check that the lock's holder is alive, and why its handler \
            is slow or fails. If this store is a copy, the holder may be the original's consumer, so rule that out first. \
            If the event can never be handled, skip it with `moveConsumer`
            """
        case .unwritableBookmark:
            """
            A consumer of the feed is stalled. As far as this process knows, its bookmark cannot be written: look for \
            a long write to the store, such as an import, and read the logs of the other processes
            """
        case .foreignHolder:
            """
            A consumer of the feed is stalled, because its name is a lock whose holder does not write to this store. \
            If that is another store's consumer, give this one a new name, with `from: .bookmark(…)` and this warning's bookmark
            """
        case .unclear:
            "A consumer of the feed is stalled, and its lock keeps changing: read the logs of all its processes"
        }
    }

    private func warn(of error: any Error, _ metadata: Logger.Metadata) {
        logger.warning(
            "A consumer of the feed has had an error, and tries again",
            metadata: metadata.merging(["error": "\(error)"]) { $1 })
    }

    private static func metadata(of event: ReservationEvent) -> Logger.Metadata {
        ["event": "\(event.kind.rawValue) \(event.bookmark)", "reservation": "\(event.reservation.id)"]
    }
}
