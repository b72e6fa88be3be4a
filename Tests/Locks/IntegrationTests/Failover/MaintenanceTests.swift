import RedisLocks
import Synchronization
import TestSupport
import Testing

@Suite("Planned maintenance under the failover guard", .timeLimit(.minutes(5)))
struct MaintenanceTests {
    @Test(
        "No lock is granted while an unexpected third replica is attached, and waiters get the lock once it is gone",
        arguments: [LockMode.exclusive, .leader()])
    func thirdReplica(mode: LockMode) async throws {
        try await RedisTestGroup.with(.init(replicas: 3)) { group in
            try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                try await locks.initialize()
                let refusal = await #expect(throws: LockError.self) { try await locks.connect() }
                #expect(refusal?.code == .quorumUnreachable && refusal?.message.contains("3 replicas") == true)
                async let waiting = locks.acquire("job", as: mode, wait: .patient)
                let error = await #expect(throws: LockError.self) {
                    try await locks.acquire("other", wait: .seconds(1))
                }
                #expect(error?.code.isRetryable == true && error?.remainingPause == nil)
                #expect(try group.master.command("EXISTS", "job") == "0")
                try group.replicas[2].kill()
                try await waiting.release()
            }
        }
    }

    @Test("A waiter keeps waiting while the master still lists the half-open link of a replica that has reconnected")
    func halfOpenLink() async throws {
        try await RedisTestGroup.with(.init(hasRelays: true)) { group in
            try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                try await locks.initialize()
                try group.cut(.silent, [group.replicas[0]])
                try await group.follow(group.replicas[0])
                try await waitUntil("the master lists three links") { group.followers(of: group.master) == 3 }
                let refusal = await #expect(throws: LockError.self) { try await locks.connect() }
                #expect(refusal?.code == .quorumUnreachable && refusal?.message.contains("repl-timeout") == true)
                async let waiting = locks.acquire("job", wait: .patient)
                await #expect(throws: LockError.self) { try await locks.acquire("other", wait: .zero) }
                // Cut the link first, or the replica may reconnect before the cut, and leave another half-open link.
                try group.cut(.silent, [group.replicas[1]])
                try group.master.command("CLIENT", "KILL", "TYPE", "replica")
                try await group.follow(group.replicas[1])
                try await waiting.release()
            }
        }
    }

    @Test("With `waitsOutPauses`, a call reports a pause to `onPause` once, and waits beyond its own wait limit")
    func waitsOutPause() async throws {
        try await RedisTestServer.with { server in
            let pauses = Mutex<[Duration?]>([])
            var configuration = RedisLocks.Configuration.guarded(.unsafePauseOnly).lasting(.seconds(30))
            configuration.waitsOutPauses = true
            configuration.onPause = { error in pauses.withLock { $0.append(error.remainingPause) } }
            try await RedisLocks.with(.node(server.url), configuration: configuration) { locks in
                let once = await #expect(throws: LockError.self) { try await locks.acquire("job", wait: .zero) }
                #expect(try #require(once?.remainingPause) <= .milliseconds(32_300) && pauses.withLock { $0.isEmpty })
                let outcome = try await locks.runOnce("job", occurrence: 1, wait: .seconds(1)) { _ in 7 }
                #expect(outcome == .ran(7) && pauses.withLock { $0.count == 1 && $0[0] != nil })
            }
        }
    }

    @Test("Fair waiters keep their order through a pause that outlasts their ttl")
    func orderThroughPause() async throws {
        try await RedisTestServer.with { server in
            let order = VisitLog()
            let configuration = RedisLocks.Configuration.guarded(.unsafePauseOnly).lasting(.seconds(30))
            try await withThrowingDiscardingTaskGroup { group in
                for number in 1...4 {
                    group.addTask {
                        try await RedisLocks.with(.node(server.url), configuration: configuration) { locks in
                            try await locks.withLock("job", as: .fair, wait: .patient) { _ in
                                order.enter(Int64(number))
                            }
                        }
                    }
                    // The sorted set has one extra member, which is not a ticket.
                    try await waitUntil("waiter \(number) has a ticket, or the pause is over") {
                        try server.command("ZCARD", "{job}:job:{order}:fence") == "\(number + 1)"
                            || order.tokens.count == number
                    }
                    if number == 1 { #expect(try server.command("ZCARD", "{job}:job:{order}:fence") == "2") }
                }
            }
            #expect(order.tokens == [1, 2, 3, 4])
        }
    }

    @Test("A lease that never reached the new master is released without an error during the pause")
    func releaseDuringPause() async throws {
        try await RedisTestGroup.with { group in
            try await FaultProxy.with(to: group.master.port) { proxy in
                try await RedisLocks.with(.node(proxy.url), configuration: .guarded()) { locks in
                    try await locks.initialize()
                    try await group.promote(group.servers[1], followedBy: [])
                    let lease = try await locks.acquire("job", wait: .patient)
                    try await group.follow(group.servers[2])
                    proxy.lead(to: group.master.port)
                    proxy.cut()
                    try await waitUntil("the client is at the new master") {
                        try await locks.status(of: "job").nodes[0].replication?.term == group.master.term()
                    }
                    #expect(try group.master.command("EXISTS", "job") == "0" && lease.isValid)
                    try await lease.release()
                }
            }
        }
    }

    @Test("The error of an expired lease says why its renewals failed")
    func causeOfLoss() async throws {
        try await RedisTestGroup.with(.init(replicas: 1)) { group in
            try await RedisLocks.with(.node(group.url), configuration: .guarded().lasting(.seconds(30))) { locks in
                try await locks.initialize()
                let lease = try await locks.acquire("job", wait: .patient)
                try group.replicas[0].kill()
                #expect(await lease.lost() == .expired)
                let error = #expect(throws: LockError.self) { try lease.checkValid() }
                #expect(error?.description.contains("replicas") == true, "\(error?.description ?? "")")
            }
        }
    }

    @Test("A new master that the client knows only from a MOVED reply uses its own shard's key for terms")
    func clusterFailover() async throws {
        try await RedisTestCluster.with(.init(replicas: 2)) { cluster in
            try await RedisLocks.with(.cluster(cluster.url), configuration: .guarded()) { locks in
                try await locks.initialize()
                for shard in cluster.shards.indices {
                    let name = try cluster.name(onShard: shard)
                    let lease = try await locks.acquire(name, wait: .patient)
                    let successor = cluster.shards[shard][1]
                    // The other replica may have confirmed the lease alone.
                    try await cluster.shards[shard][0].waitForReplicas(2, writing: cluster.name(onShard: shard, "test"))
                    let keys = try successor.send(["KEYS", "{redis-locks:terms*"]).description
                    try await cluster.failOver(to: successor)
                    try await cluster.waitUntilSettled()
                    try await lease.release()
                    #expect(try await locks.master(of: name) == successor.address)
                    #expect(try successor.send(["KEYS", "{redis-locks:terms*"]).description == keys)
                }
            }
        }
    }

    @Test("Unresponsive seeds do not use up the time for connecting to the other seeds")
    func silentSeeds() async throws {
        try await RedisTestCluster.with { cluster in
            let name = try cluster.name(onShard: 2)
            for shard in cluster.shards[..<2] { try shard[0].pause() }
            // The shutdown waits for the requests to the frozen servers.
            let configuration = RedisLocks.Configuration.unguarded.with { $0.fixedTimers.closingTimeout = .seconds(1) }
            // If they were tried in sequence, the two frozen seeds would take 1.5 times the connect timeout.
            try await RedisLocks.with(.cluster(cluster.url), configuration: configuration) { locks async throws in
                #expect(try await locks.status(of: name).isHeld == false)
                #expect(try await locks.withLockIfAvailable(name) { _ in 1 } == 1)
            }
        }
    }
}
