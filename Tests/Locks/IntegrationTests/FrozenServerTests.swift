import RedisLocks
import TestSupport
import Testing

@Suite("Cleanup after a server has been frozen", .timeLimit(.minutes(5)))
struct FrozenServerTests {
    @Test("A lock that a frozen server grants long after the client gave up is released at once")
    func stoodStillInRealTime() async throws {
        try await withLocks(configuration: .short(.seconds(3))) { server, locks in
            try await locks.connect()
            try server.pause()
            // The freeze outlasts the connection that carried this request, so its RELEASE has to wait for a new one.
            await #expect(throws: LockError.self) {
                _ = try await locks.acquire("x", wait: .upTo(.seconds(1)))
            }
            try await Task.sleep(for: .seconds(7))  // sleep: the server stays frozen for more than twice the ttl
            try server.resume()
            try await waitUntil("the request is executed") { try server.commandCounts()["set", default: 0] > 0 }
            try await waitUntil("nobody has the name") { try server.command("EXISTS", "x") == "0" }
            #expect(
                try server.command("INFO", "stats").contains("expired_keys:0"), "the key must be released, not expire")
        }
    }
}
