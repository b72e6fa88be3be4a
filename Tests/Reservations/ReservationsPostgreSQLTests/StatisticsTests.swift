import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import Testing

@testable import ReservationsPostgreSQL

@Suite("PostgreSQL's statistics", .timeLimit(.minutes(5)))
struct StatisticsTests {
    @Test("An erased buyer is in no sample, also if nobody else has bought", arguments: [0, 3])
    func erasure(others: Int) async throws {
        try await withPatientShop { shop, store, _ in
            let holder = #"ann "x", y@example.com"#
            func samples() async throws -> Int {
                try await store.read(
                    "SELECT 1 FROM pg_stats s WHERE schemaname = current_schema() AND s::text LIKE '%y@example.com%'",
                    []
                ).count
            }
            let seats = try await shop.seats(9)
            for (seat, buyer) in zip(seats, [holder, holder] + (0..<others).map { "buyer \($0)" }) {
                try await shop.buy(Line(seat), by: buyer)
            }
            _ = try await store.write("ANALYZE reservation, ledger, request", [])
            try #require(try await samples() == 3)
            try await shop.service.eraseHolder(holder)
            #expect(try await samples() == 0)
        }
    }
}
