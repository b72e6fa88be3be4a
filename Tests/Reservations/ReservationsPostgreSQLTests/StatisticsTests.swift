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

    @Test(
        "An erasure samples a table again only if the id is really in its statistics",
        arguments: [
            ("7", "a77f", []), ("7", "cart7", ["request"]), ("bob", "bob1", ["request"]), ("b-7", "b-7/2", ["request"]),
            ("ann@example.com", "cartann@example.com", ["request"]), ("77", "a", ["ledger", "request", "reservation"]),
        ])
    func chance(holder: String, key: String, expected: [String]) async throws {
        try await withPatientShop { shop, store, _ in
            func samples() async throws -> [[String?]] {
                let sql = """
                    SELECT c.relname, string_agg(s.xmin::text, ' ' ORDER BY s.staattnum) FROM pg_class c JOIN pg_statistic s ON s.starelid = c.oid
                    WHERE c.relnamespace = current_schema()::regnamespace AND c.relname IN ('reservation', 'ledger', 'request')
                    GROUP BY 1 ORDER BY 1
                    """
                return try await store.read(sql, []).map { $0 }
            }
            let shirt = try await shop.stock("shirt", 9)
            for buyer in ["77", "177"] { try await shop.buy(Line(shirt), by: buyer, key: key) }
            _ = try await store.write("ANALYZE reservation, ledger, request", [])
            let before = try await samples()
            try await shop.service.eraseHolder(holder)
            #expect(try await samples().filter { !before.contains($0) }.map { $0[0] } == expected)
        }
    }
}
