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

    @Test("Each step takes the lock over once, with a greater token", arguments: [1, 3])
    func steps(_ nodes: Int) async throws {
        try await Quorum.with(nodes) { quorum in
            let environment = quorum.environment
            let first = try variables(await ask("acquire --key job -v", "", environment))
            #expect(try await ask("acquire --key job -n", "", environment).status == 75)
            let second = try variables(await ask("acquire --key job --resume -v", first.handle + "\r", environment))
            #expect(second.token > first.token)
            for line in ["release --key job", "acquire --key job --resume", "run --key job --resume -E 0 -- echo ran"] {
                let spent = try await ask(line, first.handle, environment)
                #expect(spent.status == 74 && spent.output.isEmpty && spent.errorLines.count == 1, "\(spent)")
                for handle in ["", String(second.handle.dropLast()), "tickets:"] {
                    #expect(try await ask(line, handle, environment).status == 64)
                }
            }
            #expect(try await ask("run --key job --resume -s -- true", second.handle, environment).status == 64)
            #expect(try await ask("release --key job --node-timeout 3s", second.handle, environment).status == 0)
            #expect(try quorum.ask("EXISTS", "job").allSatisfy { $0 == "0" })
        }
    }

    @Test("A long step needs --maximum-ttl, and a handle that cannot be written leaves no lock")
    func limits() async throws {
        try await JobLock.with { job in
            let refused = try await job.ask("acquire --ttl 20m")
            #expect(refused.status == 64 && refused.errors.contains("redislock run"), "\(refused)")
            let unwritten = try await Tool.run(
                .name("sh"), ["-c", "'\(Tool.path)' acquire --key job >/dev/full"], environment: job.environment)
            #expect(try unwritten.status == 70 && job.server.command("EXISTS", "job") == "0", "\(unwritten)")
            #expect(try await job.ask("acquire --maximum-ttl 2h").status == 0)
            #expect(try #require(Int(job.server.command("TTL", "job"))) > 6000)
        }
    }
}
