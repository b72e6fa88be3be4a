import RedisLocks
import Synchronization
import TestSupport
import Testing

@Suite("Providers of credentials for servers that are given by name", .timeLimit(.minutes(5)))
struct CredentialsProviderTests {
    private final class Passwords: Sendable {
        private let asked = Mutex<Set<String>>([])

        var servers: Set<String> { asked.withLock { $0 } }

        var provider: RedisLocks.Credentials.Provider {
            { server in
                self.asked.withLock { _ = $0.insert(server) }
                return .init(password: "secret")
            }
        }
    }

    private var protected: RedisTestServer.Options {
        var options = RedisTestServer.Options()
        options.password = "secret"
        return options
    }

    private func lock(at url: String, _ passwords: Passwords, _ sentinels: Passwords = Passwords()) async throws {
        var configuration = RedisLocks.Configuration.unguarded
        configuration.credentials = passwords.provider
        configuration.sentinelCredentials = sentinels.provider
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            try await locks.acquire("job", wait: .patient).release()
        }
    }

    @Test("A single server's provider gets its host and port")
    func server() async throws {
        try await RedisTestServer.with(protected) { server in
            let passwords = Passwords()
            try await lock(at: "redis://localhost:\(server.port)", passwords)
            #expect(passwords.servers == ["localhost:\(server.port)"])
        }
    }

    @Test("The Sentinels' provider gets their host and port, and the master's gets the announced address")
    func sentinel() async throws {
        var options = RedisTestGroup.Options(replicas: 0, sentinels: 1, server: protected)
        options.sentinel = protected
        try await RedisTestGroup.with(options) { group in
            let passwords = Passwords()
            let sentinels = Passwords()
            let host = "localhost:\(group.sentinels[0].port)"
            try await lock(at: "redis+sentinel://\(host)/locks", passwords, sentinels)
            #expect(sentinels.servers == [host])
            #expect(passwords.servers == [group.master.address])
        }
    }

    @Test(
        "A Cluster's provider gets the host and port of its seed and its masters",
        arguments: ["redis+cluster", "redis"])
    func cluster(scheme: String) async throws {
        try await RedisTestCluster.with(.init(shards: 2, server: protected)) { cluster in
            let passwords = Passwords()
            let seed = "localhost:\(cluster.servers[0].port)"
            try await lock(at: "\(scheme)://\(seed)", passwords)
            #expect(passwords.servers.subtracting(cluster.servers.map(\.address)) == [seed])
        }
    }

    private func complaint(about url: String, _ configuration: RedisLocks.Configuration) async throws -> String {
        try await RedisLocks.with(.node(url), configuration: configuration) { locks in
            let error = try await #require(throws: LockError.self) { try await locks.connect() }
            #expect(error.code == .quorumUnreachable)
            return error.description
        }
    }

    @Test(
        "The error names a provider that is too slow for a Sentinel or a seed",
        arguments: ["redis+sentinel://127.0.0.1:1/locks", "redis+cluster://127.0.0.1:1"])
    func slowProviderInRealTime(url: String) async throws {
        var configuration = RedisLocks.Configuration()
        configuration.credentials = { _ in
            for await _ in AsyncStream<Never>(Never.self, { _ in }) {}
            throw CancellationError()
        }
        configuration.sentinelCredentials = configuration.credentials
        let text = try await complaint(about: url, configuration)
        #expect(text.contains("The provider of credentials for 127.0.0.1:1 took longer than 1."), "\(text)")
        #expect(!text.contains("did not answer"), "\(text)")
    }

    @Test(
        "The error for a silent Sentinel or seed names the setting for its time",
        arguments: ["redis+sentinel://HOST/locks", "redis+cluster://HOST"])
    func silentServerInRealTime(url: String) async throws {
        let silence: FakePeer.Script = { try $0.hang() }
        try await FakePeer.with(silence) { peer in
            let text = try await complaint(about: url.replacing("HOST", with: "127.0.0.1:\(peer.port)"), .init())
            #expect(text.contains("127.0.0.1:\(peer.port) did not answer within 1."), "\(text)")
            #expect(text.contains("`connectTimeout` is 2.0 seconds"), "\(text)")
        }
    }
}
