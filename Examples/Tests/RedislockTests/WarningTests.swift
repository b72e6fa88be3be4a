import RedislockSupport
import TestSupport
import Testing

@Suite("redislock on a server that hides INFO", .timeLimit(.minutes(5)))
struct WarningTests {
    private func withServer(_ body: (String) async throws -> Void) async throws {
        var options = RedisTestServer.Options()
        options.users = ["blind on >secret ~* &* +@all -info"]
        try await RedisTestServer.with(options) { try await body($0.url(user: "blind", password: "secret")) }
    }

    @Test("run warns once of each missing fact, and status shows both")
    func warnings() async throws {
        try await withServer { url in
            let run = try await Tool.ask("run --key job -- true", on: url)
            let status = try await Tool.ask("status --key job", on: url)
            let json = try await Tool.ask("status --key job --json", on: url)
            #expect(run.status == 0 && run.errorLines.count == 2 && run.reasons.isEmpty, "\(run)")
            #expect(status.status == 0 && status.errors.isEmpty, "\(status)")
            for text in [run.errors, status.output, json.output] {
                #expect(text.contains("run_id") && text.contains("evict"), "\(text)")
            }
        }
    }

    @Test("--quiet hides all warnings, but no error")
    func quiet() async throws {
        try await withServer { url in
            // This ttl leaves no room for the grace period, which is a warning, too.
            let warned = try await Tool.ask("run --quiet --key job --ttl 60s -- true", on: url)
            #expect(warned.status == 0 && warned.errors.isEmpty, "\(warned)")
            let failed = try await Tool.ask("run -q --key job -- ./missing", on: url)
            #expect(failed.status == 127 && failed.errorLines.count == 1, "\(failed)")
            #expect(try await Tool.ask("run -q -v --key job -- true", on: url).status == 64)
        }
    }

    @Test("--quiet does not hide that a job was skipped although it has not run")
    func skippedJob() async throws {
        try await withServer { url in
            let run = { (time: String) in
                try await Tool.ask("run -q -E 0 --key job --occurrence \(time) -- true", on: url)
            }
            #expect(try await run("6000").errors.isEmpty)
            let skipped = try await run("5000")
            #expect(skipped.status == 0 && skipped.errorLines.count == 1, "\(skipped)")
        }
    }
}
