import Logging
import Synchronization
import TestSupport
import Testing

@testable import RedisLocks

@Suite("A lock on one Redis server", .timeLimit(.minutes(5)))
struct LockTests {
    @Test(
        "A lease is a key with the lock's name, an owner value and an expiry, and its release leaves only the last token and the boot record"
    )
    func keys() async throws {
        try await withLocks { server, locks in
            let lease = try await locks.acquire("seat:A12", ttl: .seconds(60))
            #expect(try server.command("GET", "seat:A12").count == 40)
            let remaining = try #require(Int(server.command("PTTL", "seat:A12")))
            #expect((1...60_000).contains(remaining))
            #expect(try server.lastToken() == lease.fencingToken)
            #expect(lease.name == "seat:A12")
            #expect(lease.isValid && lease.remaining > .zero && lease.remaining <= .seconds(60))

            try await lease.release()
            #expect(try server.command("EXISTS", "seat:A12") == "0")
            #expect(!lease.isValid && lease.remaining == .zero)
            #expect(try server.command("DBSIZE") == "2" && server.command("EXISTS", Keyspace.unprefixed.bootKey) == "1")
            #expect(try server.command("PTTL", Keyspace.unprefixed.sequenceKey) == "-1")
        }
    }

    @Test("Acquire and release are one round trip each, and a free name takes the short path of the script")
    func roundTrips() async throws {
        try await withLocks { server, locks in
            // The first lock creates the token sequence ahead of the clock. Until the clock has caught up, the tokens of
            // that millisecond can run out, and the script then takes its long path.
            let token = try await locks.withLock("first") { $0.fencingToken }
            try await waitUntil("the server's clock has passed the first token") {
                let time = try server.command("TIME").split(separator: "\n").compactMap { Int64($0) }
                return time[0] * 1_000_000 + time[1] > token + 1000
            }
            let before = try server.commandCounts()
            for _ in 0..<50 {
                try await locks.withLock("counted") { _ in }
            }
            let after = try server.commandCounts()
            for (command, each) in ["evalsha": 2, "time": 1, "hmget": 1, "get": 2, "xadd": 1, "set": 1, "del": 1] {
                #expect(after[command, default: 0] - before[command, default: 0] == 50 * each, "\(command)")
            }
            #expect(after["eval", default: 0] == before["eval", default: 0])
            // The server also counts the commands that scripts call. No other command may have been sent.
            let inner: Set = ["evalsha", "time", "hmget", "set", "xadd", "get", "del", "info"]
            for (command, count) in after where !inner.contains(command) {
                #expect(count == before[command, default: 0], "\(command)")
            }
        }
    }

    @Test("Tokens of one name rise with every grant, across clients and after a release")
    func tokens() async throws {
        try await withLocks { server, locks in
            try await RedisLocks.with(.node(server.url), configuration: .patient) { other in
                var tokens: [Int64] = []
                for round in 0..<20 {
                    let client = round.isMultiple(of: 2) ? locks : other
                    tokens.append(try await client.withLock("t") { $0.fencingToken })
                }
                #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
                #expect(tokens.allSatisfy { $0 < 1 << 53 })
            }
        }
    }

