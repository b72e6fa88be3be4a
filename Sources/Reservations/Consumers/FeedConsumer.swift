import Logging
import Reactor
import RedisLocks
import ServiceLifecycle

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension EventFeed {
    /// Creates a service that passes each event to `handler`, in one process of your fleet at a time.
    ///
    /// The handler gets the events in order, and each at least once. The service saves its bookmark in the store after
    /// 500 events or a second, before a retry, and when it stops. A crash repeats the events since then, so make the handler
    /// idempotent. After a restore of the store, the service continues from the restored bookmark.
    ///
    /// If the handler throws, the service logs the event and repeats it, with pauses that grow to 30 s. Later events wait
    /// for it, so catch errors that will not go away. After 15 s of errors of the handler or the store, another process gets
    /// its turn. If the bookmark stands still for 30 s before an event, every process warns. See
    /// `docs/reservations/events.md#a-stalled-consumer`.
    ///
    /// - Parameters:
    ///   - name: the name of the bookmark, and of the lock for which the processes compete. Stores that share Redis
    ///     and a key prefix need different names.
    ///   - locks: the client with which the processes elect their leader.
    ///   - start: where to begin if the store has no bookmark for this name.
    ///   - handler: your work for one event. A graceful shutdown waits for it, and a lost lease, a resignation
    ///     or a move cancels it.
    /// - Returns: the service, which you run in a `ServiceGroup` or a task.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the name or the bookmark is invalid, or
    ///   ``ReservationError/Code/misconfigured`` if the store does not conform to ``ConsumerStore``.
    public func consumer(
        _ name: String, locks: RedisLocks, from start: Consumer.Start,
        _ handler: @escaping @Sendable (ReservationEvent) async throws -> Void
    ) throws(ReservationError) -> Consumer {
        if case .bookmark(let text) = start, Bookmark(text) == nil {
            throw .invalid("/from", "`from` is not a bookmark. Pass the unchanged bookmark of an event or a page.")
        }
        var logger: Logger = service.caller.telemetry.givenLogger ?? locks.serviceLogger
        logger[metadataKey: "consumer"] = "\(name)"
        let keeper: BookmarkKeeper = BookmarkKeeper(
            feed: self, store: try service.caller.store(as: (any ConsumerStore).self), name: name, start: start,
            logger: logger)
        do throws(LockError) {
            // This checks the name.
            _ = try locks.leaderService(name) { _ in }
            return Consumer(keeper: keeper, locks: locks, handler: handler)
        } catch {
            throw .invalid("/name", error.message)
        }
    }

    /// A service that handles the events of the feed. See ``EventFeed/consumer(_:locks:from:_:)``.
    public struct Consumer: Service, CustomStringConvertible {
        /// Where a new consumer begins.
        public enum Start: Sendable, Hashable {
            /// The consumer gets all events of the store's history.
            case beginning
            /// The consumer gets the events after its service has first reached the store. On PostgreSQL, a transaction that is
            /// still open then counts as history if 5,000 ledger entries have followed its own.
            case now
            /// The consumer gets the events after this bookmark.
            case bookmark(String)
        }

        let keeper: BookmarkKeeper
        let locks: RedisLocks
        let handler: @Sendable (ReservationEvent) async throws -> Void

        /// The name under which a `ServiceGroup` logs this service.
        public var description: String { "Consumer(\(keeper.name))" }

        /// Handles events until a graceful shutdown, the task's cancellation or the lock client's shutdown.
        ///
        /// - Throws: an error only for a setting that cannot work, such as a schema that is not migrated, or a first
        ///   bookmark that the store does not have.
        public func run() async throws {
            try await withTaskExecutorPreference(keeper.feed.clock.executor) {
                let reporter: ConsumerReporter = ConsumerReporter(keeper)
                // The start is stored before the election, so that an outage of Redis does not move it.
                guard try await load(reporter) else { return }
                try await withThrowingDiscardingTaskGroup { group in
                    group.addTask {
                        var monitor: ConsumerMonitor = ConsumerMonitor(keeper, reporter: reporter, locks: locks)
                        await monitor.run()
                    }
                    defer { group.cancelAll() }
                    try await leader(reporter).run()
                }
            }
        }

        /// Returns `false` if the service is stopped first.
        private func load(_ reporter: ConsumerReporter) async throws -> Bool {
            var failures: Int = 0
            while !ConsumerReporter.isStopping {
                do {
                    _ = try await cancellingAtGracefulShutdown { try await keeper.load() }
                    return true
                } catch let error as ReservationError where error.isRetryable && error.code != .closed {
                    reporter.storeFailed(error)
                    failures += 1
                    await keeper.feed.clock.pauseUnlessStopping(for: ConsumerStateMachine.pause(after: failures))
                }
            }
            return false
        }

        private func leader(_ reporter: ConsumerReporter) throws(LockError) -> RedisLocks.LeaderService {
            let failures: OutlinedMutex<ConsumerStateMachine.Failures> = OutlinedMutex(.init())
            // Other processes name the holder in their warnings, even if it has no `holderName`.
            let process: ProcessInfo = .processInfo
            let metadata: String = "process \(process.processIdentifier) on \(process.hostName)"
            return try locks.leaderService(keeper.name, metadata: metadata) { lease in
                var known: ConsumerStateMachine.Failures = failures.withLock { $0 }
                defer { failures.withLock { $0 = known } }
                try await ConsumerTerm(keeper: keeper, reporter: reporter, lease: lease, handler: handler)
                    .run(failures: &known)
            }
        }
    }
}
