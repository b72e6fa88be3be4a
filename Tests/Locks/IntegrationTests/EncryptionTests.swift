#if TLS
    import RedisLocks
    import TestSupport
    import Testing

    @Suite("Locks over encrypted connections", .timeLimit(.minutes(5)))
    struct EncryptionTests {
        @Test("A lock is taken, and its release wakes a waiter")
        func release() async throws {
            var options = RedisTestServer.Options()
            options.tls = RedisTestServer.TLS()
            try await RedisTestServer.with(options) { server in
                try await RedisLocks.with(.node(server.tlsURL()), configuration: .patient) { locks in
                    try server.command("SET", "job", "foreign", "PX", "600000")
                    async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                    try await server.waitUntilRegistered()
                    try server.command("DEL", "job")
                    let lease = try await waiting
                    #expect(lease.isValid)
                    try await lease.release()
                    #expect(try server.command("EXISTS", "job") == "0")
                }
            }
        }
    }
#endif
