import RedisLocks
import TestSupport
import Testing

/// Servers of one topology, and two clients that stand for two processes.
struct ModeFleet: Sendable {
    enum Topology: CaseIterable { case node, restartGuard, redlock, sentinel, cluster }

    let nodes: LockNodes
    let servers: [RedisTestServer]
    let first: RedisLocks
    let second: RedisLocks

    /// No ticket is refreshed within a test's time limit, so a missed wake-up fails the test.
    static var configuration: RedisLocks.Configuration {
        RedisLocks.Configuration.guarded(.automatic).with {
            ($0.ttl, $0.maximumTTL, $0.wait, $0.nodeTimeout) = (
                .seconds(3600), .seconds(3600), .seconds(3600), .seconds(15)
            )
        }
    }

    /// For tests that wait for a renewal. With this ttl, a request and a lease both outlast a stalled machine.
    static var renewing: RedisLocks.Configuration { configuration.lasting(.seconds(36)) }

    static func with(
        _ topology: Topology, _ configuration: RedisLocks.Configuration = configuration,
        _ body: (ModeFleet) async throws -> Void
    ) async throws {
        switch topology {
        case .node, .restartGuard:
            let configuration = configuration.with { if topology == .restartGuard { $0.restartGuard = .on } }
            try await RedisTestServer.with { try await with(.node($0.url), [$0], configuration, body) }
        case .redlock:
            try await RedisTestQuorum.with(.init()) {
                try await with(.redlock($0.urls), $0.servers, configuration, body)
            }
        case .sentinel:
            try await RedisTestGroup.with(.init(sentinels: 0)) { group in
                try await group.master.withSentinel {
                    try await with(.sentinel($0.serviceURL), group.servers, configuration, body)
                }
            }
        case .cluster:
            let configuration = configuration.with { $0.failoverGuard = .on(replicas: 1) }
            try await RedisTestCluster.with(.init(replicas: 1)) {
                try await with(.cluster($0.url), $0.servers, configuration, body)
            }
        }
    }

    static func with(
        _ nodes: LockNodes, _ servers: [RedisTestServer], _ configuration: RedisLocks.Configuration = configuration,
        _ body: (ModeFleet) async throws -> Void
    ) async throws {
        try await RedisLocks.with(nodes, configuration: configuration) { first in
            try await RedisLocks.with(nodes, configuration: configuration) { second in
                try #require(try await first.initializeNodes(force: true).allSatisfy { $0.outcome == .initialized })
                try await body(ModeFleet(nodes: nodes, servers: servers, first: first, second: second))
            }
        }
    }

    /// Waits for the replies of all nodes, because a call returns as soon as a majority has replied.
    func settle() async throws {
        try await first.readAllAnswers()
        try await second.readAllAnswers()
    }

    func hold(_ name: String, as mode: LockMode) async throws -> Lease {
        let lease = try await first.acquire(name, as: mode)
        try await settle()
        return lease
    }

    /// Starts an acquire, and returns when it is at `place` in the queue.
    func enqueue(_ name: String, as mode: LockMode, at place: Int) async throws -> Task<Lease, any Error> {
        let client = place.isMultiple(of: 2) ? first : second
        let task = Task<Lease, any Error> { try await client.acquire(name, as: mode) }
        try await waitUntil("\(place) tickets wait for \(name)") {
            try await client.status(of: name).nodes.allSatisfy { $0.queue?.waiting == place }
        }
        return task
    }

    /// Waits until every waiting ticket of the name has a wake-up channel, and so has stopped polling.
    func waitUntilListening(for name: String, on server: RedisTestServer) async throws {
        let key = Keyspace.queueKeys(of: try LockName(name))[1]
        try await waitUntil("the tickets name their channels") {
            try server.command("HVALS", key).split(separator: "\n")
                .allSatisfy { $0.contains("admitted") || $0.contains("redis-locks:wake:") }
        }
    }

    func waitUntilNothingIsLeft() async throws {
        try await waitUntil("only tokens and records are left") {
            try servers.filter(\.isAnswering).flatMap { try $0.command("KEYS", "*").split(separator: "\n") }
                .allSatisfy {
                    $0.wholeMatch(of: #/\{[^}]*\}(.*\{(done|attempt)\})?:fence/#) != nil
                        || $0 == Keyspace.unprefixed.bootKey
                }
        }
    }
}
