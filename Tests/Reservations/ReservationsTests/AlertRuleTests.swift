import Foundation
import Logging
import Metrics
import MetricsTestKit
import RedisLocksTesting
import ReservationsSupport
import TestSupport
import Testing

@testable import RedisLocks
@testable import Reservations

@Suite("The alert rules", .timeLimit(.minutes(5)))
struct AlertRuleTests {
    private typealias Series = (name: String, labels: [(String, String)])

    private func reportedSeries() async throws -> [Series] {
        let made = TestMetrics()
        try await withMetricsFactory(made) {
            // The client creates these in a task of its own, which a test's factory does not reach.
            let metrics = LockMetrics()
            _ = [metrics.lost(.shutdown), metrics.failed(.quorumUnreachable), metrics.failed(.misconfigured)]
            for outcome in [NodeReport.Outcome.won, .heldByOther(remaining: nil), .notNeeded] {
                metrics.record(NodeTiming(report: NodeReport(node: "a", outcome: outcome), latency: nil))
            }
            _ = QueueObserver(logger: Logger(label: "test"))
            try await LockTestBed.with { bed in
                let store = InMemoryReservationStore(clockOf: bed.locks)
                let service = try ReservationService(store: store)
                try await store.stock(.counted("a"), 9)
                async let _ = service.feed.consumer("mail", locks: bed.locks, from: .now) { _ in }.run()
                async let _ = bed.locks.jobService("report", schedule: .every(.seconds(3600))) { _, _ in }.run()
                await bed.advance(by: .seconds(1))
                _ = try? await service.confirm(.make(), for: "ann")
                func reserve() async {
                    _ = try? await bed.advanceUntilDone { try await service.reserve([Line(.counted("a"))], for: "ann") }
                    store.heal()
                }
                for fault in [InMemoryReservationStore.Fault.outage, .lostAnswer] {
                    store.inject(fault)
                    await reserve()
                }
                for code in [StoreError.Code.failed, .misconfigured, .busy] {
                    var faults = InMemoryReservationStore.Faults()
                    faults.before = { $0 == .claim ? StoreError(code, "On purpose.") : nil }
                    store.set(faults)
                    await reserve()
                }
            }
        }
        let timers = made.timers.flatMap { timer in ["_sum", "_count"].map { (timer.label + $0, timer.dimensions) } }
        return made.counters.map { ($0.label, $0.dimensions) } + made.recorders.map { ($0.label, $0.dimensions) }
            + timers
    }

    @Test("The counters of rare errors begin at zero, so that an error after a restart is an increase")
    func zeros() async throws {
        let made = TestMetrics()
        try await withMetricsFactory(made) {
            try await LockTestBed.with { bed in
                let store = InMemoryReservationStore(clockOf: bed.locks)
                try await store.stock(.counted("a"), 1)
                _ = try await ReservationService(store: store).reserve([Line(.counted("a"))], for: "ann")
            }
        }
        let zeros = made.counters.filter { $0.totalValue == 0 }.flatMap(\.dimensions).map(\.1)
        #expect(
            Set(zeros).isSuperset(of: ["expired", "taken", "maximumHold", "clockStepped", "outcome-unknown", "failed"]))
    }

    @Test("The library reports each metric, label and value that a rule uses")
    func metricsExist() async throws {
        let series = try await reportedSeries()
        let file = URL(filePath: #filePath).appending(path: "../../../../docs/operating/alerts.yml").standardized
        let rules = try String(contentsOf: file, encoding: .utf8).components(separatedBy: "- alert: ").dropFirst()
        #expect(rules.count >= 10)
        for rule in rules {
            var labels: Set<String> = ["instance", "job"]
            for selector in rule.matches(of: #/((?:redis_locks|reservations)_\w+)(?:\{(\w+)[=!~]+"(.*?)"\})?/#) {
                let found = series.filter { $0.name == selector.1 }
                #expect(!found.isEmpty, "\(selector.1)")
                labels.formUnion(found.flatMap(\.labels).map(\.0))
                for value in selector.3?.split(separator: "|") ?? [] {
                    #expect(found.flatMap(\.labels).contains { $0.0 == selector.2 ?? "" && $0.1 == value }, "\(value)")
                }
            }
            for label in rule.matches(of: #/\$labels\.(?:exported_)?(\w+)/#) {
                #expect(labels.contains(String(label.1)), "\(label.1) in \(rule.prefix { !$0.isNewline })")
            }
        }
    }
}