    @Test("If another client holds the lock, the `IfAvailable` calls return nil, and a waiting call times out")
    func contention() async throws {
        try await withLocks { server, locks in
            #expect(try server.command("SET", "taken", "foreign", "PX", "60000") == "OK")
            #expect(try await locks.withLockIfAvailable("taken") { _ in 1 } == nil)
            #expect(try await locks.acquireIfAvailable("taken") == nil)
            let error = try await #require(throws: LockError.self) {
                try await locks.withLock("taken", wait: .upTo(.milliseconds(50))) { _ in }
            }
            #expect(error.code == .waitTimedOut)
            guard case .heldByOther(.some(let remaining)) = error.nodes.first?.outcome else {
                Issue.record("\(error)")
                return
            }
            #expect(remaining > .zero && remaining <= .seconds(60))
            #expect(try server.command("GET", "taken") == "foreign", "the foreign key must be unchanged")
            #expect(try await locks.withLockIfAvailable("free") { $0.fencingToken } != nil)
        }
    }

    @Test("A waiter gets a lock once a foreign key without an expiry is deleted")
    func foreignKeyWithoutExpiry() async throws {
        try await withLocks { server, locks in
            #expect(try server.command("SET", "stuck", "foreign") == "OK")
            async let waiting = locks.acquire("stuck", wait: .upTo(.seconds(120)))
            try await waitUntil("the waiter has asked") {
                try server.commandCounts()["evalsha", default: 0] >= 2
            }
            #expect(try server.command("DEL", "stuck") == "1")
            let lease = try await waiting
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test("Several names are taken together or not at all, under one token")
    func severalNames() async throws {
        try await withLocks { server, locks in
            let single = try await locks.withLock("b") { $0.fencingToken }
            let lease = try await locks.acquire(["a", "b", "c"])
            #expect(lease.names == ["a", "b", "c"])
            #expect(lease.fencingToken > single)
            #expect(try server.lastToken() == lease.fencingToken)
            try await RedisLocks.with(.node(server.url), configuration: .patient) { other in
                #expect(try await other.acquireIfAvailable("c") == nil)
                let error = try await #require(throws: LockError.self) {
                    _ = try await other.acquire(["d", "c"], wait: .upTo(.milliseconds(20)))
                }
                #expect(error.code == .waitTimedOut)
                #expect(try server.command("EXISTS", "d") == "0", "all or nothing")
            }
            try await lease.release()
            #expect(try server.command("EXISTS", "a", "b", "c") == "0")
        }
    }

    @Test(
        "The `IfAvailable` calls acquire several names only if all are free, and the result of a Void body may be discarded"
    )
    func severalIfAvailable() async throws {
        try await withLocks { server, locks in
            let (first, second) = (Flag(), Flag())
            try await locks.withLockIfAvailable("a") { _ in first.set() }
            try await locks.withLockIfAvailable(["a", "b"]) { _ in second.set() }
            #expect(first.isSet && second.isSet)
            let lease = try #require(try await locks.acquireIfAvailable(["a", "b"]))
            #expect(lease.names == ["a", "b"])
            try await RedisLocks.with(.node(server.url), configuration: .patient) { other in
                let hasRun = try await other.withLockIfAvailable(["c", "b"]) { _ in true }
                let none = try await other.acquireIfAvailable(["c", "b"])
                #expect(hasRun == nil && none == nil)
            }
            #expect(try server.command("EXISTS", "c") == "0", "all or nothing")
            try await lease.release()
        }
    }

    @Test("A request is retried if it was sent on a connection that had just broken unnoticed")
    func unnoticedLoss() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            let engine = locks.engine
            let reactor = engine.runtime.reactor
            let answer: NodeResponse? = await withCheckedContinuation { answered in
                reactor.execute {
                    // This blocks the reactor, so the client cannot notice the disconnect before it sends the request
                    // in the same turn.
                    _ = try? server.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                    Task(executorPreference: reactor) {
                        answered.resume(returning: await engine.withNodes { $0.reach(0, completion: $1) })
                    }
                }
            }
            #expect(answer == NodeResponse.reply(.pong))
        }
    }

    @Test("A Redis Cluster with one shard can lock a single name, and two names in different slots")
    func cluster() async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
        let configuration = RedisLocks.Configuration.renewing.with { $0.failoverGuard = .unsafeOff }
        try await withLocks(options, configuration: configuration) { server, locks in
            try server.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
            try await locks.connect()
            // The server takes a moment to serve its slots.
            let lease = try await locks.acquire("x", wait: .upTo(.seconds(60)))
            #expect(await isRenewed(lease.events))
            try await RedisLocks.with(.node(server.url), configuration: configuration) { other in
                let status = try await other.status(of: "x")
                #expect(status.nodes[0].fence == lease.fencingToken)
            }
            async let next = locks.acquire("x", wait: .upTo(.seconds(60)))
            try await lease.release()
            try await next.release()
            #expect(try server.command("EXISTS", "x") == "0")
            let both = try await locks.acquire(["x", "y"])
            #expect(try server.command("DBSIZE") == "4", "two locks and their sequences")
            try await both.release()
        }
    }

    @Test("`withLock` returns the body's value or rethrows its error, and releases the lock in both cases")
    func bodies() async throws {
        try await withLocks { server, locks in
            let value = try await locks.withLock("x") { _ in "value" }
            #expect(value == "value")
            let afterValue = try server.command("EXISTS", "x")
            #expect(afterValue == "0")
            let error = try await #require(throws: BodyFailure.self) {
                try await locks.withLock("x") { _ in throw BodyFailure(number: 7) }
            }
            #expect(error.number == 7)
            let afterError = try server.command("EXISTS", "x")
            #expect(afterError == "0")
        }
    }

    @Test("Releasing a lease twice throws `notHeld`, and does not affect the next holder")
    func doubleRelease() async throws {
        try await withLocks { server, locks in
            let first = try await locks.acquire("x")
            try await first.release()
            let second = try await locks.acquire("x")
            let error = try await #require(throws: LockError.self) { try await first.release() }
            #expect(error.code == .notHeld)
            #expect(second.isValid)
            #expect(try server.command("EXISTS", "x") == "1")
            try await second.release()
        }
    }

    @Test("`status` reports a lock without changing it, and `breakLock` removes the lock but keeps its last token")
    func operators() async throws {
        try await withLocks { server, locks in
            #expect(try await locks.status(of: "x").isHeld == false)
            let lease = try await locks.acquire("x", ttl: .seconds(60))
            let status = try await locks.status(of: "x")
            #expect(status.isHeld == true)
            #expect(status.nodes.first?.fence == lease.fencingToken)
            guard case .held(.some(let remaining)) = status.nodes.first?.state else {
                Issue.record("\(status)")
                return
            }
            #expect(remaining > .zero && remaining <= .seconds(60))
            #expect(try await locks.breakLock("x"))
            #expect(try await !locks.breakLock("x"))
            #expect(try await locks.status(of: "x").nodes.first?.fence == lease.fencingToken)
            let next = try await locks.acquireIfAvailable("x")
            #expect(next == nil, "this client considers the lease valid until its next renewal")
            let error = try await #require(throws: LockError.self) { try await lease.release() }
            #expect(error.code == .leaseLost(.taken))
        }
    }

    @Test("breakLock takes the lock from the holder that it found, and not from the next one")
    func lateBreak() async throws {
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                try await RedisLocks.with(.node(proxy.url), configuration: .patient) { locks in
                    try server.command("SET", "x", "of another library", "EX", "600")
                    proxy.set(.requests, .release, .hold)
                    async let isBroken = locks.breakLock("x")
                    try await proxy.waitForHeld(.requests, count: 1)
                    try server.command("SET", "x", "the next holder", "EX", "600")
                    proxy.heal()
                    let wasBroken = try await isBroken
                    #expect(!wasBroken)
                    #expect(try server.command("GET", "x") == "the next holder")
                    #expect(try await locks.breakLock("x"))
                    #expect(try server.command("EXISTS", "x") == "0")
                    try server.command("RPUSH", "x", "somebody's data")
                    let error = try await #require(throws: LockError.self) { try await locks.breakLock("x") }
                    #expect(error.code == .misconfigured)
                    #expect(try server.command("EXISTS", "x") == "1")
                }
            }
        }
    }

    @Test("`breakLock` gives up on a silent connection well before the connect timeout")
    func silentBreak() async throws {
        var configuration = RedisLocks.Configuration.patient.timingOut(after: .seconds(1)).closingSoon
        configuration.connectTimeout = .seconds(60)
        try await RedisTestServer.with { server in
            try await FaultProxy.with(to: server.port) { proxy in
                try await RedisLocks.with(.node(proxy.url), configuration: configuration) { locks in
                    try server.command("SET", "x", "of another library", "EX", "600")
                    proxy.set(.requests, .release, .hold)
                    let start = ContinuousClock.now
                    await #expect(throws: LockError.self) { try await locks.breakLock("x") }
                    #expect(start.duration(to: .now) < .seconds(45))
                }
            }
        }
    }

    @Test("Acquiring a name inside its own body fails at once, but a task that outlives the body may acquire it")
    func reentrancy() async throws {
        try await withLocks { _, locks in
            let (escaped, token) = try await locks.withLock("outer") { lease in
                let error = await #expect(throws: LockError.self) {
                    try await locks.withLock("outer") { _ in }
                }
                #expect(error?.code == .reentrant)
                let set = await #expect(throws: LockError.self) { try await locks.acquire(["inner", "outer"]) }
                #expect(set?.code == .reentrant)
                try await locks.withLock("inner") { _ in }
                let escaped = Task { () -> Int64 in
                    _ = await lease.lost()
                    return try await locks.withLock("outer") { $0.fencingToken }
                }
                return (escaped, lease.fencingToken)
            }
            #expect(try await escaped.value > token)
        }
    }

    @Test("A chain of tasks, each started in the body of the previous one, does not keep all earlier leases in memory")
    func chain() async throws {
        try await withLocks { _, locks in
            let chain = Chain(locks)
            await chain.run(length: 100)
            #expect(chain.livingCount < 20)
        }
    }
}

/// A chain of unstructured tasks, each of which starts the next from inside a lock's body.
private final class Chain: Sendable {
    private struct Reference: Sendable {
        weak var state: LeaseState?
    }

    private let locks: RedisLocks
    private let references = Mutex<[Reference]>([])
    private let (ended, end) = AsyncStream.makeStream(of: Never.self)

    init(_ locks: RedisLocks) { self.locks = locks }

    /// How many of its leases are still in memory.
    var livingCount: Int { references.withLock { $0.count { $0.state != nil } } }

    func run(length: Int) async {
        await step(length)
        for await _ in ended {}
    }

    private func step(_ left: Int) async {
        _ = try? await locks.withLock("chain:\(left)") { lease in
            self.references.withLock { $0.append(Reference(state: lease.state)) }
            guard left > 0 else { return self.end.finish() }
            Task { await self.step(left - 1) }
        }
    }
}

private struct BodyFailure: Error {
    let number: Int
}
