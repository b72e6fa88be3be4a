import RedisLocks
import TestSupport
import Testing

@Suite("Claims on real servers", .timeLimit(.minutes(5)))
struct ClaimTests {
    enum Topology: CaseIterable {
        case node, redlock, guarded, cluster, manualsUser
    }

    private static let name = "seat:1"
    private static let key = "{seat:1}:seat:1:{next}:fence"

    /// `body` gets the masters that store the name.
    private func withClient(
        on topology: Topology, _ body: ([RedisTestServer], RedisLocks) async throws -> Void
    ) async throws {
        switch topology {
        case .node, .redlock:
            try await withNodes(.init(count: topology == .node ? 1 : 3)) { try await body($0.servers, $1) }
        case .cluster: try await withShards { try await body([try $0.master(of: Self.name)], $1) }
        case .guarded:
            try await RedisTestGroup.with { group in
                try await RedisLocks.with(.node(group.url), configuration: .guarded()) { locks in
                    try await locks.initialize()
                    try await body([group.master], locks)
                }
            }
        case .manualsUser:
            let page = try readText(sourceFolder(above: #filePath) + "/../docs/operating/redis.md")
            let rule = try #require(page.split(separator: "\n").first { $0.hasPrefix("ACL SETUSER locks ") })
            try await withUser(String(rule.replacing("PASSWORD", with: "secret"))) { server, locks in
                try await body([server], locks)
                #expect(try server.command("ACL", "LOG") == "")
            }
        }
    }

    private func withUser(_ rule: String, _ body: (RedisTestServer, RedisLocks) async throws -> Void) async throws {
        try await RedisTestServer.with { server in
            _ = try server.send(rule.split(separator: " ").map(String.init))
            try await RedisLocks.with(.node(server.url(user: "locks", password: "secret")), configuration: .patient) {
                try await body(server, $0)
            }
        }
    }

    @Test(
        "A waiter leaves a claim, defers to an older claim during its grace period, and deletes its own claim in the end",
        arguments: Topology.allCases, [["seat:1"], ["seat:1", "seat:2"]])
    func claims(on topology: Topology, names: [String]) async throws {
        try await withClient(on: topology) { servers, locks in
            for server in servers { try server.command("SET", Self.name, "stranger", "PX", "600000") }
            async let waiting = locks.acquire(names, wait: .seconds(600))
            try await waitUntil("the waiter has left a claim") {
                try servers.allSatisfy { try $0.command("EXISTS", Self.key) == "1" }
            }
            // This is the claim of a waiter that has waited since 1970, and has a grace period of 100 s.
            for server in servers { try server.command("SET", Self.key, "1 1 100000 0 stranger", "PX", "600000") }
            for server in servers { try server.command("DEL", Self.name) }
            try await waitUntil("the waiter has found the older claim") {
                try servers.contains { try Int($0.command("PTTL", Self.key)) ?? 0 <= 100_000 }
            }
            for server in servers { #expect(try server.command("EXISTS", Self.name) == "0") }
            // Ends the grace period, and changes the name's key to wake the waiter.
            let script = "redis.call('DEL', KEYS[2]) redis.call('SET', KEYS[1], 'stranger', 'PX', 100)"
            for server in servers { _ = try server.send(["EVAL", script, "2", Self.name, Self.key]) }
            try await waiting.release()
            try await waitUntil("no claim is left") {
                try servers.allSatisfy { try $0.command("EXISTS", Self.key) == "0" }
            }
        }
    }

    @Test("A user who has no permission for the claim's key waits without a claim, and gets the lock")
    func withoutPermission() async throws {
        let rule = "ACL SETUSER locks on >secret ~seat:1 ~{seat:1}:fence ~{redis-locks:*}:fence &* +@all"
        try await withUser(rule) { server, locks in
            try server.command("SET", Self.name, "stranger", "PX", "600000")
            async let waiting = locks.acquire(Self.name, wait: .seconds(600))
            try await waitUntil("the claim is refused") { try server.command("ACL", "LOG").contains(Self.key) }
            try server.command("DEL", Self.name)
            #expect(try await waiting.isValid)
        }
    }
}
