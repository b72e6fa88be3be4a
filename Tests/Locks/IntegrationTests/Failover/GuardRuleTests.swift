import RedisLocks
import TestSupport
import Testing

@Suite("The failover guard on real servers", .timeLimit(.minutes(5)))
struct GuardRuleTests {
    /// The client reaches the master through a proxy, which simulates the fixed address of a managed service.
    private func withManagedGroup(
        _ configuration: RedisLocks.Configuration = .guarded(),
        _ body: (RedisTestGroup, FaultProxy, RedisLocks) async throws -> Void
    ) async throws {
        try await RedisTestGroup.with(.init(hasRelays: true)) { group in
            try await FaultProxy.with(to: group.master.port) { proxy in
                try await RedisLocks.with(.node(proxy.url), configuration: configuration) { locks in
                    try await locks.initialize()
                    try await body(group, proxy, locks)
                }
            }
        }
    }

    @Test("A WAIT on a new connection does not confirm a grant that was written on the previous connection")
    func reconnection() async throws {
        try await withManagedGroup(.guardedWithShortWait()) { group, proxy, locks in
            try await locks.withLock("warm", wait: .patient) { _ in }
            try group.cut(.silent)
            proxy.set(.requests) { $0.arguments.starts(with: ["WAIT", "1"]) ? .hold : .pass }
            async let lease = locks.acquire("job", wait: .zero)
            try await waitUntil("the master has granted") { try group.master.command("EXISTS", "job") == "1" }
            try await proxy.waitForHeld(.requests, count: 1)
            proxy.set(.requests, .pass)
            proxy.cut()
            let granted = try? await lease
            #expect(granted == nil)
            try await waitUntil("the grant is taken back") { try group.master.command("EXISTS", "job") == "0" }
        }
    }

    @Test("500 concurrent acquires, more than a server reads at once, share WAIT commands")
    func batches() async throws {
        try await RedisTestGroup.with { group in
            try await RedisLocks.with(.node(group.url), configuration: .guardedWithShortWait()) { locks in
                try await locks.initialize()
                try group.master.command("CONFIG", "RESETSTAT")
                // With the replicas frozen, the acquires queue up behind the first WAIT.
                for replica in group.replicas { try replica.pause() }
                let leases = try await withThrowingTaskGroup(of: Lease.self) { tasks in
                    for number in 0..<500 {
                        tasks.addTask { try await locks.acquire("job:\(number)", wait: .patient) }
                    }
                    try await waitUntil("all acquires have arrived") {
                        try group.master.command("EXISTS", "job:499") == "1"
                    }
                    for replica in group.replicas { try replica.resume() }
                    return try await tasks.reduce(into: []) { $0.append($1) }
                }
                #expect(leases.count { $0.isValid } == 500)
                #expect(try group.master.commandCounts()["wait"] ?? .max < 500)
            }
        }
    }

    @Test("A master that is demoted and promoted again pauses, even for a client whose connection stayed open")
    func thereAndBack() async throws {
        try await withManagedGroup { group, proxy, locks in
            let (first, second) = (group.servers[0], group.servers[1])
            try await locks.withLock("job", wait: .patient) { _ in }
            let (term, connections) = (try first.term(), proxy.seen.connections)
            try await group.promote(second)
            try await group.follow(first)
            try await group.waitForReplicas()
            try await group.promote(first)
            try await group.follow(second)
            try await group.waitForReplicas()
            #expect(try await locks.attempt("job").attempt == .paused)
            #expect(try first.term() != term && proxy.seen.connections == connections)
        }
    }

    @Test(
        "Behind a managed address, a lease moves from an isolated master to the new one, and the next grant follows the pause"
    )
    func managedAddress() async throws {
        // The lease must outlast a renewal that fails, and a stall before and after it.
        let configuration = RedisLocks.Configuration.guarded().lasting(.seconds(40)).timingOut(after: .seconds(9))
        try await withManagedGroup(configuration) { group, proxy, locks in
            let lease = try await locks.acquire("job", wait: .patient)
            try await group.waitForReplicas()
            try group.cut(.silent)
            let promotion = ContinuousClock.now
            try await group.promote(group.servers[1])
            try await group.waitForReplicas(1)
            proxy.lead(to: group.master.port)
            try await lease.waitForRenewal()
            #expect(try await locks.status(of: "job").nodes[0].replication?.term == group.master.term())
            try await lease.release()
            let token = try await locks.withLock("job", wait: .patient) { $0.fencingToken }
            #expect(token > lease.fencingToken && ContinuousClock.now - promotion > .seconds(40))
        }
    }

    #if os(Linux)
        @Test(
            "The failover guard makes a promoted replica whose clock is ahead keep a lock until its holder's deadline",
            arguments: [true, false])
        func clockAhead(isGuarded: Bool) async throws {
            try await RedisTestGroup.with(.init(hasClocks: true)) { group in
                try await group.clocks[1].jump(by: .milliseconds(900), on: group.servers[1])
                var configuration = RedisLocks.Configuration.guarded(isGuarded ? .on(replicas: 2) : .unsafeOff)
                configuration.driftFactor = 0
                try await RedisLocks.with(.node(group.url), configuration: configuration) { locks in
                    try await locks.initialize()
                    let before = try group.servers[1].milliseconds()
                    let lease = try await locks.acquire("job", wait: .patient)
                    let granted = try group.master.milliseconds()
                    try await group.waitForReplicas()
                    try await group.promote(group.servers[1])
                    let expiry = try #require(Int64(group.master.command("PEXPIRETIME", "job")))
                    #expect(lease.isValid && expiry > granted)
                    #expect(isGuarded ? expiry >= before + 60_000 : expiry <= granted + 60_000)
                }
            }
        }
    #endif

    @Test("Guarded and unguarded clients exclude each other, and share one order of tokens")
    func mixed() async throws {
        try await RedisTestGroup.with { group in
            try await RedisLocks.with(.node(group.url), configuration: .guarded()) { guarded in
                try await guarded.initialize()
                try await RedisLocks.with(.node(group.url), configuration: .patient) { plain in
                    var tokens: [Int64] = []
                    for (holder, other) in [(guarded, plain), (plain, guarded), (guarded, plain)] {
                        let lease = try await holder.acquire("job", wait: .patient)
                        #expect(try await other.attempt("job").attempt == .held)
                        tokens.append(lease.fencingToken)
                        try await lease.release()
                    }
                    #expect(tokens[0] < tokens[1] && tokens[1] < tokens[2])
                }
            }
        }
    }
}

extension RedisTestServer {
    /// The time on the server's clock.
    fileprivate func milliseconds() throws -> Int64 {
        try #require(info("server")["server_time_usec"].flatMap { Int64($0) }) / 1000
    }
}
