import RedisLocksTesting
import TestSupport
import Testing

/// The in-memory server is only worth something if it behaves as Redis does with the scripts that ship.
///
/// A minute on two idle processors: so a busy machine gets more time than for other tests.
@Suite("Conformance of the in-memory server with Redis", .timeLimit(.minutes(12)))
struct ConformanceTests {
    /// Every outcome that a script has. One that is never drawn is never compared.
    private static let outcomes: Set<String> = [
        "acquire granted", "acquire passed", "acquire held", "acquire quarantined", "acquire EXHAUSTED",
        "acquire WRONGTYPE",
        "extend extended", "extend notOurs", "extend WRONGTYPE", "release 0", "release 1", "release 2",
        "release WRONGTYPE",
        // Sets of names, blocks of tokens, and what the restart guard knows.
        "acquire of a set granted", "acquire of a set passed", "acquire of a set held", "extend of a set extended",
        "acquire of a block granted",
        "acquire of a block passed", "acquire at a node without a record quarantined",
        "acquire after a restart quarantined",
        "acquire after a durable restart granted", "acquire after a durable restart quarantined",
    ]

    private static let outcomesOfSequences: Set<String> = [
        "acquire granted", "acquire held", "acquire quarantined", "acquire EXHAUSTED", "acquire WRONGTYPE",
        "acquire of a set granted",
        "acquire of a set held", "acquire of a block granted", "acquire after a restart quarantined",
        "acquire after a durable restart granted",
        "extend extended", "extend notOurs", "extend WRONGTYPE", "release 0", "release 1", "release 2",
        "release WRONGTYPE",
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
