import InMemoryLogging
import Logging
import Reservations
import ReservationsSupport
import SuiteSupport
import TestSupport
import Testing

@Suite("A queue on a managed server", .timeLimit(.minutes(5)))
struct ManagedQueueServerTests {
    @Test(
        "The queue works on a server that may evict keys, and warns about it once",
        arguments: ["volatile-lru", "noeviction"])
    func eviction(policy: String) async throws {
        var options = RedisTestServer.Options()
        (options.maxMemory, options.maxMemoryPolicy) = ("100mb", policy)
        let log = InMemoryLogHandler()
        try await RedisTestServer.with(options) { server in
            var configuration = RedisStreamQueue.Configuration()
            configuration.timeout = .seconds(30)
            let queue = try RedisStreamQueue(
                server.url, configuration: configuration, logger: Logger(label: "test") { _ in log })
            try await queue.append(StreamQueueRig.names(0..<1), to: 0)
            #expect(try await queue.read(0, after: .start, limit: 1, wait: .seconds(1)).count == 1)
            await queue.close()
        }
        #expect(log.entries.count { $0.level == .warning } == (policy == "noeviction" ? 0 : 1))
    }

    @Test("The queue detects a replica even if the ROLE command is disabled")
    func replica() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["rename-command ROLE \"\"", "replicaof 127.0.0.1 1"]
        try await RedisTestServer.with(options) { server in
            // The read waits for a master until its timeout, so the short default is enough.
            let queue = try RedisStreamQueue(server.url)
            // Reading from a replica would wrongly report an empty queue.
            await #expect(throws: QueueError.self) {
                try await queue.read(0, after: .start, limit: 1, wait: .milliseconds(10))
            }
            await queue.close()
        }
    }
}
