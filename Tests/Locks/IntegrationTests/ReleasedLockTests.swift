import Logging
import Metrics
import MetricsTestKit
import TestSupport
import Testing

@testable import RedisLocks

@Suite("Compatibility of the locks with released versions", .timeLimit(.minutes(5)))
struct ReleasedLockTests {
    @Test("All released lock metrics are still registered")
    func metrics() throws {
        let made = TestMetrics()
        withMetricsFactory(made) {
            let metrics = LockMetrics()
            // These metrics are created on first use.
            _ = [metrics.failed(.waitTimedOut), metrics.lost(.taken)]
            _ = [metrics.replanted(at: "a"), metrics.clockStepped(at: "a"), metrics.watchFailed(at: "a")]
            _ = [LockMetrics.failures(ofService: "a"), LockMetrics.missedRuns(ofService: "a")]
            _ = [LockMetrics.failing(ofJob: "a"), LockMetrics.failedRecently(ofJob: "a")]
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

    @Test("lock-worker still accepts every released flag that scripts/torture passes on")
    func torture() async throws {
        for line in try Released.lines("torture/lock-worker flag", of: "scripts.txt") {
            let flag = String(line.split(separator: " ")[2])
            // lock-worker ignores unknown flags, but refuses a bad value for a known flag.
            let said = try await run("lock-worker", [flag == "--count" ? "latency" : "torture", flag, "x"])
            #expect(said.contains("\(flag) is no number"), "A released option was removed or changed: \(line)")
        }
    }

    @Test("The simulator still accepts every released option that scripts/simulate passes on")
    func simulate() async throws {
        let values = ["--regime": "inside", "--mutant": "tokenOfMinority", "--without": "crash", "--scenario": "all"]
        for line in try Released.lines("simulate/simulate", of: "scripts.txt") {
            let words = line.split(separator: " ").dropFirst(2).map(String.init)
            // The simulator stops at the first unknown argument, which must be `--last`.
            let arguments = words.map { $0 == "VALUE" ? values[words[0]] ?? "1" : $0 } + ["--last", "1"]
            let said = try await run("simulate", arguments)
            #expect(said.contains("--last is unknown"), "A released option was removed or changed: \(line)")
        }
    }

    private func run(_ program: String, _ arguments: [String]) async throws -> String {
        let process = try SupervisedProcess(SupervisedProcess.sibling(program), arguments)
        defer { process.close() }
        _ = try await process.waitForExit()
        return process.output
    }
}
