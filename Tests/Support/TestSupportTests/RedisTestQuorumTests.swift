import TestSupport
import Testing

@Suite("RedisTestQuorum, several servers at once", .timeLimit(.minutes(5)))
struct RedisTestQuorumTests {
    @Test("Of five persistent servers, only those that are restarted empty lose their data")
    func wiped() async throws {
        var options = RedisTestServer.Options()
        options.isPersistent = true
        try await RedisTestQuorum.with(.init(count: 5, isProxied: true, server: options)) { quorum in
            #expect(Set(quorum.urls + quorum.directURLs).count == 10)
            for server in quorum.servers { try server.command("SET", "x", "1") }
            try await quorum.restart([0])
            try await quorum.restartEmpty([1, 2])
            #expect(try quorum.holders(of: "x") == [0, 3, 4])
        }
    }

    #if os(Linux)
        @Test("A test can make a server's clock jump and run faster")
        func clock() async throws {
            try await RedisTestQuorum.with(.init(count: 2, hasClocks: true)) { quorum in
                func time(_ server: RedisTestServer) throws -> Int {
                    try #require(Int(server.command("TIME").split(separator: "\n").first ?? ""))
                }
                try await quorum.jumpClocks([0], by: .seconds(3600))
                try await waitUntil("the first server is an hour ahead") {
                    (3599...3601).contains(try time(quorum.servers[0]) - time(quorum.servers[1]))
                }
                try quorum.servers[0].command("SET", "k", "v", "EX", "3600")
                try await quorum.jumpClocks([0], by: .seconds(3601))
                try await waitUntil("the key has expired") { try quorum.servers[0].command("GET", "k") == "" }
                try await quorum.jumpClocks([0], by: .seconds(-7201))
                try quorum.clocks[1].setRate(1000)
                let before = try time(quorum.servers[1])
                try await waitUntil("many seconds have passed") { try time(quorum.servers[1]) > before + 10 }
            }
        }

        @Test("The first command after a jump sees the new time", arguments: [3600, -3600])
        func jumpIsSeen(seconds: Int) async throws {
            try await RedisTestQuorum.with(.init(count: 1, hasClocks: true)) { quorum in
                let server = quorum.servers[0]
                for _ in 0..<20 {
                    try server.command("SET", "k", "v", "EX", "7200")
                    try await quorum.jumpClocks([0], by: .seconds(seconds))
                    let left = try #require(Int(server.command("TTL", "k")))
                    try #require(abs(left - (7200 - seconds)) < 600)
                }
            }
        }
    #endif
}
