import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct CaptureTests {
    private static let owner = String(repeating: "0f", count: 20)

    @Test func `a MONITOR line is parsed with all its escape sequences`() throws {
        let line = try #require(MonitorLine(#"1700000000.1 [0 127.0.0.1:5] "SET" "a \"b\" \\" "\x00\n" """#))
        #expect(line.arguments == ["SET", "a \"b\" \\", "\0\n", ""])
        #expect(!line.isFromScript)
        #expect(MonitorLine(#"1700000000.1 [0 lua] "GET" "key""#)?.isFromScript == true)
        #expect(MonitorLine("OK") == nil)
    }

    @Test func `a template made from captured commands reproduces those commands`() throws {
        let digests = [String(repeating: "a", count: 40), String(repeating: "b", count: 40)]
        let seen = [
            ["EVALSHA", digests[0], "2", "seat", "{seat}:fence", Self.owner, "10000"],
            ["EVALSHA", digests[1], "1", "seat", Self.owner],
        ]
        let commands = try CommandCapture.commands(in: seen, name: "seat")
        #expect(commands.acquire.filled(name: "seat", owner: Self.owner) == seen[0])
        #expect(commands.release.filled(name: "seat", owner: Self.owner) == seen[1])
        #expect(
            commands.acquire.filled(name: "x", owner: "y") == [
                "EVALSHA", digests[0], "2", "x", "{x}:fence", "y", "10000",
            ])
        #expect(commands.verbs == ["evalsha"])
    }

    @Test func `a name that is as long as an owner value is not taken for one`() throws {
        let name = String(repeating: "n", count: 40)
        let seen = [
            ["EVALSHA", String(repeating: "a", count: 40), "1", name, Self.owner],
            ["EVALSHA", String(repeating: "b", count: 40), "1", name, Self.owner],
        ]
        let commands = try CommandCapture.commands(in: seen, name: name)
        #expect(commands.acquire.filled(name: "x", owner: "y").suffix(2) == ["x", "y"])
    }

    @Test func `a proposed token becomes a placeholder, and the server's run id is not taken for the owner value`()
        throws
    {
        let (digest, runID) = (String(repeating: "a", count: 40), String(repeating: "c", count: 40))
        let acquire = { (owner: String, token: String) in
            ["EVALSHA", digest, "2", "seat", "lanes", owner, token, "10000", runID]
        }
        let sent = [acquire(Self.owner, "1767225600000000"), ["EVALSHA", digest, "1", "seat", Self.owner]]
        let commands = try CommandCapture.commands(in: sent, name: "seat")
        #expect(commands.acquire.filled(name: "seat", owner: "y", token: "7") == acquire("y", "7"))
    }

    @Test func `a capture is refused unless it has exactly two commands that share an owner value`() {
        #expect(throws: BenchmarkError.self) { try CommandCapture.commands(in: [["PING"]], name: "seat") }
        #expect(throws: BenchmarkError.self) {
            try CommandCapture.commands(in: [["SET", "seat", "a"], ["DEL", "seat"]], name: "seat")
        }
        // An extra command between the acquire and the release, as a lock on several nodes may need.
        let sent = [["SET", "seat", Self.owner], ["EVALSHA", "seat", Self.owner], ["DEL", "seat", Self.owner]]
        var lines = (sent + [["ECHO", "seat:end"], ["SET", "seat", "late"]]).map { command in
            "1700000000.1 [0 127.0.0.1:5] " + command.map { "\"\($0)\"" }.joined(separator: " ")
        }
        let seen = CommandCapture.seen(of: "seat") { lines.isEmpty ? nil : lines.removeFirst() }
        #expect(seen == sent)
        #expect(throws: BenchmarkError.self) { try CommandCapture.commands(in: seen, name: "seat") }
    }

    @Test func `a failed capture is repeated, up to the limit of attempts`() async throws {
        var rounds = 0
        func capture(failures: Int) async throws -> [LockCommands] {
            rounds += 1
            if rounds <= failures { throw BenchmarkError("three commands") }
            return [.plain(ttl: 1, releaseDigest: "")]
        }
        #expect(try await CommandCapture.undisturbed(attempts: 3) { try await capture(failures: 2) }.count == 1)
        #expect(rounds == 3)
        rounds = 0
        await #expect(throws: BenchmarkError.self) {
            try await CommandCapture.undisturbed(attempts: 3) { try await capture(failures: 3) }
        }
        #expect(rounds == 3)
    }
}
