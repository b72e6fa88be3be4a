import InMemoryLogging
import Logging
import RedisLocks
import TestSupport
import Testing

@Suite("A login that fails after it has worked", .timeLimit(.minutes(5)))
struct LoginOutageTests {
    private let log = InMemoryLogHandler()

    private func withClient(
        _ nodes: LockNodes, _ credentials: RedisLocks.Credentials.Provider? = nil,
        forSentinels: RedisLocks.Credentials.Provider? = nil,
        _ body: (RedisLocks) async throws -> Void
    ) async throws {
        var configuration = ModeFleet.configuration
        configuration.nodeTimeout = .seconds(1)
        configuration.connectTimeout = .seconds(1)
        configuration.fixedTimers = FixedTimers()
        configuration.credentials = credentials
        configuration.sentinelCredentials = forSentinels
        let logger = Logger(label: "test") { _ in log }
        try await RedisLocks.with(nodes, configuration: configuration, logger: logger) { try await body($0) }
        #expect(!"\(log.entries)".contains("secret"))
    }

    private func waitUntilLogged(_ cause: String) async throws {
        try await waitUntil("the log names \(cause)") {
            log.entries.contains { $0.level == .error && "\($0.metadata)".contains(cause) }
        }
    }

    /// Checks that a holder, a waiter, a standby, an observer and a handle survive the outage from `begin` to `end`.
    private func expectSurvival(
        of locks: RedisLocks, in fleet: ModeFleet, cause: String, code: LockError.Code = .misconfigured,
        begin: () throws -> Void, end: () throws -> Void
    ) async throws {
        let others = try await [fleet.hold("lock", as: .exclusive), fleet.hold("leader", as: .leader())]
        let held = try await locks.acquire("held")
        let handle = try await locks.acquire("detached").detach()
        async let waiter = locks.acquire("lock")
        async let standby = locks.acquire("leader", as: .leader(metadata: "standby"))
        let isObserving = Flag()
        async let observed = locks.leaders(of: "leader").first { @Sendable in
            isObserving.set()
            return $0?.metadata == "standby"
        }
        try await waitUntil("the standby and the observer wait") {
            try await locks.status(of: "leader").queueLength == 1 && isObserving.isSet
        }

        try begin()
        try await waitUntilLogged(cause)
        for lease in others { try await lease.release() }
        // If this threw, it would shut the client down.
        async let _ = locks.run()
        async let resumed = locks.acquire("detached", resuming: handle, wait: .patient)
        let error = await #expect(throws: LockError.self) { try await locks.acquire("free", wait: .seconds(1)) }
        #expect(error?.code == code && error?.description.contains(cause) == true, "\(String(describing: error))")
        #expect(error?.isRetryable == true && error?.isLoginOutage == (code == .misconfigured))
        #expect(await #expect(throws: LockError.self) { try await locks.connect() }?.code == code)

        try end()
        #expect(try await observed??.metadata == "standby")
        let leases = try await [held, waiter, standby, resumed]
        for lease in leases {
            try await waitUntil("the lease's server is usable again") {
                try await locks.status(of: lease.name).isHeld == true
            }
            #expect(lease.isValid)
        }
        let inner = try #require(error)
        let outer = await #expect(throws: LockError.self) { try await locks.withLock("outer") { _ in throw inner } }
        #expect(outer?.isRetryable == false && outer?.isLoginOutage == inner.isLoginOutage)
        let copied = inner.nodes.map { NodeReport(node: $0.node, outcome: $0.outcome) }
        #expect(!LockError(.misconfigured, inner.message, nodes: copied).isLoginOutage, "the text decides nothing")
    }

