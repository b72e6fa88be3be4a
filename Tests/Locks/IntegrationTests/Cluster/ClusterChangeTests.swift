import RedisLocks
import TestSupport
import Testing

@Suite("A Cluster that changes while locks are held", .timeLimit(.minutes(5)))
struct ClusterChangeTests {
    @Test("A lease is renewed and released while its slot migrates, even if the target has not loaded the scripts")
    func moving() async throws {
        try await withShards(.unguarded.lasting(.seconds(30))) { cluster, locks in
            let tag = try cluster.name(onShard: 0)
            let names = ["{\(tag)}a", "{\(tag)}b"]
            let lease = try await locks.acquire(names, wait: .patient)
            let move = try cluster.beginMove(cluster.slot(of: tag), to: cluster.master(ofShard: 1))
            try cluster.moveKeys(move, only: [names[0]])
            try move.target.command("SCRIPT", "FLUSH")
            try await waitUntil("the name that has moved is renewed") {
                try move.target.commandCounts()["pexpire"] ?? 0 > 0
            }
            try await cluster.finishMove(move)
            let deadline = lease.deadline
            try await waitUntil("the lease is renewed") { lease.deadline > deadline }
            let back = try cluster.beginMove(move.slot, to: move.source)
            try cluster.moveKeys(back, only: [names[1]])
            try await lease.release()
            try await cluster.finishMove(back)
            #expect(try !names.contains(where: cluster.isHeld))
            #expect(try await locks.withLock(names[1]) { $0.fencingToken } > lease.fencingToken)
        }
    }

    @Test(
        "An acquire during a stalled migration names the slot in its error, and a waiter gets the lock once it is finished"
    )
    func abandoned() async throws {
        try await withShards(.unguardedWithShortTimeout) { cluster, locks in
            let name = try cluster.name(onShard: 0)
            let before = try await locks.withLock(name) { $0.fencingToken }
            let move = try cluster.beginMove(cluster.slot(of: name), to: cluster.master(ofShard: 2))
            // An attempt that meets a stall reports a timeout instead.
            var error = try await refusal(locks, name)
            while case .timedOut = error.outcomes.first { error = try await refusal(locks, name) }
            #expect(error.code == .quorumUnreachable && error.message.contains("slot \(move.slot) is being moved"))
            async let token = locks.withLock(name, wait: .patient) { $0.fencingToken }
            try await cluster.finishMove(move)
            #expect(try await token > before)
        }
    }

    @Test("A waiter is woken by the shard that its name has moved to")
    func waiterFollows() async throws {
        try await withShards { cluster, locks in
            let name = try cluster.name(onShard: 0)
            try await RedisLocks.with(.cluster(cluster.url), configuration: .unguarded) { other in
                let holder = try await other.acquire(name)
                async let waiting = locks.acquire(name, wait: .patient)
                try await cluster.waitForWaiter(on: name)
                try await cluster.move(cluster.slot(of: name), to: cluster.master(ofShard: 1))
                try await cluster.waitForWaiter(on: name)
                let expiry = holder.deadline
                try await holder.release()
                try await waiting.release()
                #expect(ContinuousClock.now < expiry - .seconds(20))
            }
        }
    }

    @Test(
        "Under the failover guard, a lease survives its master's death, and excludes a waiter until it is released",
        arguments: [false, true])
    func failover(isPlainAddress: Bool) async throws {
        try await RedisTestCluster.with(.init(replicas: 2)) { cluster in
            let configuration = RedisLocks.Configuration.guarded().lasting(.seconds(45)).timingOut(after: .seconds(9))
            let master = try cluster.master(ofShard: 0)
            let nodes = isPlainAddress ? LockNodes.node(master.url) : .cluster(cluster.url)
            let (name, elsewhere) = (try cluster.name(onShard: 0), try cluster.name(onShard: 1))
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                try await RedisLocks.with(nodes, configuration: configuration) { other in
                    #expect(try await locks.initializeNodes().map(\.outcome) == [.initialized])
                    let lease = try await locks.acquire(name, wait: .patient)
                    async let waiting = other.acquire(name, wait: .seconds(120))
                    try await cluster.waitForWaiter(on: name)
                    try await master.waitForReplicas(2, writing: cluster.name(onShard: 0, "test-support"))
                    try master.kill()
                    let successor = cluster.shards[0][1]
                    try await cluster.failOver(to: successor, .takeover)
                    try await other.withLock(elsewhere, wait: .patient) { _ in }

                    let deadline = lease.deadline
                    try await waitUntil("the lease is renewed or lost") { lease.deadline > deadline || !lease.isValid }
                    #expect(lease.isValid)
                    #expect(try await locks.status(of: name).nodes[0].replication?.master == successor.address)
                    // This ends the new master's pause, so that only the lease keeps the waiter out.
                    #expect(try await locks.initializeNodes(force: true).map(\.outcome) == [.initialized])
                    try await lease.release()
                    let next = try await waiting
                    #expect(next.fencingToken > lease.fencingToken)
                    try await next.release()
                }
            }
        }
    }

    @Test("A release during the grace of a shutdown reaches the master that has just taken over")
    func releaseAtShutdown() async throws {
        try await RedisTestCluster.with(.init(replicas: 1)) { cluster in
            let configuration = RedisLocks.Configuration.unguarded.with {
                $0.shutdownGrace = .seconds(200)
                // Nothing renews the key during the grace, and a replica repeats a failed election only after a minute.
                ($0.ttl, $0.maximumTTL) = (.seconds(300), .seconds(300))
            }
            let locks = try RedisLocks(.cluster(cluster.url), configuration: configuration)
            let lease = try await locks.acquire("job", wait: .patient)
            async let stopped: Void = locks.shutdown()
            _ = await lease.lost()
            try await cluster.failOver(to: cluster.replicas(of: cluster.master(of: "job"))[0])
            try #require(try cluster.isHeld("job"))
            try? await lease.release()
            await stopped
            #expect(try !cluster.isHeld("job"))
        }
    }
}
