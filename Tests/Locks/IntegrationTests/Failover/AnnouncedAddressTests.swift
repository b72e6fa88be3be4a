import RedisLocks
import TestSupport
import Testing

@Suite("Servers that respond, but are set up in a way that the client cannot use", .timeLimit(.minutes(5)))
struct AnnouncedAddressTests {
    /// Returns the error texts of `connect`, a single attempt and `status`.
    private func complaints(about url: String, _ configuration: RedisLocks.Configuration) async throws -> [String] {
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            let connecting = await #expect(throws: LockError.self) { try await locks.connect() }
            let attempt = await #expect(throws: LockError.self) { try await locks.acquire("job", wait: .zero) }
            let status = try await locks.status(of: "job").nodes[0].state
            return [connecting?.description ?? "", attempt?.description ?? "", "\(status)"]
        }
    }

    @Test(
        "The error names the address that the Sentinels announce, whether that address refuses connections or is silent",
        arguments: [false, true])
    func sentinelInRealTime(isSilent: Bool) async throws {
        try await RedisTestServer.with { master in
            try await master.withSentinel { sentinel in
                if isSilent { try master.pause() } else { try master.kill() }
                for text in try await complaints(about: sentinel.serviceURL, RedisLocks.Configuration()) {
                    #expect(
                        text.contains("announce \(master.address)") && text.contains("replica-announce-ip"), "\(text)")
                }
            }
        }
    }

    @Test(
        "The error names an unusable address that a Cluster announces, or the setting to fix if it announces no host name",
        arguments: [
            ("cluster-announce-port", "1", "announces 127.0.0.1:1"),
            ("cluster-preferred-endpoint-type", "hostname", "cluster-announce-hostname"),
        ])
    func clusterInRealTime(setting: String, value: String, words: String) async throws {
        try await RedisTestCluster.with(.init(shards: 1)) { cluster in
            try cluster.servers[0].command("CONFIG", "SET", setting, value)
            for text in try await complaints(about: cluster.url, RedisLocks.Configuration()) {
                #expect(text.contains(words), "\(text)")
            }
        }
    }

    @Test("A Sentinel that requires a password is not sent the master's, and the error names `sentinel_password`")
    func sentinelPassword() async throws {
        var options = RedisTestGroup.Options(sentinels: 1)
        options.server.password = "secret1"
        options.sentinel.password = "secret2"
        try await RedisTestGroup.with(options) { group in
            let url = "redis+sentinel://:secret1@\(group.sentinelAddresses)/locks"
            for text in try await complaints(about: url, .patient) {
                #expect(text.contains("?sentinel_password=") && !text.contains("redis://:PASSWORD"), "\(text)")
                #expect(!text.contains("secret"))
            }
        }
    }

    @Test(
        "A server that enforces hash slots but hides its cluster mode is refused at once, and the error names the remedy"
    )
    func hiddenCluster() async throws {
        try await RedisTestCluster.with(.init(shards: 1)) { cluster in
            try await FaultProxy.with(to: cluster.servers[0].port) { proxy in
                proxy.set(.replies, .hide("_mode:cluster"))
                try await RedisLocks.with(.node(proxy.url), configuration: .patient) { locks in
                    let error = await #expect(throws: LockError.self) {
                        try await locks.acquire("job", wait: .seconds(3600))
                    }
                    #expect(error?.code == .misconfigured && error?.message.contains("one shard") == true)
                }
            }
        }
    }

    @Test("If scripts may not call INFO, the failover guard fails at once, and the setting that the error names works")
    func infoInScripts() async throws {
        try await RedisTestGroup.with { group in
            try await FaultProxy.with(to: group.master.port) { proxy in
                // Redis forbids ROLE in scripts, so this simulates a forbidden INFO.
                proxy.set(.requests, .replace("call('INFO', 'replication')", with: "call('ROLE'               )"))
                try await RedisLocks.with(.node(proxy.url), configuration: .guarded()) { locks in
                    let error = await #expect(throws: LockError.self) {
                        try await locks.acquire("job", wait: .seconds(3600))
                    }
                    #expect(
                        error?.code == .misconfigured && error?.message.contains("`failoverGuard = .unsafeOff`") == true
                    )
                }
                try await RedisLocks.with(.node(proxy.url), configuration: .guarded(.unsafeOff)) { locks async throws in
                    #expect(try await locks.withLock("job") { _ in 1 } == 1)
                }
            }
        }
    }
}
