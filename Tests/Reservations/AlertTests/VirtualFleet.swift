import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import Reservations
import ServiceLifecycle
import Synchronization
import Testing

/// Processes that share a test bed and a store, each with its own clients and metrics.
final class VirtualFleet: Sendable {
    /// What a process's code can use.
    struct App: Sendable {
        let locks: RedisLocks
        let service: ReservationService
        let metrics: TestMetrics
    }

    /// A service that repeats some work after pauses, and ignores its errors.
    struct Routine: Service {
        let locks: RedisLocks
        var pause = 10
        let work: @Sendable () async throws -> Void

        func run() async throws {
            while !Task.isCancelled, !Task.isShuttingDownGracefully {
                try? await work()
                try? await cancellingAtGracefulShutdown {
                    try await locks.clock.sleep(for: .seconds(pause))  // sleep: virtual
                }
            }
        }
    }

    struct Trouble: Error {}

    struct Hang: Error {
        let instance: String
    }

    static let shirt = [Line(.counted("shirt"))]

    let bed: LockTestBed
    let store: InMemoryReservationStore
    let prometheus: Prometheus
    let log: InMemoryLogHandler
    private let running = Mutex<[String: (group: ServiceGroup, task: Task<Void, any Error>)]>([:])
    private let buyerCount = Atomic(0)

    private init(_ bed: LockTestBed, _ prometheus: Prometheus, _ log: InMemoryLogHandler) {
        self.bed = bed
        self.prometheus = prometheus
        self.log = log
        store = InMemoryReservationStore(clockOf: bed.locks)
    }

    static func drill(
        nodes: Int = 1, allowing others: [String] = [], _ body: @Sendable (VirtualFleet) async throws -> Void
    ) async throws {
        try await Prometheus.drill(allowing: others) { prometheus in
            let log = InMemoryLogHandler()
            try await LockTestBed.with(nodes: nodes, logger: Logger(label: "locks") { _ in log }) { bed in
                let fleet = VirtualFleet(bed, prometheus, log)
                defer { fleet.cancelAll() }
                try await fleet.store.stock(.counted("shirt"), 100_000)
                try await body(fleet)
                for instance in fleet.running.withLock({ $0.keys.sorted() }) {
                    try await fleet.stop(instance, isGraceful: false)
                }
            }
        }
    }

    private func cancelAll() {
        for task in running.withLock({ $0.values.map(\.task) }) { task.cancel() }
    }

    @discardableResult
    func start(
        _ instance: String, isLocked: Bool = false,
        services: (App) throws -> [any Service] = { _ in [] }
    ) throws -> App {
        let metrics = prometheus.watch(instance)
        return try withMetricsFactory(metrics) {
            let locks = try bed.makeClient()
            var configuration = ReservationService.Configuration()
            configuration.hold = .seconds(1_200)
            if isLocked { configuration.strategy = .locked(locks) }
            let service = try ReservationService(
                store: store, configuration: configuration, logger: Logger(label: "shop") { _ in log })
            let app = App(locks: locks, service: service, metrics: metrics)
            let group = ServiceGroup(
                services: try [locks] + services(app), logger: Logger(label: "group") { _ in SwiftLogNoOpLogHandler() })
            running.withLock {
                $0[instance] = (group, Task(executorPreference: bed.executor) { try await group.run() })
            }
            return app
        }
    }

    /// Starts the instances `a` and `b`.
    @discardableResult
    func startTwo(
        isLocked: Bool = false,
        services: (App) throws -> [any Service] = { _ in [] }
    ) throws -> [App] {
        try ["a", "b"].map { try start($0, isLocked: isLocked, services: services) }
    }

    /// The process gets no further scrape. Without grace, its work is cancelled.
    ///
    /// - Throws: if the shutdown throws, or takes longer than the 30 s that Kubernetes allows.
    func stop(_ instance: String, isGraceful: Bool = true) async throws {
        let (group, task) = try #require(running.withLock { $0.removeValue(forKey: instance) })
        prometheus.forget(instance)
        defer { task.cancel() }
        if isGraceful { await group.triggerGracefulShutdown() } else { task.cancel() }
        let end = Mutex<Result<Void, any Error>?>(nil)
        Task(executorPreference: bed.executor) {
            let result = await task.result
            end.withLock { $0 = result }
        }
        await bed.settle()
        for _ in 0..<300 where end.withLock({ $0 == nil }) { await bed.advance(by: .milliseconds(100)) }
        switch end.withLock({ $0 }) {
        case nil: throw Hang(instance: instance)
        case .failure(is CancellationError) where !isGraceful: break
        case let result?: try result.get()
        }
    }

    func run(minutes: Int) async {
        await prometheus.scrape(forMinutes: minutes) { await bed.advance(by: .seconds(30)) }
    }

    /// Runs code in a process, and advances the clock for as long as it needs.
    func call<Value: Sendable>(in app: App, _ code: @escaping @Sendable () async throws -> Value) async throws -> Value
    {
        try await bed.advanceUntilDone { try await withMetricsFactory(app.metrics) { try await code() } }
    }

    func work(for seconds: Int) async throws {
        try await bed.locks.clock.sleep(for: .seconds(seconds))  // sleep: virtual
    }

    var newBuyer: String { "buyer-\(buyerCount.add(1, ordering: .relaxed).newValue)" }

    /// A buyer who reserves a shirt and pays for it, every ten seconds.
    func buyers(of app: App) -> Routine {
        Routine(locks: app.locks) { [self] in
            let hold = try await app.service.reserve(Self.shirt, for: newBuyer, key: "click")
            _ = try await app.service.applyPayment("pay-\(hold.id)", to: hold.id, for: hold.holder)
        }
    }

    func locking(in app: App) -> Routine {
        Routine(locks: app.locks) {
            // A wait of 30 s that has just begun would outlast the stop.
            try await cancellingAtGracefulShutdown { try await app.locks.withLock("seat") { _ in } }
        }
    }
}

extension InMemoryLogHandler {
    /// The entries that have all these words in their message or their metadata.
    func entries(with words: String...) -> [Entry] {
        entries.filter { entry in words.allSatisfy("\(entry.message) \(entry.metadata)".contains) }
    }
}

extension InMemoryReservationStore {
    func stock(_ bucket: Bucket, _ count: Int) async throws {
        try await ReservationService(store: self).restock(bucket, by: count, actor: "test", key: "opening")
    }
}
