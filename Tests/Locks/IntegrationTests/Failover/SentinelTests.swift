import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("Locks under Sentinel", .timeLimit(.minutes(5)))
struct SentinelTests {
    @Test("A lease and a waiter survive when a Sentinel replaces the dead master, and no password is logged")
    func masterDies() async throws {
        // A single Sentinel wins every election.
        var options = RedisTestGroup.Options(sentinels: 1)
        (options.server.password, options.sentinel.password) = ("data-secret", "watch-secret")
        let handler = InMemoryLogHandler()
        var logger = Logger(label: "test", factory: { _ in handler })
        logger.logLevel = .trace
        let configuration = RedisLocks.Configuration.guarded(.automatic)
        try await RedisTestGroup.with(options) { group in
            try await RedisLocks.with(.sentinel(group.url), configuration: configuration, logger: logger) { locks in
                try await RedisLocks.with(.sentinel(group.url), configuration: configuration) { other in
                    try await locks.initialize()
                    let lease = try await locks.acquire("job", wait: .patient)
                    async let waiting = other.acquire("job", wait: .seconds(120))
                    try await group.master.waitUntilRegistered()
                    try await group.waitForReplicas()
                    try group.master.kill()
                    let successor = try await group.waitForFailover()
                    try await lease.waitForRenewal()
                    #expect(try await locks.master(of: "job") == successor.address)
                    // This ends the new master's pause, so that only the lease keeps the waiter out.
                    #expect(try await locks.initializeNodes(force: true).map(\.outcome) == [.initialized])
                    try await lease.release()
                    #expect(try await waiting.fencingToken > lease.fencingToken)
                }
            }
        }
        let log = handler.entries.map { "\($0.message) \($0.metadata)" }.joined()
        #expect(log.contains("Lease renewed") && !log.contains("-secret"))
    }

    @Test("The client leaves a live master when the Sentinels replace it, and the new master pauses")
    func plannedFailover() async throws {
        try await RedisTestGroup.with(.init(sentinels: 3)) { group in
            try await RedisLocks.with(.sentinel(group.url), configuration: .guarded(.automatic)) { locks in
                try await locks.initialize()
                try await locks.withLock("job", wait: .patient) { _ in }
                let successor = try await group.failOver()
                try await waitUntil("the client follows") { (try? await locks.master(of: "job")) == successor.address }
                try await group.waitForReplicas(1)
                #expect(try await locks.attempt("job").attempt == .paused)
            }
        }
    }

    @Test("The client follows a switch that a Sentinel announces, even if the former master is healthy")
    func announcement() async throws {
        try await withTwoMasters { first, second in
            try await first.withSentinel { sentinel in
                try await RedisLocks.with(.sentinel(sentinel.serviceURL), configuration: .unguarded) { locks in
                    try await locks.connect()
                    try await waitUntil("the client has subscribed") {
                        try sentinel.command("CLIENT", "LIST").contains(" sub=1 ")
                    }
                    // A Sentinel publishes this message after it has won an election.
                    let hello = "127.0.0.1,1,\(String(repeating: "a", count: 40)),1,locks,127.0.0.1,\(second.port),1"
                    try sentinel.command("PUBLISH", "__sentinel__:hello", hello)
                    try await waitUntil("the client has left the former master") {
                        try !first.command("CLIENT", "LIST").contains("redis-locks")
                    }
                    let lease = try await locks.acquire("job", wait: .patient)
                    #expect(try second.command("EXISTS", lease.name) == "1")
                }
            }
        }
    }

    @Test(
        "If Sentinels disagree, the client trusts the one with the latest failover, and keeps that master when they go down"
    )
    func disagreement() async throws {
        try await withTwoMasters { former, latest in
            try await former.withSentinel(epoch: 1) { behind in
                try await latest.withSentinel(epoch: 2) { ahead in
                    let url = "redis+sentinel://127.0.0.1:1,\(behind.address),\(ahead.address)/locks/3"
                    try await RedisLocks.with(.sentinel(url), configuration: .unguarded) { locks in
                        try await locks.connect()
                        // The up-to-date Sentinel may be the last to reply.
                        try await waitUntil("the client has reached the latest master") {
                            try latest.command("CLIENT", "LIST").contains(" db=3 ")
                        }
                        for sentinel in [ahead, behind] {
                            try sentinel.kill()
                            try latest.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                            try await locks.withLock("job", wait: .patient) { _ in }
                        }
                        #expect(try latest.info("keyspace")["db3"] != nil && former.info("keyspace").isEmpty)
                    }
                }
            }
        }
    }

    @Test(
        "A wrong service name, a bad Sentinel password and a server that is no Sentinel fail with errors that name the remedy"
    )
    func refusals() async throws {
        var options = RedisTestGroup.Options(replicas: 0, sentinels: 1)
        options.sentinel.password = "watch-secret"
        try await RedisTestGroup.with(options) { group in
            let sentinel = "redis+sentinel://\(group.sentinelAddresses)"
            for (url, hint) in [
                ("\(sentinel)/other?sentinel_password=watch-secret", "SENTINEL MASTERS"),
                ("\(sentinel)/locks", "sentinel_password="),
                ("\(sentinel)/locks?sentinel_password=wrong-secret", "sentinel_password="),
                (group.master.serviceURL, "refused SENTINEL"),
            ] {
                let locks = try RedisLocks(.sentinel(url), configuration: .unguarded)
                let error = await #expect(throws: LockError.self) { try await locks.connect() }
                let text = error?.description ?? ""
                #expect(error?.code == .misconfigured && text.contains(hint) && !text.contains("-secret"), "\(text)")
                await locks.shutdown()
            }
        }
    }

    @Test("The permissions that the manual names for Sentinels are enough")
    func user() async throws {
        try await RedisTestServer.with { master in
            try await master.withSentinel { sentinel in
                let rules = ["+sentinel|master", "+sentinel|get-master-addr-by-name", "+subscribe", "&+switch-master"]
                #expect(try sentinel.send(["ACL", "SETUSER", "locks", "on", ">secret"] + rules) == .text("OK"))
                let url = "\(sentinel.serviceURL)?sentinel_username=locks&sentinel_password=secret"
                try await RedisLocks.with(.sentinel(url), configuration: .unguarded) { locks in
                    #expect(try await locks.attempt("job").attempt == .granted)
                    try await waitUntil("the client has subscribed") {
                        try sentinel.command("CLIENT", "LIST").contains(" sub=1 ")
                    }
                }
            }
        }
    }
}

private func withTwoMasters(_ body: (RedisTestServer, RedisTestServer) async throws -> Void) async throws {
    try await RedisTestServer.with { first in try await RedisTestServer.with { try await body(first, $0) } }
}
