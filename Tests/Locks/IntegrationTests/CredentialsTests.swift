import RedisLocks
import Synchronization
import TestSupport
import Testing

@Suite("Credentials that change", .timeLimit(.minutes(5)))
struct CredentialsTests {
    private struct Outage: Error, CustomStringConvertible {
        let description = "geheim"
    }

    private func withServer(_ body: (RedisTestServer, LockNodes) async throws -> Void) async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >first ~* &* +@all"]
        try await RedisTestServer.with(options) { try await body($0, .node("redis://locks@127.0.0.1:\($0.port)")) }
    }

    @Test("Each connection asks for the credentials again, so renewals and notifications survive a password change")
    func rotation() async throws {
        let password = Mutex("first")
        try await withServer { server, nodes in
            var configuration = RedisLocks.Configuration.renewing
            configuration.credentials = { location in
                #expect(location == "127.0.0.1:\(server.port)")
                return .init(password: password.withLock { $0 })
            }
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                let lease = try await locks.acquire("held")
                try server.command("ACL", "SETUSER", "locks", "resetpass", ">second")
                password.withLock { $0 = "second" }
                try server.command("CLIENT", "KILL", "USER", "locks")
                #expect(await isRenewed(lease.events))
                try await lease.release()
                try server.command("SET", "x", "foreign")
                async let waiting = locks.acquire("x", wait: .patient)
                try await server.waitUntilRegistered()
                try server.command("DEL", "x")
                try await waiting.release()
            }
        }
    }

    @Test(
        "A credentials provider that fails or hangs is called again, and its error text is not exposed",
        arguments: [false, true])
    func outageInRealTime(hangs: Bool) async throws {
        let isDown = Atomic(true)
        try await withServer { _, nodes in
            var configuration = RedisLocks.Configuration.brisk
            configuration.connectTimeout = .seconds(1)
            configuration.credentials = { _ in
                guard isDown.load(ordering: .relaxed) else { return .init(user: "locks", password: "first") }
                if hangs { for await _ in AsyncStream<Never>(Never.self, { _ in }) {} }
                throw Outage()
            }
            try await RedisLocks.with(nodes, configuration: configuration) { locks in
                let error = try await refusal(locks, wait: .upTo(.seconds(3)))
                #expect(error.code == .quorumUnreachable)
                #expect(error.description.contains("provider of credentials"), "\(error)")
                #expect(!error.description.contains("geheim"))
                isDown.store(false, ordering: .relaxed)
                try await locks.acquire("x", wait: .patient).release()
            }
        }
    }

    @Test(
        "The client refuses to send a provider's password unencrypted to another host, and refuses a user without a password"
    )
    func refused() {
        var configuration = RedisLocks.Configuration.patient
        let lone = #expect(throws: LockError.self) { try RedisLocks(.node("redis://geheim@127.0.0.1:1")) }
        #expect(lone?.message.contains("no password") == true && lone?.message.contains("geheim") == false)
        configuration.credentials = { _ in .init(password: "geheim") }
        let clear = #expect(throws: LockError.self) {
            try RedisLocks(.node("redis://[0::1]:1"), configuration: configuration)
        }
        #expect(clear?.message.contains("unencrypted") == true)
    }

    @Test("The description and the dump of `Credentials` do not contain the password")
    func hidden() {
        var text = "\(RedisLocks.Credentials(password: "geheim"))"
        dump(RedisLocks.Credentials(password: "geheim"), to: &text)
        #expect(!text.contains("geheim"))
    }
}
