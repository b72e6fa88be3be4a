import SuiteSupport
import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct ReleasedBenchTests {
    @Test(arguments: ["redis-locks-bench", "redis-locks-counters"])
    func `the programs still accept the arguments that the released scripts/bench passed on`(program: String)
        async throws
    {
        let process = try SupervisedProcess(SupervisedProcess.sibling(program), ["--experimental-dump-help"])
        defer { process.close() }
        try #require(try await process.waitForExit() == 0)
        // The script takes --against itself, and passes on what it has built.
        var found = try Released.commandLine(process.output).filter { !$0.hasPrefix("flag --against ") }
        if program == "redis-locks-bench" { found += BenchCommand.workloads.map { "choice --only \($0)" } }
        try Released.expect("bench/\(program)", of: "scripts.txt", in: found.map { "bench/\(program) \($0)" })
    }
}
