import RedisLocks
import TestSupport
import Testing

@Suite("All features under a key prefix, for an ACL user who is limited to that prefix", .timeLimit(.minutes(5)))
struct PrefixContractTests {
    static let prefixes = ["shop:", "shop:{locks}:"]

    /// Checks the contract, and then runs `body` with the same clients.
    private func expectContract(
        _ topology: ModeFleet.Topology, _ urls: [String], _ servers: [RedisTestServer], _ prefix: String,
        _ body: (ModeFleet) async throws -> Void = { _ in }
    ) async throws {
        var configuration = ModeFleet.configuration
        configuration.keyPrefix = prefix
        if topology == .restartGuard { configuration.restartGuard = .on }
        let pages = [.sentinel, .cluster].contains(topology) ? ["operating/failover.md"] : []
        try await ShopUser.with(urls, on: servers, adding: pages) { urls in
            let nodes: LockNodes = urls.count > 1 ? .redlock(urls) : .node(urls[0])
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                try await locks.connect()
                if topology != .node { #expect(try await locks.status(of: "a").nodes[0].quarantine != nil) }
                #expect(try await locks.initializeNodes().allSatisfy { $0.outcome == .initialized })
            }
            try await ModeFleet.with(nodes, servers, configuration) { fleet in
                try await expectOperations(fleet, prefix)
                let contract = ModeContract(fleet: fleet, topology: topology)
                try await contract.compatibility(withTags: !prefix.contains("{"))
                try await contract.wakingAndWithdrawal()
                try await contract.arrivalOrder()
                try await contract.leaders()
                try await contract.periodicJobs()
                if topology != .redlock { try await contract.permits() }
                #expect(try await fleet.first.status(of: "job").lastRun != nil)
                #expect(try await fleet.first.forgetLastRun(of: "job") != nil)
                try await body(fleet)
            }
        }
    }

    private func expectOperations(_ fleet: ModeFleet, _ prefix: String) async throws {
        let names = ["a", "b", String(repeating: "n", count: 512)]
        let set = try await fleet.first.acquire(names)
        try await fleet.settle()
        #expect(set.names == names)
        #expect(try fleet.servers.contains { try $0.command("KEYS", prefix + "a") == prefix + "a" })
        #expect(try await fleet.second.heldLocks().locks.map(\.name) == names)
        #expect(try await fleet.second.heldLocks(prefix: "b").locks.map(\.name) == ["b"])
        #expect(try await fleet.second.status(of: "a").nodes.allSatisfy { $0.fence ?? 0 >= set.fencingToken })
        #expect(try await fleet.second.initializeNodes().allSatisfy { "\($0.outcome)".contains(prefix) })
        let fence = set.fencingToken + 60_000_000
        await set.raiseTokens(above: fence)
        try await set.release()

        let handle = try await fleet.hold("a", as: .exclusive).detach()
        let resumed = try await fleet.second.acquire("a", resuming: handle)
        #expect(resumed.fencingToken > fence)
        try await fleet.first.release("a", handle: resumed.detach())

        _ = try await fleet.hold("broken", as: .exclusive).detach()
        #expect(try await fleet.second.breakLock("broken"))
        #expect(try await fleet.second.status(of: "broken").isHeld == false)

        try await withThrowingDiscardingTaskGroup { group in
            for task in 0..<32 {
                let client = task.isMultiple(of: 2) ? fleet.first : fleet.second
                group.addTask { try await client.withLock("many:\(task / 2)") { #expect($0.isValid) } }
            }
        }
    }

    @Test(
        "One server with the restart guard works under a prefix, and notifies a waiter that has left a claim",
        arguments: prefixes)
    func oneServer(prefix: String) async throws {
        try await RedisTestServer.with { server in
            try await expectContract(.restartGuard, [server.url], [server], prefix) { fleet in
                let lease = try await fleet.first.acquire("x")
                async let next = fleet.second.withLock("x") { $0.fencingToken }
                // Only a waiter that has verified its notifications leaves a claim, and it does not poll.
                let claim = Keyspace.claimKey(of: try LockName("x", under: KeyPrefix(prefix)))
                try await waitUntil("the name is claimed") { try server.command("EXISTS", claim) == "1" }
                try await lease.release()
                #expect(try await next > lease.fencingToken)
                let channels = try server.command("PUBSUB", "CHANNELS")
                #expect(channels.contains("\(prefix)redis-locks:invalidate"))
                #expect(channels.contains("\(prefix)redis-locks:wake:"))
            }
        }
    }

    @Test("Under a prefix, requests for several locks are sent in one batch", arguments: prefixes)
    func batches(prefix: String) async throws {
        try await RedisTestServer.with { server in
            try await ShopUser.with([server.url], on: [server]) { urls in
                try await NodeRig.with(urls[0], configuration: .under(prefix)) { rig in
                    let scripts = try await server.scripts {
                        #expect(await rig.turn(NodeRequest.acquires(8, of: prefix)).allSatisfy { $0.token != nil })
                    }
                    #expect(scripts == 1)
                }
            }
        }
    }

    @Test("Redlock works under a prefix")
    func redlock() async throws {
        try await RedisTestQuorum.with(.init()) { try await expectContract(.redlock, $0.urls, $0.servers, "shop:") }
    }

    @Test("Sentinel works under a prefix, with the failover guard")
    func sentinel() async throws {
        try await RedisTestGroup.with(.init(sentinels: 0)) { group in
            try await group.master.withSentinel {
                try await expectContract(.sentinel, [$0.serviceURL], group.servers, "shop:")
            }
        }
    }

    @Test("A Cluster works under a prefix, and a lock stays exclusive when its slot moves", arguments: prefixes)
    func cluster(prefix: String) async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            try await expectContract(.cluster, [cluster.url], cluster.servers, prefix) { fleet in
                let lease = try await fleet.first.acquire("a")
                let target = try cluster.master(ofShard: (cluster.shard(of: prefix + "a") + 1) % cluster.shards.count)
                try await cluster.move(cluster.slot(of: prefix + "a"), to: target)
                #expect(try await fleet.second.master(of: "a") == target.address)
                #expect(try await fleet.second.attempt("a").lease == nil)
                try await lease.release()
                // If the guard's record has moved with the slot, the new master pauses for a whole `maximumTTL`.
                #expect(try await fleet.second.initializeNodes(force: true).map(\.outcome) == [.initialized])
                #expect(try await fleet.second.withLock("a") { $0.fencingToken } > lease.fencingToken)
            }
        }
    }

    @Test("A sharded database behind one address works under a prefix with a hash tag")
    func shardedDatabase() async throws {
        try await ShardedDatabase.with { url, shards in
            try await expectContract(.node, [url], shards, "shop:{locks}:")
            #expect(try shards[0].command("DBSIZE") == "0")
        }
    }

    @Test("Without a hash tag, the refusal of a sharded database names the remedy", arguments: ["", "shop:"])
    func crossSlot(prefix: String) async throws {
        try await ShardedDatabase.with { url, _ in
            try await RedisLocks.with(.node(url), configuration: .under(prefix)) { locks in
                let error = try await #require(throws: LockError.self) { try await locks.acquire("a") }
                #expect(error.code == .misconfigured)
                #expect(error.message.contains("`keyPrefix`") && error.message.contains("shop:{locks}:"))
            }
        }
    }
}
