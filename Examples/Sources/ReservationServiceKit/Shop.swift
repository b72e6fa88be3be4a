import Foundation
import Logging
import RedisLocks
import RedislockKit
import Reservations

/// Everything that the routes share.
package final class Shop: Sendable {
    package let settings: ServiceSettings
    package let store: WatchedStore
    package let service: ReservationService
    package let locks: RedisLocks
    package let line: WaitingLine
    let queue: RedisStreamQueue
    package let tally = Tally()
    package let registry: PrometheusRegistry
    package let hub: ItemHub
    let lineHub: LineHub
    let lineWatch: LineWatch
    let lineCheck: LineCheck
    /// Apart, so that those who want a hold cannot shut out those who have one.
    package let admission: (newcomers: Admission, holders: Admission)
    let auditor: Auditor
    let rushDesk: RushDesk
    let logger: Logger
    let started = Date()

    package init(
        settings: ServiceSettings, store: any QueueingReservationStore, locks: RedisLocks, registry: PrometheusRegistry,
        logger: Logger
    ) throws {
        self.settings = settings
        self.store = WatchedStore(store, tally: tally)
        self.locks = locks
        self.registry = registry
        self.logger = logger
        queue = try Self.makeQueue(settings, logger)
        line = try Self.makeLine(settings, self.store, queue, locks, logger)
        service = try ReservationService(
            store: self.store, configuration: Self.configuration(settings, locks, line), logger: logger)
        let room = ListenerRoom(size: settings.limits.streams)
        hub = ItemHub(service: service, limits: settings.limits, room: room)
        lineHub = LineHub(limits: settings.limits, room: room)
        lineWatch = LineWatch(line: line)
        lineCheck = LineCheck(settings: settings, store: self.store, locks: locks, logger: logger)
        admission = (Admission(size: settings.limits.requests), Admission(size: settings.limits.requests))
        auditor = Auditor(service: service)
        rushDesk = RushDesk()
    }

    private static func configuration(
        _ settings: ServiceSettings, _ locks: RedisLocks, _ line: WaitingLine
    ) -> ReservationService.Configuration {
        var configuration = ReservationService.Configuration()
        configuration.hold = settings.hold
        configuration.limits.minimumHold = min(settings.limits.shortestHold, settings.hold)
        // One lock covers at most 16 names.
        configuration.limits.linesPerRequest = 16
        configuration.limits.liveHoldsPerHolder = settings.limits.liveHolds
        configuration.strategy = strategy(settings.strategy, settings, locks, line)
        for item in settings.catalogue.items {
            if let name = item.strategy { configuration.strategies[item.id] = strategy(name, settings, locks, line) }
        }
        return configuration
    }

    private static func strategy(
        _ name: StrategyName, _ settings: ServiceSettings, _ locks: RedisLocks, _ line: WaitingLine
    ) -> Strategy {
        var options = Strategy.LockOptions()
        options.ttl = settings.lockTTL
        options.prefix = settings.prefix
        return switch name {
        case .locked: .locked(locks, options: options)
        case .atomic: .atomic
        case .optimistic: .optimistic()
        case .pessimistic: .pessimistic()
        case .queued: .queued(line)
        }
    }

    static func makeQueue(_ settings: ServiceSettings, _ logger: Logger) throws -> RedisStreamQueue {
        guard let url = settings.queueNode ?? settings.nodes.urls.first else {
            throw Failure(.usage, "there is no server for waiting lines: give --queue-node or --node")
        }
        var configuration = RedisStreamQueue.Configuration()
        configuration.prefix = settings.queuePrefix
        configuration.unsafeAllowPlaintextPasswords = settings.nodes.allowsPlaintextPassword
        // Another server gets the lock nodes' password only if its URL names a user who lacks one.
        if settings.nodes.urls.contains(url) || url.contains(#/://[^/@:]+@/#) {
            configuration.credentials = settings.nodes.passwordFile?.provider
        }
        do throws(QueueError) {
            return try RedisStreamQueue(url, configuration: configuration, logger: logger)
        } catch {
            // No server was asked: what is wrong was typed.
            throw Failure(.usage, error.message)
        }
    }

    private static func makeLine(
        _ settings: ServiceSettings, _ store: WatchedStore, _ queue: RedisStreamQueue, _ locks: RedisLocks,
        _ logger: Logger
    ) throws -> WaitingLine {
        var configuration = WaitingLine.Configuration()
        configuration.partitions = settings.linePartitions
        configuration.lockPrefix = settings.linePrefix
        configuration.ownerTTL = settings.lockTTL
        configuration.ownsPartitions = settings.decidesInLines
        configuration.maximumWaiting = settings.limits.waitingInLine
        configuration.maximumWaitingPerCaller = settings.limits.waitingRequests
        configuration.silence = settings.limits.lineSilence
        return try WaitingLine(
            store: store, queue: queue, locks: locks, configuration: configuration, logger: logger)
    }

    package func strategyName(of item: String) -> StrategyName {
        settings.catalogue.item(item)?.strategy ?? settings.strategy
    }

    /// A rush on this service from its own process.
    package func rushPlan(url: String, item: String) -> RushPlan {
        var plan = RushPlan(url: url, item: item)
        plan.connections = settings.limits.rushConnections(openFiles: OpenFiles.limit)
        return plan
    }

    /// Whether such a cart may have to wait in a line.
    func isQueued(_ lines: [Line]) -> Bool { lines.contains { strategyName(of: $0.bucket.item) == .queued } }

    func json(_ reservation: Reservation) -> JSON {
        reservation.json(strategy: strategyName(of: reservation.lines.first?.bucket.item ?? ""), now: store.clock.now)
    }

    /// An item as it stands; a problem when there is none.
    func snapshot(of id: String) async throws -> ItemSnapshot {
        guard let item = settings.catalogue.item(id) else { throw Problem(.noSuchResource) }
        return ItemSnapshot(
            item: item, strategy: strategyName(of: id), states: try await service.allBuckets(of: id))
    }
}

