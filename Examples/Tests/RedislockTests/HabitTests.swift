import TestSupport
import Testing

@Suite("redislock as people call it", .timeLimit(.minutes(5)))
struct HabitTests {
    @Test("takes the options of flock")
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

    @Test("names the flag by which a server that may evict is used, and uses it then")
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
