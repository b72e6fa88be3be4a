import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("redislock run", .timeLimit(.minutes(5)))
struct RunTests {
    @Test(
        "run exits with the command's status, or with 128 + n after signal n",
        arguments: [("exit 0", 0), ("exit 7", 7), ("exit 74", 74), ("kill -TERM $$", 143), ("kill -KILL $$", 137)])
    func status(script: String, status: Int32) async throws {
        try await RedisTestServer.with { server in
            let result = try await run(server, command: ["sh", "-c", script])
            #expect(result.status == status)
            #expect(result.wasSignalled == script.hasPrefix("kill"))
            #expect(result.errors == "")
            #expect(try server.command("EXISTS", "job") == "0")
            #expect(try server.lastToken() != nil)
        }
    }

    @Test("run passes stdin, stdout and stderr through")
    func streams() async throws {
        try await RedisTestServer.with { server in
            let result = try await run(server, command: ["sh", "-c", "cat; echo oops >&2"], input: "line 1\nline 2\n")
            #expect(result.status == 0)
            #expect(result.output == "line 1\nline 2\n")
            #expect(result.errors == "oops\n")
        }
    }

    @Test("run exports the key, the fencing token and the deadline, and leaves the rest of the environment unchanged")
    func environment() async throws {
        try await RedisTestServer.with { server in
            let script = """
                echo "$REDISLOCK_KEY|$REDISLOCK_FENCING_TOKEN|$((REDISLOCK_DEADLINE - $(date +%s) * 1000))|$OTHER"
                """
            let result = try await run(
                server, ["--ttl", "55s"], command: ["sh", "-c", script],
                environment: ["OTHER": "kept", "REDISLOCK_KEY": "of an outer redislock"])
            let parts = result.output.split(whereSeparator: { "|\n".contains($0) })
            try #require(parts.count == 4)
            #expect(parts[0] == "job")
            #expect(String(parts[1]) == (try server.lastToken().map(String.init)))
            let left = try #require(Int(parts[2]))
            #expect((1000...60_999).contains(left), "a little less than the ttl: \(left) ms")
            #expect(parts[3] == "kept")
        }
    }

    @Test("run holds the lock while the command runs, and tokens increase from run to run")
    func holds() async throws {
        try await RedisTestServer.with { server in
            var tokens: [Int64] = []
            for _ in 0..<3 {
                try await Tool.run(
                    "run", "--node", server.url, "--key", "job", "--", "sh", "-c",
                    "echo $REDISLOCK_FENCING_TOKEN; exec sleep 600"
                ) { running, lines in
                    tokens.append(try #require(Int64(try await lines.next() ?? "")))
                    #expect(try server.command("EXISTS", "job") == "1")
                    try running.send(.terminate)
                }
            }
            #expect(zip(tokens, tokens.dropFirst()).allSatisfy { $0 < $1 })
        }
    }

    @Test("run passes the command's arguments unchanged, including bytes that are not valid UTF-8")
    func arguments() async throws {
        try await RedisTestServer.with { server in
            let result = try await run(server, command: ["printf", "%s|", "a b", "", "--", "-x", "é"])
            #expect(result.output == "a b||--|-x|é|")
            let script = """
                exec "$0" run --node "$1" --key bytes \(Tool.patience) -- printf %s "$(printf '\\377\\001')" | od -An -tx1
                """
            let raw = try await Tool.run(.name("sh"), ["-c", script, "\(Tool.path)", server.url])
            #expect(raw.output.split { $0.isWhitespace } == ["ff", "01"])
        }
    }

    @Test("run exits with 127 if the command does not exist, and with 126 if it cannot be executed")
    func notRunnable() async throws {
        try await RedisTestServer.with { server in
            let missing = try await run(server, command: ["no-such-command-anywhere"])
            #expect(missing.status == 127)
            #expect(missing.errorLines.count == 1)
            #expect(missing.errors.contains("no-such-command-anywhere"))
            try await withTemporaryDirectory { folder in
                try writeText("echo never\n", to: "\(folder)/plain")
                let plain = try await run(server, command: ["\(folder)/plain"])
                #expect(plain.status == 126)
                let directory = try await run(server, command: [folder])
                #expect(directory.status == 126)
            }
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }

    @Test("run exits with 75 if somebody else holds the lock for the whole wait", arguments: ["0s", "300ms"])
    func timesOut(wait: String) async throws {
        try await RedisTestServer.with { server in
            try server.command("SET", "job", "somebody", "PX", "600000")
            let result = try await run(server, ["--wait", wait], command: ["echo", "never"])
            #expect(result.status == 75)
            #expect(result.errorLines.count == 1)
            #expect(result.errors.hasPrefix("redislock: "))
            #expect(result.output == "")
            #expect(try server.command("GET", "job") == "somebody")
        }
    }

    @Test("With --conflict-exit-code 0, run exits with 0 and prints nothing if the lock is held")
    func conflict() async throws {
        try await RedisTestServer.with { server in
            try server.command("SET", "job", "somebody", "PX", "600000")
            let result = try await run(
                server, ["--wait", "0s", "--conflict-exit-code", "0"], command: ["echo", "never"])
            #expect(result.status == 0)
            #expect(result.errors == "" && result.output == "")
        }
    }

    @Test("--minimum-hold keeps the lock after the command has exited, until SIGTERM arrives")
    func minimumHold() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--minimum-hold", "1h", "--", "sh", "-c", "echo $$; exit 7"
            ) { running, lines in
                let line = try await lines.next()
                let command = try #require(line.flatMap { pid_t($0) })
                try await waitUntil("the command has ended") { kill(command, 0) == -1 }
                let other = try await run(server, ["--wait", "300ms"], command: ["echo", "never"])
                #expect(other.status == 75)
                try running.send(.terminate)
            }
            #expect(result.status == 7)
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }

    @Test("--minimum-hold does not apply if SIGTERM arrived while the command ran")
    func minimumHoldInterrupted() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--minimum-hold", "1h", "--", "sh", "-c",
                "echo ready; exec sleep 600"
            ) { running, lines in
                #expect(try await lines.next() == "ready")
                try running.send(.terminate)
            }
            #expect(result.status == 143)
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }

    @Test(
        "SIGUSR1 and SIGUSR2 do not cut --minimum-hold short",
        arguments: [Signal.userDefinedOne, .userDefinedTwo])
    func minimumHoldOtherSignal(signal: Signal) async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--minimum-hold", "1h", "--", "sh", "-c", "echo $$"
            ) { running, lines in
                let line = try await lines.next()
                let command = try #require(line.flatMap { pid_t($0) })
                try await waitUntil("the command has ended") { kill(command, 0) == -1 }
                try running.send(signal)
                let other = try await run(server, ["--wait", "300ms"], command: ["echo", "never"])
                #expect(other.status == 75)
                try running.send(.terminate)
            }
            #expect(result.status == 0)
        }
    }

    @Test("run waits for a held lock, and runs the command once the lock is free")
    func waits() async throws {
        try await RedisTestServer.with { server in
            try server.command("SET", "job", "somebody", "PX", "300")
            let result = try await run(server, ["--wait", "2m"], command: ["echo", "mine"])
            #expect(result.status == 0)
            #expect(result.output == "mine\n")
        }
    }

    @Test("run exits with 69 if Redis is unreachable")
    func unreachable() async throws {
        // Use a socket path, because another test may have reused the port of a killed server.
        try await withTemporaryDirectory { folder in
            let result = try await Tool.run(
                "run", "--node", "unix://\(folder)/none", "--key", "job", "--wait", "500ms", "--", "echo", "never")
            #expect(result.status == 69)
            #expect(result.reasons.count == 1)
            #expect(result.output == "")
        }
    }

    @Test("run exits with 78 if Redis refuses the password, and does not print the password")
    func wrongPassword() async throws {
        var options = RedisTestServer.Options()
        options.password = "right"
        try await RedisTestServer.with(options) { server in
            let result = try await Tool.run(
                "run", "--node", server.url(password: "wr0ng"), "--key", "job", "--", "echo", "never")
            #expect(result.status == 78)
            #expect(result.errorLines.last?.contains("WRONGPASS") == true, "\(result)")
            #expect(!result.errors.contains("wr0ng"))
            #expect(result.output == "")
            let right = try await run(server, command: ["echo", "now"])
            #expect(right.output == "now\n")
        }
    }

    @Test("run exits with 78 if Redis may evict locks")
    func evicting() async throws {
        var options = RedisTestServer.Options()
        options.maxMemory = "50mb"
        options.maxMemoryPolicy = "allkeys-lru"
        try await RedisTestServer.with(options) { server in
            let result = try await run(server, command: ["echo", "never"])
            #expect(result.status == 78)
            #expect(result.errors.contains("maxmemory-policy"))
        }
    }

    @Test("run reads the node from REDISLOCK_NODES")
    func nodeFromEnvironment() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--key", "job", "--", "echo", "yes", environment: ["REDISLOCK_NODES": server.url])
            #expect(result.output == "yes\n")
        }
    }
}
