import InMemoryLogging
import Logging
import Reservations
import TestSupport
import Testing

@Suite("A queue on a managed server", .timeLimit(.minutes(5)))
struct ManagedQueueServerTests {
    @Test("A server that may evict keys serves, and is warned of once", arguments: ["volatile-lru", "noeviction"])
    func eviction(policy: String) async throws {
        var options = RedisTestServer.Options()
        (options.maxMemory, options.maxMemoryPolicy) = ("100mb", policy)
        let log = InMemoryLogHandler()
        try await RedisTestServer.with(options) { server in
            var configuration = RedisStreamQueue.Configuration()
            configuration.timeout = .seconds(30)
            let queue = try RedisStreamQueue(
                server.url, configuration: configuration, logger: Logger(label: "test") { _ in log })
            try await queue.append(RedisStreamQueueTests.names(0..<1), to: 0)
            #expect(try await queue.read(0, after: .start, limit: 1, wait: .seconds(1)).count == 1)
            await queue.close()
        }
        #expect(log.entries.count { $0.level == .warning } == (policy == "noeviction" ? 0 : 1))
    }

    @Test("A replica is known without ROLE")
    func replica() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["rename-command ROLE \"\"", "replicaof 127.0.0.1 1"]
        try await RedisTestServer.with(options) { server in
            let queue = try RedisStreamQueue(server.url, configuration: .patient)
            // A replica would answer that nobody waits.
            await #expect(throws: QueueError.self) {
                try await queue.read(0, after: .start, limit: 1, wait: .milliseconds(10))
            }
            await queue.close()
        }
    }
}
