import RedislockSupport
import TestSupport
import Testing

@Suite("redislock acquire and release", .timeLimit(.minutes(5)))
struct DetachedLockTests {
    private func ask(_ line: String, _ handle: String, _ environment: [String: String]) async throws -> Tool.Finished {
        let result = try await Tool.run(
            .path(Tool.path), line.split(separator: " ").map(String.init),
            environment: environment.merging(["REDISLOCK_HANDLE": handle]) { $1 })
        #expect(handle.count < 39 || !result.errors.contains(handle))
        return result
    }

    private func variables(_ result: Tool.Finished) throws -> (handle: String, token: Int64) {
        let pattern = #/REDISLOCK_HANDLE=([0-9a-f]{40})\nREDISLOCK_FENCING_TOKEN=(\d+)\n/#
        let match = try #require(result.output.wholeMatch(of: pattern), "\(result)")
        #expect(!result.errors.contains(match.1))
        return (String(match.1), try #require(Int64(match.2)))
    }

    @Test("A handle resumes the lock only once, and the resumed lease has a greater token", arguments: [1, 3])
    func steps(_ nodes: Int) async throws {
        try await Quorum.with(nodes) { quorum in
            let environment = quorum.environment
            let first = try variables(await ask("acquire --ttl 1m --key job -v", "", environment))
            #expect(try await ask("acquire --ttl 1m --key job -n", "", environment).status == 75)
            let second = try variables(
                await ask("acquire --ttl 1m --key job --resume -v", first.handle + "\r", environment))
            #expect(second.token > first.token)
            for line in [
                "release --key job", "acquire --ttl 1m --key job --resume", "run --key job --resume -E 0 -- echo ran",
            ] {
                let spent = try await ask(line, first.handle, environment)
                #expect(spent.status == 74 && spent.output.isEmpty && spent.errorLines.count == 1, "\(spent)")
                for handle in ["", String(second.handle.dropLast()), "tickets:"] {
                    #expect(try await ask(line, handle, environment).status == 64)
                }
            }
            #expect(try await ask("run --key job --resume -s -- true", second.handle, environment).status == 64)
            #expect(try await ask("release --key job --node-timeout 15s", second.handle, environment).status == 0)
            #expect(try quorum.ask("EXISTS", "job").allSatisfy { $0 == "0" })
        }
    }

    @Test("A release during a pause does not lengthen it")
    func releaseInPause() async throws {
        try await RedisTestServer.with { server in
            let environment = ["REDISLOCK_NODES": server.url]
            let handle = try variables(await ask("acquire --ttl 45s --key job", "", environment)).handle
            try server.command("SAVE")
            try await RedisTestServer.blocking { try server.restart() }
            #expect(try await ask("run --key other --wait 1s -- true", "", environment).status == 69)
            let end = try server.command("HGET", "redis-locks:boot", "pause_end")
            #expect(try await ask("release --key job", handle, environment).status == 0)
            #expect(try server.command("HGET", "redis-locks:boot", "pause_end") == end)
        }
    }

    @Test("acquire needs a --ttl, which only a guard limits, and releases the lock if it cannot print the handle")
    func limits() async throws {
        try await JobLock.with { job in
            for (options, advice) in [
                ("", "--ttl is required"), ("--resume", "--ttl is required"), ("--maximum-ttl 2h", "--ttl is required"),
                ("--ttl 25h", "24h"), ("--ttl 20m --maximum-ttl 10m", "omit --maximum-ttl"),
                ("--ttl 20m --restart-guard", "redislock run"), ("--ttl 20m --replicas 0", "redislock run"),
            ] {
                let refused = try await job.ask("acquire \(options)")
                #expect(refused.status == 64 && refused.errors.contains(advice), "\(refused)")
            }
            let unwritten = try await Tool.run(
                .name("sh"), ["-c", "'\(Tool.path)' acquire --ttl 1m --key job 1</dev/null"],
                environment: job.environment)
            #expect(try unwritten.status == 70 && job.server.command("EXISTS", "job") == "0", "\(unwritten)")
            #expect(try await job.ask("acquire --ttl 2h --unsafe-allow-long-ttl").status == 0)
            #expect(try #require(Int(job.server.command("TTL", "job"))) > 6000)
        }
    }

    @Test(
        "A new lock above 60 s needs a durable server",
        arguments: [
            ("appendonly no", "", 78), ("appendfsync everysec", "", 78), ("appendfsync always", "", 0),
            ("no-appendfsync-on-rewrite yes", "", 78), ("rename-command CONFIG \"\"", "", 78),
            ("rename-command CONFIG \"\"", "--durable", 0), ("appendonly no", "--unsafe-no-restart-guard", 0),
            ("appendonly no", "--unsafe-no-failover-guard", 78),
        ])
    func longLock(setting: String, flag: String, status: Int32) async throws {
        var options = RedisTestServer.Options()
        options.configuration = ["appendonly yes", "appendfsync always", setting]
        try await RedisTestServer.with(options) { server in
            let result = try await Tool.ask("acquire --key job --ttl 61s \(flag)", on: server.url)
            #expect(
                try result.status == status && (server.command("EXISTS", "job") == "1") == (status == 0), "\(result)")
            #expect(try status == 0 || server.command("DBSIZE") == "0")
            let ways = ["appendfsync always", "--durable", "redislock run", "--unsafe-allow-long-ttl"]
            #expect(status == 0 ? result.errors.isEmpty : ways.allSatisfy(result.errors.contains), "\(result)")
        }
    }

