import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("Servers that lack a command or a field of INFO, as managed ones do", .timeLimit(.minutes(5)))
struct ManagedServerTests {
    /// Takes and releases a lock. No refusal may use up the wait.
    private func refusal(
        by nodes: LockNodes, configuration: RedisLocks.Configuration = .patient,
        log: InMemoryLogHandler = InMemoryLogHandler()
    ) async throws -> String? {
        let logger = Logger(label: "test") { _ in log }
        return try await RedisLocks.with(nodes, configuration: configuration, logger: logger) { locks in
            do throws(LockError) {
                // The second one finds a sequence of tokens, and needs no script.
                for _ in 0..<2 {
                    let lease = try await locks.acquire("x", wait: .upTo(.seconds(3600)))
                    #expect(lease.isValid)
                    try await lease.release()
                }
                return nil
            } catch {
                #expect(error.code == .misconfigured, "\(error)")
                return error.message
            }
        }
    }

    private func refusal(
        hiding field: String, _ options: RedisTestServer.Options = .init(),
        configuration: RedisLocks.Configuration = .patient, log: InMemoryLogHandler = InMemoryLogHandler()
    ) async throws -> String? {
        try await RedisTestServer.with(options) { server in
            try await FaultProxy.with(to: server.port) { proxy in
                proxy.set(.replies, .hide(field))
                return try await refusal(by: .node(proxy.url), configuration: configuration, log: log)
            }
        }
    }

    private static func without(_ commands: String...) -> RedisTestServer.Options {
        var options = RedisTestServer.Options()
        options.configuration = commands.map { "rename-command \($0) \"\"" }
        return options
    }

    private static func memory(limit: String?, policy: String) -> RedisTestServer.Options {
        var options = RedisTestServer.Options()
        (options.maxMemory, options.maxMemoryPolicy) = (limit, policy)
        return options
    }

    @Test(
        "A server that may evict is refused, also if it hides its limit or its policy",
        arguments: ["maxmemory:", "maxmemory_policy:"])
    func hiddenEviction(field: String) async throws {
        let refusal = try await refusal(hiding: field, Self.memory(limit: "100mb", policy: "volatile-lru"))
        #expect(refusal?.contains("noeviction") == true)
        #expect(refusal?.contains("unsafeAllowEviction") == true)
    }

    @Test("Either of them is enough to show that it does not evict")
    func noEviction() async throws {
        #expect(try await refusal(hiding: "maxmemory:", Self.memory(limit: "100mb", policy: "noeviction")) == nil)
        #expect(try await refusal(hiding: "maxmemory_policy:", Self.memory(limit: nil, policy: "volatile-lru")) == nil)
    }

    @Test("Where neither can be read, the log says so once")
    func unknownEviction() async throws {
        let log = InMemoryLogHandler()
        #expect(try await refusal(hiding: "maxmemory", log: log) == nil)
        try await waitUntil("it is logged") { log.entries.contains { "\($0.metadata)".contains("evict") } }
        #expect(log.entries.count { "\($0.metadata)".contains("evict") } == 1)
    }

    @Test(
        "One node without the restart guard needs no field",
        arguments: ["redis_version:", "run_id:", "redis_mode:", "role:", "aof_enabled:"])
    func needlessField(field: String) async throws {
        #expect(try await refusal(hiding: field) == nil)
    }

    @Test("The restart guard needs run_id, and says so")
    func runID() async throws {
        let guarded = RedisLocks.Configuration.patient.with { $0.restartGuard = .on }
        #expect(try await refusal(hiding: "run_id:", configuration: guarded)?.contains("run_id") == true)
    }

    @Test("It does without these commands", arguments: ["ROLE", "INFO", "SCRIPT", "EVAL", "CLIENT", "PING", "CONFIG"])
    func needlessCommand(command: String) async throws {
        try await RedisTestServer.with(Self.without(command)) { server async throws in
            #expect(try await refusal(by: .node(server.url)) == nil)
        }
    }

    @Test(
        "Without these it fails at once, and names the command",
        arguments: ["EVALSHA", "TIME", "GET", "SET", "DEL", "PEXPIRE", "EXISTS", "XADD"], [false, true])
    func essentialCommand(command: String, isForbidden: Bool) async throws {
        var options = isForbidden ? RedisTestServer.Options() : Self.without(command)
        if isForbidden { options.users = ["default on nopass ~* &* +@all -\(command)"] }
        try await RedisTestServer.with(options) { server in
            let refusal = try await refusal(by: .node(server.url))
            #expect(refusal?.uppercased().contains(command) == true, "\(refusal ?? "accepted")")
        }
    }

    @Test(
        "A lock that could not be renewed is not granted",
        arguments: ["@scripting", "evalsha", "time", "get"])
    func unrenewable(missing: String) async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all -\(missing)"]
        try await RedisTestServer.with(options) { server in
            // Leaves a sequence of tokens.
            #expect(try await refusal(by: .node(server.url)) == nil)
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                let error = try await #require(throws: LockError.self) { _ = try await locks.acquire("x") }
                #expect(error.code == .misconfigured, "\(error)")
            }
        }
    }

    @Test(
        "Several nodes need these, too",
        arguments: [
            ("INFO", "run_id"), ("HMGET", "HMGET"), ("ZSCORE", "ZSCORE"), ("ZRANGE", "ZRANGE"), ("ZADD", "ZADD"),
        ])
    func essentialForQuorum(command: String, word: String) async throws {
        try await RedisTestQuorum.with(.init(server: Self.without(command))) { quorum in
            try await quorum.withClient { locks in
                _ = try await locks.initializeNodes(force: true)
                let error = try await #require(throws: LockError.self) {
                    _ = try await locks.acquire("x", wait: .upTo(.seconds(3600)))
                }
                #expect(error.code == .misconfigured)
                #expect(error.message.contains(word), "\(error)")
            }
        }
    }

    @Test("A user without the commands of administrators takes locks, and still knows a replica")
    func withoutAdministration() async throws {
        var options = RedisTestServer.Options()
        options.users = ["default on nopass ~* &* +@all -@admin"]
        try await RedisTestServer.with(options) { server in
            #expect(try await refusal(by: .node(server.url)) == nil)
            try server.command("REPLICAOF", "127.0.0.1", "1")
            try await RedisLocks.with(.node(server.url), configuration: .patient) { locks in
                let error = try await #require(throws: LockError.self) { try await locks.connect() }
                #expect("\(error)".contains("not a master"), "\(error)")
            }
        }
    }

    @Test("The status of a lock is told without these", arguments: ["INFO", "XINFO", "HMGET"])
    func status(command: String) async throws {
        try await withLocks(Self.without(command), configuration: .patient) { server, locks in
            try server.command("SET", "x", "foreign")
            #expect(try await locks.status(of: "x").isHeld == true)
        }
    }

    @Test("A Sentinel is called one")
    func sentinel() async throws {
        var options = RedisTestServer.Options()
        options.isSentinel = true
        try await RedisTestServer.with(options) { server async throws in
            #expect(try await refusal(by: .node(server.url))?.contains("is a Sentinel") == true)
        }
    }
}
