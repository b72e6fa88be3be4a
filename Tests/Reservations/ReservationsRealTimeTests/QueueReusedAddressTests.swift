import Reservations
import ReservationsSupport
import SuiteSupport
import TestSupport
import Testing

@Suite("A queue whose Cluster loses an address to another Cluster", .timeLimit(.minutes(5)))
struct QueueReusedAddressTests {
    @Test("An idle queue appends its next request in its own Cluster")
    func idle() async throws {
        try await RedisTestCluster.with(.init(shards: 2, replicas: 1)) { cluster in
            try await RedisTestCluster.with(.init(shards: 1)) { other in
                let master = try cluster.master(of: "{rsv:q:0}")
                let successor = cluster.replicas(of: master)[0]
                let queue = try RedisStreamQueue("redis+cluster://\(successor.address)", configuration: .patient)
                _ = try await queue.lastPosition(of: 0)
                try master.kill()
                try await cluster.failOver(to: successor, .takeover)
                let relay = try ByteRelay(to: other.servers[0].port, host: 1, port: master.port)
                defer { relay.stop() }
                try await queue.append(StreamQueueRig.names(0..<1), to: 0)
                #expect(try successor.command("XLEN", "{rsv:q:0}") == "1")
                #expect(try other.servers[0].command("DBSIZE") == "0")
                await queue.close()
            }
        }
    }
}
