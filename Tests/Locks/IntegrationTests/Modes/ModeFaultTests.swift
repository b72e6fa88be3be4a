import RedisLocks
import TestSupport
import Testing

@Suite("Lock modes when servers fail or refuse", .timeLimit(.minutes(5)))
struct ModeFaultTests {
    @Test("Each release wakes one waiter, and each turn costs two script calls, however many tasks wait")
    func noHerd() async throws {
        try await ModeFleet.with(.node) { fleet in
            let (lease, server) = (try await fleet.hold("x", as: .fair), fleet.servers[0])
            var waiting: [Task<Lease, any Error>] = []
            for place in 1...10 { waiting.append(try await fleet.enqueue("x", as: .fair, at: place)) }
            try await fleet.waitUntilListening(for: "x", on: server)
            try await fleet.settle()
            try server.command("CONFIG", "RESETSTAT")
            try await lease.release()
            for task in waiting { try await task.value.release() }
            let counts = try server.commandCounts()
            #expect(counts["evalsha", default: 0] + counts["eval", default: 0] == 21 && counts["publish"] == 10)
        }
    }

    @Test("An observer of leaders has the server track the name, and sees a new leader")
    func observerIsTold() async throws {
        try await ModeFleet.with(.node) { fleet in
            async let seen = fleet.second.leaders(of: "x").first { @Sendable in $0 != nil }
            try await fleet.servers[0].waitUntilRegistered()
            let lease = try await fleet.hold("x", as: .leader())
            #expect(try await seen??.fencingToken == lease.fencingToken)
            try await lease.release()
        }
    }

    @Test("Waiters regain their places in the queue when their subscriber connections reconnect after FLUSHALL")
    func flushAndReconnect() async throws {
        try await ModeFleet.with(.node) { fleet in
            let (lease, server) = (try await fleet.hold("x", as: .shared), fleet.servers[0])
            let waiting = try await [fleet.enqueue("x", as: .fair, at: 1), fleet.enqueue("x", as: .fair, at: 2)]
            try await fleet.waitUntilListening(for: "x", on: server)
            let order = Keyspace.queueKeys(of: try LockName("x"))[2]
            let places = try server.command("ZRANGEBYSCORE", order, "0", "+inf", "WITHSCORES")
            try await fleet.settle()
            try server.command("FLUSHALL")
            try server.command("SET", "x", "another library's")
            try server.command("CLIENT", "KILL", "TYPE", "pubsub")
            try await waitUntil("both waiters are queued again") {
                try server.command("ZRANGEBYSCORE", order, "0", "+inf", "WITHSCORES") == places
            }
            #expect(await #expect(throws: LockError.self) { try await lease.release() }?.code == .leaseLost(.taken))
            #expect(try server.command("PTTL", "x") == "-1")
            try server.command("DEL", "x")
            for task in waiting { try await task.value.release() }
            try await fleet.waitUntilNothingIsLeft()
        }
    }

