import RedisLocks
import Reservations
import ReservationsSupport
import SuiteSupport
import Synchronization
import TestSupport
import Testing

@Suite("A queue on a Cluster or behind Sentinels", .timeLimit(.minutes(5)))
struct RedisQueueTopologyTests {
    private typealias Queue = StreamQueueRig

    private func withQueue(
        _ url: String, configuration: RedisStreamQueue.Configuration = .patient,
        _ body: (RedisStreamQueue) async throws -> Void
    ) async throws {
        let queue = try RedisStreamQueue(url, configuration: configuration)
        do {
            try await body(queue)
        } catch {
            Issue.record(error)
        }
        await queue.close()
    }

    private func requests(_ queue: RedisStreamQueue, _ partition: Int) async throws -> [RequestName] {
        try await queue.read(partition, after: .start, limit: 100, wait: .seconds(1)).map(\.request)
    }

    private func expectAnnouncement(
        by queue: RedisStreamQueue, to news: AsyncStream<QueueProgress>, on servers: [RedisTestServer]
    ) async throws {
        try await waitUntil("somebody listens") {
            try servers.contains { try $0.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1") }
        }
        let progress = QueueProgress(served: 2, decided: 2, took: .milliseconds(5))
        try await queue.announce(progress, of: 0)
        #expect(await news.first { _ in true } == progress)
    }

    @Test("Partitions spread over the shards, with either a Cluster URL or a plain one", arguments: [false, true])
    func spread(isPlain: Bool) async throws {
        try await RedisTestCluster.with { cluster in
            try await withQueue(isPlain ? cluster.servers[1].url : cluster.url) { queue in
                for partition in 0..<8 {
                    try await queue.append(Queue.names(partition..<partition + 2), to: partition)
                    #expect(try await requests(queue, partition) == Queue.names(partition..<partition + 2))
                }
                #expect(try cluster.servers.allSatisfy { try $0.command("KEYS", "{rsv:q:*").contains("rsv") })
                try await expectAnnouncement(by: queue, to: queue.announcements(of: 0), on: cluster.servers)
            }
        }
    }

    @Test("A line keeps its order and its reader's position while its slot moves")
    func moving() async throws {
        try await RedisTestCluster.with { cluster in
            try await withQueue(cluster.url) { queue in
                try await queue.append(Queue.names(0..<1), to: 0)
                let target = try cluster.master(ofShard: (cluster.shard(of: "{rsv:q:0}") + 1) % 3)
                let move = try cluster.beginMove(cluster.slot(of: "{rsv:q:0}"), to: target)
                try cluster.moveKeys(move, only: ["{rsv:q:0}"])
                try await queue.append(Queue.names(1..<3), to: 0)
                #expect(try await requests(queue, 0) == Queue.names(0..<3))
                let position = try #require(try await queue.lastPosition(of: 0))
                try await cluster.finishMove(move)

                async let next = queue.read(0, after: position, limit: 10, wait: .seconds(60))
                try await waitUntil("the reader blocks") {
                    try target.command("INFO", "clients").contains("blocked_clients:1")
                }
                try await cluster.move(move.slot, to: move.source)
                try await queue.append(Queue.names(3..<4), to: 0)
                #expect(try await next.map(\.request) == Queue.names(3..<4))
            }
        }
    }

    /// Uses a queue, and returns the arguments of its providers of credentials.
    private func serversOfProviders(_ url: String) async throws -> Set<String> {
        let servers = Mutex<Set<String>>([])
        var configuration = RedisStreamQueue.Configuration.patient
        configuration.credentials = { server in
            servers.withLock { _ = $0.insert(server) }
            return .init(password: "secret")
        }
        configuration.sentinelCredentials = configuration.credentials
        try await withQueue(url, configuration: configuration) { try await $0.append(Queue.names(0..<1), to: 0) }
        return servers.withLock { $0 }
    }

    @Test("A provider of credentials gets the host and port of a server that is given by name")
    func namedServers() async throws {
        var options = RedisTestGroup.Options(replicas: 0, sentinels: 1)
        options.server.password = "secret"
        options.sentinel.password = "secret"
        try await RedisTestGroup.with(options) { group async throws in
            let master = "localhost:\(group.master.port)"
            let sentinel = "localhost:\(group.sentinels[0].port)"
            #expect(try await serversOfProviders("redis://\(master)") == [master])
            #expect(
                try await serversOfProviders("redis+sentinel://\(sentinel)/locks") == [sentinel, group.master.address])
        }
        try await RedisTestCluster.with(.init(shards: 1, server: options.server)) { cluster async throws in
            let seed = "localhost:\(cluster.servers[0].port)"
            #expect(try await serversOfProviders("redis+cluster://\(seed)") == [seed, cluster.servers[0].address])
        }
    }

    @Test("Writers, readers and subscribers follow the master that the Sentinels promote")
    func sentinel() async throws {
        try await RedisTestGroup.with(.init(sentinels: 3)) { group in
            try await withQueue(group.url) { queue in
                try await queue.append(Queue.names(0..<1), to: 0)
                let news = await queue.announcements(of: 0)
                try await group.servers[0].waitForReplicas(2)
                try group.servers[0].kill()
                try await group.waitForFailover()
                try await waitUntil("the queue is back") { (try? await queue.lastPosition(of: 0)) != nil }
                try await queue.append(Queue.names(1..<2), to: 0)
                #expect(try await requests(queue, 0) == Queue.names(0..<2))
                try await expectAnnouncement(by: queue, to: news, on: Array(group.servers.dropFirst()))
            }
        }
    }
}
