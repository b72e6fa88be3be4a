import Dispatch
import Reactor
import RedisLocks
import TestSupport
import Testing

@Suite("One host name for several Sentinels or Cluster servers", .timeLimit(.minutes(5)))
struct SharedHostNameTests {
    /// For tests that wait for `connect` to time out. Each query gets three quarters of that, which outlasts a stall.
    private static let givingUp = RedisLocks.Configuration.guarded(.unsafeOff).with { $0.connectTimeout = .seconds(12) }

    private func withLocks(
        _ url: String, lookup: @escaping Resolver.Lookup, _ body: (RedisLocks) async throws -> Void
    ) async throws {
        let locks = try RedisLocks(.node(url), configuration: .guarded(.unsafeOff), lookup: lookup)
        try await body(locks)
        await locks.shutdown()
    }

    private func withEmptySentinel(_ body: (RedisTestServer) async throws -> Void) async throws {
        var options = RedisTestServer.Options()
        options.isSentinel = true
        try await RedisTestServer.with(options, body)
    }

    /// Runs `body` with two masters, and with a Sentinel for each. The second Sentinel knows of a later failover.
    private func withDisagreement(
        _ body: (_ masters: [RedisTestServer], _ sentinels: [RedisTestServer]) async throws -> Void
    ) async throws {
        try await RedisTestServer.with { former in
            try await RedisTestServer.with { latest in
                try await former.withSentinel(epoch: 1) { behind in
                    try await latest.withSentinel(epoch: 2) { try await body([former, latest], [behind, $0]) }
                }
            }
        }
    }

    private func expectLock(of locks: RedisLocks, on master: RedisTestServer) async throws {
        let isThere = try await locks.withLock("job", wait: .patient) { _ in try master.command("EXISTS", "job") }
        #expect(isThere == "1")
    }

    private func waitForClient(on master: RedisTestServer) async throws {
        try await waitUntil("the client has connected") { try master.command("CLIENT", "LIST").contains("redis-locks") }
    }

    @Test("The client finds the master although the first Sentinel does not watch the service")
    func restartedSentinel() async throws {
        try await RedisTestServer.with { master in
            try await master.withSentinel { watching in
                try await withEmptySentinel { empty in
                    let name = try SharedHostName([empty.port, watching.port])
                    try await withLocks("redis+sentinel://\(name.location)/locks", lookup: name.lookup) { locks in
                        try await locks.connect()
                        try await expectLock(of: locks, on: master)
                    }
                }
            }
        }
    }

    @Test(
        "An unknown service is refused at once, unless an unreachable Sentinel may know it",
        arguments: [
            (["127.0.0.2"], LockError.Code.misconfigured), (["::1", "127.0.0.2"], .misconfigured),
            (["127.0.0.2", "127.0.0.3"], .quorumUnreachable),
        ])
    func unknownService(addresses: [String], code: LockError.Code) async throws {
        try await withEmptySentinel { empty in
            let name = try SharedHostName([empty.port])
            name.resolve(to: addresses)
            let url = "redis+sentinel://\(name.location)/locks"
            let locks = try RedisLocks(.node(url), configuration: Self.givingUp, lookup: name.lookup)
            let error = try await #require(throws: LockError.self) { try await locks.connect() }
            #expect(error.code == code)
            #expect("\(error)".contains("\(name.location) (127.0.0.2) watches no such service"), "\(error)")
            await locks.shutdown()
        }
    }

    @Test(
        "The error names the address that is full, and not the one on which nothing listens",
        arguments: ["redis+sentinel://HOST/locks", "redis+cluster://HOST", "redis://HOST"])
    func informativeError(url: String) async throws {
        try await RedisTestServer.with { server in
            try server.command("CONFIG", "SET", "maxclients", "1")
            let name = try SharedHostName([server.port])
            name.resolve(to: ["127.0.0.8", "127.0.0.2", "127.0.0.9"])
            let nodes = LockNodes.node(url.replacing("HOST", with: name.location))
            let locks = try RedisLocks(nodes, configuration: Self.givingUp, lookup: name.lookup)
            let error = try await #require(throws: LockError.self) { try await locks.connect() }
            #expect("\(error)".contains("(127.0.0.2) turned the connection away"), "\(error)")
            await locks.shutdown()
        }
    }

    @Test("A host's vote is the latest failover that any of its addresses reports")
    func latestFailover() async throws {
        try await withDisagreement { masters, sentinels in
            let name = try SharedHostName([sentinels[0].port, sentinels[0].port, sentinels[1].port])
            try await withLocks("redis+sentinel://\(name.location)/locks", lookup: name.lookup) { locks in
                try await locks.connect()
                try await waitForClient(on: masters[1])
                try await expectLock(of: locks, on: masters[1])
            }
        }
    }

