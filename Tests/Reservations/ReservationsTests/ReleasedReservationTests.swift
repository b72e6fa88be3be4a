import Metrics
import MetricsTestKit
import RedisLocksTesting
import ReservationsSupport
import SuiteSupport
import TestSupport
import Testing

@testable import Reservations

@Suite("The released interface of reservations", .timeLimit(.minutes(5)))
struct ReleasedReservationTests {
    @Test("All released reservation metrics are still registered")
    func metrics() async throws {
        let made = TestMetrics()
        try await withMetricsFactory(made) {
            try await withQueueRig { rig, _ in
                try await rig.store.stock(.counted("shirt"), 1)
                // Reserve without the line, because a line does not count attempts.
                _ = try await ReservationService(store: rig.store).reserve([Line(.counted("shirt"))], for: "ann")
                try await LockTestBed.with { bed in
                    let feed = try ReservationService(store: rig.store).feed
                    async let _ = feed.consumer("mail", locks: bed.locks, from: .beginning) { _ in
                        throw CancellationError()
                    }.run()
                    try await waitUntil("the consumer has failed") {
                        made.counters.contains { $0.dimensions.first?.0 == "consumer" && $0.totalValue > 0 }
                    }
                }
            }
            // This counter is normally created only when a lock is unavailable.
            _ = ReservationMetrics().fallbacks(of: "locked")
        }
        func lines(_ kind: String, _ name: String, _ dimensions: [(String, String)]) -> [String] {
            // The locks' metrics are listed separately.
            guard name.hasPrefix("reservations_") else { return [] }
            return Released.metric("reservations", kind, name, labels: dimensions.map(\.0))
        }
        var found = made.counters.flatMap { lines("counter", $0.label, $0.dimensions) }
        found += made.timers.flatMap { lines("timer", $0.label, $0.dimensions) }
        found += made.recorders.flatMap { lines($0.aggregate ? "recorder" : "gauge", $0.label, $0.dimensions) }
        try Released.expect("reservations", of: "metrics.txt", in: found)
    }
}
