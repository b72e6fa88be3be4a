import RedisLocks
import TestSupport
import Testing

/// Each test ends by checking that no node has any key of the name left.
@Suite("Tickets of processes that are killed or frozen", .timeLimit(.minutes(5)))
struct QueueProcessTests {
    @Test(
        "A killed holder's share ends although another holder keeps the queue alive",
        arguments: [(1, "permits"), (3, "shared")])
    func killedHolderInRealTime(nodes: Int, mode: String) async throws {
        try await Stage.with(nodes: nodes) { stage in
            let (victim, token) = try await stage.holder(mode)
            let reader = try await stage.locks.acquire("x", as: .shared)
            try victim.process.kill()
            async let writing = stage.locks.acquire("x", as: .fair, wait: .patient)
            try await waitUntil("only the live reader holds, and the writer waits") {
                let status = try await stage.locks.status(of: "x")
                return status.holders.map(\.fencingToken) == [reader.fencingToken] && status.queueLength == 1
            }
            try await reader.release()
            let writer = try await writing
            #expect(writer.fencingToken > max(token, reader.fencingToken))
            try await writer.release()
        }
    }

    @Test(
        "A frozen holder's successor gets a greater token, and on resuming, the holder sees its loss and releases nothing",
        arguments: [(1, "leader"), (3, "fair")])
    func frozenHolderInRealTime(nodes: Int, mode: String) async throws {
        try await Stage.with(nodes: nodes) { stage in
            let (victim, token) = try await stage.holder(mode)
            try await victim.process.pause()
            let next = try await stage.locks.acquire("x", as: .shared, wait: .patient)
            #expect(next.fencingToken > token)
            try victim.open("on")
            try victim.process.resume()
            #expect(try await victim.wait(for: "done valid") == "false")
            #expect(try await victim.wait(for: "failed release") == "leaseLost expired")
            try await victim.end()
            #expect(try await stage.locks.acquireIfAvailable("x", as: .fair) == nil)
            try await next.release()
        }
    }

    @Test("A release drops killed waiters from the queue, and admits the waiter behind them", arguments: [1, 3])
    func killedWaitersInRealTime(nodes: Int) async throws {
        try await Stage.with(nodes: nodes) { stage in
            let lease = try await stage.hold()
            // Nothing expires or is refreshed within the test, so only a wake-up ends the wait.
            let waiters = try await stage.waiters(["fair", "shared", "leader"], ttl: .seconds(600))
            for victim in waiters.prefix(2) { try victim.process.kill() }
            try await stage.waitForAllNodes("only one waiter is subscribed") {
                try $0.command("PUBSUB", "CHANNELS", "redis-locks:wake:*").split(separator: "\n").count == 1
            }
            try await lease.release()
            #expect(try await waiters[2].token(of: "leader") > lease.fencingToken)
            try await waiters[2].end()
        }
    }

    @Test(
        "Frozen waiters are skipped when their tickets expire, and get the lock after they resume", arguments: [1, 3])
    func frozenWaitersInRealTime(nodes: Int) async throws {
        try await Stage.with(nodes: nodes) { stage in
            let (lease, modes) = (try await stage.hold(), ["fair", "shared"])
            let waiters = try await stage.waiters(modes)
            for victim in waiters { try await victim.process.pause() }
            try await lease.release()
            let next = try await stage.locks.acquire("x", as: .fair, wait: .patient)
            // The first waiter now reads the notification of an admission that has already expired.
            for victim in waiters { try victim.process.resume() }
            try await waitUntil("both waiters are queued again") {
                try await stage.locks.status(of: "x").queueLength == 2
            }
            #expect(waiters.map(\.told) == modes.map { ["begin acquire:\($0)"] })
            try await next.release()
            for (victim, mode) in zip(waiters, modes) {
                #expect(try await victim.token(of: mode) > next.fencingToken)
                try await victim.end()
            }
        }
    }

    @Test("When holder and waiter are both killed, the keys expire without another request", arguments: [1, 3])
    func allKilledInRealTime(nodes: Int) async throws {
        try await Stage.with(nodes: nodes) { stage in
            let (holder, _) = try await stage.holder("shared")
            for victim in try await stage.waiters(["fair"]) + [holder] { try victim.process.kill() }
        }
    }
}

/// Nodes, a client in this process, and workers, all for the name "x".
private struct Stage {
    let quorum: RedisTestQuorum
    let locks: RedisLocks
    let folder: String

    static func with(nodes: Int, _ body: (Stage) async throws -> Void) async throws {
        // With this ttl, a ticket that this client leaked would outlast the wait below, and so fail the test.
        let configuration = RedisLocks.Configuration.patient.with {
            ($0.ttl, $0.maximumTTL) = (.seconds(180), .seconds(180))
        }
        try await withNodes(.init(count: nodes), configuration: configuration) { quorum, locks in
            try await withTemporaryDirectory { folder in
                let stage = Stage(quorum: quorum, locks: locks, folder: folder)
                try await body(stage)
                let lasting = [
                    Keyspace.unprefixed.bootKey, Keyspace.unprefixed.lanesKey, Keyspace.unprefixed.sequenceKey,
                ]
                try await stage.waitForAllNodes("nothing is left") {
                    try $0.command("KEYS", "*").split(separator: "\n").allSatisfy { lasting.contains(String($0)) }
                }
            }
        }
    }

    func hold() async throws -> Lease {
        let lease = try await locks.acquire("x", as: .fair)
        try await quorum.waitUntilHeld("x", by: Array(quorum.servers.indices))
        return lease
    }

    /// Starts a worker that holds the lock until its gate "on" is opened.
    func holder(_ mode: String) async throws -> (StepWorker, token: Int64) {
        let worker = try start(mode, then: "gate:on,valid,release", ttl: .seconds(6))
        let token = try await worker.token(of: mode)
        try await quorum.waitUntilHeld("x", by: Array(quorum.servers.indices))
        return (worker, token)
    }

    /// Starts workers that queue in this order, and waits until every node knows their wake-up channels.
    func waiters(_ modes: [String], ttl: Duration = .seconds(6)) async throws -> [StepWorker] {
        let tickets = Keyspace.queueKeys(of: try LockName("x"))[1]
        var workers: [StepWorker] = []
        for mode in modes {
            workers.append(try start(mode, then: "release", ttl: ttl))
            try await waitForAllNodes("\(mode) waits") {
                try $0.command("HVALS", tickets).ranges(of: "redis-locks:wake:").count == workers.count
            }
        }
        return workers
    }

    func waitForAllNodes(_ what: String, _ condition: (RedisTestServer) throws -> Bool) async throws {
        try await waitUntil(what) { try quorum.servers.allSatisfy(condition) }
    }

    private func start(_ mode: String, then steps: String, ttl: Duration) throws -> StepWorker {
        // The store is a placeholder, because no step uses it.
        try StepWorker(
            mode, "acquire:\(mode),\(steps)", urls: quorum.urls, store: quorum.servers[0], folder: folder, firstID: 0,
            wait: .seconds(300), ttl: ttl)
    }
}

extension StepWorker {
    fileprivate func token(of mode: String) async throws -> Int64 {
        let told = try await wait(for: "done acquire:\(mode)")
        return try #require(Int64(told))
    }
}
