import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("Signals", .timeLimit(.minutes(5)))
struct SignalTests {
    @Test(
        "redislock forwards signals to the command, and waits for it to exit",
        arguments: [
            (Signal.interrupt, "INT"), (.terminate, "TERM"), (.terminalClosed, "HUP"), (.quit, "QUIT"),
            (.userDefinedOne, "USR1"), (.userDefinedTwo, "USR2"),
        ])
    func forwarded(signal: Signal, name: String) async throws {
        try await RedisTestServer.with { server in
            let script = "trap 'echo got \(name); exit 5' \(name); echo ready; while :; do sleep 0.05; done"
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--", "sh", "-c", script
            ) { running, lines in
                #expect(try await lines.next() == "ready")
                try running.send(signal)
            }
            #expect(result.output == "got \(name)")
            #expect(result.status == 5)
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }

    @Test("If a forwarded signal terminates the command, redislock terminates itself with the same signal")
    func defaultAction() async throws {
        try await RedisTestServer.with { server in
            let result = try await Tool.run(
                "run", "--node", server.url, "--key", "job", "--", "sh", "-c", "echo ready; exec sleep 600"
            ) { running, lines in
                #expect(try await lines.next() == "ready")
                try running.send(.terminate)
            }
            #expect(result.status == 143)
            #expect(result.wasSignalled)
        }
    }

    @Test(
        "A signal terminates a redislock that is waiting for the lock, and no key is left behind",
        arguments: [Signal.terminate, .interrupt])
    func whileWaiting(signal: Signal) async throws {
        try await RedisTestServer.with { server in
            try server.command("SET", "job", "somebody")
            let result = try await Tool.run(
                "run", "-v", "--node", server.url, "--key", "job", "--wait", "1h", "--", "echo", "never"
            ) { running, lines in
                try await waitUntil("redislock has tried to acquire the lock") {
                    try (server.commandCounts()["get"] ?? 0) > 0
                }
                try running.send(signal)
            }
            #expect(result.status == 128 + signal.rawValue)
            #expect(result.wasSignalled)
            #expect(result.output == "")
            #expect(result.errors.contains("before the command was started"))
            #expect(try server.command("GET", "job") == "somebody")
            #expect(try server.command("DBSIZE") == "2" && server.command("EXISTS", "redis-locks:boot") == "1")
        }
    }

    #if os(Linux)
        @Test(
            "leader, forget and acquire handle SIGTERM and SIGINT, which PID 1 in a container would otherwise not get",
            arguments: ["leader --follow", "forget --yes", "acquire --ttl 1m -w 1h"], [Signal.terminate, .interrupt])
        func handled(subcommand: String, signal: Signal) async throws {
            try await JobLock.with { job in
                try job.server.command("SET", "job", "somebody")
                let arguments = "\(subcommand) --key job".split(separator: " ").map(String.init)
                let result = try await Tool.run(arguments: arguments, environment: job.environment) { running, _ in
                    try await waitUntil("redislock has sent a request") {
                        try job.server.commandCounts()["evalsha"] != nil
                    }
                    let status = try readText("/proc/\(running.pid)/status")
                    let caught = status.firstMatch(of: #/SigCgt:\s*(\w+)/#).flatMap { UInt64($0.1, radix: 16) } ?? 0
                    #expect(caught >> (signal.rawValue - 1) & 1 == 1)
                    try running.send(signal)
                }
                #expect(result.status == 128 + signal.rawValue && result.wasSignalled, "\(result)")
            }
        }
    #endif

    @Test("redislock does not die of SIGPIPE when the reader of its log has exited")
    func brokenLog() async throws {
        try await RedisTestServer.with { server in
            let script =
                #""$0" run -v --node "$1" --key job \#(Tool.patience) -- sh -c 'sleep 0.3; exit 3' 2> >(:); echo "$?""#
            let result = try await Tool.run(.name("bash"), ["-c", script, "\(Tool.path)", server.url])
            #expect(result.output == "3\n")
            #expect(try server.command("EXISTS", "job") == "0")
        }
    }
}
