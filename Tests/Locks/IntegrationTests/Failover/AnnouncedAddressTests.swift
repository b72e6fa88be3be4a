import RedisLocks
import TestSupport
import Testing

@Suite("Servers that answer, but cannot be used as they are set up", .timeLimit(.minutes(5)))
struct AnnouncedAddressTests {
    /// What `connect`, `status` and a single attempt say.
    private func complaints(about url: String, _ configuration: RedisLocks.Configuration) async throws -> [String] {
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            let connecting = await #expect(throws: LockError.self) { try await locks.connect() }
            let attempt = await #expect(throws: LockError.self) { try await locks.acquire("job", wait: .zero) }
            let status = try await locks.status(of: "job").nodes[0].state
            return [connecting?.description ?? "", attempt?.description ?? "", "\(status)"]
        }
    }

    @Test("The address that Sentinels announce is named, whether it refuses or is silent", arguments: [false, true])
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
        "So is the address that a Cluster announces, and its ?",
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

    @Test("A Sentinel that wants a password is not told the master's, and the error says where its own goes")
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

    @Test("A server that checks slots without calling itself a Cluster is refused at once, with the way out")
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

    @Test("Where scripts may not call INFO, the guard is refused at once, and the setting that the error names works")
    func infoInScripts() async throws {
        try await RedisTestGroup.with { group in
            try await FaultProxy.with(to: group.master.port) { proxy in
                // No script may call ROLE.
                proxy.set(.requests, .replace("call('INFO', 'replication')", with: "call('ROLE'               )"))
                try await RedisLocks.with(.node(proxy.url), configuration: .guarded()) { locks in
                    let error = await #expect(throws: LockError.self) {
                        try await locks.acquire("job", wait: .seconds(3600))
                    }
                    #expect(error?.code == .misconfigured && error?.message.contains("`.unsafeOff`") == true)
                }
                try await RedisLocks.with(.node(proxy.url), configuration: .guarded(.unsafeOff)) { locks async throws in
                    #expect(try await locks.withLock("job") { _ in 1 } == 1)
                }
            }
        }
    }
}