    @Test(
        "If the server grants no locks, a resume fails but leaves the handle valid, and release still works",
        arguments: [("0", "--replicas 0"), ("0", "--restart-guard"), ("1", "-n")])
    func noGrants(maxmemory: String, options: String) async throws {
        try await JobLock.with { job in
            let handle = try variables(await job.ask("acquire --ttl 1m")).handle
            try job.server.command("CONFIG", "SET", "maxmemory", maxmemory)
            let resume = "acquire --ttl 1m --key job --resume \(options)"
            let refused = try await ask(resume, handle, job.environment)
            #expect(refused.status == 69 && refused.errors.contains("lock is unchanged"), "\(refused)")
            let released = try await ask("release --key job \(options)", handle, job.environment)
            #expect(try released.status == 0 && job.server.command("EXISTS", "job") == "0", "\(released)")
            for line in [resume, "release --key job \(options)"] {
                #expect(try await ask(line, handle, job.environment).status == 74)
            }
        }
    }

    @Test("A resume retries until a frozen replica confirms the lock")
    func frozenReplica() async throws {
        try await RedisTestGroup.with(.init(replicas: 1)) { group in
            let environment = ["REDISLOCK_NODES": group.url]
            #expect(try await ask("init --replicas 1", "", environment).status == 0)
            let handle = try variables(await ask("acquire --ttl 1m --key job --replicas 1", "", environment)).handle
            let replica = group.replicas[0]
            try replica.pause()
            try group.master.command("CONFIG", "RESETSTAT")
            async let resumed = ask("run --key job --replicas 1 --resume -- echo ran", handle, environment)
            try await waitUntil("the resume has retried") { try group.master.commandCounts()["wait"] ?? 0 >= 2 }
            try replica.resume()
            #expect(try await resumed.output == "ran\n")
        }
    }

    @Test("A resume that shortens a lock prints a warning")
    func shorter() async throws {
        try await JobLock.with { job in
            var handle = try variables(await job.ask("acquire --ttl 30m --unsafe-allow-long-ttl")).handle
            for (options, words, isLong) in [
                ("--ttl 30m", "", true), ("--ttl 1m", "expires sooner", false), ("--ttl 1m", "", false),
            ] {
                let result = try await ask("acquire --key job --resume \(options)", handle, job.environment)
                handle = try variables(result).handle
                #expect(words.isEmpty ? result.errors.isEmpty : result.errors.contains(words), "\(result)")
                #expect((try #require(Int(job.server.command("TTL", "job"))) > 1500) == isLong)
            }
        }
    }

    @Test("SIGTERM during acquire releases the lock on a node that has already granted it")
    func terminated() async throws {
        try await Quorum.with(3) { quorum in
            // One node grants, one refuses, and the deciding one does not respond.
            try quorum.servers[1].command("SET", "job", "somebody")
            try quorum.servers[2].pause()
            let isHeld = { try quorum.servers[0].command("EXISTS", "job") == "1" }
            let arguments = ["acquire", "--ttl", "1m", "--key", "job", "--node-timeout", "15s"]
            let result = try await Tool.run(arguments: arguments, environment: quorum.environment) { running, _ in
                try await waitUntil("a node has granted the lock") { try isHeld() }
                try running.send(.terminate)
            }
            #expect(try result.status == 143 && result.output.isEmpty && !isHeld(), "\(result)")
        }
    }
}
