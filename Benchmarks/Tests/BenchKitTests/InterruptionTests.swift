import TestSupport
import Testing

/// Tests the harness as a program that is killed during a run.
@Suite(.timeLimit(.minutes(5))) struct InterruptionTests {
    @Test func `killing the harness ends its child processes and removes its files`() async throws {
        try await RedisTestServer.with { server in
            try await withTemporaryDirectory { folder in
                let program = try SupervisedProcess.sibling("redis-locks-bench")
                let round = ["--only", "contention", "--seconds", "300", "--node", server.url]
                let harness = try SupervisedProcess("/usr/bin/env", ["TMPDIR=\(folder)", program] + round)
                defer { harness.close() }
                // The warm-up gives each contender 0.2 s of 2 ms holds, so 1,000 releases mean that it is over.
                try await waitUntil("the round has begun") { try server.commandCounts()["del", default: 0] > 1_000 }
                #expect(try !entries(of: folder).isEmpty)
                try harness.kill()
                try await waitUntil("nobody but this test is connected", within: .seconds(30)) {
                    try server.command("CLIENT", "LIST").split(separator: "\n").count == 1
                }
                try await waitUntil("no file is left", within: .seconds(30)) { try entries(of: folder).isEmpty }
            }
        }
    }
}
