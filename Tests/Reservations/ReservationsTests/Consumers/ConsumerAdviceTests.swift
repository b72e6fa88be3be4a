import Foundation
import InMemoryLogging
import Logging
import Metrics
import MetricsTestKit
import RedisLocksTesting
import ReservationStoreConformance
import ReservationsSupport
import Synchronization
import TestSupport
import Testing

@testable import Reservations

@Suite("A consumer says what it has seen, and its advice works", .timeLimit(.minutes(5)))
struct ConsumerAdviceTests {
    private static let otherStore = "another store"

    @Test(
        "If the store takes no writes, every process says that, and none suspects another store",
        arguments: [1, 2, 4], [ConsumerFleet.Health.failing, .hanging])
    func lockedStore(processes: Int, health: ConsumerFleet.Health) async throws {
        try await ConsumerFleet.with { fleet, bed in
            var all: [ConsumerFleet.Process] = []
            for _ in 0..<processes { all.append(try await fleet.start()) }
            for process in all { process.writes.withLock { $0 = health } }
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(100))
            for process in all {
                let warnings = process.warnings(with: "is stalled").map { "\($0.message)" }
                #expect(warnings.count == 2 && warnings.allSatisfy { $0.contains("cannot be written") }, "\(warnings)")
            }
            fleet.heal()
            await bed.advance(by: .seconds(20))
            #expect(try await fleet.service.feed.status(ofConsumer: "mail")?.oldestWaitingEvent == nil)
        }
    }

    @Test("The second store of one name gets its waiting events under a new name, from the warning's bookmark")
    func newName() async throws {
        try await ConsumerFleet.with { first, bed in
            try await ConsumerFleet.with(on: bed) { second in
                try await second.hold("ann")
                let starving = try await second.start()
                await bed.advance(by: .seconds(2))
                _ = try await first.start()
                bed.nodes[0].expire("mail")
                await bed.advance(by: .seconds(20))
                try await second.hold("bob")
                await bed.advance(by: .seconds(37))
                let warning = try #require(starving.warnings(with: Self.otherStore).first)
                #expect("\(warning.message)".contains("from: .bookmark") && !"\(warning.message)".contains("keyPrefix"))
                let renamed = try await second.start("post", from: .bookmark("\(warning.metadata["bookmark"] ?? "")"))
                await bed.advance(by: .seconds(2))
                #expect(renamed.handled.withLock { $0 } == ["bob"])
            }
        }
    }

    @Test("A copy of a store is told of the original's leader before it is told to skip")
    func copiedStore() async throws {
        try await ConsumerFleet.with { original, bed in
            try await ConsumerFleet.with(on: bed) { copy in
                _ = try await original.start()
                await bed.advance(by: .seconds(2))
                let position = try #require(try await original.store.position(ofConsumer: "mail"))
                _ = try await copy.store.save(position, ofConsumer: "mail", replacing: nil, requiring: nil)
                try await copy.hold("ann")
                let starving = try await copy.start()
                await bed.advance(by: .seconds(37))
                let warning = try #require(starving.warnings(with: "is stalled").first)
                #expect("\(warning.message)".contains(/is a copy.*original.*skip it/))
                let renamed = try await copy.start("post", from: .bookmark("\(warning.metadata["bookmark"] ?? "")"))
                await bed.advance(by: .seconds(2))
                #expect(renamed.handled.withLock { $0 } == ["ann"])
            }
        }
    }

    @Test("A holder that does not renew its lock is not taken for another store's consumer")
    func killedLeader() async throws {
        try await ConsumerFleet.with { fleet, bed in
            bed.hold("mail", for: .seconds(60))
            try await fleet.hold("ann")
            let only = try await fleet.start()
            await bed.advance(by: .seconds(70))
            #expect(only.warnings(with: Self.otherStore).isEmpty && fleet.handled == ["ann"])
        }
    }

    @Test("After an outage of the store, no warning rests on the looks from before it")
    func looksBeforeOutage() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let only = try await fleet.start()
            only.handler.withLock { $0 = .hanging }
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(20))
            only.store.withLock { $0 = .failing }
            await bed.advance(by: .seconds(120))
            only.store.withLock { $0 = .well }
            await bed.advance(by: .seconds(5))
            #expect(only.warnings(with: "is stalled").isEmpty)
            await bed.advance(by: .seconds(20))
            #expect(only.warnings(with: "is stalled at an event").count == 1, "\(only.warnings(with: "stalled"))")
        }
    }

    @Test("If Redis shows the lock as free but grants it to nobody, the warning says that there is no leader")
    func noLeader() async throws {
        try await ConsumerFleet.with { fleet, bed in
            bed.nodes[0].inject(.refuse("OOM command not allowed"), into: [.acquire])
            try await fleet.hold("ann")
            let only = try await fleet.start()
            await bed.advance(by: .seconds(37))
            #expect(only.warnings(with: "no leader").count == 1)
        }
    }

    @Test("If Redis cannot be asked, the warning says that")
    func silentRedis() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let only = try await fleet.start()
            bed.nodes[0].inject(.unreachable)
            await bed.advance(by: .seconds(15))
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(40))
            #expect(only.warnings(with: "its lock cannot be read").count == 1, "\(only.warnings)")
        }
    }

    @Test("A failed read hours after a skipped event does not make the leader blame its handler")
    func oldFailure() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let only = try await fleet.start()
            only.handler.withLock { $0 = .failing }
            try await fleet.hold("ann")
            await bed.advance(by: .seconds(1))
            let feed = fleet.service.feed
            try await feed.moveConsumer("mail", from: "0", to: feed.page(limit: 1).bookmark)
            await bed.advance(by: .seconds(60))
            let token = try await fleet.store.position(ofConsumer: "mail")?.token
            only.store.withLock { $0 = .failing }
            await bed.advance(by: .seconds(5))
            fleet.heal()
            await bed.advance(by: .seconds(10))
            #expect(only.warnings(with: "has had an error").contains { "\($0.metadata)".contains("On purpose") })
            #expect(!only.log.entries.contains { "\($0.message)".contains("resigns") })
            #expect(try await fleet.store.position(ofConsumer: "mail")?.token == token)
        }
    }

    @Test("A stored bookmark that the feed lacks is named, and a move mends it")
    func lostBookmark() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let lost = "b9-9d0afa8aa2df08fe"
            try await fleet.hold("ann")
            _ = try await fleet.store.save(
                ConsumerPosition(bookmark: lost, token: 0), ofConsumer: "mail", replacing: nil, requiring: nil)
            let only = try await fleet.start()
            await bed.advance(by: .seconds(40))
            let errors = only.warnings.compactMap { $0.metadata["error"]?.description }
            #expect(errors.contains { $0.contains(lost) && $0.contains("`moveConsumer`") }, "\(errors)")
            try await fleet.service.feed.moveConsumer("mail", from: lost, to: "0")
            await bed.advance(by: .seconds(10))
            #expect(fleet.handled == ["ann"])
        }
    }

    @Test("In an outage, the sweeper's and the consumer's own calls are not logged as refused requests")
    func ownCalls() async throws {
        try await ConsumerFleet.with { fleet, bed in
            let only = try await fleet.start()
            let service = try ReservationService(store: fleet.store, logger: Logger(label: "") { _ in only.log })
            fleet.store.inject(.outage)
            async let _ = service.run()
            await bed.advance(by: .seconds(10))
            let operations = only.warnings(with: "call to the store has failed").map {
                "\($0.metadata["operation"] ?? "")"
            }
            #expect(
                Set(operations) == ["sweep", "forget", "consume", "events"] && only.warnings(with: "refused").isEmpty)
        }
    }

    @Test("The lag follows the store's clock")
    func storeClock() async throws {
        try await LockTestBed.with { bed in
            let store = InMemoryReservationStore { Date(timeIntervalSince1970: 1_000) }
            let service = try ReservationService(store: store)
            try await store.stock(.counted("a"), 1)
            _ = try await service.reserve([Line(.counted("a"))], for: "ann")
            let metrics = TestMetrics()
            let consumer = try service.feed.consumer("mail", locks: bed.locks, from: .beginning) { _ in }
            bed.hold("mail")
            async let _ = withMetricsFactory(metrics) { try await consumer.run() }
            func lags() -> [Double] { metrics.recorders.first { $0.label.hasSuffix("lag_seconds") }?.values ?? [] }
            try await waitUntil("the lag is recorded") { !lags().isEmpty }
            #expect(lags().allSatisfy { $0 == 0 })
        }
    }
}
