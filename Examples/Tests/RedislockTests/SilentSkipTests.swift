import Foundation
import RedislockSupport
import TestSupport
import Testing

@Suite("redislock does not skip a job silently by mistake", .timeLimit(.minutes(5)))
struct SilentSkipTests {
    private func run(_ line: String) async throws -> Tool.Finished {
        try await Tool.run(
            .path(Tool.path), line.split(separator: " ").map(String.init),
            environment: ["REDISLOCK_NODES": "redis://127.0.0.1:1"])
    }

    @Test(
        "A help flag next to a command, or an occurrence whose time is missing, is a usage error",
        arguments: [
            "run --key k df -h", "run --key k git --version", "run --key k -n ls -lh", "run --key k job --help",
            "run --key k job -help", "run --key k job --help-hidden", "run --key k job --experimental-dump-help",
            "run --key=k df -h", "run -h host --key k -- true", "run --key k -c df -h", "run --key k --version -- true",
            "/var/lock/k df -h", "--key k df -h", "-- true", "release --key k -h host",
            "run --key k --occurrence 000 -- true", "run --key k --occurrence=000000 -- true",
        ])
    func usage(_ line: String) async throws {
        let result = try await run(line)
        #expect(result.status == 64 && result.output.isEmpty && result.errorLines.count == 1, "\(result)")
    }

    @Test(
        "A request for help is answered, even after other options",
        arguments: [
            "", "-h", "--version", "help run", "--help run", "run -h", "run --key k -n -E 0 --ttl 5 --help",
            "status --node redis://a --json -h", "--generate-completion-script bash",
        ])
    func help(_ line: String) async throws {
        let result = try await run(line)
        #expect(result.status == 0 && !result.output.isEmpty, "\(result)")
    }

    @Test("Two schedules on one key are reported even with -E 0, and small counters work")
    func twoSchedules() async throws {
        try await JobLock.with { job in
            for counter in ["0", "007"] { #expect(try await job.run("--occurrence \(counter)").status == 0) }
            #expect(try await job.run("--once-per 1h", " ").status == 64)
            #expect(try await job.run("--once-per 1h --holder hourly").status == 0)
            for (option, status) in [("-E 0", Int32(0)), ("", 75)] {
                let weekly = try await job.run("--once-per 1w \(option)", "echo ran")
                #expect(weekly.status == status && weekly.output.isEmpty, "\(weekly)")
                #expect(weekly.errors.contains("was skipped") && weekly.errors.contains("\"hourly\""), "\(weekly)")
            }
            let json = try await job.ask("status --json").output
            for part in ["\"period_ms\" : 3600000", "\"result\" : \"succeeded\"", "\"holder\" : \"hourly\""] {
                #expect(json.contains(part), "\(json)")
            }
        }
    }

    @Test("A run recorded by a released version skips the job silently, and hides the older last attempt")
    func releasedRecord() async throws {
        try await JobLock.with { job in
            #expect(try await job.run("--occurrence 1").status == 0)
            #expect(try job.server.command("GET", "{job}:job:{done}:fence").wholeMatch(of: #/1 [0-9a-f]{40}/#) != nil)
            try job.server.command("SET", "{job}:job:{done}:fence", "2 \(String(repeating: "a", count: 40))")
            let skipped = try await job.run("--occurrence 2 -E 0", "echo ran")
            #expect(skipped.status == 0 && (skipped.output + skipped.errors).isEmpty, "\(skipped)")
            #expect(try await job.ask("status --json").output.contains("\"last_attempt\" : null"))
        }
    }

    @Test(
        "A nested redislock reports when it is waiting for a lock that its own parent holds",
        arguments: [
            ("", "", true), ("-s", "", true), ("", "-s", true), ("--holder=", "--fair", true), ("-s", "-s", false),
            ("--limit 2", "--limit 2", false), ("--limit 2", "--limit 2 --permits 2", true),
        ])
    func nested(outer: String, inner: String, excludes: Bool) async throws {
        try await JobLock.with { job in
            let run = "'\(Tool.path)' run \(Tool.patience)"
            let options = outer.replacing("--holder=", with: "--holder ''")
            let line = "\(run) --key job \(options) -- \(run) --key other -- \(run) --key job \(inner) -w 0.2 -- true"
            let result = try await Tool.run(.name("sh"), ["-c", line], environment: job.environment)
            #expect(
                result.status == (excludes ? 75 : 0) && result.errors.contains("own parent") == excludes, "\(result)")
        }
    }

    @Test("A nested redislock does not report a deadlock for the same key on another server")
    func otherServer() async throws {
        try await JobLock.with { job in
            try await RedisTestServer.with { other in
                try other.command("SET", "job", "somebody")
                let result = try await job.run(
                    "", "'\(Tool.path)' run \(Tool.patience) --node \(other.url) --key job -n -- true")
                #expect(result.status == 75 && !result.errors.contains("own parent"), "\(result)")
            }
        }
    }

    @Test(
        "A skipped job warns that an unfinished run was cut off, unless that run still holds the lock",
        arguments: [("--holder a", false), ("--holder a --fair", false), ("--holder b", true), ("--shared", true)])
    func crashedRun(holder: String, isWarned: Bool) async throws {
        try await JobLock.with { job in
            try job.server.command("SET", "{job}:job:{attempt}:fence", "2 0 1798675200250 unfinished a")
            try await job.hold(holder) { _ in
                let skipped = try await job.run("--occurrence 2 --until-done -n -E 0")
                #expect(skipped.status == 0 && skipped.errors.contains("cut off") == isWarned, "\(skipped)")
            }
        }
    }
}
