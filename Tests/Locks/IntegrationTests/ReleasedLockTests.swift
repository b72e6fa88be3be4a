import Logging
import Metrics
import MetricsTestKit
import TestSupport
import Testing

@testable import RedisLocks

@Suite("What was released of the locks", .timeLimit(.minutes(5)))
struct ReleasedLockTests {
    @Test("Their metrics are still registered")
    func metrics() throws {
        let made = TestMetrics()
        withMetricsFactory(made) {
            let metrics = LockMetrics()
            // These are made when they are first needed.
            _ = [metrics.failed(.waitTimedOut), metrics.lost(.taken)]
            _ = [metrics.replanted(at: "a"), metrics.clockStepped(at: "a"), metrics.watchFailed(at: "a")]
            metrics.record(NodeTiming(report: NodeReport(node: "a", outcome: .won), latency: nil))
            var observer = FailoverObserver(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            let replication = LockStatus.Replication(master: "a", term: "0", replicas: 2, neededConfirmations: 1)
            observer.tell(.guardStatus(GuardStatus(replication: replication, pause: .zero, fullPause: .zero)), of: "a")
            observer.tell(.unconfirmed("a"), of: "a")
        }
        var found = made.counters.flatMap { Released.metric("locks counter", $0.label, labels: $0.dimensions.map(\.0)) }
        found += made.timers.flatMap { Released.metric("locks timer", $0.label, labels: $0.dimensions.map(\.0)) }
        found += made.recorders.flatMap {
            Released.metric("locks", $0.aggregate ? "recorder" : "gauge", $0.label, labels: $0.dimensions.map(\.0))
        }
        try Released.expect("locks", of: "metrics.txt", in: found)
    }

    @Test("What scripts/torture passes on is still read")
    func torture() async throws {
        for line in try Released.lines("torture/lock-worker flag", of: "scripts.txt") {
            let flag = String(line.split(separator: " ")[2])
            // It ignores what it does not know, but refuses a bad value of what it knows.
            let said = try await run("lock-worker", [flag == "--count" ? "latency" : "torture", flag, "x"])
            #expect(said.contains("\(flag) is no number"), "Released, and gone or changed: \(line)")
        }
    }

    @Test("What scripts/simulate passes on is still taken")
    func simulate() async throws {
        let values = ["--regime": "inside", "--mutant": "tokenOfMinority", "--without": "crash", "--scenario": "all"]
        for line in try Released.lines("simulate/simulate", of: "scripts.txt") {
            let words = line.split(separator: " ").dropFirst(2).map(String.init)
            // It stops at the first word that it does not know.
            let arguments = words.map { $0 == "VALUE" ? values[words[0]] ?? "1" : $0 } + ["--last", "1"]
            let said = try await run("simulate", arguments)
            #expect(said.contains("--last is unknown"), "Released, and gone or changed: \(line)")
        }
    }

    private func run(_ program: String, _ arguments: [String]) async throws -> String {
        let process = try SupervisedProcess(SupervisedProcess.sibling(program), arguments)
        defer { process.close() }
        _ = try await process.waitForExit()
        return process.output
    }
}