    @Test("Three outdated addresses of one host are no majority beside a dead host and one that does not resolve")
    func oneVote() async throws {
        try await withDisagreement { masters, sentinels in
            let name = try SharedHostName(Array(repeating: sentinels[0].port, count: 3))
            let url = "redis+sentinel://\(name.location),\(sentinels[1].address),unknown.test/locks"
            try await withLocks(url, lookup: name.lookup) { locks in
                try await locks.connect()
                try await waitForClient(on: masters[1])
                try sentinels[1].kill()
                try masters[1].command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                try await expectLock(of: locks, on: masters[1])
            }
        }
    }

    @Test("The client looks the name up again, and follows the Sentinel at its new address")
    func changedAddresses() async throws {
        try await withDisagreement { masters, sentinels in
            let name = try SharedHostName(sentinels.map(\.port))
            name.resolve(to: ["127.0.0.2"])
            try await withLocks("redis+sentinel://\(name.location)/locks", lookup: name.lookup) { locks in
                try await expectLock(of: locks, on: masters[0])
                name.resolve(to: ["127.0.0.3"])
                try masters[0].kill()
                try await expectLock(of: locks, on: masters[1])
            }
        }
    }

    @Test("A lookup that hangs does not delay the other hosts", arguments: [true, false])
    func hangingLookup(isCluster: Bool) async throws {
        let release = DispatchGroup()
        release.enter()
        defer { release.leave() }
        func expectLock(through server: RedisTestServer, on master: RedisTestServer, url: (String) -> String)
            async throws
        {
            let name = try SharedHostName([server.port])
            let lookup: Resolver.Lookup = { host in
                if host == "slow.test" { release.wait() }
                return name.lookup(host)
            }
            try await withLocks(url("slow.test:1,\(name.location)"), lookup: lookup) { locks in
                try await locks.connect()
                try await self.expectLock(of: locks, on: master)
            }
        }
        if isCluster {
            try await RedisTestCluster.with(.init(replicas: 0)) { cluster in
                try await expectLock(through: cluster.servers[0], on: cluster.master(of: "job")) {
                    "redis+cluster://\($0)"
                }
            }
        } else {
            try await RedisTestServer.with { master in
                try await master.withSentinel { sentinel in
                    try await expectLock(through: sentinel, on: master) { "redis+sentinel://\($0)/locks" }
                }
            }
        }
    }

    @Test("The client gets the slot map although the first server is empty, and the second is silent")
    func emptyClusterServer() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
        try await RedisTestServer.with(options) { empty in
            try await RedisTestCluster.with(.init(replicas: 0)) { cluster in
                let name = try SharedHostName([empty.port] + cluster.servers.map(\.port))
                name.relays[1].cut(.silent)
                try await withLocks("redis+cluster://\(name.location)", lookup: name.lookup) { locks in
                    try await locks.connect()
                    try await expectLock(of: locks, on: cluster.master(of: "job"))
                }
            }
        }
    }

    @Test("One address of a name does not lead to another Cluster, while a further one shows the client's own")
    func foreignAddress() async throws {
        try await RedisTestCluster.with(.init(shards: 1)) { cluster in
            try await RedisTestCluster.with(.init(shards: 1)) { other in
                let (home, stranger) = (cluster.servers[0], other.servers[0])
                // The address in the client's map dies later, as when a server restarts elsewhere.
                let announced = try ByteRelay(to: home.port)
                try home.command("CONFIG", "SET", "cluster-announce-port", "\(announced.port)")
                let name = try SharedHostName([home.port, stranger.port])
                name.resolve(to: ["127.0.0.2"])
                try await withLocks("redis+cluster://\(name.location)", lookup: name.lookup) { locks in
                    try await expectLock(of: locks, on: home)
                    try home.command("CONFIG", "SET", "cluster-announce-port", "0")
                    // The client takes turns, so it begins with the second address now.
                    name.resolve(to: ["127.0.0.2", "127.0.0.3"])
                    announced.stop()
                    try await expectLock(of: locks, on: home)
                    #expect(try stranger.command("DBSIZE") == "0")
                }
            }
        }
    }

    @Test("Only the first eight addresses of a name are asked")
    func limit() async throws {
        try await RedisTestServer.with { master in
            try await master.withSentinel { watching in
                try await withEmptySentinel { empty in
                    let name = try SharedHostName(Array(repeating: empty.port, count: 8) + [watching.port])
                    try await withLocks("redis+sentinel://\(name.location)/locks", lookup: name.lookup) { locks in
                        let error = await #expect(throws: LockError.self) { try await locks.connect() }
                        #expect(error?.code == .misconfigured)
                    }
                }
            }
        }
    }
}
