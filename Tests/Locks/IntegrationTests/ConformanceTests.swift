import RedisLocksTesting
import Testing
import TestSupport

/// The in-memory server is only worth something if it behaves as Redis does with the scripts that ship.
///
/// A minute on two idle processors: so a busy machine gets more time than for other tests.
@Suite("Conformance of the in-memory server with Redis", .timeLimit(.minutes(12)))
struct ConformanceTests {
    /// Every outcome that a script has. One that is never drawn is never compared.
    private static let outcomes: Set<String> = [
        "acquire 1", "acquire 2", "acquire 0", "acquire -1", "acquire EXHAUSTED", "acquire WRONGTYPE",
        "extend 1", "extend 0", "extend WRONGTYPE", "release 0", "release 1", "release 2", "release WRONGTYPE",
        // Sets of names, blocks of tokens, and what the restart guard knows.
        "acquire of a set 1", "acquire of a set 2", "acquire of a set 0", "extend of a set 1", "acquire of a block 1",
        "acquire of a block 2", "acquire at a node without a record -1", "acquire after a restart -1",
        "acquire after a durable restart 1", "acquire after a durable restart -1",
    ]

    private static let outcomesOfSequences: Set<String> = [
        "acquire 1", "acquire 0", "acquire -1", "acquire EXHAUSTED", "acquire WRONGTYPE", "acquire of a set 1",
        "acquire of a set 0", "acquire of a block 1", "acquire after a restart -1", "acquire after a durable restart 1",
        "extend 1", "extend 0", "extend WRONGTYPE", "release 0", "release 1", "release 2", "release WRONGTYPE",
    ]

    @Test(
        "Random sequences of scripts get the same replies and leave the same keys",
        arguments: ConformanceGenerator.Mode.allCases)
    func randomSequences(mode: ConformanceGenerator.Mode) async throws {
        try await RedisTestServer.with { server in
            // Eight seeds that are the same every time, and one that follows the commit; a difference names its seed.
            let seeds = Array(1...8) + [9 + TestSeed.value % UInt64(UInt32.max)]
            // Tens of thousands of round trips that block: not on the threads that all other tests share.
            let seen = try await RedisTestServer.blocking {
                let run = try ConformanceRun(server: server)
                for seed in seeds { try run.run(seed: seed, mode: mode, steps: 1500) }
                return run.seen
            }
            let missing = (mode == .sequence ? Self.outcomesOfSequences : Self.outcomes).subtracting(seen.keys).sorted()
            #expect(missing.isEmpty, "never seen: \(missing)")
        }
    }
}
