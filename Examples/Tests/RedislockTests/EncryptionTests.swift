import TestSupport
import Testing

@Suite("redislock over TLS", .timeLimit(.minutes(5)))
struct EncryptionTests {
    @Test("takes a lock at a server whose authority ?cacert= names, and is refused without that")
    func authority() async throws {
        var options = RedisTestServer.Options()
        options.tls = RedisTestServer.TLS()
        try await RedisTestServer.with(options) { server in
            let stranger = try await Tool.run(
                "run", "--node", "rediss://127.0.0.1:\(server.tlsPort)", "--key", "job", "--", "echo", "never")
            #expect(stranger.status == 78)
            #expect(stranger.errors.contains("certificate is not accepted"), "\(stranger.errors)")
            #expect(stranger.output == "")

            let trusting = try await Tool.run(
                "run", "--node", server.tlsURL(host: "127.0.0.1"), "--key", "job", "--",
                "redis-cli", "-u", server.url, "EXISTS", "job")
            #expect(trusting.status == 0, "\(trusting.errors)")
            #expect(trusting.output == "1\n")
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }
}
