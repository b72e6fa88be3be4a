import Logging
import Metrics
import Reactor
import RedisLocks

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Handles events for as long as this process leads a consumer.
struct ConsumerTerm {
    private static let pageSize: Int = 500
    private static let saveInterval: Duration = .seconds(1)
    /// A store that is down must not delay the shutdown for long.
    private static let lastSaveTimeout: Duration = .seconds(2)

    private let keeper: BookmarkKeeper
    private let lease: Lease
    private let handler: @Sendable (ReservationEvent) async throws -> Void
    private let lag: Gauge
    private var backOff: ConsumerBackOff
    /// The bookmark in the store, or `nil` if it must be loaded.
    private var saved: String?
    private var handled: String = "0"
    private var unsavedEvents: Int = 0
    private var nextSave: ContinuousClock.Instant

    init(_ keeper: BookmarkKeeper, lease: Lease, handler: @escaping @Sendable (ReservationEvent) async throws -> Void) {
        self.keeper = keeper
        self.lease = lease
        self.handler = handler
        lag = Gauge(label: "reservations_consumer_lag_seconds", dimensions: [("consumer", keeper.name)])
        backOff = ConsumerBackOff(keeper)
        nextSave = keeper.feed.clock.now
    }

    private var clock: RuntimeClock { keeper.feed.clock }
    /// A process that was frozen sees its lease expire before its task is cancelled.
    private var leads: Bool { !ConsumerBackOff.isStopping && lease.isValid }
    private var position: ConsumerPosition { ConsumerPosition(bookmark: handled, token: lease.fencingToken) }
    private var isSaveDue: Bool { unsavedEvents >= Self.pageSize || clock.now >= nextSave }

    mutating func run() async throws {
        defer { lag.record(0) }
        while leads {
            do {
                // A failed save may have taken effect. Only its repetition can tell, so that must precede further events.
                if isSaveDue { try await save() }
                if saved == nil { try await takeOver() }
                try await handlePage()
            } catch let error as ReservationError {
                // A restore has lost our position, and has taken the stored bookmark back, too.
                if case .invalidRequest = error.code, saved != nil {
                    saved = nil
                    let reason: String = "The store has lost events, so the consumer reloads its bookmark."
                    await backOff.wait(after: ReservationError(error.code, reason))
                } else {
                    await backOff.wait(after: error)
                }
            }
        }
        await saveAtEnd()
    }

    /// Writes the token first, so that a leader whose token is refused handles no event.
    private mutating func takeOver() async throws {
        handled = try await cancellingAtGracefulShutdown { [keeper, token = lease.fencingToken] in
            let stored: ConsumerPosition = try await keeper.load()
            guard stored.token <= token else { throw StaleFence(token: token, seen: stored.token) }
            let own: ConsumerPosition = ConsumerPosition(bookmark: stored.bookmark, token: token)
            guard try await keeper.save(own, replacing: stored.bookmark) else { throw BookmarkKeeper.unsaved }
            return stored.bookmark
        }
        saved = handled
        unsavedEvents = 0
    }

    private mutating func handlePage() async throws {
        let page: EventPage = try await cancellingAtGracefulShutdown { [keeper, handled, wait] in
            try await keeper.feed.poll(after: handled, limit: Self.pageSize, wait: wait)
        }
        for event in page.events {
            guard leads, saved != nil else { return }
            lag.record(max(Double(clock.wallTime) / 1_000 - event.at.timeIntervalSince1970, 0))
            do {
                try await handler(event)
            } catch {
                try? await save()
                return await backOff.wait(after: error, at: event)
            }
            // A handler that was cancelled may have returned early.
            guard !Task.isCancelled else { return }
            handled = event.bookmark
            unsavedEvents += 1
            backOff.reset()
            if isSaveDue { try await save() }
        }
        handled = page.bookmark
        if page.events.isEmpty { lag.record(0) }
        if isSaveDue { try await save() }
        backOff.reset()
    }

    private var wait: Duration { unsavedEvents > 0 ? nextSave - clock.now : Self.saveInterval }

    private mutating func save() async throws {
        guard unsavedEvents > 0, let previous = saved, !ConsumerBackOff.isStopping else { return }
        nextSave = clock.now
        let isSaved: Bool = try await cancellingAtGracefulShutdown { [keeper, position] in
            try await keeper.save(position, replacing: previous)
        }
        saved = isSaved ? handled : nil
        unsavedEvents = 0
        nextSave = clock.now + Self.saveInterval
    }

    /// Saves in a task of its own, because this one may be cancelled.
    private func saveAtEnd() async {
        guard unsavedEvents > 0, let saved else { return }
        let save: @Sendable () async -> Bool = { [keeper, position, clock] in
            await clock.withTimeout(Self.lastSaveTimeout) {
                (try? await keeper.save(position, replacing: saved)) == true
            }
        }
        // A test may end without advancing its clock, so the limit holds in real time, too.
        let saving: Task<Bool, Never> = Task(executorPreference: clock.executor) {
            await RuntimeClock.system.withTimeout(Self.lastSaveTimeout, save)
        }
        if await !saving.value {
            keeper.logger.warning("A consumer of the feed has not saved its last bookmark, so events may be repeated")
        }
    }
}
