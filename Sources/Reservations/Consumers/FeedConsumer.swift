import Logging
import RedisLocks
import ServiceLifecycle

extension EventFeed {
    /// Creates a service that passes each event to `handler`, in one process of your fleet at a time.
    ///
    /// The handler gets the events in order, and each at least once. The service saves its bookmark in the store after
    /// 500 events or a second, before a retry, and when it stops. A crash repeats the events since then, so make the handler
    /// idempotent. After a restore of the store, the service continues from the restored bookmark.
    ///
    /// If the handler throws, the service logs the event and repeats it, with pauses that grow to 30 s. Later events wait
    /// for it, so catch errors that will not go away. See `docs/orders.md#the-feed`.
    ///
    /// - Parameters:
    ///   - name: the name of the bookmark, and of the lock for which the processes compete. Stores that share a lock client
    ///     need different names.
    ///   - locks: the client with which the processes elect their leader.
    ///   - start: where to begin if the store has no bookmark for this name.
    ///   - handler: your work for one event. A graceful shutdown waits for it, and a lost lease cancels it.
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
        let own: Logger = service.caller.telemetry.logger
        var logger: Logger = own.handler is SwiftLogNoOpLogHandler ? locks.serviceLogger : own
        logger[metadataKey: "consumer"] = "\(name)"
        let keeper: BookmarkKeeper = BookmarkKeeper(
            feed: self, store: try service.caller.store(as: (any ConsumerStore).self), name: name, start: start,
            logger: logger)
        do throws(LockError) {
            let leader: RedisLocks.LeaderService = try locks.leaderService(name) { lease in
                var term: ConsumerTerm = ConsumerTerm(keeper, lease: lease, handler: handler)
                try await term.run()
            }
            return Consumer(keeper: keeper, leader: leader)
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
        let leader: RedisLocks.LeaderService

        /// The name under which a `ServiceGroup` logs this service.
        public var description: String { "Consumer(\(keeper.name))" }

        /// Handles events until a graceful shutdown, the task's cancellation or the lock client's shutdown.
        ///
        /// - Throws: an error only for a setting that cannot work, such as a schema that is not migrated, or a first
        ///   bookmark that the store does not have.
        public func run() async throws {
            try await withTaskExecutorPreference(keeper.feed.clock.executor) { try await loadAndLead() }
        }

        private func loadAndLead() async throws {
            var backOff: ConsumerBackOff = ConsumerBackOff(keeper)
            // The start is stored before the election, so that an outage of Redis does not move it.
            while !ConsumerBackOff.isStopping {
                do {
                    _ = try await cancellingAtGracefulShutdown { try await keeper.load() }
                    return try await leader.run()
                } catch let error as ReservationError where error.isRetryable && error.code != .closed {
                    await backOff.wait(after: error)
                }
            }
        }
    }
}
