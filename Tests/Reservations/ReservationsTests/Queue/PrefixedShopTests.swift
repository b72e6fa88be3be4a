import RedisLocks
import Reservations
import SuiteSupport
import TestSupport
import Testing

@Suite("The strategies locked and queued under a key prefix", .timeLimit(.minutes(5)))
struct PrefixedShopTests {
    private func expectSales(at url: String, on servers: [RedisTestServer], under prefix: String) async throws {
        try await ShopUser.with([url], on: servers, adding: ["reservations/waiting-lines.md", "operating/failover.md"])
        {
            urls in
            var settings = RedisStreamQueue.Configuration.patient
            settings.keyPrefix = prefix
            let queue = try RedisStreamQueue(urls[0], configuration: settings)
            var configuration = RedisLocks.Configuration.patient
            configuration.keyPrefix = prefix
            configuration.failoverGuard = .unsafeOff
            try await RedisLocks.with(.node(urls[0]), configuration: configuration) { try await sell($0, queue) }
            await queue.close()
            // The key's name is a stored format, and must not change.
            #expect(try servers.contains { try $0.command("EXISTS", prefix + "{rsv:q:0}") == "1" })
        }
    }

    private func sell(_ locks: RedisLocks, _ queue: RedisStreamQueue) async throws {
        let store = InMemoryReservationStore()
        var settings = WaitingLine.Configuration()
        settings.partitions = 1
        settings.ownerTTL = .seconds(60)
        let line = try WaitingLine(store: store, queue: queue, locks: locks, configuration: settings)
        var options = Strategy.LockOptions()
        options.ttl = .seconds(60)
        options.wait = .upTo(.seconds(60))
        var configuration = ReservationService.Configuration()
        configuration.timeout = .seconds(240)
        // The lock of this item, rsv:q:0, must not be the key of the queue's stream.
        configuration.strategies = ["concert": .queued(line), "q:0": .locked(locks, options: options)]
        let service = try ReservationService(store: store, configuration: configuration)
        async let _ = line.run()
        try await waitUntil("the line is open") { line.isRunning }
        for item in ["concert", "q:0"] {
            try await service.inventory.set([StockLevel(.counted(item), capacity: 8)], actor: "test")
            try await withThrowingDiscardingTaskGroup { group in
                for buyer in 0..<8 {
                    group.addTask { _ = try await service.reserve([Line(.counted(item))], for: "\(buyer)", key: item) }
                }
            }
            let error = await #expect(throws: ReservationError.self) {
                try await service.reserve([Line(.counted(item))], for: "late", key: item)
            }
            #expect(error.map { if case .outOfStock = $0.code { true } else { false } } == true)
        }
    }

    @Test("Both strategies sell on a Cluster, for a user who is limited to the prefix")
    func cluster() async throws {
        try await RedisTestCluster.with { cluster in
            for prefix in ["shop:", "shop:{locks}:"] {
                try await expectSales(at: cluster.url, on: cluster.servers, under: prefix)
            }
        }
    }

    @Test("Both strategies sell on a sharded database behind one address")
    func shardedDatabase() async throws {
        try await ShardedDatabase.with { try await expectSales(at: $0, on: $1, under: "shop:{locks}:") }
    }

    @Test("The queue refuses a key prefix with an unmatched brace")
    func refusal() {
        var configuration = RedisStreamQueue.Configuration()
        configuration.keyPrefix = "shop:{"
        let error = #expect(throws: QueueError.self) {
            try RedisStreamQueue("redis://127.0.0.1:1", configuration: configuration)
        }
        #expect(error?.message.contains("braces") == true)
    }
}
