import Synchronization
import TestSupport
import Testing

@testable import BenchKit

@Suite(.timeLimit(.minutes(5))) struct RoundTests {
    /// Records which contender ran, and for how long.
    private final class Log: Sendable {
        let turns = Mutex<[(name: String, seconds: Double)]>([])
    }

    private final class Runner: Contender {
        let name: String
        let verbs: Set<String> = []
        let takesShortTurns: Bool
        private let log: Log

        init(_ name: String, takesShortTurns: Bool = true, _ log: Log) {
            (self.name, self.takesShortTurns, self.log) = (name, takesShortTurns, log)
        }

        func run(seconds: Double) async throws -> Sample {
            log.turns.withLock { $0.append((name, seconds)) }
            return Sample(operations: 1, seconds: seconds)
        }
    }

    @Test func `short turns give each contender equal time, and one that cannot take them runs in one piece`()
        async throws
    {
        let log = Log()
        let runners = [Runner("a", log), Runner("b", log), Runner("slow", takesShortTurns: false, log)]
        let rounds = Rounds(rounds: 2, seconds: 1, watchers: [], countsReads: true).inShortTurns()
        let samples = try await rounds.run(runners) { _ in }
        #expect(samples.map { $0.map(\.operations) } == [[20, 20], [20, 20], [1, 1]])
        #expect(samples.joined().allSatisfy { abs($0.seconds - 1) < 1e-9 })
        // After the warm-up, no contender is ever more than one turn ahead.
        var lead = 0
        for turn in log.turns.withLock({ $0 }).dropFirst(runners.count) where turn.name != "slow" {
            lead += turn.name == "a" ? 1 : -1
            #expect(abs(lead) <= 1)
        }
    }

    /// Sends one command for each pair, and notes how often the server has been asked for its counters.
    private final class Echoer: Contender {
        let name = "echoer"
        let verbs: Set<String> = ["echo"]
        private let looks = Mutex<[Int]>([])
        private let server: RedisTestServer

        init(_ server: RedisTestServer) { self.server = server }

        var looksSinceItsFirstTurn: [Int] {
            let all = looks.withLock { $0 }
            return all.map { $0 - all[0] }
        }

        func run(seconds: Double) async throws -> Sample {
            let count = try server.commandCounts()["info", default: 0]
            // Subtract this contender's own INFO calls.
            looks.withLock { $0.append(count - $0.count) }
            try server.command("ECHO", "pair")
            return Sample(operations: 1, seconds: seconds, byWorker: [1])
        }
    }

    @Test func `short turns are timed without reading the server's counters, which are read in extra turns`()
        async throws
    {
        let server = try RedisTestServer()
        defer { server.cleanUp() }
        let echoer = Echoer(server)
        let watcher = try RawConnection(Endpoint(server.url))
        let rounds = Rounds(rounds: 2, seconds: 1, watchers: [watcher], countsReads: true).inShortTurns()
        let samples = try await rounds.run([echoer]) { _ in }[0]
        #expect(echoer.looksSinceItsFirstTurn == Self.expectedLooks)
        #expect(samples.map(\.operations) == [20, 20])
        #expect(samples.map(\.byWorker) == [[20], [20]])
        #expect(abs(samples[0].seconds - 1) < 1e-9)
        let row = ResultRow.of(echoer, in: "a", nodes: 1, workers: 1, samples: samples, raw: nil, plain: nil)
        #expect(row.commandsPerOp == 1)
    }

    /// No INFO during the warm-up and the 40 timed turns, and then one before and one after each counted turn.
    private static let expectedLooks: [Int] =
        Array(repeating: 0, count: 41) + Array(stride(from: 1, to: 2 * Rounds.countedTurns, by: 2))

    @Test func `without short turns, each contender runs once per round`() async throws {
        let log = Log()
        let rounds = Rounds(rounds: 2, seconds: 1, watchers: [], countsReads: true)
        _ = try await rounds.run([Runner("a", log), Runner("b", log)]) { _ in }
        #expect(
            log.turns.withLock { $0.dropFirst(2).map { "\($0.name) \($0.seconds)" } } == [
                "a 1.0", "b 1.0", "a 1.0", "b 1.0",
            ])
    }
}
