import RedislockSupport
import TestSupport
import Testing

@Suite("redislock run with a short ttl", .timeLimit(.minutes(5)))
struct RenewalTests {
    @Test("run renews the lock, and so keeps it for longer than its ttl")
    func renewsInRealTime() async throws {
        try await RedisTestServer.with { server in
            let script = "sleep 5; exec redis-cli -p \(server.port) get job"
            let result = try await run(server, ["--ttl", "3s"], command: ["sh", "-c", script])
            #expect(result.status == 0)
            #expect(result.output.count > 10, "the owner value: \(result.output)")
        }
    }

    @Test("If --minimum-hold equals --maximum-hold, run exits with the command's status although the lease ends later")
    func minimumIsMaximumHoldInRealTime() async throws {
        try await RedisTestServer.with { server in
            let result = try await run(
                server, ["--ttl", "1s", "--minimum-hold", "2s", "--maximum-hold", "2s"], command: ["true"])
            #expect(result.status == 0 && !result.errors.contains("maximum hold"), "\(result.errors)")
        }
    }

    @Test("With -v, run logs the acquisition, renewal and release to stderr")
    func verboseInRealTime() async throws {
        try await RedisTestServer.with { server in
            let result = try await run(server, ["-v", "--ttl", "3s"], command: ["sh", "-c", "sleep 2; echo out"])
            #expect(result.status == 0)
            #expect(result.output == "out\n")
            let token = try #require(try server.lastToken())
            for word in [
                "Acquired the lock.", "token=\(token)", "waited=", "Renewed", "has ended", "Released the lock.",
            ] {
                #expect(result.errors.contains(word), "\(word) in \(result.errors)")
            }
        }
    }
}
