import TestSupport
import Testing

@testable import RedisLocks

/// Foreign locks and waits last longer than a test may take, so that no timer can hide a missing announcement.
@Suite("What a waiter does when it is told, on real servers", .timeLimit(.minutes(5)))
struct WakingTests {
    private static let ttl = Duration.seconds(30_000)
    /// Two thirds of the ttl, in milliseconds: for as long as a test may take, each change looks like a renewal.
    private static let due = 20_000_000

    /// Lets a task wait for a foreign lock whose renewal is due, runs `body`, and then deletes that lock: the task must get it.
    private static func whileRenewalIsDue(_ body: @Sendable (RedisTestServer) async throws -> Void) async throws {
        var options = RedisTestServer.Options()
        options.users = ["locks on >secret ~* &* +@all"]
        var configuration = RedisLocks.Configuration.patient
        (configuration.ttl, configuration.maximumTTL, configuration.maximumHold) = (ttl, ttl, nil)
        try await RedisTestServer.with(options) { [configuration] server in
            let url = server.url(user: "locks", password: "secret")
            try await RedisLocks.with(.node(url), configuration: configuration) { locks in
                try server.command("SET", "job", "foreign", "PX", "\(due)")
                async let waiting = locks.acquire("job", wait: .upTo(.seconds(600)))
                try await server.waitUntilRegistered()
                try await body(server)
                try server.command("DEL", "job")
                try await waiting.release()
            }
        }
    }

    @Test("A renewal that is due costs a read and no acquire, and the release behind it is heard of")
    func dueRenewal() async throws {
        try await Self.whileRenewalIsDue { server in
            let asked = try await server.settledCount()
            let before = try server.commands()
            for renewal in 1...3 {
                try server.command("PEXPIRE", "job", "\(Self.due + 1_000 * renewal)")
                try await server.waitUntilRegistered()
            }
            #expect(try await server.settledCount() == asked)
            #expect(try server.commands()["set"] == before["set"])
            #expect(try server.commands()["pttl"] == before["pttl", default: 0] + 3)
        }
    }

    @Test("A read that the server refuses to register leaves nobody asleep")
    func refusedLook() async throws {
        try await Self.whileRenewalIsDue { server in
            let asked = try await server.settledCount()
            try server.command("ACL", "SETUSER", "locks", "-client|caching")
            try server.command("PEXPIRE", "job", "\(Self.due + 1_000)")
            try await waitUntil("it asks by itself") { try server.commands()["evalsha", default: 0] > asked }
            #expect(try server.registeredCount() == 0, "so it is not by an announcement that it gets the lock")
        }
    }

    @Test("A task that has waited may give its lease back, or drop it, while that is still being booked")
    func quickHolder() async throws {
        try await withLocks(configuration: .patient) { server, locks in
            for round in 0..<100 {
                try server.command("SET", "job", "foreign", "PX", "600000")
                let holder = Task {
                    let lease = try await locks.acquire("job", wait: .upTo(.seconds(600)))
                    if round.isMultiple(of: 2) { try await lease.release() }
                }
                try await server.waitUntilRegistered()
                try server.command("DEL", "job")
                try await holder.value
                try await waitUntil("it is given back") { try server.command("EXISTS", "job") == "0" }
                #expect(try server.commands()["del", default: 0] >= 2 * (round + 1))
            }
        }
    }
}
