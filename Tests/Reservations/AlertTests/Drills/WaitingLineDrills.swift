import Foundation
import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import Reservations
import ServiceLifecycle
import SuiteSupport
import Synchronization
import TestSupport
import Testing

/// Waiting lines have no virtual time. So this uses a real Redis server, and shifts the store's clock for each scrape.
@Suite("Drills for the alert on waiting lines", .timeLimit(.minutes(10)))
struct WaitingLineDrills {
    private let log = InMemoryLogHandler()

    /// Runs one process of a shop for the duration of `body`.
    private func withShop(
        _ store: InMemoryReservationStore, on server: RedisTestServer, prefix: String = "rsv:",
        metrics: TestMetrics = TestMetrics(), _ body: (ReservationService) async throws -> Void
    ) async throws {
        let (service, line, group) = try withMetricsFactory(metrics) {
            let logger = Logger(label: "shop") { _ in log }
            let locks = try RedisLocks(.node(server.url), configuration: .patient)
            var streams = RedisStreamQueue.Configuration()
            streams.prefix = prefix
            let queue = try RedisStreamQueue(server.url, configuration: streams)
            var lines = WaitingLine.Configuration()
            lines.partitions = 1
            lines.silence = nil
            lines.ownerTTL = .seconds(60)
            lines.lockPrefix = prefix + "line:"
            let line = try WaitingLine(store: store, queue: queue, locks: locks, configuration: lines, logger: logger)
            var configuration = ReservationService.Configuration()
            configuration.strategy = .queued(line)
            let service = try ReservationService(store: store, configuration: configuration)
            return (service, line, ServiceGroup(services: [queue, locks, line], logger: logger))
        }
        async let running: Void = group.run()
        try await waitUntil("the line is open") { line.isRunning }
        try await body(service)
        await group.triggerGracefulShutdown()
        try await running
    }

    @Test("A line whose lock another store has taken alerts, until it has prefixes of its own")
    func sharedPrefixes() async throws {
        let shift = Atomic(0)
        let store = InMemoryReservationStore { Date.now + Double(shift.load(ordering: .relaxed)) }
        try await store.stock(.counted("shirt"), 9)
        func oldest(in metrics: TestMetrics) -> Double? {
            metrics.recorders.first { $0.label == "reservations_queue_oldest_seconds" }?.lastValue
        }
        try await Prometheus.drill { prometheus in
            try await RedisTestServer.with { server in
                func withFleet(prefix: String, _ body: (ReservationService, [TestMetrics]) async throws -> Void)
                    async throws
                {
                    let metrics = ["a", "b"].map(prometheus.watch)
                    try await withShop(store, on: server, prefix: prefix, metrics: metrics[0]) { _ in
                        try await withShop(store, on: server, prefix: prefix, metrics: metrics[1]) {
                            try await body($0, metrics)
                        }
                    }
                }
                try await withShop(InMemoryReservationStore(), on: server) { _ in
                    try await waitUntil("the other store has the lock") {
                        !log.entries(with: "decides in a waiting line").isEmpty
                    }
                    try await withFleet(prefix: "rsv:") { service, metrics in
                        _ = try await service.submit(VirtualFleet.shirt, for: "ann", key: "click")
                        try await prometheus.scrape(forMinutes: 4) {
                            let age = Double(shift.add(30, ordering: .relaxed).newValue)
                            try await waitUntil("the age is measured") {
                                metrics.allSatisfy { oldest(in: $0) ?? 0 >= age }
                            }
                        }
                        prometheus.expectFiring("ReservationsWaitingLineStalled")
                        try await waitUntil("the log advises") {
                            !log.entries(with: "stand still", "lockPrefix").isEmpty
                        }
                    }
                    try await withFleet(prefix: "shop:") { service, metrics in
                        #expect(try await service.reserve(VirtualFleet.shirt, for: "ann", key: "click").state == .held)
                        try await prometheus.scrape(forMinutes: 1) {
                            try await waitUntil("the line is empty") { metrics.allSatisfy { oldest(in: $0) == 0 } }
                        }
                    }
                }
            }
        }
    }

    /// A line measures its lag every 5 s of real time.
    @Test("If the store cannot tell the lag that the alert needs, the log has its error")
    func unknownLag() async throws {
        let server = try RedisTestServer()
        defer { server.cleanUp() }
        let store = InMemoryReservationStore()
        try await withShop(store, on: server) { _ in
            var faults = InMemoryReservationStore.Faults()
            faults.before = { $0 == .read ? StoreError(.unavailable, "On purpose.") : nil }
            store.set(faults)
            try await waitUntil("the error is logged") { !log.entries(with: "lines are behind").isEmpty }
            #expect(!log.entries(with: "lines are behind", "On purpose").isEmpty)
            store.set(nil)
        }
    }
}
