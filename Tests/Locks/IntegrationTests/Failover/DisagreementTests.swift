import RedisLocks
import TestSupport
import Testing

@Suite("Sentinels that name different masters", .timeLimit(.minutes(5)))
struct DisagreementTests {
    /// Runs `body` with a Sentinel for each pair of a master and an epoch.
    private func withSentinels(
        _ views: [(master: RedisTestServer, epoch: Int)], after started: [RedisTestServer] = [],
        _ body: ([RedisTestServer]) async throws -> Void
    ) async throws {
        guard let view = views.first else { return try await body(started) }
        try await view.master.withSentinel(epoch: view.epoch) { sentinel in
            try await withSentinels(Array(views.dropFirst()), after: started + [sentinel], body)
        }
    }

    private func url(_ ports: [UInt16]) -> String {
        "redis+sentinel://\(ports.map { "127.0.0.1:\($0)" }.joined(separator: ","))/locks"
    }

    private func polls(through balancer: FaultProxy) -> Int {
        balancer.seen.replies.count { $0.arguments.starts(with: ["SENTINEL", "MASTER"]) }
    }

    /// Cuts the client's connections, and returns whether its next lock is on that master.
    private func returns(_ locks: RedisLocks, to master: RedisTestServer) async throws -> Bool {
        try master.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
        return try await locks.withLock("next", wait: .patient) { _ in try master.command("EXISTS", "next") == "1" }
    }

