import Reservations
import ReservationsSupport
import TestSupport
import Testing

/// A master that is demoted to a replica keeps its clients connected, and gives readers and subscribers no sign of the
/// change.
@Suite("A queue on Redis Streams during a failover", .timeLimit(.minutes(5)))
struct RedisQueueFailoverTests {
    private typealias Queue = StreamQueueRig

    private static func connections(to server: RedisTestServer) throws -> Set<Substring> {
        let list = try server.command("CLIENT", "LIST").split(separator: "\n")
        return Set(list.filter { $0.contains("name=reservation-queue") }.compactMap { $0.split(separator: " ").first })
    }

    private static func waitForListener(on server: RedisTestServer) async throws {
        try await waitUntil("somebody listens") {
            try server.command("PUBSUB", "NUMSUB", "{rsv:q:0}:served").contains("1")
        }
    }

    @Test("When a write is refused, the queue also drops its reading and subscribing connections to the old master")
    func demoted() async throws {
        try await Queue.with(timeout: .seconds(30)) { queue, server in
            try await queue.append(Queue.names(0..<1), to: 0)
            _ = try await queue.read(0, after: .start, limit: 1, wait: .seconds(1))
            var news = await queue.announcements(of: 0).makeAsyncIterator()
            try await Self.waitForListener(on: server)
            let old = try Self.connections(to: server)
            #expect(old.count == 3)
            try Queue.demote(server)
            await #expect(throws: QueueError.self) { try await queue.append(Queue.names(1..<2), to: 0) }
            try await waitUntil("the old connections are gone") {
                try old.isDisjoint(with: Self.connections(to: server))
            }

            _ = try server.command("REPLICAOF", "NO", "ONE")
            try await queue.append(Queue.names(1..<2), to: 0)
            let entries = try await queue.read(0, after: .start, limit: 10, wait: .seconds(1))
            #expect(entries.map(\.request) == Queue.names(0..<2))
            try await Self.waitForListener(on: server)
            let progress = QueueProgress(served: 2, decided: 2, took: .milliseconds(5))
            try await queue.announce(progress, of: 0)
            #expect(await news.next() == progress)
        }
    }

    @Test("A process that only reads disconnects from a replica that refuses reads", arguments: [true, false])
    func refusedRead(isReadingEntries: Bool) async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["replica-serve-stale-data no"]
        try await Queue.with(options, timeout: .seconds(30)) { queue, server in
            let read = {
                if isReadingEntries {
                    _ = try await queue.read(0, after: .start, limit: 1, wait: .milliseconds(1))
                } else {
                    _ = try await queue.lastPosition(of: 0)
                }
            }
            try await read()
            let old = try Self.connections(to: server)
            #expect(old.count == 1)
            try Queue.demote(server)
            await #expect { try await read() } throws: { ($0 as? QueueError)?.code == .unavailable }
            _ = try server.command("REPLICAOF", "NO", "ONE")
            try await waitUntil("the old connection is gone") { try old.isDisjoint(with: Self.connections(to: server)) }
        }
    }
}
