import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Testing

@Suite("Metrics and logs", .timeLimit(.minutes(5)))
struct ObserverTests {
    /// Each test binds this to its own task, because tests must not bootstrap the process-wide metrics system.
    private let metrics = TestMetrics()
    private let shirt = Bucket.counted("shirt")

    private func count(_ label: String, _ dimensions: [(String, String)] = []) -> Int64 {
        (try? metrics.expectCounter(label, dimensions).totalValue) ?? 0
    }

    private func service(
        _ store: any ReservationStore, _ strategy: Strategy, _ handler: InMemoryLogHandler = .init()
    ) throws -> ReservationService {
        let logger = Logger(label: "test") { _ in
            var handler = handler
            handler.logLevel = .trace
            return handler
        }
        return try ReservationService(store: store, configuration: .with(strategy), logger: logger)
    }

    /// A strategy that always returns the same result.
    private struct Fixed: ReservationStrategy {
        let name: String
        let result: StrategyResult

        func claim(_ claim: Claim, in store: any ReservationStore) async -> StrategyResult { result }
    }

    @Test(
        "Metrics record outcomes by operation, code and strategy, and also attempts, stale fences, fallbacks and durations"
    )
    func counting() async throws {
        let store = InMemoryReservationStore()
        try await store.stockShirts(1)
        var stale = StrategyResult(.success(.staleFence(shirt, seen: 9)), attempts: 3)
        stale.staleFences = 3
        stale.fellBack = true
        let fixed = Fixed(name: "observed", result: stale)
        try await withMetricsFactory(metrics) {
            let observed = try service(store, Strategy(fixed))
            await #expect(throws: ReservationError.self) { try await observed.reserve([Line(shirt)], for: "ann") }
        }
        let busy = [("operation", "reserve"), ("outcome", "busy"), ("strategy", "observed")]
        #expect(count("reservations_outcomes_total", busy) == 1)
        #expect(count("reservations_attempts_total", [("strategy", "observed")]) == 3)
        #expect(count("reservations_stale_fences_total") == 3)
        #expect(count("reservations_lock_fallbacks_total", [("strategy", "observed")]) == 1)
        let timer = try metrics.expectTimer("reservations_seconds", [("operation", "reserve")])
        #expect(!timer.values.isEmpty)
    }

    @Test("Buyers of a blocked item cause one warning, which names the bucket and the lock's holder")
    func blockedItem() async throws {
        var configuration = RedisLocks.Configuration()
        configuration.holderName = "web-7"
        try await LockTestBed.with(configuration: configuration) { bed in
            // Both buyers give up within one interval of the warning, by the test bed's clock.
            let store = InMemoryReservationStore(clockOf: bed.locks)
            var options = Strategy.LockOptions()
            options.wait = .upTo(.seconds(1))
            try await store.stockShirts()
            let handler = InMemoryLogHandler()
            let service = try service(store, .locked(bed.locks, options: options), handler)
            let lease = try await bed.makeClient().acquire("rsv:shirt")
            for buyer in ["ann", "bob"] {
                let code = try await bed.advanceUntilDone {
                    try await refusalCode { try await service.reserve([Line(shirt)], for: buyer) }
                }
                #expect(code == .busy)
            }
            let warnings = handler.entries.filter { $0.level == .warning }
            #expect(warnings.map { $0.metadata["buckets"] } == [["\(shirt)"]])
            #expect("\(warnings)".contains("web-7"))
            try await lease.release()
        }
    }

    @Test("Log messages are constant, and no entry contains a holder or a key")
    func secrets() async throws {
        let store = InMemoryReservationStore()
        let handler = InMemoryLogHandler()
        let service = try service(store, Strategy(AsksInParts()), handler)
        try await service.restock(shirt, by: 2, actor: "secret-actor", key: "secret-key")
        let plain = try ReservationService(
            store: store,
            logger: Logger(label: "test") { _ in
                var handler = handler
                handler.logLevel = .trace
                return handler
            })
        let held = try await plain.reserve([Line(shirt)], for: "secret-holder", key: "secret-key")
        _ = try await plain.reserve([Line(shirt)], for: "secret-holder", key: "secret-key")
        _ = try await plain.confirm(held.id, for: "secret-holder", key: "secret-payment")
        await #expect(throws: ReservationError.self) { try await plain.cancel(held.id, for: "secret-holder") }
        await #expect(throws: ReservationError.self) {
            try await plain.reserve([Line(shirt, quantity: 9)], for: "secret-holder", key: "secret-other")
        }
        await #expect(throws: ReservationError.self) {
            try await plain.reserve([Line(shirt, quantity: 2)], for: "secret-holder", key: "secret-key")
        }
        let entries = handler.entries
        let messages = Set(entries.map { "\($0.message)" })
        #expect(
            messages == [
                "Reserved", "Answered a repeated request", "Reservation changed", "Reservation request refused",
            ])
        for entry in entries { #expect(!"\(entry)".contains("secret"), "\(entry)") }
    }
}
