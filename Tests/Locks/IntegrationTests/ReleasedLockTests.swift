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
}
