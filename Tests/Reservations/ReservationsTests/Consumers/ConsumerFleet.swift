import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Synchronization

/// Processes that run one consumer on one store, in virtual time.
final class ConsumerFleet: Sendable {
    enum Health: CaseIterable { case well, failing, hanging }

    final class Process: Sendable {
        @TaskLocal static var current: Process?

        let store = Mutex(Health.well)
        /// The store's health for writes alone.
        let writes = Mutex(Health.well)
        let handler = Mutex(Health.well)
        let handled = Mutex<[String]>([])
        let attempts = Tally()
        let log = InMemoryLogHandler()
        let metrics = TestMetrics()

        var lag: Double? { metrics.recorders.first { $0.label == "reservations_consumer_lag_seconds" }?.lastValue }
        var stall: Double? { metrics.recorders.first { $0.label == "reservations_consumer_stall_seconds" }?.lastValue }

        var warnings: [InMemoryLogHandler.Entry] { log.entries.filter { $0.level == .warning } }

        func warnings(with words: String) -> [InMemoryLogHandler.Entry] {
            warnings.filter { "\($0.message)".contains(words) }
        }
    }

    let bed: LockTestBed
    let store: InMemoryReservationStore
    let service: ReservationService
    let saves = Tally()
    private let running = Mutex<[(process: Process, task: Task<Void, any Error>)]>([])

    private init(_ bed: LockTestBed) throws {
        self.bed = bed
        store = InMemoryReservationStore(clockOf: bed.locks)
        service = try ReservationService(store: store)
        var faults = InMemoryReservationStore.Faults()
        faults.before = { [saves] method in
            guard let process = Process.current else { return nil }
            if method == .save { saves.add() }
            func health() -> Health {
                let own = process.store.withLock { $0 }
                return own == .well && method == .save ? process.writes.withLock { $0 } : own
            }
            // Like a connection that has gone silent, it ignores cancellation.
            while health() == .hanging {
                await Task(executorPreference: bed.executor) { try? await Self.work(for: 5, on: bed) }.value
            }
            return health() == .failing ? StoreError(.unavailable, "On purpose.") : nil
        }
        store.set(faults)
    }

    static func with(on bed: LockTestBed, _ body: @Sendable (ConsumerFleet) async throws -> Void) async throws {
        let fleet = try ConsumerFleet(bed)
        try await fleet.store.stock(.counted("a"), 9_999)
        var failure: (any Error)?
        do { try await body(fleet) } catch { failure = error }
        fleet.heal()
        for (_, task) in fleet.running.withLock({ $0 }) { task.cancel() }
        await bed.advance(by: .seconds(10))
        if let failure { throw failure }
    }

    static func with(_ body: @Sendable (ConsumerFleet, LockTestBed) async throws -> Void) async throws {
        try await LockTestBed.with(logger: Logger(label: "") { _ in InMemoryLogHandler() }) { bed in
            try await with(on: bed) { try await body($0, bed) }
        }
    }

    static func work(for seconds: Int, on bed: LockTestBed) async throws {
        try await bed.locks.clock.sleep(for: .seconds(seconds))  // sleep: virtual time
    }

    var handled: [String] { running.withLock { $0 }.flatMap { $0.process.handled.withLock { $0 } } }

    /// The first process that starts becomes the leader.
    func start(
        _ name: String = "mail", from start: EventFeed.Consumer.Start = .beginning,
        work: @escaping @Sendable (_ holder: String) async throws -> Void = { _ in }
    ) async throws -> Process {
        let process = Process()
        let service = try ReservationService(store: store, logger: Logger(label: "") { _ in process.log })
        let consumer = try service.feed.consumer(name, locks: bed.makeClient(), from: start) { [bed] event in
            process.attempts.add()
            while process.handler.withLock({ $0 == .hanging }) { try await Self.work(for: 5, on: bed) }
            if process.handler.withLock({ $0 == .failing }) { throw StoreError(.failed, "The mail server is down.") }
            try await work(event.actor)
            process.handled.withLock { $0.append(event.actor) }
        }
        let task = withMetricsFactory(process.metrics) {
            Process.$current.withValue(process) { Task(executorPreference: bed.executor) { try await consumer.run() } }
        }
        running.withLock { $0.append((process, task)) }
        await bed.settle()
        return process
    }

    func hold(_ holders: String...) async throws {
        for holder in holders { _ = try await service.reserve([Line(.counted("a"))], for: holder) }
    }

    func heal() {
        for node in bed.nodes { node.heal() }
        for (process, _) in running.withLock({ $0 }) {
            process.store.withLock { $0 = .well }
            process.writes.withLock { $0 = .well }
            process.handler.withLock { $0 = .well }
        }
    }
}
