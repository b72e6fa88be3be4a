import RedisLocks
import TestSupport

extension RedisLocks.Configuration {
    static var unguarded: RedisLocks.Configuration {
        var configuration = patient
        configuration.failoverGuard = .unsafeOff
        return configuration
    }

    /// A request times out soon, but its connection is kept, so that the repetitions of a release outlast a stall.
    static var unguardedWithShortTimeout: RedisLocks.Configuration { unguarded.with { $0.nodeTimeout = .seconds(4) } }
}

/// Starts a Cluster without replicas, and a client that by default has no failover guard.
func withShards(
    _ configuration: RedisLocks.Configuration = .unguarded, server: RedisTestServer.Options = .init(),
    _ body: (RedisTestCluster, RedisLocks) async throws -> Void
) async throws {
    try await RedisTestCluster.with(.init(server: server)) { cluster in
        try await RedisLocks.with(.cluster(cluster.url), configuration: configuration) { try await body(cluster, $0) }
    }
}

extension RedisTestCluster {
    func namesOnAllShards(_ stem: String = "name") throws -> [String] {
        try shards.indices.map { try name(onShard: $0, stem) }
    }

    func isHeld(_ name: String) throws -> Bool { try master(of: name).command("EXISTS", name) == "1" }

    /// Waits until the name's master tracks a key for a waiter.
    func waitForWaiter(on name: String) async throws {
        try await waitUntil("\(name) is tracked") {
            try !master(of: name).command("INFO", "stats").contains("tracking_total_keys:0")
        }
    }
}
