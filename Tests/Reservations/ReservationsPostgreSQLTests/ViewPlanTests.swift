import Foundation
import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import Testing

@Suite("The plan of the manual's join", .timeLimit(.minutes(5)))
struct ViewPlanTests {
    private func rows(in node: [String: Any]) -> Double {
        let counts = ["Actual Rows", "Rows Removed by Filter", "Rows Removed by Join Filter"]
        let own = counts.compactMap { node[$0] as? Double }.reduce(0, +) * (node["Actual Loops"] as? Double ?? 0)
        return (node["Plans"] as? [[String: Any]] ?? []).map(rows).reduce(own, +)
    }

    @Test("It stays far below the cost that starts the JIT compiler, and does not read the hall for each seat")
    func hall() async throws {
        try await OwnShop.with { own in
            let seats = try await own.shop.seats(1_000)
            for order in 0..<50 {
                let lines = seats[(order * 10)...].prefix(10).map { Line($0) }
                try await own.order(own.shop.service.reserve(lines, for: "buyer \(order)"))
            }
            _ = try await own.client.query("ANALYZE orders")
            _ = try await own.store.client.query("ANALYZE bucket, reservation, reservation_line")
            let join = try OwnShop.recipe("k.available", in: own.schema)
            let text = try #require(try await own.client.query("EXPLAIN (ANALYZE, FORMAT JSON) " + join)[0, 0])
            let json = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [[String: Any]]
            let plan = try #require(json?.first?["Plan"] as? [String: Any])
            #expect(plan["Actual Rows"] as? Double == 500)
            // The compiler starts at 100,000.
            #expect(try #require(plan["Total Cost"] as? Double) < 1_000 && rows(in: plan) < 25_000, "\(text)")
        }
    }
}
