import Metrics
import MetricsTestKit
import Testing

@testable import Reservations

@Suite("What was released of reservations", .timeLimit(.minutes(5)))
struct ReleasedReservationTests {
    @Test("Their metrics are still registered")
    func metrics() async throws {
        let made = TestMetrics()
        try await withMetricsFactory(made) {
            try await withQueueRig { rig, _ in
                try await rig.store.stock(.counted("shirt"), 1)
                // Not in a line, which counts no attempts.
                _ = try await ReservationService(store: rig.store).reserve([Line(.counted("shirt"))], for: "ann")
            }
            // Made only when a lock cannot be had.
            _ = ReservationMetrics().fallbacks(of: "locked")
        }
        func lines(_ kind: String, _ name: String, _ dimensions: [(String, String)]) -> [String] {
            // Those of the locks have lines of their own.
            guard name.hasPrefix("reservations_") else { return [] }
            return Released.metric("reservations", kind, name, labels: dimensions.map(\.0))
        }
        var found = made.counters.flatMap { lines("counter", $0.label, $0.dimensions) }
        found += made.timers.flatMap { lines("timer", $0.label, $0.dimensions) }
        found += made.recorders.flatMap { lines($0.aggregate ? "recorder" : "gauge", $0.label, $0.dimensions) }
        try Released.expect("reservations", of: "metrics.txt", in: found)
    }
}
