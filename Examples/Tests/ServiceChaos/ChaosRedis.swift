import ArgumentParser
import RedisLocks
import TestSupport

/// The Redis deployment of a chaos run, and the faults that can be injected into it.
enum ChaosRedis: Sendable {
    enum Topology: String, CaseIterable, ExpressibleByArgument { case node, sentinel, cluster }

    case node(RedisTestServer)
    case sentinel(RedisTestGroup)
    case cluster(RedisTestCluster)

    static func with<Result>(_ topology: Topology, _ body: (Self) async throws -> Result) async throws -> Result {
        switch topology {
        case .node: return try await RedisTestServer.with { try await body(.node($0)) }
        case .sentinel:
            var options = RedisTestGroup.Options(sentinels: 3)
            options.downAfter = .seconds(2)
            return try await RedisTestGroup.with(options) { group in
                try await initialize(group.url)
                return try await body(.sentinel(group))
            }
        case .cluster:
            return try await RedisTestCluster.with(.init(replicas: 2, nodeTimeout: .seconds(3))) { cluster in
                try await initialize(cluster.url)
                return try await body(.cluster(cluster))
            }
        }
    }

    private static func initialize(_ url: String) async throws {
        let outcome = try await RedisLocks.with(.node(url)) { try await $0.initializeNodes()[0].outcome }
        guard outcome == .initialized else { throw TestSupportError("init: \(outcome)") }
    }

    /// The service's arguments. The maximum ttl is its own ttl, so that a failover pause ends during the rush.
    var arguments: [String] {
        switch self {
        case .node(let server): ["--node", server.url]
        case .sentinel(let group): ["--node", group.url, "--maximum-ttl", "5s"]
        case .cluster(let cluster): ["--node", cluster.url, "--maximum-ttl", "5s"]
        }
    }

    /// The faults in the order in which they first occur. A short rush may end before the last one.
    var deeds: [Torment.Deed] {
        switch self {
        case .node: [.kill, .pause, .empty]
        case .sentinel: [.failover, .kill, .pause]
        case .cluster: [.move, .failover, .kill, .pause]
        }
    }

    /// The master restarts empty, and as a replica if another server can take its place.
    func killMaster() async throws {
        switch self {
        case .node(let server): try await RedisTestServer.blocking { try server.restartEmpty() }
        case .sentinel(let group):
            let master = try await group.settledMaster()
            try await RedisTestServer.blocking { try master.kill() }
            try await waitUntil("a replica follows a new master") { group.followers(of: group.namedMaster) > 0 }
            try await RedisTestServer.blocking { try master.restart() }
            _ = try await group.settledMaster()
        case .cluster(let cluster):
            let master = try await cluster.master(ofSlot: Self.slotsInUse(cluster)[0])
            try await cluster.failOver(killing: master)
            try await cluster.restart(master)
        }
    }

    func moveSlots() async throws {
        guard case .cluster(let cluster) = self else { throw TestSupportError("Only a Cluster has slots.") }
        for slot in try await Self.slotsInUse(cluster).prefix(4) {
            let shard = try cluster.shard(of: cluster.master(ofSlot: slot))
            try await cluster.move(slot, to: cluster.master(ofShard: (shard + 1) % cluster.shards.count))
        }
    }

    /// The slots of the service's locks and waiting lines, in random order.
    private static func slotsInUse(_ cluster: RedisTestCluster) async throws -> [Int] {
        var slots: Set<Int> = []
        try await waitUntil("the service has keys") {
            for server in cluster.servers {
                guard case .array(let keys) = try server.send(["KEYS", "*rsv:*"]) else { continue }
                slots.formUnion(keys.map { cluster.slot(of: $0.description) })
            }
            return !slots.isEmpty
        }
        return slots.shuffled()
    }
}
