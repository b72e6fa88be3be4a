import Reactor
import RedisLocks

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Watches a consumer's stored bookmark in each process, whether or not that leads, and reports the lag and any stall.
struct ConsumerMonitor {
    /// What is known for as long as the stored bookmark stays the same.
    private struct Watch {
        let bookmark: String
        /// No event lies between the bookmark and this one. Without it, each look would read a large import again.
        var scanned: String
        var waitingSince: ContinuousClock.Instant?
        var nextWarning: ContinuousClock.Instant?
        var diagnosis: StallDiagnosis = StallDiagnosis()
    }

    private static let interval: Duration = .seconds(3)
    private static let stallTime: Duration = .seconds(30)
    private static let warningInterval: Duration = .seconds(60)

    private let keeper: BookmarkKeeper
    private let reporter: ConsumerReporter
    private let locks: RedisLocks
    private var watch: Watch?

    private var clock: RuntimeClock { keeper.feed.clock }

    init(_ keeper: BookmarkKeeper, reporter: ConsumerReporter, locks: RedisLocks) {
        self.keeper = keeper
        self.reporter = reporter
        self.locks = locks
    }

    mutating func run() async {
        defer { reporter.record(lag: 0, stall: 0) }
        repeat {
            do {
                try await look()
            } catch {
                // A restore may have lost what was scanned.
                if case .invalidRequest = error.code { watch = nil }
                // The looks from before an outage say nothing about the time after it.
                watch?.diagnosis = StallDiagnosis()
                reporter.storeFailed(error)
            }
        } while (try? await clock.sleep(for: Self.interval)) != nil
    }

    private mutating func look() async throws(ReservationError) {
        guard let position = try await keeper.read() else { return }
        var watch: Watch = Watch(bookmark: position.bookmark, scanned: position.bookmark)
        if let known = self.watch, known.bookmark == position.bookmark { watch = known }
        defer { self.watch = watch }
        let page: EventPage = try await keeper.feed.poll(after: watch.scanned, limit: 1, wait: .zero)
        guard let event = page.events.first else {
            watch = Watch(bookmark: position.bookmark, scanned: page.bookmark)
            return reporter.record(lag: 0, stall: 0)
        }
        let isKnown: Bool = watch.waitingSince != nil
        let since: ContinuousClock.Instant = watch.waitingSince ?? clock.now
        watch.waitingSince = since
        reporter.record(
            lag: max(keeper.feed.service.caller.storeTime.timeIntervalSince(event.at), 0),
            stall: (clock.now - since) / .seconds(1))
        watch.scanned = Bookmark(cursor: event.cursor - 1).text
        // An event that is seen for the first time is no reason to ask Redis.
        guard isKnown else { return }
        let lock: LockStatus? = try? await locks.status(of: keeper.name)
        watch.diagnosis.record(lock, storedToken: position.token, at: clock.now)
        // The event's own time would also count a backlog that moves, or an open transaction before it.
        guard clock.now >= watch.nextWarning ?? since + Self.stallTime else { return }
        guard var cause = watch.diagnosis.cause else { return }
        watch.nextWarning = clock.now + Self.warningInterval
        if cause == .noLeader, reporter.isWaitingForStore { cause = .unwritableBookmark }
        reporter.stalled(at: position, before: event, cause: cause, lock: lock)
    }
}
