import TestSupport
import Testing

@testable import RedisLocks

@Suite("Locks under load", .timeLimit(.minutes(5)))
struct LoadTests {
    /// Checks the server as often as by default, because rare checks would not wake an idle client.
    private static let checking = RedisLocks.Configuration.patient.with {
        $0.fixedTimers.replicaCheckInterval = FixedTimers().replicaCheckInterval
        $0.fixedTimers.replicaCheckIntervalWithoutReplicas = FixedTimers().replicaCheckIntervalWithoutReplicas
    }

    @Test("A thousand tasks hold one name one at a time, with increasing tokens and without polling")
    func thousandWaiters() async throws {
        try await withLocks { server, locks in
            try await locks.connect()
            let before = try server.commandCounts()["evalsha", default: 0]
            let log = VisitLog()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<1000 {
                    group.addTask {
                        try await locks.withLock("hot", wait: .upTo(.seconds(120))) { lease in
                            log.enter(lease.fencingToken)
                            await Task.yield()
                            log.leave()
                        }
                    }
                }
                try await group.waitForAll()
            }
            let (overlaps, tokens) = (log.overlaps, log.tokens)
            #expect(overlaps == 0)
            #expect(tokens.count == 1000)
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
            let sent = try server.commandCounts()["evalsha", default: 0] - before
            #expect(sent < 2000, "most tasks should get their lease by hand-off, without an acquire and a release")
            #expect(try server.command("EXISTS", "hot") == "0")
        }
    }

    @Test("A thousand leases are renewed by one process")
    func thousandLeases() async throws {
        // Renewal starts after a third of the ttl. The rest gives a slow machine time for a thousand renewals.
        // All thousand requests are sent at once, and a slow machine has to read all replies within the timeout of 9 s.
        try await withLocks(configuration: .patient.lasting(.seconds(30))) { server, locks in
            let leases = try await withThrowingTaskGroup(of: Lease.self) { group in
                for index in 0..<1000 {
                    group.addTask { try await locks.acquire("lease:\(index)") }
                }
                var leases: [Lease] = []
                for try await lease in group { leases.append(lease) }
                return leases
            }
            #expect(leases.count == 1000)
            let renewed = await withTaskGroup(of: Bool.self) { group in
                for lease in leases {
                    group.addTask {
                        for await event in lease.events {
                            if case .renewed = event { return true }
                        }
                        return false
                    }
                }
                var count = 0
                for await wasRenewed in group where wasRenewed { count += 1 }
                return count
            }
            #expect(renewed == 1000)
            let stillValid = leases.count { $0.isValid }
            #expect(stillValid == 1000)
            for lease in leases { try await lease.release() }
            #expect(try server.command("DBSIZE") == "2", "only the token sequence and the boot record may remain")
        }
    }

    @Test("Clients that compete for a name exclude each other")
    func clients() async throws {
        try await RedisTestServer.with { server in
            let log = VisitLog()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<8 {
                    group.addTask {
                        // Each client stands for a process, because the clients share nothing but the server.
                        try await RedisLocks.with(.node(server.url), configuration: .patient) { locks in
                            for _ in 0..<25 {
                                try await locks.withLock("hot", wait: .upTo(.seconds(120))) { lease in
                                    log.enter(lease.fencingToken)
                                    await Task.yield()
                                    log.leave()
                                }
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let (overlaps, tokens) = (log.overlaps, log.tokens)
            #expect(overlaps == 0)
            #expect(tokens.count == 200)
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
        }
    }

    @Test("Cancelled waiters leave no key, and those behind them are served")
    func cancelStorm() async throws {
        try await withLocks { server, locks in
            try await withThrowingTaskGroup(of: Bool.self) { group in
                for _ in 0..<200 {
                    group.addTask {
                        do {
                            try await locks.withLock("hot", wait: .upTo(.seconds(60))) { _ in await Task.yield() }
                            return true
                        } catch is CancellationError {
                            return false
                        }
                    }
                }
                _ = try await group.next()
                group.cancelAll()
                for try await _ in group {}
            }
            // This request queues behind the waiters' requests on the same connection.
            #expect(try await locks.status(of: "hot").isHeld == false)
            try await locks.withLock("hot", wait: .upTo(.zero)) { _ in }
        }
    }

    @Test("An idle client that does not watch for a failover stops waking up")
    func idle() async throws {
        try await withLocks(configuration: Self.checking.with { $0.restartGuard = .unsafeOff }) { _, locks in
            try await locks.withLock("x") { _ in }
            let reactor = locks.engine.runtime.reactor
            // The last command's deadline still wakes the reactor. A timer that repeats every few seconds would wake it
            // once a second for ever, so the interval is longer than that.
            await #expect(throws: Never.self) {
                try await waitUntil("two seconds pass without a wake-up") {
                    let before = reactor.wakeUpCount
                    try await Task.sleep(for: .seconds(2))  // sleep: the test checks that nothing happens
                    return reactor.wakeUpCount == before
                }
            }
        }
    }

    @Test("An idle client that watches for a failover wakes up no more than about once a second")
    func idleWatch() async throws {
        try await withLocks(configuration: Self.checking) { _, locks in
            try await locks.withLock("x") { _ in }
            let reactor = locks.engine.runtime.reactor
            let start = ContinuousClock.now
            let before = reactor.wakeUpCount
            try await Task.sleep(for: .seconds(6))  // sleep: the measurement has to include one check of the server
            let wakeUps = reactor.wakeUpCount - before
            // The reactor waits for the next check in parts of a second. The check, its reply and the deadlines of
            // commands add a few wake-ups. The limit follows the time that has passed, because a sleep may end late.
            let seconds = start.duration(to: .now) / .seconds(1)
            #expect(Double(wakeUps) <= 2 * seconds + 5)
        }
    }
}