    @Test(
        "Holders, waiters, standbys and observers survive a login outage, and a wait that times out names the cause",
        arguments: LoginTrouble.Kind.allCases.map { ($0, ModeFleet.Topology.node) }
            + [ModeFleet.Topology.redlock, .sentinel, .cluster].map { (LoginTrouble.Kind.oldToken, $0) })
    func outageInRealTime(kind: LoginTrouble.Kind, topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology) { fleet in
            let trouble = try LoginTrouble(kind, on: fleet.servers)
            let provider: RedisLocks.Credentials.Provider = { _ in .init(user: "app", password: try trouble.password())
            }
            try await withClient(fleet.nodes, provider) { locks in
                try await expectSurvival(
                    of: locks, in: fleet, cause: trouble.cause,
                    code: kind == .providerThrows ? .quorumUnreachable : .misconfigured, begin: trouble.begin,
                    end: trouble.end)
            }
        }
    }

    @Test(
        "A client survives a server that temporarily lacks its password, requires one, or lacks a permission",
        arguments: [
            (":secret@", ">secret", "nopass", "without any password"), ("", "nopass", ">secret", "NOAUTH"),
            ("", "+@all", "-del", "NOPERM"),
        ])
    func unreadyServerInRealTime(login: String, good: String, bad: String, cause: String) async throws {
        try await RedisTestServer.with { server in
            try server.command("ACL", "SETUSER", "other", "on", ">other", "~*", "&*", "+@all")
            try server.command("ACL", "SETUSER", "default", good)
            try await ModeFleet.with(.node(server.url(user: "other", password: "other")), [server]) { fleet in
                try await withClient(.node("redis://\(login)\(server.address)")) { locks in
                    try await expectSurvival(of: locks, in: fleet, cause: cause) {
                        try server.command("MULTI")
                        try server.command("ACL", "SETUSER", "default", bad)
                        // In lower case, because the fixture drops its own connection after "CLIENT KILL".
                        try server.command("client", "kill", "user", "default")
                        try server.command("EXEC")
                    } end: {
                        try server.command("ACL", "SETUSER", "default", good)
                    }
                }
            }
        }
    }

    @Test("Sentinels that stop accepting the login are logged, and the client keeps its master")
    func sentinelInRealTime() async throws {
        try await RedisTestGroup.with(.init(sentinels: 0)) { group in
            try await group.master.withSentinel { sentinel in
                let trouble = try LoginTrouble(.disabledUser, on: [sentinel])
                let url = sentinel.serviceURL + "?sentinel_username=app&sentinel_password=secret"
                try await withClient(.sentinel(url)) { locks in
                    try await locks.initialize()
                    try trouble.begin()
                    try group.master.command("CLIENT", "KILL", "TYPE", "normal")
                    #expect(try await locks.withLock("x") { $0.isValid })
                    try await waitUntilLogged(sentinel.address)
                }
            }
        }
    }

    @Test("If the master fails while the Sentinels refuse the login, the error says so until they get their password")
    func sentinelPasswordInRealTime() async throws {
        try await RedisTestGroup.with(.init(sentinels: 0)) { group in
            try await group.master.withSentinel { sentinel in
                let trouble = try LoginTrouble(.oldToken, on: [sentinel])
                try group.master.command("ACL", "SETUSER", "locks", "on", ">master", "~*", "&*", "+@all")
                let ofMaster: RedisLocks.Credentials.Provider = { server in
                    #expect(server != sentinel.address)
                    return .init(user: "locks", password: "master")
                }
                let ofSentinel: RedisLocks.Credentials.Provider = { server in
                    #expect(server == sentinel.address)
                    return .init(password: try trouble.password())
                }
                let nodes = LockNodes.sentinel(sentinel.serviceURL + "?sentinel_username=app")
                try await withClient(nodes, ofMaster, forSentinels: ofSentinel) { locks in
                    func failure() async -> String {
                        await #expect(throws: LockError.self) { try await locks.acquire("x", wait: .zero) }?.description
                            ?? ""
                    }
                    try await locks.initialize()
                    try trouble.begin()
                    try group.master.kill()
                    try await waitUntil("the error names the Sentinel") {
                        await failure().contains("\(sentinel.address) refused")
                    }
                    try trouble.end()
                    try await waitUntil("the Sentinel answers again") { await !failure().contains("WRONGPASS") }
                }
            }
        }
    }

    @Test(
        "A wrong password still fails at once if the client has logged in only at a Sentinel or a minority of the nodes",
        arguments: [ModeFleet.Topology.sentinel, .redlock])
    func neverLoggedInRealTime(topology: ModeFleet.Topology) async throws {
        try await ModeFleet.with(topology) { fleet in
            _ = try LoginTrouble(.oldToken, on: topology == .redlock ? [fleet.servers[0]] : [])
            let provider: RedisLocks.Credentials.Provider = { _ in .init(user: "app", password: "secret") }
            try await withClient(fleet.nodes, provider) { locks in
                // If the client waited, its wait of one hour would exceed the test's time limit.
                let error = await #expect(throws: LockError.self) { try await locks.acquire("x") }
                #expect(error?.code == .misconfigured && error?.isRetryable == false)
            }
        }
    }
}
