import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("Servers that lack a command or a field of INFO, as managed ones do", .timeLimit(.minutes(5)))
struct ManagedServerTests {
    /// Acquires and releases a lock, and returns the error message if that fails. A refusal must not use up the wait.
    private func refusal(
        by nodes: LockNodes, configuration: RedisLocks.Configuration = .patient,
        log: InMemoryLogHandler = InMemoryLogHandler()
    ) async throws -> String? {
        let logger = Logger(label: "test") { _ in log }
        return try await RedisLocks.with(nodes, configuration: configuration, logger: logger) { locks in
            do throws(LockError) {
                // The second acquire finds an existing token sequence, so it takes the short path.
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

    @Test("A server is accepted if either its memory limit or its policy shows that it does not evict")
    func noEviction() async throws {
        #expect(try await refusal(hiding: "maxmemory:", Self.memory(limit: "100mb", policy: "noeviction")) == nil)
        #expect(try await refusal(hiding: "maxmemory_policy:", Self.memory(limit: nil, policy: "volatile-lru")) == nil)
    }

    @Test(
        "If a server hides its run_id, or both its memory limit and its eviction policy, the client warns once",
        arguments: [("maxmemory", "evict"), ("run_id", "run_id")])
    func hiddenFacts(field: String, word: String) async throws {
        let log = InMemoryLogHandler()
        #expect(try await refusal(hiding: field, log: log) == nil)
        #expect(log.warnings(mentioning: word).count == 1)
    }

    @Test("A client that has accepted those risks does not warn")
    func acceptedRisks() async throws {
        let log = InMemoryLogHandler()
        let configuration = RedisLocks.Configuration.patient.with {
            ($0.restartGuard, $0.unsafeAllowEviction) = (.unsafeOff, true)
        }
        try await RedisTestServer.with(Self.without("INFO")) { server async throws in
            #expect(try await refusal(by: .node(server.url), configuration: configuration, log: log) == nil)
        }
        #expect(log.warnings(mentioning: "INFO").isEmpty)
    }

    @Test(
        "A single node without the restart guard works if a field of INFO is hidden",
        arguments: ["redis_version:", "run_id:", "redis_mode:", "role:", "aof_enabled:"])
    func needlessField(field: String) async throws {
        #expect(try await refusal(hiding: field) == nil)
    }

    @Test("The restart guard refuses a server that hides run_id, and the error names the field")
    func runID() async throws {
        let guarded = RedisLocks.Configuration.patient.with { $0.restartGuard = .on }
        #expect(try await refusal(hiding: "run_id:", configuration: guarded)?.contains("run_id") == true)
    }

    @Test(
        "Locks work on a server that lacks a nonessential command",
        arguments: ["ROLE", "INFO", "SCRIPT", "EVAL", "CLIENT", "PING", "CONFIG"])
    func needlessCommand(command: String) async throws {
        try await RedisTestServer.with(Self.without(command)) { server async throws in
            #expect(try await refusal(by: .node(server.url)) == nil)
        }
    }

    @Test(
        "An acquire fails at once if an essential command is missing or forbidden, and the error names the command",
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
        "No lock is granted to a user who lacks a permission that renewals need",
        arguments: ["@scripting", "evalsha", "time", "get"])
    func unrenewable(missing: String) async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all -\(missing)"]
        try await RedisTestServer.with(options) { server in
            // This creates the token sequence.
            #expect(try await refusal(by: .node(server.url)) == nil)
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                let error = try await #require(throws: LockError.self) { _ = try await locks.acquire("x") }
                #expect(error.code == .misconfigured, "\(error)")
            }
        }
    }

    @Test(
        "Redlock fails at once if the nodes lack a command that it needs, and the error says what is missing",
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

    @Test("A user without the @admin commands can acquire locks, and the client still recognizes a replica")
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

    @Test("`status` works on a server that lacks INFO, XINFO or HMGET", arguments: ["INFO", "XINFO", "HMGET"])
    func status(command: String) async throws {
        try await withLocks(Self.without(command), configuration: .patient) { server, locks in
            try server.command("SET", "x", "foreign")
            #expect(try await locks.status(of: "x").isHeld == true)
        }
    }

    @Test("If `.node` is given a Sentinel's address, the error says that the server is a Sentinel")
    func sentinel() async throws {
        var options = RedisTestServer.Options()
        options.isSentinel = true
        try await RedisTestServer.with(options) { server async throws in
            #expect(try await refusal(by: .node(server.url))?.contains("is a Sentinel") == true)
        }
    }
}
