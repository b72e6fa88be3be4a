import RedisLocks
import RedisLocksTesting
import TestSupport
import Testing

@Suite("Holder names, lists of held locks, and forgotten runs", .timeLimit(.minutes(5)))
struct HolderTests {
    enum Topology: CaseIterable { case node, redlock, sentinel, cluster }

    private static let name = "wéb-3\n\u{1B}[2J :holder: 7"

    /// Gives `body` a client with a holder name, and one without.
    private func withClients(on topology: Topology, _ body: (RedisLocks, RedisLocks) async throws -> Void) async throws
    {
        func run(_ nodes: LockNodes, _ configuration: RedisLocks.Configuration = .patient) async throws {
            try await RedisLocks.with(nodes, configuration: configuration.with { $0.holderName = Self.name }) { named in
                _ = try await named.initializeNodes()
                try await RedisLocks.with(nodes, configuration: configuration) { try await body(named, $0) }
            }
        }
        switch topology {
        case .node: try await RedisTestServer.with { try await run(.node($0.url)) }
        case .redlock: try await RedisTestQuorum.with(.init()) { try await run(.redlock($0.urls)) }
        case .sentinel: try await RedisTestGroup.with(.init(sentinels: 1)) { try await run(.sentinel($0.url)) }
        case .cluster: try await RedisTestCluster.with { try await run(.cluster($0.url), .unguarded) }
        }
    }

    @Test(
        "`status`, `heldLocks` and the error of a refused acquire name the holder in every mode",
        arguments: Topology.allCases)
    func everyMode(topology: Topology) async throws {
        var modes: [(LockMode, HeldLock.Mode)] = [
            (.exclusive, .exclusive), (.fair, .exclusive), (.shared, .shared), (.leader(), .leader),
        ]
        if topology != .redlock { modes.append((.permits(2, of: 2), .semaphore)) }
        try await withClients(on: topology) { named, other in
            var leases: [Lease] = []
            for (number, (mode, _)) in modes.enumerated() {
                let key = "job:\(number)"
                leases.append(try await named.acquire(key, as: mode))
                try await named.readAllAnswers()
                #expect(try await other.status(of: key).holderNames == [Self.name])
                for wanted in mode == .exclusive ? [LockMode.exclusive, .fair] : [.fair] {
                    let error = try await #require(throws: LockError.self) {
                        try await other.acquire(key, as: wanted, wait: .zero)
                    }
                    #expect(error.holderName == Self.name && error.message.contains("held by \"wéb-3\\n\\u{1B}[2J"))
                }
            }
            let anonymous = try await other.acquire("job:x")
            let list = try await other.heldLocks(prefix: "job:")
            #expect(
                list.locks.map(\.mode) == modes.map(\.1) + [.exclusive] && !list.isTruncated && list.failures.isEmpty)
            #expect(list.locks.map(\.holderNames) == modes.map { _ in [Self.name] } + [[]])
            #expect(list.locks.filter(\.isProbable).map(\.name) == ["job:x"])
            #expect(list.locks.map(\.waiting) == modes.map { $0.0 == .exclusive ? nil : 0 } + [nil])
            let first = try await other.heldLocks(limit: 2)
            #expect(first.locks.map(\.name) == ["job:0", "job:1"] && first.isTruncated)

