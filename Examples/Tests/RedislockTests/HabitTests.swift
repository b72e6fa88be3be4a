import RedislockSupport
import TestSupport
import Testing

@Suite("redislock in common setups", .timeLimit(.minutes(5)))
struct HabitTests {
    @Test("run accepts the options of flock(1)")
    func flock() async throws {
        try await RedisTestServer.with { server in
            let run = ["run", "--node", server.url + "\n", "--key", "job"]
            let piped = try await Tool.run(
                .path(Tool.path), run + ["-x", "-w", "5", "-c", "echo $REDISLOCK_KEY | tr a-z A-Z"],
                environment: ["SHELL": "/bin/sh"])
            #expect(piped.status == 0, "\(piped.errors)")
            #expect(piped.output == "JOB\n")

            try server.command("SET", "job", "foreign")
            let refused = try await Tool.run(.path(Tool.path), run + ["-n", "-E9", "--", "echo", "never"])
            #expect(refused.status == 9, "\(refused.errors)")
            #expect(refused.output == "")
        }
    }

    @Test("A server that may evict keys is refused with a hint at --unsafe-allow-eviction, and accepted with that flag")
    func eviction() async throws {
        var options = RedisTestServer.Options()
        (options.maxMemory, options.maxMemoryPolicy) = ("100mb", "volatile-lru")
        try await RedisTestServer.with(options) { server in
            for (command, rest) in [("run", ["--", "true"]), ("status", []), ("break", ["--yes"])] {
                let arguments = [command, "--node", server.url, "--key", "job"]
                let refused = try await Tool.run(.path(Tool.path), arguments + rest)
                #expect(refused.status == 78)
                #expect(refused.errors.contains("--unsafe-allow-eviction"), "\(refused.errors)")
                let allowed = try await Tool.run(.path(Tool.path), arguments + ["--unsafe-allow-eviction"] + rest)
                #expect(allowed.status == 0, "\(allowed.errors)")
            }
        }
    }
}