    @Test("A server that is out of memory refuses new tickets, but still serves the existing ones")
    func outOfMemory() async throws {
        try await ModeFleet.with(.node, ModeFleet.renewing) { fleet in
            let lease = try await fleet.hold("x", as: .shared)
            let next = try await fleet.enqueue("x", as: .fair, at: 1)
            try fleet.servers[0].command("CONFIG", "SET", "maxmemory", "1")
            let error = await #expect(throws: LockError.self) {
                try await fleet.first.acquireIfAvailable("y", as: .fair)
            }
            #expect(error?.code == .quorumUnreachable && error?.message.contains("OOM") == true)
            try await lease.waitForRenewal()
            try await lease.release()
            try await next.value.release()
            try await fleet.waitUntilNothingIsLeft()
        }
    }

    @Test(
        "The manual's ACL user can use all modes, and its waiters poll if the channel or PUBLISH is forbidden",
        arguments: ["", "-publish", "resetchannels"])
    func user(_ restriction: String) async throws {
        try await RedisTestServer.with { server in
            let url = try makeUser(on: server, hasModes: true, restriction)
            try await ModeFleet.with(.node(url), [server]) { fleet in
                let lease = try await fleet.first.acquire("seat:1", as: .leader(metadata: "a"))
                let next = try await fleet.enqueue("seat:1", as: .shared, at: 1)
                if restriction.isEmpty { try await fleet.waitUntilListening(for: "seat:1", on: server) }
                #expect(try await fleet.second.leader(of: "seat:1")?.metadata == "a")
                try await lease.release()
                try await next.value.release()
                #expect(try await fleet.first.runOnce("seat:2", occurrence: 1) { _ in 1 } == .ran(1))
                if restriction.isEmpty { #expect(try server.command("ACL", "LOG") == "") }
            }
        }
    }

    @Test(
        "An ACL user for plain locks is refused the queued modes, and waits behind a queue without damaging it",
        arguments: ["", "resetkeys ~seat:1 ~{seat:1}:fence ~{redis-locks:*}:fence ~redis-locks:boot"])
    func plainUser(_ restriction: String) async throws {
        try await ModeFleet.with(.node) { fleet in
            let server = fleet.servers[0]
            let url = try makeUser(on: server, hasModes: false, restriction)
            try await RedisLocks.with(.node(url), configuration: ModeFleet.configuration) { plain in
                let lease = try await fleet.hold("seat:1", as: .shared)
                let error = await #expect(throws: LockError.self) { try await plain.acquire("seat:1", as: .shared) }
                #expect(error?.code == .misconfigured)
                async let next = plain.acquire("seat:1")
                try await server.waitUntilRegistered()
                #expect(try await plain.status(of: "seat:1").isHeld == true)
                try await lease.release()
                try await next.release()
                try await fleet.waitUntilNothingIsLeft()
            }
        }
    }

    private func makeUser(on server: RedisTestServer, hasModes: Bool, _ change: String) throws -> String {
        let page = try readText(sourceFolder(above: #filePath) + "/../docs/operating/redis.md").replacing(
            "PASSWORD", with: "secret")
        let rules = page.split(separator: "\n").filter { $0.hasPrefix("ACL SETUSER locks ") }
        for rule in rules.prefix(hasModes ? 2 : 1) + ["ACL SETUSER locks \(change)"] {
            try #require(try server.send(rule.split(separator: " ").map(String.init)) == .text("OK"))
        }
        return server.url(user: "locks", password: "secret")
    }

    @Test("Holders and waiters follow a migrating slot, even while the queue's keys are split between two shards")
    func slotMove() async throws {
        try await RedisTestCluster.with(.init()) { cluster in
            let configuration = ModeFleet.renewing.with { $0.failoverGuard = .unsafeOff }
            try await ModeFleet.with(.cluster(cluster.url), cluster.servers, configuration) { fleet in
                let name = try cluster.name(onShard: 0)
                let (last, lease) = try await (fleet.hold("{\(name)}:last", as: .fair), fleet.hold(name, as: .shared))
                let next = try await fleet.enqueue(name, as: .fair, at: 1)
                let move = try cluster.beginMove(cluster.slot(of: name), to: cluster.master(ofShard: 1))
                try await last.release()
                try cluster.moveKeys(move, only: [name])
                try await waitUntil("a script gets TRYAGAIN") {
                    try move.source.command("INFO", "errorstats").contains("TRYAGAIN")
                }
                try cluster.moveKeys(move)
                try await lease.waitForRenewal()
                try await cluster.finishMove(move)
                try await lease.release()
                #expect(try await next.value.fencingToken > lease.fencingToken)
                try await next.value.release()
                try await fleet.waitUntilNothingIsLeft()
            }
        }
    }

    @Test("Permits, a waiter and a job's record survive the death of their master")
    func failover() async throws {
        try await RedisTestGroup.with(.init(sentinels: 1)) { group in
            // The lease must outlast a slow failover, and a WAIT must outlast a stall of the only replica that is left.
            let configuration = ModeFleet.configuration.lasting(.seconds(45))
            try await ModeFleet.with(.sentinel(group.url), group.servers, configuration) { fleet in
                try await fleet.first.runOnce("job", occurrence: 1, wait: .patient) { _ in }
                let lease = try await fleet.hold("x", as: .permits(2, of: 3))
                let next = try await fleet.enqueue("x", as: .permits(2, of: 3), at: 1)
                try await group.waitForReplicas()
                try group.master.kill()
                _ = try await group.waitForFailover()
                try await lease.waitForRenewal()
                #expect(try await fleet.first.status(of: "x").holders.map(\.fencingToken) == [lease.fencingToken])
                // Ends the new master's pause, which would last longer than the ttl.
                #expect(try await fleet.first.initializeNodes(force: true).map(\.outcome) == [.initialized])
                try await lease.release()
                #expect(try await next.value.fencingToken > lease.fencingToken)
                try await next.value.release()
                #expect(try await fleet.second.runOnce("job", occurrence: 1, wait: .patient) { _ in 1 } == .alreadyDone)
            }
        }
    }

    @Test(
        "Under either guard, a server that may have lost its holders grants no shared lock, and creates no keys for it",
        arguments: [false, true])
    func guards(_ isFailoverGuard: Bool) async throws {
        let configuration = ModeFleet.configuration.with {
            if isFailoverGuard { $0.failoverGuard = .on(replicas: 0) } else { $0.restartGuard = .on }
        }
        try await withLocks(configuration: configuration) { server, locks in
            let error = await #expect(throws: LockError.self) { try await locks.acquireIfAvailable("x", as: .shared) }
            #expect(error?.quarantines.count == 1)
            let keys = try server.command("KEYS", "*x*")
            #expect(keys.isEmpty)
        }
    }

    @Test("With a Redlock node down, fair and plain contenders all get their turns, one at a time")
    func nodeDown() async throws {
        let configuration = ModeFleet.configuration.lasting(.seconds(15)).with { $0.handOff = .off }
        try await ModeFleet.with(.redlock, configuration) { fleet in
            try fleet.servers[2].kill()
            let log = VisitLog()
            try await withThrowingDiscardingTaskGroup { group in
                for task in 0..<40 {
                    group.addTask {
                        try await [fleet.first, fleet.second][task % 2].withLock(
                            "x", as: task % 5 == 0 ? .exclusive : .fair
                        ) {
                            log.enter($0.fencingToken)
                            await Task.yield()
                            log.leave()
                        }
                    }
                }
            }
            #expect(log.overlaps == 0 && log.tokens.count == 40 && log.tokens == Set(log.tokens).sorted())
            try await fleet.waitUntilNothingIsLeft()
        }
    }
}
