import RedisLocks
import RedislockSupport
import TestSupport
import Testing

@Suite("redislock over TLS", .timeLimit(.minutes(5)))
struct EncryptionTests {
    @Test("run connects over TLS if ?cacert= names the server's authority, and exits with 78 otherwise")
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

    @Test("run respects the minimum TLS version in the system's OpenSSL configuration")
    func systemMinimum() async throws {
        var options = RedisTestServer.Options()
        options.tls = RedisTestServer.TLS()
        options.configuration = ["tls-protocols TLSv1.2"]
        try await RedisTestServer.with(options) { server in
            let file = "\(server.folder)/openssl.cnf"
            for (minimum, status) in [("TLSv1.2", 0 as Int32), ("TLSv1.3", 78)] {
                let lines = ["openssl_conf = a", "[a]", "ssl_conf = b", "[b]", "system_default = c", "[c]"]
                try writeText((lines + ["MinProtocol = \(minimum)\n"]).joined(separator: "\n"), to: file)
                let result = try await Tool.run(
                    "run", "--node", server.tlsURL(host: "127.0.0.1"), "--key", "job", "--", "true",
                    environment: ["OPENSSL_CONF": file])
                #expect(result.status == status, "\(result.errors)")
            }
        }
    }

    // This tests the library. It is here because this package is always built with TLS.
    @Test("A release wakes a waiter that is connected over TLS")
    func release() async throws {
        var options = RedisTestServer.Options()
        options.tls = RedisTestServer.TLS()
        var configuration = RedisLocks.Configuration()
        configuration.ttl = .seconds(60)
        configuration.nodeTimeout = .seconds(15)
        configuration.connectTimeout = .seconds(20)
        try await RedisTestServer.with(options) { server in
            try await RedisLocks.with(.node(server.tlsURL()), configuration: configuration) { locks in
                try server.command("SET", "job", "foreign", "PX", "600000")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await waitUntil("the name is tracked") {
                    try !server.command("INFO", "stats").contains("tracking_total_keys:0")
                }
                try server.command("DEL", "job")
                let lease = try await waiting
                #expect(lease.isValid)
                try await lease.release()
                #expect(try server.command("EXISTS", "job") == "0")
            }
        }
    }
}
