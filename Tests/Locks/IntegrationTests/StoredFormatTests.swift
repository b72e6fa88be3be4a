import TestSupport
import Testing

@testable import RedisLocks

/// These keys and values are written as releases store them. If a test fails, change the code and not the text.
@Suite("The stored formats of handles, jobs' last starts and prefixed keys", .timeLimit(.minutes(5)))
struct StoredFormatTests {
    private func withClient(_ body: (RedisTestServer, RedisLocks) async throws -> Void) async throws {
        try await RedisTestServer.with { server in
            try await RedisLocks.with(.node(server.url), configuration: .patient) { try await body(server, $0) }
        }
    }

    @Test("A handle is the owner value of its lock")
    func handle() async throws {
        try await withClient { server, locks in
            let secret = "0123456789abcdef0123456789abcdef01234567"
            _ = try server.command("SET", "x", secret, "PX", "300000")
            let next = try await locks.acquire("x", resuming: LockHandle(secret)).detach()
            #expect(next.secret != secret)
            #expect(try server.command("GET", "x") == next.secret)
        }
    }

    @Test("The boot record of a single server keeps its fields")
    func bootRecord() async throws {
        try await withClient { server, locks in
            let runID = try #require(try server.info("server")["run_id"])
            let end = try #require(Int64(try server.info("server")["server_time_usec"] ?? "")) / 1000 + 62_000
            let state = "\(runID) - changed \(end) \(end - 62_600) 60000 \(end) 0 60000 \(end + 999_000)"
            try server.command("HSET", "redis-locks:boot", "state", state, "pause_end", "\(end)")
            #expect(try await locks.attempt("a").attempt == .paused)
            #expect(try server.command("HGET", "redis-locks:boot", "state") == state)
        }
    }

    @Test("The boot record names the server process from which holders may reclaim, and until when")
    func reclaimWindow() async throws {
        try await withClient { server, locks in
            try await locks.connect()
            try server.restartEmpty()
            #expect(try await locks.attempt("a").attempt == .paused)
            let runID = try #require(try server.info("server")["run_id"])
            let end = try server.command("HGET", "redis-locks:boot", "pause_end")
            #expect(try server.command("HGET", "redis-locks:boot", "reclaim") == "\(runID) - \(end)")
        }
    }

    @Test(
        "The keys of a name keep their layout under a prefix",
        arguments: [
            ("shop:", "a", "shop:redis-locks:{shop:a}:PURPOSE:fence", "shop:redis-locks:{shop:a}:tokens:fence"),
            ("shop:", "a{b}", "shop:redis-locks:PURPOSE:a{b}:fence", "shop:redis-locks:{b}:tokens:fence"),
            ("s:{t}:", "a", "s:{t}:redis-locks:PURPOSE:a:fence", "s:{t}:redis-locks:tokens:fence"),
        ])
    func keysOfName(prefix: String, text: String, layout: String, clusterTokens: String) throws {
        let name = try LockName(text, under: KeyPrefix(prefix))
        let key = { (purpose: String) in layout.replacing("PURPOSE", with: purpose) }
        #expect(Keyspace.queueKeys(of: name) == [prefix + text, key("tickets"), key("order"), key("expiries")])
        #expect(Keyspace.claimKey(of: name) == key("next"))
        #expect(Keyspace.waitersKey(of: name) == key("waiters"))
        #expect(Keyspace.occurrenceKey(of: name) == key("done"))
        #expect(Keyspace.attemptKey(of: name) == key("attempt"))
        #expect(Keyspace.accountKey(of: name) == key("account"))
        #expect(Keyspace.fenceKey(of: name) == clusterTokens)
        #expect(try name.lane == LockName(prefix + text).lane)
    }

    @Test("The tokens and the guards' records keep their keys under a prefix", arguments: ["shop:", "shop:{locks}:"])
    func sharedKeys(prefix: String) throws {
        let keyspace = Keyspace(try KeyPrefix(prefix))
        #expect(keyspace.sequenceKey == prefix + "redis-locks:tokens:fence")
        #expect(keyspace.lanesKey == prefix + "redis-locks:lanes:fence")
        #expect(keyspace.bootKey == prefix + "redis-locks:boot:fence")
        #expect(keyspace.termsKey(nil) == prefix + "redis-locks:terms:fence")
        #expect(keyspace.termsKey(7) == prefix + "redis-locks:terms:7:fence")
    }

    @Test("A job's last start is read with all its fields")
    func lastStart() async throws {
        try await withClient { server, locks in
            let record = "1798675200000 86400000 1798675200250 failed web 1"
            _ = try server.command("SET", "{x}:x:{attempt}:fence", record)
            let attempt = try #require(try await locks.status(of: "x").lastAttempt)
            #expect(attempt.occurrence == 1_798_675_200_000)
            #expect(attempt.period == .seconds(86_400))
            #expect(attempt.started == 1_798_675_200_250)
            #expect(attempt.result == .failed)
            #expect(attempt.holderName == "web 1")
            #expect(attempt.record == record)
        }
    }
}
