import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

@testable import Reservations

@Suite("A consumer of the feed", .timeLimit(.minutes(5)))
struct ConsumerTests {
    private final class Shop: Sendable {
        let store = InMemoryReservationStore()
        let log = InMemoryLogHandler()
        let service: ReservationService
        let bed: LockTestBed
        private let holders = Mutex<[String]>([])

        init(_ bed: LockTestBed) throws {
            self.bed = bed
            service = try ReservationService(
                store: store, configuration: .patient(), logger: Logger(label: "") { [log] _ in log })
        }

        var handled: [String] { holders.withLock { $0 } }
        var position: ConsumerPosition? { try? store.withTables { tables, _ in tables.consumers.values.first } }

        func hold(_ holders: String...) async throws {
            for holder in holders { _ = try await service.reserve([Line(.counted("a"))], for: holder) }
        }

        func expect(_ holders: String..., sourceLocation: SourceLocation = #_sourceLocation) async throws {
            try await waitUntil("\(holders) are handled") { handled.count >= holders.count }
            #expect(handled == holders, sourceLocation: sourceLocation)
        }

        /// Runs a process with a consumer during `body`, and then shuts it down gracefully.
        func consuming(
            from start: EventFeed.Consumer.Start = .beginning,
            with handler: @escaping @Sendable (ReservationEvent) async throws -> Void = { _ in },
            during body: () async throws -> Void
        ) async throws {
            let consumer = try service.feed.consumer("mail", locks: bed.makeClient(), from: start) { event in
                try await handler(event)
                self.holders.withLock { $0.append(event.reservation.holder) }
            }
            let group = ServiceGroup(services: [consumer], logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
            async let running: Void = group.run()
            try await body()
            await group.triggerGracefulShutdown()
            try await running
        }
    }

    private func withShop(_ body: @Sendable (Shop) async throws -> Void) async throws {
        try await LockTestBed.with { bed in
            let shop = try Shop(bed)
            try await shop.service.restock(.counted("a"), by: 9_999, actor: "stock", key: "k")
            try await body(shop)
        }
    }

    @Test("The start counts only once, and is stored while another process leads")
    func start() async throws {
        try await withShop { shop in
            try await shop.hold("old")
            let lease = try await shop.bed.locks.acquire("mail")
            try await shop.consuming(
                from: .now, during: { try await waitUntil("the start is stored") { shop.position != nil } })
            try await lease.release()
            try await shop.hold("ann")
            try await shop.consuming(from: .now, during: { try await shop.expect("ann") })
            try await shop.hold("bob", "cid")
            try await shop.consuming(during: { try await shop.expect("ann", "bob", "cid") })
            try await shop.hold("dan")
            try await shop.consuming(during: { try await shop.expect("ann", "bob", "cid", "dan") })
        }
    }

    @Test("A bookmark can be carried over, but a bad one is refused and not stored")
    func carriedOver() async throws {
        try await withShop { shop in
            let feed = shop.service.feed
            #expect(throws: ReservationError.self) { try feed.consumer("", locks: shop.bed.locks, from: .now) { _ in } }
            for text in ["x", "b7-9d0afa8aa2df08fe"] {
                let code = try await refusalCode {
                    try await feed.consumer("mail", locks: shop.bed.locks, from: .bookmark(text)) { _ in }.run()
                }
                #expect(code?.name == "invalid-request")
            }
            try await shop.hold("ann", "bob")
            try await shop.consuming(
                from: .bookmark(feed.page(limit: 1).bookmark), during: { try await shop.expect("bob") })
        }
    }