    @Test("A stray Sentinel that responds first leads neither a holder nor a new client to its own master")
    func strayInRealTime() async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[1], 0), (masters[0], 0), (masters[0], 0)]) { sentinels in
                let slow = try sentinels.dropFirst().map { try FaultProxy(to: $0.port) }
                for proxy in slow { proxy.set(.replies, .delay(.milliseconds(30))) }
                let nodes = LockNodes.sentinel(url([sentinels[0].port] + slow.map(\.port)))
                try await RedisLocks.with(nodes, configuration: .unguarded) { locks in
                    let lease = try await locks.acquire("job", wait: .patient)
                    #expect(try masters[0].command("EXISTS", "job") == "1")
                    for _ in 0..<3 { #expect(try await returns(locks, to: masters[0])) }
                    try await lease.release()
                    #expect(try masters[1].command("DBSIZE") == "0")
                }
                for proxy in slow { await proxy.stop() }
            }
        }
    }

    @Test("Behind a balancer, an outdated Sentinel is believed only when the master fails", arguments: [1, 2])
    func balancerInRealTime(epoch: Int) async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[0], 2), (masters[1], epoch)]) { sentinels in
                try await FaultProxy.with(to: sentinels[0].port) { balancer in
                    try await RedisLocks.with(.sentinel(url([balancer.port])), configuration: .unguarded) { locks in
                        try await locks.connect()
                        balancer.lead(to: sentinels[1].port)
                        for _ in 0..<3 { #expect(try await returns(locks, to: masters[0])) }
                        try masters[0].kill()
                        let lease = try await locks.acquire("job", wait: .seconds(8))
                        #expect(try masters[1].command("EXISTS", lease.name) == "1")
                    }
                }
            }
        }
    }

    @Test("An idle client follows a single Sentinel that was set up anew, after ten seconds of polls")
    func streakInRealTime() async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[0], 2), (masters[1], 0)]) { sentinels in
                try await FaultProxy.with(to: sentinels[0].port) { balancer in
                    try await RedisLocks.with(.sentinel(url([balancer.port])), configuration: .unguarded) { locks in
                        try await locks.connect()
                        let start = ContinuousClock.now
                        balancer.lead(to: sentinels[1].port)
                        balancer.cut()
                        try await waitUntil("the client has left its master") {
                            try !masters[0].command("CLIENT", "LIST").contains("redis-locks")
                        }
                        #expect(start.duration(to: .now) >= .seconds(10))
                        #expect(try await returns(locks, to: masters[1]))
                    }
                }
            }
        }
    }

    @Test("Behind a balancer, a client leaves a master without replicas at once")
    func missingReplicas() async throws {
        try await RedisTestGroup.with { group in
            try await RedisTestServer.with { stray in
                try await withSentinels([(stray, 0), (group.master, 0)]) { sentinels in
                    try await FaultProxy.with(to: sentinels[0].port) { balancer in
                        try await RedisLocks.with(.sentinel(url([balancer.port])), configuration: .guarded()) { locks in
                            #expect(try await locks.attempt("job").attempt == .unconfirmed)
                            let before = polls(through: balancer)
                            balancer.lead(to: sentinels[1].port)
                            try await waitUntil("the client has left the stray master") {
                                (try? await locks.attempt("job").attempt) == .paused
                            }
                            // Waiting out ten seconds would take at least ten more polls.
                            #expect((1..<10).contains(polls(through: balancer) - before))
                        }
                    }
                }
            }
        }
    }

    @Test("Behind a balancer, one late confirmation does not lead a client to an outdated Sentinel's master")
    func lateConfirmation() async throws {
        try await RedisTestGroup.with { group in
            try await RedisTestServer.with { former in
                try await withSentinels([(group.master, 2), (former, 1)]) { sentinels in
                    try await FaultProxy.with(to: sentinels[0].port) { balancer in
                        let nodes = LockNodes.sentinel(url([balancer.port]))
                        try await RedisLocks.with(nodes, configuration: .guardedWithShortWait()) { locks in
                            try await locks.initialize()
                            try await waitUntil("the poll after the subscription is over") {
                                polls(through: balancer) > 1
                            }
                            balancer.lead(to: sentinels[1].port)
                            for replica in group.replicas { try replica.pause() }
                            #expect(try await locks.attempt("job").attempt == .unconfirmed)
                            for replica in group.replicas { try replica.resume() }
                            try await waitUntil("two polls have reached the outdated Sentinel") {
                                polls(through: balancer) > 3
                            }
                            #expect(try await locks.master(of: "job") == group.master.address)
                        }
                    }
                }
            }
        }
    }

    @Test("A new client takes no lock during a tie, and its error shows both Sentinels")
    func tieInRealTime() async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[0], 0), (masters[1], 0)]) { sentinels in
                let configuration = RedisLocks.Configuration().with { $0.failoverGuard = .unsafeOff }
                try await RedisLocks.with(.sentinel(url(sentinels.map(\.port))), configuration: configuration) {
                    locks in
                    let error = try await #require(throws: LockError.self) {
                        try await locks.acquire("job", wait: .zero)
                    }
                    #expect(error.isRetryable)
                    for (sentinel, master) in zip(sentinels, masters) {
                        #expect(
                            "\(error)".contains("\(sentinel.address) names \(master.address) (epoch 0)"), "\(error)")
                    }
                    try sentinels[0].kill()
                    let lease = try await locks.acquire("job", wait: .patient)
                    #expect(try masters[1].command("EXISTS", lease.name) == "1")
                }
            }
        }
    }

    @Test("The error for the dead master of a leftover Sentinel says which Sentinel names which master")
    func leftoverInRealTime() async throws {
        try await withServers(2) { masters in
            try masters[1].kill()
            try await withSentinels([(masters[0], 0), (masters[0], 0), (masters[1], 7)]) { sentinels in
                try await RedisLocks.with(.sentinel(url(sentinels.map(\.port)))) { locks in
                    let text = "\(try await #require(throws: LockError.self) { try await locks.connect() })"
                    #expect(text.contains("\(sentinels[0].address) names \(masters[0].address) (epoch 0)"), "\(text)")
                    #expect(text.contains("\(sentinels[2].address) names \(masters[1].address) (epoch 7)"), "\(text)")
                    #expect(!text.contains("replica-announce-ip"), "\(text)")
                }
            }
        }
    }

    @Test("If one of two Sentinels dies with the master, the error says so, and a new client follows the other one")
    func deadSentinelInRealTime() async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[0], 0), (masters[0], 0)]) { sentinels in
                let nodes = LockNodes.sentinel(url(sentinels.map(\.port)))
                let configuration = RedisLocks.Configuration.brisk.with { $0.failoverGuard = .unsafeOff }
                try await RedisLocks.with(nodes, configuration: configuration) { locks in
                    try await locks.connect()
                    for server in [sentinels[0], masters[0]] { try server.kill() }
                    try sentinels[1].command("SENTINEL", "REMOVE", "locks")
                    try sentinels[1].command("SENTINEL", "MONITOR", "locks", "127.0.0.1", "\(masters[1].port)", "9")
                    var text = ""
                    try await waitUntil("the error shows the new master") {
                        text = "\(try await refusal(locks, wait: .zero))"
                        return text.contains("\(sentinels[1].address) names \(masters[1].address) (epoch 0)")
                    }
                    #expect(!text.contains("\(sentinels[0].address) names"), "\(text)")
                    #expect(text.contains("\(sentinels[0].address) does not respond"), "\(text)")
                    #expect(text.contains("restart the client"), "\(text)")
                }
                try await RedisLocks.with(nodes, configuration: .unguarded) { locks in
                    let lease = try await locks.acquire("job", wait: .patient)
                    #expect(try masters[1].command("EXISTS", lease.name) == "1")
                }
            }
        }
    }

    @Test("An error advises fewer replicas only if the Sentinels agree", arguments: [true, false])
    func advice(agree: Bool) async throws {
        try await withServers(2) { masters in
            try await withSentinels([(masters[0], 1), (masters[0], 1), (masters[agree ? 0 : 1], 0)]) { sentinels in
                try await RedisLocks.with(.sentinel(url(sentinels.map(\.port))), configuration: .guarded()) { locks in
                    let expected = agree ? "replicas: 0" : "\(sentinels[2].address) names \(masters[1].address)"
                    var text = ""
                    // The third Sentinel may respond after the first attempt.
                    try await waitUntil("the error has \(expected)") {
                        text = "\(try await refusal(locks, wait: .zero))"
                        return text.contains(expected)
                    }
                    #expect(text.contains("replicas: 0") == agree, "\(text)")
                }
            }
        }
    }
}
