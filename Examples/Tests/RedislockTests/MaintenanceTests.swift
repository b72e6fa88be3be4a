import RedislockSupport
import Subprocess
import TestSupport
import Testing

@Suite("redislock through outages and maintenance", .timeLimit(.minutes(5)))
struct MaintenanceTests {
    @Test(
        "A holder that is cut off from Redis terminates its command before the next holder starts",
        arguments: ["", "--metadata a"])
    func noOverlapInRealTime(mode: String) async throws {
        try await RedisTestServer.with { server in
            let relay = try ByteRelay(to: server.port)
            defer { relay.stop() }
            let url = "redis://127.0.0.1:\(relay.port)"
            let options = "--key job --ttl 3s --grace 2s \(mode)".split(separator: " ").map(String.init)
            // The command ignores SIGTERM, so it runs for the whole grace period.
            let first = ["run", "--node", url] + options + ["--", "sh", "-c", "trap '' TERM; echo $$; exec sleep 600"]
            let lost = try await Tool.run(arguments: first, environment: [:]) { _, lines in
                let pid = try #require(try await lines.next())
                relay.cut(.silent)
                let check = ["--", "sh", "-c", "kill -0 \(pid) 2>/dev/null && echo overlap || echo alone"]
                let next = try await Tool.run(.path(Tool.path), ["run", "--node", server.url] + options + check)
                #expect(next.output == "alone\n", "\(next)")
            }
            #expect(lost.status == 74 && lost.errors.contains("signal 9") && lost.errors.contains(url), "\(lost)")
        }
    }

    @Test(
        "The key's lifetime is the ttl plus the grace period, up to the maximum, with a warning if that is exceeded",
        arguments: [
            ("--ttl 20s --grace 30s", 50, false), ("--ttl 20s --grace 0", 20, false),
            ("--ttl 40s --grace 1h", 60, true),
            ("--replicas 0", 36, false), ("--replicas 0 --grace 50s", 61, true),
            ("--replicas 0 --maximum-hold 15s", 21, false),
            ("--replicas 0 --maximum-ttl 25s", 26, false),
        ])
    func lifetime(options: String, seconds: Int, isWarned: Bool) async throws {
        try await JobLock.with { job in
            #expect(try await Tool.run("init", "--replicas", "0", environment: job.environment).status == 0)
            // With this setting, the slow log records the arguments of every command.
            try job.server.command("CONFIG", "SET", "slowlog-log-slower-than", "0")
            let line = "exec \"$0\" run --key job --connect-timeout 20s --node-timeout 4s \(options) -- true"
            let result = try await Tool.run(.name("sh"), ["-c", line, "\(Tool.path)"], environment: job.environment)
            #expect(result.status == 0 && result.errors.contains("--maximum-ttl") == isWarned, "\(result)")
            let log = try job.server.command("SLOWLOG", "GET", "128")
            #expect(log.contains(try Regex("\\b\(seconds * 1000)\\b")), "\(log)")
        }
    }

    @Test("Without --wait, run reports a failover guard pause at once, and waits until it ends")
    func pause() async throws {
        try await JobLock.with { job in
            let line = """
                "$0" run --key job \(Tool.patience) --replicas 0 --once-per 1d -- echo ran 2>&1 |
                    { read -r said; echo "$said"; "$0" init --replicas 0 --connect-timeout 20s >/dev/null; cat; }
                """
            let result = try await Tool.run(.name("sh"), ["-c", line, "\(Tool.path)"], environment: job.environment)
            let lines = result.output.split(separator: "\n")
            #expect(lines[0].contains("redislock init") && lines.last == "ran", "\(result)")
        }
    }

    @Test("With one replica and default settings, a job outlives SENTINEL FAILOVER")
    func oneReplicaInRealTime() async throws {
        try await RedisTestGroup.with(.init(replicas: 1, sentinels: 1)) { group in
            #expect(try await Tool.run("init", "--node", group.url).status == 0)
            // --maximum-ttl has its default value. It is given so that `Tool.patient` does not set a ttl.
            let arguments = [
                "run", "--node", group.url, "--key", "job", "--maximum-ttl", "60s", "-c", "echo up; exec sleep 600",
            ]
            let result = try await Tool.run(arguments: arguments, environment: ["SHELL": "/bin/sh"]) { running, lines in
                _ = try await lines.next()
                try await group.failOver()
                let master = try await group.settledMaster()
                let expiry = { (try? Int(master.command("PEXPIRETIME", "job"))) ?? 0 }
                let before = expiry()
                try await waitUntil("the lease is renewed again", within: .seconds(40)) { expiry() > before }
                try running.send(.terminate)
            }
            #expect(result.status == 143, "\(result)")
        }
    }

    @Test("If there are more replicas than declared, status names the flag --replicas and not the library's setting")
    func surplus() async throws {
        try await RedisTestGroup.with(.init(replicas: 1)) { group in
            let result = try await Tool.run("status", "--node", group.url, "--key", "job", "--replicas", "0")
            #expect(result.status == 69 && result.output.contains("--replicas 1"), "\(result)")
            #expect(!"\(result)".contains("failoverGuard"))
        }
    }
}