    @Test("An event whose handler throws is logged, counted and repeated, and later events wait")
    func throwingHandler() async throws {
        let metrics = TestMetrics()
        try await withShop { shop in
            try await shop.hold("ann", "bob", "cid")
            let events = try await shop.service.feed.page().events
            let attempts = Tally()
            try await withMetricsFactory(metrics) {
                try await shop.consuming { event in
                    guard event.actor == "bob", attempts.add() < 3 else { return }
                    #expect(shop.position?.bookmark == events[0].bookmark)
                    throw CancellationError()
                } during: {
                    try await shop.expect("ann", "bob", "cid")
                }
            }
            let warning = try #require(shop.log.entries.first { $0.level == .warning })
            #expect(
                warning.metadata["consumer"] == "mail"
                    && warning.metadata["reservation"] == "\(events[1].reservation.id)")
        }
        #expect(
            try metrics.expectCounter("reservations_consumer_failures_total", [("consumer", "mail")]).totalValue == 2)
    }

    @Test(
        "It survives the store's errors and a lost response, and repeats no event",
        arguments: [StoreError.Code.busy, .unavailable, .failed])
    func storeErrors(code: StoreError.Code) async throws {
        try await withShop { shop in
            try await shop.hold("ann")
            try await shop.consuming(during: {
                try await shop.expect("ann")
                let saves = Tally()
                var faults = InMemoryReservationStore.Faults()
                faults.before = {
                    $0 == .read && !shop.log.entries.contains { $0.metadata["consumer"] != nil && $0.level == .warning }
                        ? StoreError(code, "On purpose.") : nil
                }
                faults.after = {
                    $0 == .save && saves.add() == 1 ? StoreError(.unavailable, "Lost.", effect: .unknown) : nil
                }
                shop.store.set(faults)
                try await shop.hold("bob")
                try await waitUntil("a response is lost") { saves.value > 0 }
                try await shop.hold("cid")
                try await shop.expect("ann", "bob", "cid")
            })
        }
    }

    @Test("A save that takes effect but ends in an error repeats no event")
    func saveInDoubt() async throws {
        try await withShop { shop in
            try await shop.hold("ann", "bob")
            let last = try await shop.service.feed.page().bookmark
            let saves = Tally()
            var faults = InMemoryReservationStore.Faults()
            faults.after = {
                guard $0 == .save, !shop.handled.isEmpty, saves.add() == 1 else { return nil }
                return StoreError(.unavailable, "Lost.", effect: .unknown)
            }
            faults.before = { _ in
                let hasFailed = shop.log.entries.contains { $0.metadata["consumer"] != nil && $0.level == .warning }
                return saves.value > 0 && !hasFailed ? StoreError(.failed, "On purpose.") : nil
            }
            shop.store.set(faults)
            try await shop.consuming(during: {
                try await waitUntil("the last bookmark is saved") { shop.position?.bookmark == last }
            })
            #expect(shop.handled == ["ann", "bob"])
        }
    }

    @Test("A shutdown ends it while the store is down", arguments: [true, false])
    func shutdownInOutage(hasLed: Bool) async throws {
        try await withShop { shop in
            try await shop.hold("ann")
            if !hasLed { shop.store.inject(.outage) }
            try await shop.consuming { _ in
                shop.store.inject(.outage)
            } during: {
                try await waitUntil("it reports the outage") {
                    shop.log.entries.contains { $0.metadata["consumer"] != nil && $0.level == .warning }
                }
            }
            #expect(shop.handled == (hasLed ? ["ann"] : []))
        }
    }

    @Test("It continues after a restore, although new events have taken the numbers of the lost ones")
    func restore() async throws {
        try await withShop { shop in
            try await shop.hold("ann")
            try await shop.consuming(during: { try await shop.expect("ann") })
            let backup = try shop.store.withTables { tables, _ in tables }
            try await shop.hold("lost")
            try await shop.consuming { event in
                guard event.actor == "lost" else { return }
                try shop.store.withTables { tables, _ in tables = backup }
                try await shop.hold("bob", "cid")
            } during: {
                try await shop.expect("ann", "lost", "bob", "cid")
            }
        }
    }

    @Test("If the store's token is ahead of Redis, the tokens are raised before an event is handled")
    func lostTokens() async throws {
        try await withShop { shop in
            let ahead = try await shop.bed.locks.withLock("mail") { $0.fencingToken } + 3_600_000_000
            _ = try await shop.store.save(
                .init(bookmark: "0", token: ahead), ofConsumer: "mail", replacing: nil, requiring: nil)
            try await shop.hold("ann")
            try await shop.consuming { _ in
                #expect(shop.position?.token ?? 0 > ahead)
            } during: {
                try await waitUntil("the event is handled") {
                    await shop.bed.advance(by: .milliseconds(100))
                    return shop.handled == ["ann"]
                }
            }
        }
    }

    @Test("It does not write for each event, and not at all while it is idle")
    func writes() async throws {
        try await withShop { shop in
            for number in 0..<600 { try await shop.hold("\(number)") }
            let last = try await shop.service.feed.page(limit: 1_000).bookmark
            let saves = Tally()
            let reads = Tally()
            var faults = InMemoryReservationStore.Faults()
            faults.before = { method in
                (method == .save ? saves : reads).add()
                return nil
            }
            shop.store.set(faults)
            var busy = 0
            try await shop.consuming(during: {
                try await waitUntil("the last bookmark is saved") { shop.position?.bookmark == last }
                busy = saves.value
                let polls = reads.value + 20
                try await waitUntil("it has polled") { reads.value > polls }
            })
            #expect(shop.handled.count == 600 && busy < 100 && saves.value == busy)
        }
    }
}