/// The guarantee check. It reads everything, so there is one at a time, and the longer it takes, the more rarely it begins.
actor Auditor {
    typealias Report = (report: AuditReport, at: Date)

    private let service: ReservationService
    private var last: Report?
    private var running: Task<Report, any Error>?
    /// Of the last one, whether or not it came to an end.
    private var begun: ContinuousClock.Instant?
    private var took = Duration.zero

    init(service: ReservationService) {
        self.service = service
    }

    /// A report of this moment. Whoever asks while one is made gets the next, for that one does not know what has happened since
    /// it began.
    func audit() async throws -> Report {
        let asked = ContinuousClock.now
        while let running, let begun, begun < asked {
            _ = try? await Self.report(of: running)
            try Task.checkCancellation()
        }
        return try await Self.report(of: running ?? begin())
    }

    /// The audit goes on when whoever waits for it is cancelled, but the wait ends.
    private static func report(of audit: Task<Report, any Error>) async throws -> Report {
        let (reports, teller) = AsyncThrowingStream<Report, any Error>.makeStream()
        Task {
            teller.yield(with: await audit.result)
            teller.finish()
        }
        for try await report in reports { return report }
        throw CancellationError()
    }

    /// The last report, if there is one. Begins another now and then, for a twentieth of the time at most: PostgreSQL sells more
    /// slowly meanwhile.
    func recent() -> Report? {
        let isDue = begun.map { ContinuousClock.now - $0 > max(.seconds(5), took * 20) } ?? true
        if isDue, running == nil { _ = begin() }
        return last
    }

    /// Not part of the request: if that has run out of time, the report is there for the next one.
    private func begin() -> Task<Report, any Error> {
        let start = ContinuousClock.now
        let task = Task {
            defer { (running, took) = (nil, .now - start) }
            let report: Report = (try await service.audit(), Date())
            last = report
            return report
        }
        (running, begun) = (task, start)
        return task
    }
}
