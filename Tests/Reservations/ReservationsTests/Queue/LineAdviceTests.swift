import InMemoryLogging
import Logging
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import ReservationsSupport
import TestSupport
import Testing

@Suite("The errors and warnings of a waiting line, and their advice", .timeLimit(.minutes(5)))
struct LineAdviceTests {
    private struct Shop {
        let store = InMemoryReservationStore()
        let queue = InMemoryReservationQueue()
        let log = InMemoryLogHandler()
        let bed: LockTestBed
        let line: WaitingLine
        let service: ReservationService

        init(_ bed: LockTestBed) throws {
            self.bed = bed
            var lines = WaitingLine.Configuration()
            lines.partitions = 1
            lines.intakeGrace = .seconds(1)
            line = try WaitingLine(
                store: store, queue: queue, locks: bed.locks, configuration: lines,
                logger: Logger(label: "test") { [log] _ in log })
            var configuration = ReservationService.Configuration()
            configuration.strategy = .queued(line)
            service = try ReservationService(store: store, configuration: configuration)
        }

        func reserve(for holder: String = "ann") async throws -> Reservation {
            try await service.reserve([Line(.counted("shirt"))], for: holder, key: "k")
        }

        func fail(_ failing: InMemoryReservationStore.Method) {
            var faults = InMemoryReservationStore.Faults()
            faults.before = { $0 == failing ? StoreError(.unavailable, "On purpose.") : nil }
            store.set(faults)
        }

        func expectLogged(_ words: String, error: String? = "On purpose") async throws {
            try await waitUntil("the log says: \(words)") { log.entries.contains { "\($0.message)".contains(words) } }
            let entry = log.entries.first { "\($0.message)".contains(words) }
            if let error { #expect(entry?.metadata["error"]?.description.contains(error) == true) }
        }
    }

    private func withShop(
        prepare: @Sendable (LockTestBed, InMemoryReservationStore) async throws -> Void = { _, _ in },
        body: @Sendable (Shop) async throws -> Void
    ) async throws {
        try await LockTestBed.with { bed in
            let shop = try Shop(bed)
            try await prepare(bed, shop.store)
            try await shop.store.stock(.counted("shirt"), 9)
            async let _ = shop.line.run()
            try await waitUntil("the line is open") { shop.line.isRunning }
            try await body(shop)
        }
    }

    @Test(
        "A failing queue is logged with its error, and the buyer is served",
        arguments: [
            (.append, "could not be put into the queue"), (.read, "The queue cannot be read"),
            (.announce, "cannot be announced"), (.trim, "cannot be taken out of the queue"),
        ] as [(InMemoryReservationQueue.Method, String)])
    func failingQueue(method: InMemoryReservationQueue.Method, warning: String) async throws {
        try await withShop { shop in
            shop.queue.set { $0 == method ? QueueError(.unavailable, "On purpose.") : nil }
            async let hold = shop.reserve()
            try await shop.expectLogged(warning)
            shop.queue.set(nil)
            #expect(try await hold.state == .held)
        }
    }

    @Test("A store that cannot decide is logged with its error, and the buyer is served when it is back")
    func failingStore() async throws {
        try await withShop { shop in
            shop.fail(.decide)
            async let hold = shop.reserve()
            try await shop.expectLogged("The store cannot decide")
            shop.store.set(nil)
            #expect(try await hold.state == .held)
        }
    }

    @Test("A queue that has lost its entries is logged")
    func lostEntries() async throws {
        try await withShop { shop in
            _ = try await shop.reserve()
            shop.queue.lose()
            try await shop.expectLogged("has lost its entries", error: nil)
            #expect(try await shop.reserve(for: "bob").state == .held)
        }
    }

    @Test("A server that refuses the line's lock is logged with its error, and the buyer is served when it grants it")
    func refusedLock() async throws {
        try await withShop { bed, _ in
            bed.nodes[0].inject(.refuse("NOPERM On purpose"), into: [.acquire])
        } body: { shop in
            try await shop.expectLogged("The lock of a waiting line cannot be had")
            shop.bed.nodes[0].heal()
            #expect(try await shop.reserve().state == .held)
        }
    }

    @Test("A store that has seen a greater token is logged, and the buyer is served")
    func staleToken() async throws {
        try await withShop { bed, store in
            let token = try await bed.locks.withLock("any") { $0.fencingToken }
            _ = try await store.preparePartitions(1)
            _ = try await store.takePartition(0, token: token + 3_600_000_000)
        } body: { shop in
            try await shop.expectLogged("has seen a greater fencing token", error: nil)
            #expect(try await shop.reserve().state == .held)
        }
    }

    @Test("A cancelled request that cannot be withdrawn has an unknown outcome, and can be withdrawn later")
    func stuckRequest() async throws {
        try await withShop { bed, _ in
            bed.hold("rsv:line:0")
        } body: { shop in
            let waiting = Task { try await shop.reserve() }
            try await waitUntil("she waits") { !shop.queue.entries(in: 0).isEmpty }
            shop.fail(.withdraw)
            waiting.cancel()
            let error = await #expect(throws: ReservationError.self) { try await waiting.value }
            #expect(error?.code == .outcomeUnknown && error?.message.contains("withdraw it") == true, "\(error as Any)")
            shop.store.set(nil)
            _ = try await shop.service.withdraw("k", for: "ann")
            #expect(try await waitingCount(in: shop.store) == 0)
        }
    }

    @Test("A second run of one line is refused, and the first goes on")
    func secondRun() async throws {
        try await withShop { shop in
            let error = await #expect(throws: ReservationError.self) { try await shop.line.run() }
            #expect(error?.message.contains("already running") == true)
            let hold = try await shop.reserve()
            #expect(hold.state == .held)
        }
    }

    @Test("A queue's invalid prefix or timeout is refused by its name", arguments: ["prefix", "timeout"])
    func invalidQueue(setting: String) {
        var configuration = RedisStreamQueue.Configuration()
        if setting == "prefix" { configuration.prefix = "{a}" } else { configuration.timeout = .zero }
        let error = #expect(throws: QueueError.self) {
            try RedisStreamQueue("redis://127.0.0.1:1", configuration: configuration)
        }
        #expect(error?.message.hasPrefix("`\(setting)` must") == true)
    }
}
