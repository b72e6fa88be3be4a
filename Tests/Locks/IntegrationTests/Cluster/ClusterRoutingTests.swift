import RedisLocks
import TestSupport
import Testing

@Suite("A Cluster: routing, and names of several slots", .timeLimit(.minutes(5)))
struct ClusterRoutingTests {
    @Test("Each name is locked on its own shard, whichever address of the Cluster the client was given")
    func addresses() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            let (master, replica) = (cluster.shards[0][0], cluster.shards[1][1])
            let dead = "redis+cluster://127.0.0.1:\(try LoopbackPort.findFree()),\(replica.address)"
            for nodes in [
                LockNodes.cluster(cluster.url), .cluster(master.url), .cluster(dead), .node(cluster.url),
                .node(master.url), .node(replica.url),
            ] {
                try await RedisLocks.with(nodes, configuration: .unguarded) { locks in
                    for name in try cluster.namesOnAllShards() {
                        let lease = try #require(try await locks.acquireIfAvailable(name))
                        #expect(try cluster.isHeld(name))
                        try await lease.release()
                        #expect(try !cluster.isHeld(name))
                    }
                }
            }
        }
    }

    @Test("The client tries the other seeds if one seed has left the Cluster and knows no slots")
    func formerSeed() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
        try await RedisTestServer.with(options) { former in
            try await RedisTestCluster.with(.init()) { cluster in
                let url = cluster.url.replacing("://", with: "://\(former.address),")
                try await RedisLocks.with(.cluster(url), configuration: .unguarded) { locks in
                    let outcomes = try await locks.initializeNodes().map(\.outcome)
                    #expect(outcomes == [.initialized])
                }
            }
        }
    }

    @Test("`status`, `breakLock` and `initializeNodes` reach the shard that owns the name")
    func operators() async throws {
        try await withShards { cluster, locks in
            #expect(try await locks.initializeNodes().map(\.outcome) == [.initialized])
            for name in try cluster.namesOnAllShards() {
                let lease = try await locks.acquire(name)
                let status = try await locks.status(of: name)
                #expect(status.isHeld == true && status.nodes[0].fence == lease.fencingToken)
                #expect(try await locks.breakLock(name))
                #expect(try await locks.status(of: name).isHeld == false)
                await #expect(throws: LockError.self) { try await lease.release() }
            }
            let again = try await locks.initializeNodes()[0].outcome
            if case .refused = again {} else { Issue.record("Servers that have granted locks were \(again).") }
        }
    }

    @Test("`initializeNodes` does not mistake a shard that connects late for one that has restarted")
    func lateShard() async throws {
        try await RedisTestCluster.with { cluster in
            let (prompt, late) = (cluster.shards[0][0], cluster.shards[2][0])
            try late.pause()
            try await RedisLocks.with(.cluster(cluster.url), configuration: .unguarded) { locks in
                async let nodes = locks.initializeNodes()
                try await waitUntil("the search for tokens has begun") { try prompt.commandCounts()["scan"] != nil }
                try late.resume()
                let outcomes = try await nodes.map(\.outcome)
                #expect(outcomes == [.initialized])
            }
        }
    }

    @Test("`initializeNodes` reports an unresponsive shard without using up its one-minute search time")
    func absentShard() async throws {
        try await RedisTestCluster.with { cluster in
            try cluster.shards[2][0].pause()
            let configuration = RedisLocks.Configuration.unguarded.with { $0.connectTimeout = .seconds(1) }
            try await RedisLocks.with(.cluster(cluster.url), configuration: configuration) { locks in
                for force in [false, true] {
                    let start = ContinuousClock.now
                    let outcome = try await locks.initializeNodes(force: force)[0].outcome
                    #expect(start.duration(to: .now) < .seconds(55))
                    if case .unreachable = outcome {} else { Issue.record("The Cluster was \(outcome).") }
                }
            }
        }
    }

    @Test("Tokens are raised on a new master that the client has not connected to yet")
    func raiseAfterFailover() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            try await RedisLocks.with(.cluster(cluster.url), configuration: .unguarded) { locks in
                let name = try cluster.name(onShard: 0)
                let lease = try await locks.acquire(name)
                try await cluster.failOver(to: cluster.shards[0][1])
                let seen = lease.fencingToken + 600_000_000
                await lease.raiseTokens(above: seen)
                try await lease.release()
                #expect(try await locks.withLock(name) { $0.fencingToken } > seen)
            }
        }
    }

    @Test("Names with the same hash tag are acquired in one script call, and share one token stream")
    func oneTag() async throws {
        try await withShards { cluster, locks in
            try await locks.connect()
            let master = try cluster.master(of: "hall")
            try master.command("CONFIG", "RESETSTAT")
            let lease = try await locks.acquire(["seat:{hall}:1", "seat:{hall}:2"])
            #expect(try master.commandCounts()["evalsha"] == 1)
            #expect(try await locks.status(of: "hall").nodes[0].fence == lease.fencingToken)
            try await lease.release()
            #expect(try master.command("KEYS", "*").contains("{hall}:fence") && !cluster.isHeld("seat:{hall}:2"))
        }
    }

    @Test("Each acquire extends the expiry of its token stream to a week")
    func streamExpiry() async throws {
        try await withShards { cluster, locks in
            let master = try cluster.master(of: "job")
            for _ in 1...2 {
                try await locks.withLock("job") { _ in }
                #expect(try Int(master.command("TTL", "{job}:fence")) ?? 0 > 6 * 86_400)
                try master.command("EXPIRE", "{job}:fence", "3600")
            }
        }
    }

    @Test("The token of a lease over several slots is greater than each name's last token, and smaller than its next")
    func tokens() async throws {
        try await withShards { cluster, locks in
            let names = try cluster.namesOnAllShards()
            try cluster.master(of: names[1]).command("XADD", "{\(names[1])}:fence", "\(farAhead / 1000)-0", "", "")
            let all = try await locks.acquire(names, ttl: .seconds(50))
            #expect(all.fencingToken > farAhead)
            #expect(try names.allSatisfy(cluster.isHeld))
            try await all.release()
            for name in names {
                #expect(try await locks.withLock(name) { $0.fencingToken } > all.fencingToken)
            }
        }
    }

    @Test("A waiter for several slots holds none of them while it waits, and is woken by the shard of the blocked name")
    func waiting() async throws {
        try await withShards { cluster, locks in
            let names = try cluster.namesOnAllShards().sorted()
            try await RedisLocks.with(.cluster(cluster.url), configuration: .unguarded) { other in
                let blocker = try await other.acquire(names[2])
                async let waiting = locks.acquire(names, wait: .patient)
                try await cluster.waitForWaiter(on: names[2])
                try await other.withLock(names[0], wait: .patient) { _ in }
                let expiry = blocker.deadline
                try await blocker.release()
                let lease = try await waiting
                #expect(ContinuousClock.now < expiry - .seconds(20) && lease.fencingToken > blocker.fencingToken)
                try await lease.release()
            }
        }
    }

    @Test("A lease over several slots is lost when one of its names is deleted")
    func oneLost() async throws {
        try await withShards(.unguardedWithShortTimeout) { cluster, locks in
            let names = try cluster.namesOnAllShards()
            let lease = try await locks.acquire(names, ttl: .seconds(15), wait: .patient)
            try cluster.master(of: names[1]).command("DEL", names[1])
            #expect(await lease.lost() == .taken)
        }
    }

    @Test("A frozen shard delays no renewals on other shards, and an acquire that needs it leaves no keys on them")
    func shardDown() async throws {
        try await withShards(.unguardedWithShortTimeout) { cluster, locks in
            let names = try cluster.namesOnAllShards().sorted()
            let shard = try cluster.shard(of: names[2])
            let stalled = try await locks.acquire(
                cluster.name(onShard: shard, "other"), ttl: .seconds(15), wait: .patient)
            let healthy = try await locks.acquire(
                cluster.name(onShard: (shard + 1) % 3, "other"), ttl: .seconds(30), wait: .patient)
            let masters = try names.map(cluster.master(of:))
            let deadline = healthy.deadline
            try masters[2].pause()
            let error = await #expect(throws: LockError.self) { try await locks.acquire(names, wait: .zero) }
            #expect(error?.code == .quorumUnreachable)
            try await waitUntil("the other names are free", within: .seconds(30)) {
                try (0..<2).allSatisfy { try masters[$0].command("EXISTS", names[$0]) == "0" }
            }
            #expect(await stalled.lost() == .expired)
            try await waitUntil("the other lease is renewed or lost") {
                healthy.deadline > deadline || !healthy.isValid
            }
            #expect(healthy.isValid)
            try masters[2].resume()
            try await healthy.release()
            try await locks.withLock(names, wait: .patient) { _ in }
        }
    }

    @Test("`.cluster` refuses a standalone server and the restart guard, and the errors say what to do")
    func refusals() async throws {
        try await RedisTestServer.with { server in
            let error = await #expect(throws: LockError.self) {
                try await RedisLocks.with(.cluster(server.url), configuration: .unguarded) { try await $0.connect() }
            }
            #expect(error?.code == .misconfigured && error?.message.contains("is not a Redis Cluster") == true)
            var configuration = RedisLocks.Configuration.patient
            configuration.restartGuard = .on
            let refusal = #expect(throws: LockError.self) {
                try RedisLocks(.cluster(server.url), configuration: configuration)
            }
            #expect(refusal?.message.contains("`failoverGuard`") == true)
        }
    }

    @Test("The manual's ACL user can hold a guarded lock over several slots, and release it while a slot migrates")
    func user() async throws {
        let rules = try [
            "operating/redis.md": "ACL SETUSER locks reset ", "operating/failover.md": "ACL SETUSER locks +",
        ]
        .sorted { $0.key > $1.key }.map { page, start in
            let lines = try readText(sourceFolder(above: #filePath) + "/../docs/\(page)").split(separator: "\n")
            return try #require(lines.first { $0.hasPrefix(start) }).replacing("PASSWORD", with: "secret")
        }
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            for server in cluster.servers {
                for rule in rules {
                    #expect(try server.send(rule.split(separator: " ").map(String.init)) == .text("OK"))
                }
                try server.command("ACL", "SETUSER", "locks", "+scan")
            }
            var configuration = RedisLocks.Configuration.patient
            configuration.failoverGuard = .on(replicas: 1)
            let url = cluster.url.replacing("://", with: "://locks:secret@")
            try await RedisLocks.with(.cluster(url), configuration: configuration) { locks in
                #expect(try await locks.initializeNodes(force: true).map(\.outcome) == [.initialized])
                let names = try cluster.namesOnAllShards("seat:a")
                let lease = try await locks.acquire(names)
                #expect(try await locks.status(of: names[2]).nodes[0].replication?.replicas == 1)
                let move = try cluster.beginMove(cluster.slot(of: names[0]), to: cluster.master(ofShard: 1))
                try cluster.moveKeys(move)
                try await lease.release()
                try await cluster.finishMove(move)
                #expect(try !names.contains(where: cluster.isHeld))
            }
            for server in cluster.servers { #expect(try server.send(["ACL", "LOG"]) == .array([])) }
        }
    }
}
