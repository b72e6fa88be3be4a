import TestSupport
import Testing

@testable import RedisLocks

/// Foreign locks and waits outlast the test's time limit, so that no timer can hide a missing notification.
@Suite("How a waiter reacts to notifications from real servers", .timeLimit(.minutes(5)))
struct WakingTests {
    /// Milliseconds.
    private static let ttl = 20_000_000

    /// Lets a task wait for a foreign lock, runs `body`, and then deletes that lock: the task must get it.
    private static func whileWaiting(
        _ body: @Sendable (RedisTestServer, RedisLocks) async throws -> Void
    ) async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all"]
        try await RedisTestServer.with(options) { server in
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: .patient) { locks in
                try server.command("SET", "job", "foreign", "PX", "\(ttl)")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await locks.waitUntilParked()
                try await body(server, locks)
                try server.command("DEL", "job")
                try await waiting.release()
            }
        }
    }

    @Test(
        "Each renewal by the holder costs a waiter one refused acquire, and the waiter is still notified of the release"
    )
    func renewal() async throws {
        try await Self.whileWaiting { server, locks in
            let asked = try server.calls(of: ["evalsha"])
            let before = try server.commands()
            for renewal in 1...3 {
                try server.command("PEXPIRE", "job", "\(Self.ttl + 1_000 * renewal)")
                try await server.waitUntilRegistered()
                try await locks.waitUntilParked()
            }
            #expect(try server.calls(of: ["evalsha"]) == asked + 3)
            #expect(try server.commands()["xadd"] == before["xadd"])
        }
    }

    @Test("A waiter falls back to polling if the server refuses to track the name")
    func refusedRegistration() async throws {
        try await Self.whileWaiting { server, _ in
            let asked = try server.calls(of: ["evalsha"])
            try server.command("ACL", "SETUSER", "locks", "-client|caching")
            try server.command("PEXPIRE", "job", "\(Self.ttl + 1_000)")
            try await waitUntil("the waiter polls") { try server.commands()["evalsha", default: 0] > asked + 1 }
            #expect(try server.registeredCount() == 0, "the waiter must get the lock without a notification")
        }
    }

    @Test("A lease that a waiter releases or drops right after its grant is deleted on the server")
    func quickHolder() async throws {
        try await withLocks { server, locks in
            for round in 0..<100 {
                try server.command("SET", "job", "foreign", "PX", "600000")
                let holder = Task {
                    let lease = try await locks.acquire("job", wait: .upTo(.seconds(600)))
                    if round.isMultiple(of: 2) { try await lease.release() }
                }
                try await server.waitUntilRegistered()
                try server.command("DEL", "job")
                try await holder.value
                try await waitUntil("the lock is released") { try server.command("EXISTS", "job") == "0" }
                #expect(try server.commands()["del", default: 0] >= 2 * (round + 1))
            }
        }
    }
}
