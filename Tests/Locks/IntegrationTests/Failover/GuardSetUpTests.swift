import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("Setting up the failover guard", .timeLimit(.minutes(5)))
struct GuardSetUpTests {
    /// Connects a client, and returns its first log entry with `message`.
    private func entry(
        _ message: Logger.Message, of url: String, _ configuration: RedisLocks.Configuration
    ) async throws -> InMemoryLogHandler.Entry {
        let handler = InMemoryLogHandler()
        let logger = Logger(label: "test", factory: { _ in handler })
        try await RedisLocks.with(.node(url), configuration: configuration, logger: logger) { locks in
            try await locks.connect()
            try await waitUntil("the background task has written the log") {
                handler.entries.contains { $0.message == message }
            }
        }
        return try #require(handler.entries.first { $0.message == message })
    }

    @Test(
        "A new group pauses, the error gives the duration and the command to run, and init ends the pause for a waiter")
    func newGroup() async throws {
        try await RedisTestGroup.with { group in
            try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                let error = try await #require(throws: LockError.self) { try await locks.acquire("job", wait: .zero) }
                #expect(error.quarantines.count == 1 && error.quarantines[0] <= .milliseconds(62_600))
                for part in ["redislock init", "maximumTTL", String(try group.master.term().prefix(8))] {
                    #expect(error.message.contains(part), "\(error.message)")
                }
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(40)))
                try await RedisLocks.with(.node(group.url), configuration: .guarded()) { try await $0.initialize() }
                try await waiting.release()
                let node = try await locks.status(of: "job").nodes[0]
                #expect(try node.quarantine == nil && node.replication?.term == group.master.term())
                #expect(node.replication?.replicas == 2 && node.replication?.neededConfirmations == 1)
            }
        }
    }

    #if os(Linux)
        @Test("A group whose replicas have followed for longer than the pause needs no init")
        func established() async throws {
            var options = RedisTestGroup.Options(hasClocks: true)
            options.server.configuration = ["repl-timeout 3600"]
            try await RedisTestGroup.with(options) { group in
                try await group.jumpClocks(by: .seconds(100))
                try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                    let attempt = try await locks.attempt("job").attempt
                    #expect(attempt == .granted)
                }
            }
        }
    #endif

    @Test("A guarded master without replicas grants nothing, and the setting that the error names works")
    func noReplica() async throws {
        try await RedisTestServer.with { server in
            let locks = try RedisLocks(.node(server.url), configuration: .guarded())
            let error = await #expect(throws: LockError.self) { try await locks.connect() }
            #expect(error?.message.contains("`failoverGuard = .on(replicas: 0)`") == true, "\(error?.message ?? "")")
            #expect(try await locks.attempt("job").attempt == .unconfirmed)
            await locks.shutdown()
            try await RedisLocks.with(.node(server.url), configuration: .guarded(.on(replicas: 0))) { locks in
                try await locks.initialize()
                #expect(try await locks.attempt("job").attempt == .granted)
                try server.restartEmpty()
                try await waitUntil("the client is back") { (try? await locks.connect()) != nil }
                #expect(try await locks.attempt("job").attempt == .paused)
            }
        }
    }

    @Test("A single replica causes a notice, and while it is down, held leases expire and no lock is granted")
    func oneReplicaInRealTime() async throws {
        try await RedisTestGroup.with(.init(replicas: 1)) { group in
            let configuration = RedisLocks.Configuration.guarded().lasting(.seconds(8)).with {
                $0.fixedTimers = FixedTimers()
            }
            try await RedisLocks.with(.node(group.url), configuration: configuration) { locks in
                try await locks.initialize()
                let notice = try await entry("The failover guard grants locks", of: group.url, configuration)
                #expect(notice.level == .notice && "\(notice.metadata)".contains("has one replica"))
                let lease = try await locks.acquire("job", wait: .patient)
                try group.replicas[0].kill()
                #expect(await lease.lost() == .expired)
                let error = await #expect(throws: LockError.self) { try await locks.acquire("other", wait: .zero) }
                #expect(error?.code == .quorumUnreachable)
            }
        }
    }

    @Test(
        "The guard refuses a master with more replicas than configured, and needs two confirmations if four are configured"
    )
    func fourReplicas() async throws {
        try await RedisTestGroup.with(.init(replicas: 4, hasRelays: true)) { group in
            let locks = try RedisLocks(.node(group.url), configuration: .guarded())
            let error = await #expect(throws: LockError.self) { try await locks.acquire("job", wait: .zero) }
            #expect(
                error?.code == .quorumUnreachable
                    && error?.message.contains("`failoverGuard = .on(replicas: 4)`") == true)
            await locks.shutdown()
            try await RedisLocks.with(.node(group.url), configuration: .guardedWithShortWait(replicas: 4)) { locks in
                try await locks.initialize()
                try group.cut(.silent, Array(group.replicas[..<2]))
                try await locks.withLock("job", wait: .patient) { _ in }
                try group.cut(.silent, [group.replicas[2]])
                #expect(try await locks.attempt("job").attempt == .unconfirmed)
            }
        }
    }

    @Test(
        "The failover guard refuses a server without WAIT, and the setting that the error names works",
        arguments: [false, true])
    func withoutWait(isRenamed: Bool) async throws {
        try await RedisTestGroup.with { group in
            try group.master.command("ACL", "SETUSER", "locks", "on", ">secret", "~*", "&*", "+@all", "-wait")
            var options = RedisTestServer.Options()
            options.configuration = ["rename-command WAIT \"\""]
            try await RedisTestServer.with(options) { renamed in
                let url = isRenamed ? renamed.url : group.master.url(user: "locks", password: "secret")
                let locks = try RedisLocks(.node(url), configuration: .guarded())
                let error = await #expect(throws: LockError.self) { try await locks.acquire("job") }
                #expect(
                    error?.code == .misconfigured
                        && error?.message.contains("`failoverGuard = .unsafePauseOnly`") == true)
                await locks.shutdown()
                try await RedisLocks.with(.node(url), configuration: .guarded(.unsafePauseOnly)) { locks in
                    #expect(try await locks.attempt("job").attempt == .paused)
                    try await locks.initialize()
                    #expect(try await locks.attempt("job").attempt == .granted)
                }
            }
        }
    }

    @Test("A plain address sends no WAIT by default, and the log warns of its replicas if no guard is on")
    func plainAddress() async throws {
        try await RedisTestGroup.with { group in
            let caveat = try await entry("Lock node with a caveat", of: group.url, .withoutPause)
            #expect("\(caveat.metadata)".contains("`failoverGuard`"))
            try group.master.command("CONFIG", "RESETSTAT")
            try await RedisLocks.with(.node(group.url), configuration: .patient) { locks in
                try await locks.withLock("job", wait: .zero) { _ in }
            }
            #expect(try group.master.commandCounts()["wait"] == nil)
        }
    }
}
