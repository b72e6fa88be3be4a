import RedislockSupport
import TestSupport
import Testing

@Suite("redislock says who holds a lock", .timeLimit(.minutes(5)))
struct HolderTests {
    @Test(
        "status, list and every refusal show the holder",
        arguments: ["", "--fair", "--shared", "--limit 2 --permits 2", "--metadata m", "--occurrence 1"])
    func named(mode: String) async throws {
        try await JobLock.with { job in
            try await job.hold("\(mode) --holder wéb\u{1B}3") { _ in
                let list = try await Tool.run("list", "--prefix", "jo", environment: job.environment)
                var texts = [
                    list.output, try await job.ask("status").output, try await job.ask("status --json").output,
                ]
                for options in ["-n", "-n --fair", "--wait 100ms", "-n --occurrence 2"] {
                    let refused = try await job.run(options)
                    #expect(refused.status == 75)
                    texts.append(refused.errors)
                }
                for text in texts {
                    #expect(
                        text.contains("wéb\\u") && !text.contains("\u{1B}") && !text.contains(#/[0-9a-f]{40}/#),
                        "\(text)")
                }
            }
        }
    }

    @Test("The holder's name defaults to the host and process id, may be empty, and has at most 256 bytes")
    func defaultName() async throws {
        try await JobLock.with { job in
            let script = "echo \"$(uname -n)/$PPID\"; exec '\(Tool.path)' list --json --connect-timeout 20s"
            let lines = try await job.run("", script).output.split(separator: "\n")
            #expect(lines.dropFirst().contains { $0.contains("\"\(lines[0])\"") }, "\(lines)")
            #expect(lines.contains { $0.contains(/"waiting" ?: null/) }, "\(lines)")
            let command = "\(Tool.path)"
            let none = try await Tool.run(
                "run", "--key", "job", "--holder", "", "--", command, "list", environment: job.environment)
            #expect(none.output.contains(/\(probable\) .* s +- +-/), "\(none)")
            let long = try await job.run("--holder \(String(repeating: "x", count: 257))")
            #expect(long.status == 64 && long.errors.contains("--holder has 257 bytes"), "\(long)")
        }
    }

    @Test("list stops at --maximum, and suggests --prefix")
    func limit() async throws {
        try await JobLock.with { job in
            for key in ["a", "b"] { try job.server.command("SET", key, String(repeating: "0", count: 40), "EX", "600") }
            let result = try await Tool.run("list", "--maximum", "1", environment: job.environment)
            #expect(result.status == 0 && result.output.split(separator: "\n").count == 2, "\(result)")
            #expect(result.errors.contains("--prefix"))
        }
    }

    @Test("status shows the last run, and forget lets it be repeated")
    func forget() async throws {
        try await JobLock.with { job async throws in
            let options = "--occurrence 1767225600000"
            #expect(try await job.run(options, "exit 3").status == 3)
            #expect(
                try await job.ask("status").output.contains("last run: occurrence 1767225600000 (2026-01-01T00:00:00Z)")
            )
            #expect(try await job.ask("forget").status == 64)
            #expect(try await job.run(options).status == 76)
            #expect(try await job.ask("forget --yes").output.contains("was forgotten"))
            #expect(try await job.run(options, "echo ran").output == "ran\n")
        }
    }

    @Test(
        "--once-per refuses a period that may mean months, and suggests --occurrence",
        arguments: ["1M", "1 month", "3mo"])
    func months(period: String) async throws {
        let result = try await Tool.run(
            "run", "--node", "redis://127.0.0.1:1", "--key", "a", "--once-per", period, "--", "true")
        #expect(result.status == 64 && result.errors.contains("--occurrence"), "\(result)")
    }

    @Test(
        "If the last attempt was never recorded as done, forget keeps the record of the run before it",
        arguments: ["unfinished", "failed", "succeeded"])
    func forgetUnrecorded(result: String) async throws {
        try await JobLock.with { job async throws in
            #expect(try await job.run("--occurrence 1 --until-done").status == 0)
            try job.server.command("SET", "{job}:job:{attempt}:fence", "2 0 1798675200250 \(result) a")
            let output = try await job.ask("forget --yes").output
            #expect(output.contains("no run to forget") && output.contains("--occurrence 2"), "\(output)")
            #expect(try await job.run("--occurrence 1 --until-done").status == 75)
        }
    }

    @Test("status exits with 78 if the user may not read the key")
    func statusWithoutPermission() async throws {
        try await JobLock.with { job in
            try job.server.command("ACL", "SETUSER", "default", "resetkeys", "~*redis-locks*")
            let result = try await job.ask("status")
            #expect(result.status == 78 && result.errors.contains("NOPERM"), "\(result)")
        }
    }
}
