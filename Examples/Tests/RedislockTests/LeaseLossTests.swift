import Subprocess
import TestSupport
import Testing

@Suite("A lost lease", .timeLimit(.minutes(5)))
struct LeaseLossTests {
    @Test("ends the command with SIGTERM, and redislock with 74")
    func terminates() async throws {
        try await RedisTestServer.with { server in
            let script = "trap 'echo told; exit 0' TERM; echo ready; while :; do sleep 0.05; done"
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--grace", "1m", "--maximum-ttl", "5m",
                "--", "sh", "-c", script
            ) { _, lines in
                #expect(try await lines.next() == "ready")
                let broken = try await Tool.run("break", "--node", server.url, "--key", "job", "--yes")
                #expect(broken.status == 0)
            }
            #expect(result.output == "told")
            #expect(result.status == 74)
            #expect(result.errorLines.count == 1)
            #expect(result.errors.contains("not ours any more"))
        }
    }

    @Test("is told once to a command that hears of it from another in between, and has time to end in order")
    func nested() async throws {
        try await RedisTestServer.with { server in
            // The trap ends the first `wait`, even if it runs before that has begun. The second `wait` is the time in
            // which another signal would count.
            let script = "sleep 600 & trap 'echo told; kill $!' TERM; echo ready; wait; sleep 1 & wait"
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "outer", "--ttl", "15s", "--grace", "1m", "--maximum-ttl", "5m",
                "--",
                "\(Tool.path)", "run", "--node", server.url, "--key", "inner", "--ttl", "55s", "--node-timeout", "15s",
                "--", "sh", "-c", script
            ) { _, lines in
                #expect(try await lines.next() == "ready")
                try server.command("DEL", "outer")
            }
            #expect(result.output == "told")
            #expect(result.status == 74)
        }
    }

    @Test("ends a command that ignores SIGTERM with SIGKILL after the grace")
    func kills() async throws {
        try await RedisTestServer.with { server in
            let script = "trap '' TERM; echo ready; exec sleep 600"
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--grace", "200ms", "--", "sh", "-c",
                script
            ) { _, lines in
                #expect(try await lines.next() == "ready")
                try server.command("DEL", "job")
            }
            #expect(result.status == 74)
            #expect(result.errors.contains("signal 9"))
        }
    }

    @Test("wakes a stopped command to end it")
    func stopped() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "15s", "--grace", "1m", "--maximum-ttl", "5m",
                "--",
                "sh", "-c", "echo ready; kill -STOP $$"
            ) { _, lines in
                #expect(try await lines.next() == "ready")
                try server.command("DEL", "job")
            }
            #expect(result.status == 74)
        }
    }

    @Test("is noticed without the server: by the deadline when Redis hangs")
    func serverHangsInRealTime() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "3s", "--", "sh", "-c",
                "echo ready; exec sleep 600"
            ) { _, lines in
                #expect(try await lines.next() == "ready")
                try server.pause()
            }
            #expect(result.status == 74)
            #expect(result.errors.contains("could not be renewed"))
        }
    }

    @Test("ends the command also while nobody reads the log, whose pipe is full")
    func stuckLog() async throws {
        try await RedisTestServer.with { server in
            let folder = try makeTemporaryDirectory("log")
            defer { removeRecursively(folder) }
            let command = #"""
                trap 'echo told; echo > "$GO_ON"; exit' TERM
                timeout 0.5 yes >&2
                redis-cli -p "$PORT" del job > /dev/null
                for _ in $(seq 600); do sleep 0.1; done
                echo late; echo > "$GO_ON"
                """#
            // Who reads the log begins when the command has ended.
            let script = #"""
                mkfifo "$GO_ON"
                "$0" run -v --node "$1" --key job \#(Tool.renewing) --grace 1m --maximum-ttl 5m -- sh -c "$2" \
                    2> >(read -r _ < "$GO_ON"; exec cat > /dev/null)
                """#
            let result = try await Tool.run(
                .name("bash"), ["-c", script, "\(Tool.path)", server.url, command],
                environment: ["GO_ON": "\(folder)/go-on", "PORT": "\(server.port)"])
            #expect(result.output == "told\n")
            #expect(result.status == 74)
        }
    }

    @Test("ends redislock also without a log, while nobody reads the command's last words")
    func stuckErrors() async throws {
        try await RedisTestServer.with { server in
            let folder = try makeTemporaryDirectory("errors")
            defer { removeRecursively(folder) }
            let command = "timeout 0.5 yes >&2; redis-cli -p \(server.port) del job > /dev/null; exec sleep 600"
            // Who reads them begins when redislock has ended.
            let script = #"""
                mkfifo "$GO_ON"
                timeout --foreground -s KILL 60 "$0" run --node "$1" --key job \#(Tool.renewing) -- sh -c "$2" \
                    2> >(read -r _ < "$GO_ON"; exec cat > /dev/null)
                echo "$?"; echo > "$GO_ON"
                """#
            let result = try await Tool.run(
                .name("bash"), ["-c", script, "\(Tool.path)", server.url, command],
                environment: ["GO_ON": "\(folder)/go-on"])
            #expect(result.output == "74\n")
        }
    }

    @Test("is what --maximum-hold ends in")
    func maximumHoldInRealTime() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "3s", "--maximum-hold", "4s", "--", "sleep",
                "600")
            #expect(result.status == 74)
            #expect(result.errors.contains("maximum hold"))
        }
    }

    @Test("does not count when the command has ended well before, but does when its end finds the lock taken")
    func atTheEnd() async throws {
        try await RedisTestServer.with { server in
            // The ttl is so long that no renewal notices it first.
            let script = "redis-cli -p \(server.port) set job thief > /dev/null; exit 3"
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "55s", "--", "sh", "-c", script)
            #expect(result.status == 74)
            #expect(result.errors.contains("exited with status 3"))
            #expect(try server.command("GET", "job") == "thief")
        }
    }
}
