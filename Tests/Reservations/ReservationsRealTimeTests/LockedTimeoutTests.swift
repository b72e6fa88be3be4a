import RedisLocks
import ReservationStoreConformance
import SuiteSupport
import TestSupport
import Testing

@testable import Reservations

@Suite("The strategy `locked` with slow writes or a failing login", .timeLimit(.minutes(5)))
struct LockedTimeoutTests {
    @Test("A process with slow writes causes no refusals, either for its own buyers or for those of another process")
    func slowProcessInRealTime() async throws {
        try await RedisTestServer.with { server in
            let store = InMemoryReservationStore()
            let slowStore = BatchProbe(store) { _, _ in
                try? await Task.sleep(for: .milliseconds(700))  // sleep: a slow write
                return nil
            }
            var options = Strategy.LockOptions()
            options.ttl = .seconds(60)
            let clients = try (0..<2).map { _ in try RedisLocks(.node(server.url), configuration: .patient) }
            let slow = try ReservationService(
                store: slowStore, configuration: .with(.locked(clients[0], options: options)))
            let healthy = try ReservationService(
                store: store, configuration: .with(.locked(clients[1], options: options)))
            let lines = (0..<5).map { Line(.counted("item \($0)")) }
            try await healthy.inventory.set(lines.map { StockLevel($0.bucket, capacity: 99) }, actor: "stock")
            try await withThrowingDiscardingTaskGroup { group in
                for buyer in 0..<10 {
                    group.addTask {
                        for _ in 0..<3 {
                            _ = try await slow.reserve([lines[buyer % 5]], for: "buyer \(buyer)")
                            _ = try await healthy.reserve(lines, for: "buyer \(buyer)")
                        }
                    }
                }
            }
            #expect(try await store.states(of: lines.map(\.bucket)).allSatisfy { $0.held == 36 })
            for client in clients { await client.shutdown() }
        }
    }

    @Test("The strategy `locked` falls back while the login fails, as it does in an outage")
    func fallbackInRealTime() async throws {
        try await RedisTestServer.with { server in
            let trouble = try LoginTrouble(.oldToken, on: [server])
            try await RedisLocks.with(.node(server.url(user: "app", password: "secret"))) { locks in
                try await locks.connect()
                var options = Strategy.LockOptions()
                options.wait = .milliseconds(500)
                options.whenUnavailable = .fallback
                var configuration = ReservationService.Configuration()
                configuration.strategies["shirt"] = .locked(locks, options: options)
                let service = try ReservationService(store: InMemoryReservationStore(), configuration: configuration)
                try await service.inventory.set([StockLevel(.counted("shirt"), capacity: 1)], actor: "test")
                try trouble.begin()
                #expect(try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "1").holder == "ann")
            }
        }
    }
}
