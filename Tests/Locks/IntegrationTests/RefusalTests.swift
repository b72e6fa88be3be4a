import InMemoryLogging
import Logging
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Servers that cannot be lock nodes, and errors from lock nodes", .timeLimit(.minutes(5)))
struct RefusalTests {
    /// Returns the error of an acquire with a long wait. A configuration error must not use up that wait.
    func error(
        _ url: String, configuration: RedisLocks.Configuration = .patient, name: String = "x"
    ) async throws -> LockError {
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            try await #require(throws: LockError.self) {
                _ = try await locks.acquire(name, wait: .upTo(.seconds(3600)))
            }
        }
    }

    @Test("A wrong or missing password gives `misconfigured`, and the error does not contain the password")
    func credentials() async throws {
        var options = RedisTestServer.Options()
        options.password = "correct-horse"
        try await RedisTestServer.with(options) { server in
            let wrong = try await error(server.url(password: "battery-staple"))
            #expect(wrong.code == .misconfigured)
            #expect("\(wrong)".contains("WRONGPASS"))
            #expect(!"\(wrong)".contains("battery-staple"))
            let missing = try await error("redis://127.0.0.1:\(server.port)")
            #expect(missing.code == .misconfigured)
            #expect("\(missing)".contains("NOAUTH"))
            #expect("\(missing)".contains("127.0.0.1:\(server.port)"))
            try await RedisLocks.with(.node(server.url(password: "correct-horse")), configuration: .patient) { locks in
                let token = try await locks.withLock("x") { $0.fencingToken }
                #expect(token > 0)
            }
        }
    }

    @Test(
        "If a user lacks a permission for acquiring, renewing or releasing, the acquire's error names that permission",
        arguments: ["evalsha", "del", "pexpire"])
    func permissions(missing: String) async throws {
        var options = RedisTestServer.Options()
        options.users = ["narrow on >secret ~* &* +@all -\(missing)"]
        try await RedisTestServer.with(options) { server in
            let denied = try await error(server.url(user: "narrow", password: "secret"))
            #expect(denied.code == .misconfigured)
            #expect("\(denied)".lowercased().contains(missing))
            #expect(!"\(denied)".contains("secret"))
        }
    }

    @Test("The manual's minimal ACL user can use all plain lock operations, but only on the permitted names")
    func minimalUser() async throws {
        let page = try readText(sourceFolder(above: #filePath) + "/docs/operating/redis.md")
        let line = try #require(page.split(separator: "\n").first { $0.hasPrefix("ACL SETUSER locks ") })
        let rule = line.dropFirst("ACL SETUSER ".count).replacing("PASSWORD", with: "secret")
        try await RedisTestServer.with { server in
            _ = try server.send(["ACL", "SETUSER"] + rule.split(separator: " ").map(String.init))
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient.lasting(.seconds(30))) { locks in
                try await locks.connect()
                let lease = try await locks.acquire(["seat:1", "seat:2"])
                #expect(await isRenewed(lease.events))
                #expect(try await locks.status(of: "seat:1").isHeld == true)
                try await lease.release()
                try server.command("SET", "seat:3", "foreign", "PX", "600000")
                async let waiting = locks.acquire("seat:3", wait: .upTo(.seconds(600)))
                try await server.waitUntilRegistered()
                try server.command("DEL", "seat:3")
                try await waiting.release()
                #expect(try await !locks.breakLock("seat:1"))
                let other = try await #require(throws: LockError.self) { _ = try await locks.acquire("other:1") }
                #expect(other.code == .misconfigured)
            }
        }
    }

    @Test("A replica or a demoted master counts as unreachable, and the error says that it is not a master")
    func replica() async throws {
        try await RedisTestServer.with { master in
            var options = RedisTestServer.Options()
            options.replicaOf = master
            try await RedisTestServer.with(options) { replica in
                try await RedisLocks.with(.node(replica.url), configuration: .fourSecondsPerRequest) { locks in
                    let refused = try await #require(throws: LockError.self) {
                        _ = try await locks.acquire("x", wait: .upTo(.milliseconds(50)))
                    }
                    #expect(refused.code == .quorumUnreachable)
                    #expect("\(refused)".contains("not a master"))
                }
            }
            try await RedisTestServer.with { demoted in
                let log = InMemoryLogHandler()
                let logger = Logger(label: "test", factory: { _ in log })
                try await RedisLocks.with(.node(demoted.url), configuration: .fourSecondsPerRequest, logger: logger) {
                    locks in
                    try await locks.withLock("x") { _ in }
                    _ = try demoted.command("REPLICAOF", "127.0.0.1", "\(master.port)")
                    // A short wait could end before the client has reconnected and asked for the role.
                    let first = Task { try await locks.acquire("x", wait: .patient) }
                    try await waitUntil("the client has noticed") { log.entries.contains { $0.isAboutRole } }
                    first.cancel()
                    _ = await first.result
                    let refused = try await #require(throws: LockError.self) {
                        _ = try await locks.acquire("x", wait: .upTo(.milliseconds(50)))
                    }
                    #expect(refused.code == .quorumUnreachable)
                    #expect("\(refused)".contains("not a master"))
                }
            }
        }
    }

    @Test("A waiter survives a failover, and gets the lock when the replica is promoted")
    func failover() async throws {
        let log = InMemoryLogHandler()
        try await withLocks(configuration: .withoutPause, logger: Logger(label: "test", factory: { _ in log })) {
            server, locks in
            // Nothing listens on that port, so the replica keeps its data.
            _ = try server.command("REPLICAOF", "127.0.0.1", "1")
            async let waiting = locks.acquire("x", wait: .upTo(.seconds(60)))
            try await waitUntil("the client has met the replica") { log.entries.contains { $0.isAboutRole } }
            _ = try server.command("REPLICAOF", "NO", "ONE")
            let lease = try await waiting
            #expect(lease.isValid)
            try await lease.release()
        }
    }

    @Test(
        "When an address moves to another server, the new server notifies waiters, although the old server is still up",
        arguments: [Duration.seconds(600), .milliseconds(300)])
    func failoverByName(patience: Duration) async throws {
        // The new server may accept the old subscriber's id, and then only this timeout shows that nothing arrives.
        let configuration = RedisLocks.Configuration.withoutPause.with {
            $0.fixedTimers.notificationTimeout = .seconds(2)
        }
        try await RedisTestServer.with { old in
            try await RedisTestServer.with { new in
                try await FaultProxy.with(to: old.port) { proxy in
                    try await RedisLocks.with(.node(proxy.url), configuration: configuration) { locks in
                        for server in [old, new] { try server.command("SET", "x", "foreign", "PX", "600000") }
                        async let waiting = locks.acquire("x", eachTimeFor: patience)
                        try await old.waitUntilRegistered()
                        proxy.lead(to: new.port)
                        // Breaks the connection for lock requests, but not the one for notifications.
                        try old.command("CLIENT", "KILL", "TYPE", "normal")
                        try await new.waitUntilRegistered()
                        #expect(try new.command("DEL", "x") == "1")
                        try await waiting.release()
                    }
                }
            }
        }
    }

    @Test("A waiter notices that its master has become a replica, although the replica keeps replying \"held\"")
    func demotedWhileWaiting() async throws {
        let log = InMemoryLogHandler()
        let configuration = RedisLocks.Configuration.withoutPause.with {
            $0.fixedTimers.roleCheckInterval = .milliseconds(100)
        }
        try await withLocks(configuration: configuration, logger: Logger(label: "test", factory: { _ in log })) {
            demoted, locks in
            _ = try demoted.command("SET", "x", "foreign")
            try await locks.connect()
            async let waiting = locks.acquire("x", wait: .upTo(.seconds(60)))
            // Nothing listens on that port, so the replica keeps its data.
            _ = try demoted.command("REPLICAOF", "127.0.0.1", "1")
            try await waitUntil("the client has noticed") { log.entries.contains { $0.isAboutRole } }
            _ = try demoted.command("REPLICAOF", "NO", "ONE")
            #expect(try demoted.command("DEL", "x") == "1")
            try await waiting.release()
        }
    }

    @Test(
        "A server that may evict locks is refused, unless that is overridden",
        arguments: ["allkeys-lru", "volatile-ttl"])
    func eviction(policy: String) async throws {
        var options = RedisTestServer.Options()
        options.maxMemory = "100mb"
        options.maxMemoryPolicy = policy
        try await RedisTestServer.with(options) { server in
            let refused = try await error(server.url)
            #expect(refused.code == .misconfigured)
            #expect("\(refused)".contains(policy))
            var unsafe = RedisLocks.Configuration.patient
            unsafe.unsafeAllowEviction = true
            try await RedisLocks.with(.node(server.url), configuration: unsafe) { locks in
                let token = try await locks.withLock("x") { $0.fencingToken }
                #expect(token > 0)
            }
        }
    }

    @Test("A server that is out of memory grants no new locks, but still renews and releases held ones")
    func outOfMemory() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            let lease = try await locks.acquire("held")
            #expect(try server.command("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", "1") == "OK")
            let refused = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("new", wait: .upTo(.milliseconds(100)))
            }
            #expect(refused.code == .quorumUnreachable)
            #expect("\(refused)".contains("OOM"))
            #expect(await isRenewed(lease.events))
            #expect(lease.isValid)
            try await lease.release()
            #expect(try server.command("EXISTS", "held") == "0")
            #expect(try server.command("CONFIG", "SET", "maxmemory", "0") == "OK")
            try await locks.withLock("new") { _ in }
        }
    }

    @Test("A key of the wrong type or an exhausted token sequence gives `misconfigured`, and no lock is created")
    func collisions() async throws {
        try await RedisTestServer.with { server in
            _ = try server.command("LPUSH", "list", "1")
            let wrongType = try await error(server.url, name: "list")
            #expect(wrongType.code == .misconfigured)
            #expect("\(wrongType)".contains("WRONGTYPE"))
            try server.command("SET", Keyspace.unprefixed.sequenceKey, "abc")
            let corrupt = try await error(server.url, name: "bad")
            #expect(corrupt.code == .misconfigured)
            #expect("\(corrupt)".contains("WRONGTYPE"))
            #expect(try server.command("GET", Keyspace.unprefixed.sequenceKey) == "abc")
            #expect(try server.command("EXISTS", "bad") == "0")
            try server.command("DEL", Keyspace.unprefixed.sequenceKey)
            try server.command("XADD", Keyspace.unprefixed.sequenceKey, "MAXLEN", "0", "9007199254740-990", "", "")
            let exhausted = try await error(server.url, name: "full")
            #expect(exhausted.code == .misconfigured)
            #expect("\(exhausted)".contains("EXHAUSTED"))
            #expect(try server.command("EXISTS", "full") == "0")
        }
    }

    @Test("Renewals and releases succeed after the server's script cache was flushed")
    func scriptFlush() async throws {
        try await withLocks(configuration: .renewing) { server, locks in
            for _ in 0..<3 {
                let lease = try await locks.acquire("x")
                #expect(try server.command("SCRIPT", "FLUSH") == "OK")
                #expect(await isRenewed(lease.events))
                #expect(try server.command("SCRIPT", "FLUSH") == "OK")
                try await lease.release()
                #expect(try server.command("EXISTS", "x") == "0")
            }
        }
    }

    @Test("A server that is down gives `quorumUnreachable`, and the message names the address and the cause")
    func unreachable() async throws {
        let port = try await RedisTestServer.with { $0.port }
        try await RedisLocks.with(.node("redis://127.0.0.1:\(port)"), configuration: .fourSecondsPerRequest) { locks in
            let error = try await #require(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.milliseconds(200)))
            }
            #expect(error.code == .quorumUnreachable)
            #expect("\(error)".contains("127.0.0.1:\(port)"))
            #expect("\(error)".lowercased().contains("refused"))
        }
    }

    @Test("Redlock refuses a server in cluster mode, because names share their fencing tokens under Redlock")
    func clusterAmongOthers() async throws {
        let inCluster = { () throws -> RedisTestServer.Options in
            var options = RedisTestServer.Options()
            options.configuration = ["cluster-enabled yes", "cluster-port \(try LoopbackPort.findFree())"]
            return options
        }
        try await RedisTestServer.with(inCluster()) { first in
            try await RedisTestServer.with(inCluster()) { second in
                try await RedisLocks.with(.redlock([first.url, second.url]), configuration: .patient) { locks in
                    let error = try await #require(throws: LockError.self) { try await locks.connect() }
                    #expect(error.code == .misconfigured)
                    #expect("\(error)".contains("is a Redis Cluster; each Redlock node must be a standalone server"))
                }
            }
        }
    }

    @Test(
        "A malformed URL is refused when the client is created, and the error names the faulty part",
        arguments: [
            ("http://127.0.0.1:1", "redis://"), ("redis://127.0.0.1:65537", "port"),
            ("redis://127.0.0.1:1/abc", "database"), ("", "redis://"),
        ])
    func badURLs(url: String, part: String) throws {
        let error = #expect(throws: LockError.self) { try RedisLocks(.node(url)) }
        #expect(error?.code == .misconfigured)
        #expect(error?.message.contains(part) == true, "\(error?.message ?? "")")
    }

    @Test("A password for another machine is not sent in the clear unless that is overridden")
    func plaintextPassword() throws {
        // The check treats this spelling of ::1 as another machine.
        let error = #expect(throws: LockError.self) { try RedisLocks(.node("redis://:hush@[0::1]:1")) }
        #expect(error?.code == .misconfigured)
        #expect(error?.message.contains("hush") == false)
        var configuration = RedisLocks.Configuration.patient
        configuration.unsafeAllowPlaintextPasswords = true
        _ = try RedisLocks(.node("redis://:hush@[0::1]:1"), configuration: configuration)
    }
}

extension InMemoryLogHandler.Entry {
    fileprivate var isAboutRole: Bool {
        message == "Lock node refused" && metadata["reason"]?.description.contains("not a master") == true
    }
}

/// The package's folder.
func sourceFolder(above file: String) -> String {
    file.split(separator: "/").dropLast(4).map { "/" + $0 }.joined()
}
