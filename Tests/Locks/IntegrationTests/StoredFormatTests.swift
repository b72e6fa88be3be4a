import RedisLocks
import TestSupport
import Testing

/// These keys and values are written as release 0.4.0 stores them. If a test fails, change the code and not the text.
@Suite("The stored formats of handles and jobs' last starts", .timeLimit(.minutes(5)))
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
