import RedisLocks
import TestSupport

/// Private servers that clients, replicas and Sentinels reach through one relay. A Cluster's bus is not delayed.
struct Deployment: Sendable {
    enum Kind: Sendable {
        case node
        /// A master and two replicas.
        case replicated
        /// A master, two replicas and one Sentinel. An election among more Sentinels would end before the promotion.
        case sentinel
        /// Three shards.
        case cluster(replicas: Int, nodeTimeout: Duration = .seconds(15))
    }

    /// Each shard's master, and then its replicas.
    let shards: [[RedisTestServer]]
    private let kind: Kind
    /// The relay's port for each server's own.
    private let ports: [UInt16: Int]
    private let entrance: RedisTestServer

    /// How long a master is silent before it is replaced. With 1 s, a Sentinel sometimes replaces the new master too.
    static let detection = Duration.seconds(2)

    func address(of server: RedisTestServer) -> String { "127.0.0.1:\(port(of: server))" }

    private func port(of server: RedisTestServer) -> String { "\(ports[server.port] ?? 0)" }

    private var nodes: LockNodes {
        switch kind {
        case .node, .replicated: .node("redis://\(address(of: entrance))")
        case .sentinel: .sentinel("redis+sentinel://\(address(of: entrance))/locks")
        case .cluster: .cluster("redis+cluster://\(address(of: entrance))")
        }
    }

    /// Connects, initializes the new servers, runs `body` with the client, and shuts the client down.
    func withClient<Result>(
        _ failoverGuard: RedisLocks.Configuration.FailoverGuard, ttl: Duration = Context.ttl,
        _ body: (RedisLocks) async throws -> Result
    ) async throws -> Result {
        var configuration = RedisLocks.Configuration.benchmark
        (configuration.failoverGuard, configuration.ttl, configuration.maximumTTL) = (failoverGuard, ttl, ttl)
        let locks = try RedisLocks(nodes, configuration: configuration)
        do {
            try await locks.connect()
            _ = try await locks.initializeNodes(force: true)
            let result = try await body(locks)
            await locks.shutdown()
            return result
        } catch {
            await locks.shutdown()
            throw error
        }
    }
}

extension Deployment {
    /// The delay to the servers, and the relay program that adds it.
    struct Distance: Sendable {
        var delay: Duration
        var relay = ContenderProcess.ownProgram
    }

    /// Starts the servers and their relay, runs `body`, and cleans up.
    static func with<Result>(
        _ kind: Kind, at distance: Distance, _ body: (Deployment) async throws -> Result
    ) async throws -> Result {
        let shards = try await start(kind)
        var all = shards.flatMap { $0 }
        defer { for server in all { server.cleanUp() } }
        if case .sentinel = kind {
            var options = RedisTestServer.Options()
            options.isSentinel = true
            all.insert(try await RedisTestServer.started(options), at: 0)
        }
        return try await Relay.with(all.map { Int($0.port) }, adding: distance.delay, program: distance.relay) {
            let ports = Dictionary(uniqueKeysWithValues: zip(all.map(\.port), $0))
            let deployment = Deployment(shards: shards, kind: kind, ports: ports, entrance: all[0])
            if case .cluster = kind { try await deployment.announceShards() } else { try await deployment.replicate() }
            if case .sentinel = kind { try await deployment.watch() }
            return try await body(deployment)
        }
    }

    private static func start(_ kind: Kind) async throws -> [[RedisTestServer]] {
        switch kind {
        case .node: [[try await RedisTestServer.started()]]
        case .replicated, .sentinel: [try await onThread { try (0..<3).map { _ in try RedisTestServer() } }]
        case .cluster(let replicas, let nodeTimeout):
            try await RedisTestCluster.start(.init(replicas: replicas, nodeTimeout: nodeTimeout)).shards
        }
    }

    /// Clients and replicas connect to the port that a server announces, so each server announces its relay port.
    private func announceShards() async throws {
        let servers = shards.flatMap { $0 }
        for server in servers {
            try server.command(
                "CONFIG", "SET", "cluster-announce-port", port(of: server), "replica-announce-port", port(of: server))
        }
        for viewer in servers {
            try await waitUntil("the Cluster knows the relay's ports") {
                let known = try viewer.command("CLUSTER", "NODES")
                return servers.allSatisfy { known.contains("\(address(of: $0))@") }
            }
        }
        for shard in shards {
            for replica in shard.dropFirst() {
                try await waitUntil("a replica follows through the relay") {
                    let info = try replica.info("replication")
                    return info["master_port"] == port(of: shard[0]) && info["master_link_status"] == "up"
                }
            }
        }
    }

    private func replicate() async throws {
        let (master, replicas) = (shards[0][0], shards[0].dropFirst())
        for replica in replicas {
            try replica.command("CONFIG", "SET", "replica-announce-port", port(of: replica))
            try replica.command("REPLICAOF", "127.0.0.1", port(of: master))
        }
        try await master.waitForReplicas(replicas.count)
    }

    private func watch() async throws {
        // Otherwise a busy machine puts the Sentinel into TILT mode for 30 s.
        try entrance.command("SENTINEL", "DEBUG", "TILT-TRIGGER", "600000")
        try entrance.command("SENTINEL", "MONITOR", "locks", "127.0.0.1", port(of: shards[0][0]), "1")
        try entrance.command(
            "SENTINEL", "SET", "locks", "down-after-milliseconds", "\(Int(Self.detection / .milliseconds(1)))",
            "failover-timeout", "10000")
        try await waitUntil("the Sentinel knows both replicas") {
            guard case .array(let known) = try entrance.send(["SENTINEL", "REPLICAS", "locks"]) else { return false }
            return known.count { if case .array(let fields) = $0 { fields.contains(.text("ok")) } else { false } } == 2
        }
    }
}
