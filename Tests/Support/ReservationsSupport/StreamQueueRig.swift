import Reservations
import SuiteSupport
import TestSupport

/// A queue on a private Redis server.
package enum StreamQueueRig {
    package static func names(_ numbers: Range<Int>) -> [RequestName] {
        numbers.map { RequestName(caller: "buyer-\($0)", key: "k") }
    }

    package static func with(
        _ options: RedisTestServer.Options = .init(), timeout: Duration? = nil,
        _ body: (RedisStreamQueue, RedisTestServer) async throws -> Void
    ) async throws {
        try await RedisTestServer.with(options) { server in
            var configuration = RedisStreamQueue.Configuration.patient
            if let timeout { configuration.timeout = timeout }
            let queue = try RedisStreamQueue(server.url, configuration: configuration)
            let result: Result<Void, any Error>
            do {
                result = .success(try await body(queue, server))
            } catch {
                result = .failure(error)
            }
            await queue.close()
            try result.get()
        }
    }

    /// Makes the server a replica. Its master does not exist, because only the role matters.
    package static func demote(_ server: RedisTestServer) throws {
        _ = try server.command("REPLICAOF", "127.0.0.1", "1")
    }
}

extension RedisStreamQueue {
    /// Appends each request with the number 1.
    package func append(_ names: [RequestName], to partition: Int) async throws(QueueError) {
        try await append(names.map { WaitingRequest(name: $0, number: 1) }, to: partition)
    }
}
