import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("A lost lease", .timeLimit(.minutes(5)))
struct LeaseLossTests {
    @Test("A lost lease terminates the command with SIGTERM, and redislock exits with 74")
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
            #expect(result.errorLines.last?.contains(/was lost: .*not ours any more/) == true)
        }
    }

    @Test("Under nested redislocks, a lost outer lease sends the command only one SIGTERM, and lets it exit cleanly")
    func nested() async throws {
        try await RedisTestServer.with { server in
            // The trap ends the first `wait`, even if it runs before that has begun. The second `wait` leaves time to
            // detect a duplicate signal.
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

    @Test("After a lost lease, a command that ignores SIGTERM gets SIGKILL when the grace period ends")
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

    @Test("After a lost lease, a stopped command is continued so that it can terminate")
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

    @Test("If Redis hangs, redislock detects the loss of the lease by its deadline")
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

    @Test("A lost lease terminates the command even if the log's pipe is full")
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
            // The log's reader starts only when the command has ended.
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

    @Test("Without -v, redislock exits after a lost lease even if the pipe of stderr is full")
    func stuckErrors() async throws {
        try await RedisTestServer.with { server in
            let folder = try makeTemporaryDirectory("errors")
            defer { removeRecursively(folder) }
            let command = "timeout 0.5 yes >&2; redis-cli -p \(server.port) del job > /dev/null; exec sleep 600"
            // The reader of stderr starts only when redislock has exited.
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

    @Test("The lease is lost when --maximum-hold is reached")
    func maximumHoldInRealTime() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--ttl", "3s", "--maximum-hold", "4s", "--", "sleep",
                "600")
            #expect(result.status == 74)
            #expect(result.errors.contains("maximum hold"))
        }
    }

    @Test("redislock exits with 74 if it finds at release that another holder has taken the lock")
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
