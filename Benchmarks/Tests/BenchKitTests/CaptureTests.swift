import Testing

@testable import BenchKit

@Suite struct CaptureTests {
    private static let owner = String(repeating: "0f", count: 20)

    @Test func `a line of MONITOR is read with everything that it escapes`() throws {
        let line = try #require(MonitorLine(#"1700000000.1 [0 127.0.0.1:5] "SET" "a \"b\" \\" "\x00\n" """#))
        #expect(line.arguments == ["SET", "a \"b\" \\", "\0\n", ""])
        #expect(!line.isFromScript)
        #expect(MonitorLine(#"1700000000.1 [0 lua] "GET" "key""#)?.isFromScript == true)
        #expect(MonitorLine("OK") == nil)
    }

    @Test func `what was seen becomes a template, and the template says the same again`() throws {
        let digests = [String(repeating: "a", count: 40), String(repeating: "b", count: 40)]
        let seen = [
            ["EVALSHA", digests[0], "2", "seat", "{seat}:fence", Self.owner, "10000"],
            ["EVALSHA", digests[1], "1", "seat", Self.owner],
        ]
        let commands = try CommandCapture.commands(in: seen, name: "seat")
        #expect(commands.acquire.filled(name: "seat", owner: Self.owner) == [seen[0]])
        #expect(commands.release.filled(name: "seat", owner: Self.owner) == [seen[1]])
        #expect(
            commands.acquire.filled(name: "x", owner: "y") == [
                ["EVALSHA", digests[0], "2", "x", "{x}:fence", "y", "10000"]
            ])
        #expect(commands.acquire.verbs == ["evalsha"])
    }

    @Test func `a name that is as long as an owner value is not taken for one`() throws {
        let name = String(repeating: "n", count: 40)
        let seen = [
            ["EVALSHA", String(repeating: "a", count: 40), "1", name, Self.owner],
            ["EVALSHA", String(repeating: "b", count: 40), "1", name, Self.owner],
        ]
        let commands = try CommandCapture.commands(in: seen, name: name)
        #expect(commands.acquire.filled(name: "x", owner: "y").first?.suffix(2) == ["x", "y"])
    }

    @Test(arguments: [true, false])
    func `a token that is asked for behind the name belongs to the same half`(hasTrimmed: Bool) throws {
        let owner = hasTrimmed ? Self.owner : String(repeating: "f0", count: 20)
        let trim = hasTrimmed ? ["MAXLEN", "0"] : []
        let sent: [[String]] = [
            ["SET", "seat", owner, "NX", "PX", "10000"], ["XADD", "tokens"] + trim + ["*", "", ""],
            ["EVALSHA", String(repeating: "b", count: 40), "1", "seat", owner],
        ]
        let others = "1700000000.1 [0 127.0.0.1:6] \"XADD\" \"tokens\" \"*\" \"\" \"\""
        var lines = (sent + [["ECHO", "seat:end"]]).map { command in
            "1700000000.1 [0 127.0.0.1:5] " + command.map { "\"\($0)\"" }.joined(separator: " ")
        }
        lines.insert(others, at: 1)
        let seen = CommandCapture.seen(of: "seat") { lines.isEmpty ? nil : lines.removeFirst() }
        #expect(seen == sent, "and not that of another client")
        let commands = try CommandCapture.commands(in: seen, name: "seat")
        #expect(commands.acquire.filled(name: "seat", owner: owner) == Array(sent.prefix(2)))
        #expect(commands.release.filled(name: "seat", owner: owner) == [sent[2]])
        #expect(commands.verbs == ["set", "xadd", "evalsha"])
    }

    @Test func `a token that is proposed is another one each time`() throws {
        let sent = [
            ["SET", "seat", Self.owner, "NX", "PX", "10000"],
            ["ZADD", "lanes", "XX", "GT", "CH", "1767225600000000", "p:7"],
            ["PEXPIRETIME", "seat"], ["EVALSHA", String(repeating: "b", count: 40), "1", "seat", Self.owner],
        ]
        let commands = try CommandCapture.commands(in: sent, name: "seat")
        #expect(commands.acquire.parts.count { $0 == .token } == 1 && commands.acquire.parts.count { $0 == .next } == 2)
        let filled = commands.acquire.filled(name: "seat", owner: Self.owner, token: "1767225600000000")
        #expect(filled == Array(sent.prefix(3)))
        #expect(commands.acquire.verbs == ["set", "zadd", "pexpiretime"])
    }

    @Test func `more commands than a lock needs are not measured as if they were two`() {
        #expect(throws: BenchmarkError.self) { try CommandCapture.commands(in: [["PING"]], name: "seat") }
        #expect(throws: BenchmarkError.self) {
            try CommandCapture.commands(in: [["SET", "seat", "a"], ["DEL", "seat"]], name: "seat")
        }
        // A round in between, as a lock may need one with several nodes.
        let sent = [["SET", "seat", Self.owner], ["EVALSHA", "seat", Self.owner], ["DEL", "seat", Self.owner]]
        var lines = (sent + [["ECHO", "seat:end"], ["SET", "seat", "late"]]).map { command in
            "1700000000.1 [0 127.0.0.1:5] " + command.map { "\"\($0)\"" }.joined(separator: " ")
        }
        let seen = CommandCapture.seen(of: "seat") { lines.isEmpty ? nil : lines.removeFirst() }
        #expect(seen == sent)
        #expect(throws: BenchmarkError.self) { try CommandCapture.commands(in: seen, name: "seat") }
    }

    @Test func `a node that got a script where the others got plain commands is no baseline`() throws {
        let plain = LockCommands.plain(ttl: 1, releaseDigest: "")
        let script = LockCommands(acquire: plain.release, release: plain.release)
        #expect(try CommandCapture.alike([plain, plain]).count == 2)
        #expect(throws: BenchmarkError.self) { try CommandCapture.alike([plain, plain, script]) }
    }

    @Test func `a lock that took more commands than two is watched again, but not for ever`() async throws {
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
