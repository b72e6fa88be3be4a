import CRawRedis
import RedisLocks
import TestSupport

/// Measures the time from a replica's promotion to the first grant. A task asks for a free name as soon as the master
/// is killed.
struct Promotion: Sendable {
    var isCluster: Bool
    var mustPause: Bool

    static let all = [false, true].flatMap { isCluster in
        [false, true].map { Promotion(isCluster: isCluster, mustPause: $0) }
    }

    /// The TTL is short, because every failover needs new servers that are older than the pause.
    private static let maximumTTL = Duration.seconds(2)
    private static let pause = maximumTTL * (1 + RedisLocks.Configuration.benchmark.driftFactor) + .seconds(2)
    /// Each round takes about ten seconds.
    private static let mostRounds = 3

    /// Milliseconds since the promotion.
    private typealias Times = (followed: Double, granted: Double)

    func measure(_ context: Context, at distance: Deployment.Distance) async throws -> ResultRow {
        let title = "\(isCluster ? "Cluster" : "Sentinel") promotion, \(mustPause ? "must pause" : "lacks nothing")"
        let kind: Deployment.Kind = isCluster ? .cluster(replicas: 2, nodeTimeout: Deployment.detection) : .sentinel
        var row = ResultRow(workload: TopologyWorkload.name, impl: title, nodes: isCluster ? 9 : 3, workers: 1)
        row.rounds = min(context.options.rounds, Self.mostRounds)
        var times: [Times] = []
        for round in 1...row.rounds {
            context.progress.step(row.workload, "round \(round) of \(row.rounds), \(title)")
            let time = try await Deployment.with(kind, at: distance) { deployment in
                try await deployment.withClient(.automatic, ttl: Self.maximumTTL) {
                    try await failOver(deployment.shards[0], $0)
                }
            }
            times.append(time)
        }
        row.set("first_grant_ms", to: Spread(times.map(\.granted)))
        row.set("replica_follows_ms", to: Spread(times.map(\.followed)))
        if mustPause { row.extra["pause_ms"] = Self.pause / .milliseconds(1) }
        return row
    }

    private func failOver(_ shard: [RedisTestServer], _ locks: RedisLocks) async throws -> Times {
        // Slot 3300, of the first shard.
        let name = "\(Context.mark):{b}"
        let replicas = shard.dropFirst()
        try await locks.withLock(name) { _ in }
        for replica in replicas { try await prepare(replica) }
        try await shard[0].waitForReplicas(replicas.count, writing: "\(name):written")
        try await onThread { try shard[0].kill() }
        async let grant = locks.withLock(name, wait: .upTo(.seconds(120))) { _ in raw_now_ns() }
        // A Sentinel closes the connections of each server that it gives a new role.
        try await waitUntil("a replica is promoted") { replicas.contains { (try? $0.isMaster()) == true } }
        let promoted = Double(raw_now_ns())
        try await waitUntil("the other replica follows") {
            replicas.contains { (try? $0.info("replication"))?["master_link_status"] == "up" }
        }
        let (followed, granted) = (Double(raw_now_ns()), Double(try await grant))
        return ((followed - promoted) / 1e6, (granted - promoted) / 1e6)
    }

    private func prepare(_ replica: RedisTestServer) async throws {
        if mustPause {
            // A server that has served a full resynchronization, as for a backup, cannot prove that it lacks nothing.
            _ = try await onThread { try RawConnection(Endpoint(replica.url)).query(["PSYNC", "?", "-1"]) }
        } else {
            // The guard subtracts a second from the uptime for rounding.
            try await waitUntil("a replica is older than the pause") {
                let uptime = try replica.info("server")["uptime_in_seconds"].flatMap { Int($0) } ?? 0
                return .seconds(uptime - 1) >= Self.pause
            }
        }
    }
}
