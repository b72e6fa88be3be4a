import RedisLocks
import TestSupport
import Testing

@Suite("Clients with different key prefixes on one server", .timeLimit(.minutes(5)))
struct NeighbourTests {
    private static let modes: [LockMode] = [.exclusive, .fair, .shared, .permits(of: 2), .leader()]

    private func withClients(
        _ first: RedisLocks.Configuration, _ second: RedisLocks.Configuration,
        _ body: (RedisTestServer, RedisLocks, RedisLocks) async throws -> Void
    ) async throws {
        try await RedisTestServer.with { server in
            try await RedisLocks.with(.node(server.url), configuration: first) { one in
                try await RedisLocks.with(.node(server.url), configuration: second) { try await body(server, one, $0) }
            }
        }
    }

    private func guarded(_ prefix: String) -> RedisLocks.Configuration {
        RedisLocks.Configuration.under(prefix).with { $0.restartGuard = .on }
    }

    @Test("Two prefixes share no lock, token, job or quarantine", arguments: ["blog:", "{blog}", ""])
    func separation(other: String) async throws {
        try await withClients(guarded("shop:"), guarded(other).with { $0.maximumTTL = .seconds(3600) }) {
            _, shop, blog in
            try await shop.initialize()
            let lease = try await shop.acquire("a")
            await lease.raiseTokens(above: lease.fencingToken + 3_600_000_000)
            #expect(try await blog.status(of: "a").nodes[0].quarantine ?? .zero > .seconds(3000))
            try await blog.initialize()
            #expect(try await blog.withLock("a") { $0.fencingToken } < lease.fencingToken + 3_600_000_000)
            #expect(try await blog.heldLocks().locks.map(\.name) == (other.isEmpty ? ["shop:a"] : []))
            for client in [shop, blog] { #expect(try await client.runOnce("job", occurrence: 1) { _ in 1 } == .ran(1)) }
            try await lease.release()
        }
    }

    @Test("A client that locks the full key name and a client with the prefix exclude each other in every mode")
    func fullName() async throws {
        try await withClients(.under("shop:"), .patient) { _, prefixed, plain in
            for (holder, name, rival, rivalName) in [
                (prefixed, "a", plain, "shop:a"), (plain, "shop:a", prefixed, "a"),
            ] {
                for held in Self.modes {
                    let lease = try await holder.acquire(name, as: held)
                    for asked in Self.modes {
                        let error = await #expect(throws: LockError.self) {
                            try await rival.acquire(rivalName, as: asked, wait: .milliseconds(5))
                        }
                        #expect(error?.code == .waitTimedOut)
                    }
                    // This throws if the rival has deleted the gate.
                    try await lease.release()
                }
            }
        }
    }

    @Test(
        "A waiter does not poll while another prefix's queue holds the key, and gets the lock when that queue releases it",
        arguments: [LockMode.exclusive, .fair])
    func foreignGate(mode: LockMode) async throws {
        try await withClients(.under("shop:"), .patient) { server, prefixed, plain in
            let lease = try await plain.acquire("shop:a", as: .shared)
            async let name = prefixed.withLock("a", as: mode, wait: .patient) { $0.name }
            try await server.waitUntilRegistered()
            #expect(try await server.settledCount() < 100)
            try await lease.release()
            #expect(try await name == "a")
        }
    }

    @Test("After a restart, the prefix is in quarantine while the full name may still be held")
    func restart() async throws {
        try await withClients(guarded("shop:"), guarded("")) { server, prefixed, plain in
            try await prefixed.initialize()
            try await plain.initialize()
            _ = try await plain.acquire("shop:a").detach()
            try server.restartEmpty()
            try await waitUntil("the client has reconnected") {
                try await prefixed.status(of: "a").nodes[0].state == .free
            }
            #expect(try await prefixed.attempt("a").attempt == .paused)
        }
    }

    @Test(
        "If the ACL forbids the client's keys, the error names the remedy",
        arguments: [("blog:", "~blog:* &blog:*"), ("", "set `keyPrefix`")])
    func deniedKeys(prefix: String, remedy: String) async throws {
        try await withLocks(configuration: .under(prefix)) { server, locks in
            try server.command("ACL", "SETUSER", "default", "resetkeys", "~shop:*")
            let error = try await #require(throws: LockError.self) { try await locks.acquire("a") }
            #expect(error.message.contains(remedy))
            #expect(error.names == ["a"])
        }
    }
}