            async let waiting = other.acquire("job:1", as: .fair, wait: .patient)
            try await waitUntil("the waiter is queued") {
                try await named.heldLocks(prefix: "job:1").locks.first?.waiting == 1
            }
            for lease in leases + [anonymous] { try await lease.release() }
            try await waiting.release()
        }
    }

    @Test("A holder's name is written and read in the released format")
    func releasedFormat() async throws {
        try await withLocks(configuration: .patient.with { $0.holderName = "wéb-3" }) { server, locks in
            try await locks.withLock("ours") { _ in
                let value = try server.command("GET", "ours")
                #expect(value.wholeMatch(of: /[0-9a-f]{40}:holder:wéb-3/) != nil)
            }
            try server.command("SET", "theirs", String(repeating: "a", count: 40) + ":holder:wéb-4", "EX", "600")
            #expect(try await locks.status(of: "theirs").holderNames == ["wéb-4"])
        }
    }

    @Test(
        "`heldLocks` ignores keys that are not locks, matches its prefix literally, and finds locks among thousands of keys"
    )
    func foreignKeys() async throws {
        let digits = String(repeating: "a", count: 40)
        try await withLocks(configuration: .patient) { server, locks in
            for (key, value) in ["text": "secret", "sum": "\(digits)  file", "long": digits + "a", "gate": "tickets:1"]
            {
                try server.command("SET", key, value, "EX", "600")
            }
            try server.command("SET", "for-ever", digits)
            try server.command("HSET", "hash", "a", "b")
            try server.command("EXPIRE", "hash", "600")
            _ = try server.send(["MSET"] + (0..<3000).flatMap { ["cache:\($0)", digits] })
            try await locks.withLock(["z[1]*\\", "z1"]) { _ async throws in
                #expect(try await locks.heldLocks().locks.map(\.name) == ["z1", "z[1]*\\"])
                #expect(try await locks.heldLocks(prefix: "z[1]*\\").locks.count == 1)
                #expect(try await locks.heldLocks(prefix: "*").locks.isEmpty)
            }
        }
    }

    @Test("`heldLocks` omits the locks that its ACL user may not read")
    func restrictedUser() async throws {
        try await withLocks(configuration: .patient) { server, locks in
            try server.command("ACL", "SETUSER", "seats", "on", ">secret", "~seat:*", "~{*}:fence", "+@all")
            try await locks.withLock(["seat:1", "job"]) { _ in
                let url = server.url(user: "seats", password: "secret")
                let list = try await RedisLocks.with(.node(url), configuration: .patient) { try await $0.heldLocks() }
                #expect(list.locks.map(\.name) == ["seat:1"] && list.failures.isEmpty, "\(list)")
            }
        }
    }

    @Test("`heldLocks` reports an unreachable shard, and lists the locks of the other shards")
    func missingShard() async throws {
        // The list waits this long for the dead shard, and the live ones must outlast a stall.
        try await withShards(.unguarded.with { $0.connectTimeout = .seconds(12) }) { cluster, locks in
            let name = try cluster.name(onShard: 0)
            try await locks.withLock(name) { _ in
                try cluster.shards[1][0].kill()
                let list = try await locks.heldLocks()
                #expect(list.locks.map(\.name) == [name] && list.failures.count == 1)
            }
        }
    }

    @Test(
        "After `forgetLastRun`, the last occurrence is due again, but earlier occurrences are not",
        arguments: Topology.allCases)
    func forget(topology: Topology) async throws {
        try await withClients(on: topology) { locks, _ in try await expectForgetting(locks) }
    }

    @Test("The test bed supports holder names and `forgetLastRun`")
    func testBed() async throws {
        let bed = try LockTestBed(configuration: RedisLocks.Configuration().with { $0.holderName = "ann" })
        let locks = bed.locks
        try await expectForgetting(locks)
        for mode in [LockMode.exclusive, .shared] {
            try await locks.withLock("a", as: mode) { _ async throws in
                #expect(try await locks.heldLocks().locks.map(\.holderNames) == [["ann"]])
                #expect(try await locks.status(of: "a").holderNames == ["ann"])
            }
        }
        await bed.shutdown()
    }

    private func expectForgetting(_ locks: RedisLocks) async throws {
        #expect(try await locks.forgetLastRun(of: "job") == nil)
        #expect(try await locks.runOnce("job", occurrence: 5000, wait: .patient) { _ in 1 } == .ran(1))
        #expect(
            try await locks.status(of: "job").lastRun.map { [$0.occurrence, $0.isForgotten ? 1 : 0] } == [5000, 0])
        #expect(try await locks.forgetLastRun(of: "job") == 5000)
        #expect(try await locks.forgetLastRun(of: "job") == nil)
        #expect(
            try await locks.status(of: "job").lastRun.map { [$0.occurrence, $0.isForgotten ? 1 : 0] } == [5000, 1])
        for (occurrence, outcome) in [(4999, RunOutcome.alreadyDone), (5000, .ran(2)), (5000, .alreadyDone)] {
            #expect(try await locks.runOnce("job", occurrence: Int64(occurrence), wait: .patient) { _ in 2 } == outcome)
        }
    }

    @Test("`forgetLastRun` fails while a Redlock node is down, because that node would still suppress the run")
    func forgetNeedsAll() async throws {
        try await RedisTestQuorum.with(.init()) { quorum in
            try await RedisLocks.with(.redlock(quorum.urls), configuration: .patient) { locks in
                _ = try await locks.initializeNodes()
                try await locks.runOnce("job", occurrence: 5000) { _ in }
                try await quorum.kill([2])
                let error = await #expect(throws: LockError.self) { try await locks.forgetLastRun(of: "job") }
                #expect(error?.code == .quorumUnreachable)
                #expect(try await locks.status(of: "job").lastRun?.isForgotten == false)
            }
        }
    }

    @Test("A holder name that is too long is refused")
    func longName() {
        let configuration = RedisLocks.Configuration().with { $0.holderName = String(repeating: "é", count: 129) }
        #expect(throws: LockError.self) { try RedisLocks(.node("redis://127.0.0.1:1"), configuration: configuration) }
    }

    @Test("`heldLocks` falls back to plain commands if the server refuses its script")
    func listWithoutScript() async throws {
        try await RedisTestServer.with { server in
            try server.command("EVAL", "for i = 1, 2000 do redis.call('SET', 'cache' .. i, i, 'EX', 600) end", "0")
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.set(.requests, .replace("redis.call('SCAN'", with: "redis.call('NONE'"))
                try await RedisLocks.with(.node(proxy.url), configuration: .patient) { locks in
                    let list = try await locks.withLock("x") { _ in try await locks.heldLocks() }
                    #expect(list.locks.map(\.name) == ["x"] && list.failures.isEmpty)
                }
                #expect(proxy.seen.requests.contains { $0.arguments[0] == "SCAN" })
            }
        }
    }
}
