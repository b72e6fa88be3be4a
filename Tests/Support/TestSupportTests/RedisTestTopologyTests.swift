import TestSupport
import Testing

@Suite("A master with replicas", .timeLimit(.minutes(5)))
struct RedisTestGroupTests {
    @Test(
        "A cut replication link carries no writes, and the master notices a reset but not a silent cut",
        arguments: [ByteRelay.Cut.reset, .silent])
    func cut(_ cut: ByteRelay.Cut) async throws {
        try await RedisTestGroup.with(.init(hasRelays: true)) { group in
            let (old, lagging) = (group.master, group.servers[1])
            try group.cut(cut, [lagging])
            try old.command("SET", "x", "1")
            try await group.waitForReplicas(1)
            #expect(try group.servers.map { try $0.command("GET", "x") } == ["1", "", "1"])
            try group.heal()
            try await group.waitForReplicas()
            #expect(try lagging.command("GET", "x") == "1")

            try group.cut(cut)
            try await group.promote(lagging)
            try await group.waitForReplicas(1)
            #expect(try group.servers.map { try $0.isMaster() } == [true, true, false])
            try await waitUntil("the former master counts its replicas") {
                try old.info("replication")["connected_slaves"] == (cut == .reset ? "0" : "2")
            }
        }
    }

    @Test("Sentinels with a password of their own replace a killed master")
    func sentinels() async throws {
        var options = RedisTestGroup.Options(sentinels: 3)
        options.server.password = "data"
        options.sentinel.password = "watch"
        try await RedisTestGroup.with(options) { group in
            #expect(group.url == "redis+sentinel://:data@\(group.sentinelAddresses)/locks?sentinel_password=watch")
            try group.master.kill()
            let master = try await group.waitForFailover()
            #expect(try master.isMaster())
            try await group.waitForReplicas()
        }
    }
}

@Suite("A Cluster of private servers", .timeLimit(.minutes(5)))
struct RedisTestClusterTests {
    @Test("A slot migrates in steps: its source answers ASK during the migration, and MOVED afterwards")
    func move() async throws {
        var options = RedisTestCluster.Options()
        options.server.password = "data"
        try await RedisTestCluster.with(options) { cluster in
            for key in ["a", "{a}b", "{}a", "a}{b}", "é"] {
                #expect(try cluster.servers[0].command("CLUSTER", "KEYSLOT", key) == "\(cluster.slot(of: key))")
            }
            let name = try cluster.name(onShard: 1)
            let (source, target) = (try cluster.master(of: name), try cluster.master(ofShard: 2))
            try source.command("SET", name, "1")
            let move = try cluster.beginMove(cluster.slot(of: name), to: target)
            #expect(try source.command("GET", name) == "1")
            try cluster.moveKeys(move)
            #expect(try source.send(["GET", name]) == .error("ASK \(move.slot) \(target.address)"))
            try await cluster.finishMove(move)
            #expect(try source.send(["GET", name]) == .error("MOVED \(move.slot) \(target.address)"))
            try await cluster.move(move.slot, to: source)
            #expect(try source.command("GET", name) == "1")
        }
    }

    @Test(
        "If one server has forgotten a slot, the slot's owner is still found, and waitForMaster waits until that server knows it"
    )
    func forgottenSlot() async throws {
        try await RedisTestCluster.with { cluster in
            let name = try cluster.name(onShard: 1)
            try cluster.servers[0].command("CLUSTER", "DELSLOTS", "\(cluster.slot(of: name))")
            #expect(try cluster.master(of: name) === cluster.shards[1][0])
            try await cluster.waitForMaster(ofShard: 1)
            #expect(try cluster.servers[0].command("CLUSTER", "INFO").contains("cluster_slots_assigned:16384"))
        }
    }

    @Test("A master is replaced on request or after it is killed, and comes back as a replica")
    func failoverInRealTime() async throws {
        try await RedisTestCluster.with(.init(replicas: 2, nodeTimeout: .seconds(3))) { cluster in
            let name = try cluster.name(onShard: 0)
            try cluster.master(of: name).command("SET", name, "1")
            for (index, kind) in [(1, RedisTestCluster.Failover.orderly), (2, .takeover)] {
                try await cluster.failOver(to: cluster.shards[0][index], kind)
                #expect(try cluster.master(of: name) === cluster.shards[0][index])
                try await cluster.waitUntilSettled()
            }
            let master = try await cluster.failOver(killing: cluster.shards[0][2])
            try await cluster.restart(cluster.shards[0][2])
            #expect(cluster.replicas(of: master).count == 2)
            #expect(try master.command("GET", name) == "1")
        }
    }
}
