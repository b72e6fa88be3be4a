import Hiredis
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Batches behind a sharding proxy", .timeLimit(.minutes(5)))
struct BatchProxyTests {
    enum Routing: CaseIterable {
        case slotRanges, oneSmallShard, fnv, prefix

        @Sendable func shard(of key: String) -> Int {
            switch self {
            case .slotRanges: HashSlot.of(Array(key.utf8)) / 8192
            case .oneSmallShard: HashSlot.of(Array(key.utf8)) >= 15_360 ? 1 : 0
            case .fnv: Keyspace.lane(of: Array(key.utf8)) % 2
            case .prefix: key.hasPrefix("seat:") ? 1 : 0
            }
        }
    }

    /// Acquires many names in one turn, and expects that another owner is refused each of them in a single request.
    private func expectExclusion(_ rig: NodeRig) async {
        let stems = ["job", "seat"]
        let granted = await rig.turn(stems.flatMap { NodeRequest.acquires(24, of: $0) })
        #expect(granted.compactMap(\.token).count == 48)
        for request in stems.flatMap({ NodeRequest.acquires(24, of: $0, by: 1) }) {
            #expect(await rig.turn([request])[0].token == nil)
        }
    }

    @Test("No name gets a second holder behind a sharding proxy", arguments: Routing.allCases)
    func sharded(_ routing: Routing) async throws {
        try await RedisTestQuorum.with(.init(count: 2)) { quorum in
            try await ShardingRelay.with(quorum.servers, shard: routing.shard) { relay in
                try await NodeRig.with(relay.url) { await expectExclusion($0) }
            }
            for server in quorum.servers { #expect(try !server.command("KEYS", "[js]*").isEmpty) }
        }
    }

    @Test("Requests are batched behind a proxy that has only one server")
    func unsharded() async throws {
        try await RedisTestServer.with { server in
            try await ShardingRelay.with([server], shard: { _ in 0 }) { relay in
                try await NodeRig.with(relay.url) { rig async throws in
                    #expect(try await server.scripts { _ = await rig.turn(NodeRequest.acquires(10)) } == 1)
                }
            }
        }
    }

    @Test("Locks stay exclusive if the client reconnects and its address now leads to a sharding proxy")
    func replacedByProxy() async throws {
        try await RedisTestQuorum.with(.init(count: 2)) { quorum in
            try await ShardingRelay.with(quorum.servers, shard: Routing.fnv.shard) { relay in
                try await FaultProxy.with(to: quorum.servers[0].port) { proxy in
                    try await NodeRig.with(proxy.url) { rig in
                        proxy.lead(to: relay.port)
                        proxy.cut()
                        await rig.warmUp()
                        await expectExclusion(rig)
                    }
                }
            }
        }
    }

    @Test("The sharding probe has a key in each sixteenth of the hash slots")
    func keys() {
        #expect(
            ShardingProbe.tags.map(Keyspace.unprefixed.shardingProbeKey).map { HashSlot.of(Array($0.utf8)) / 1024 }
                == Array(0..<16))
    }
}
