import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import TestSupport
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

    @Test("An erased buyer is in no sample, although forced row-level security hides the samples from the owner")
    func forcedRowSecurity() async throws {
        let (admin, role) = (try await PostgreSQLTestCluster.shared.value, freshSchema())
        try await withPatientShop { shop, store, _ in
            let shirt = try await shop.stock("shirt", 9)
            for key in ["1", "2"] { try await shop.buy(Line(shirt), by: "ann@example.com", key: key) }
            let schema = try #require(try await store.client.query("SELECT current_schema()")[0, 0])
            let setUp = """
                DO $$ DECLARE t text; BEGIN
                    CREATE ROLE \(role) LOGIN;
                    GRANT USAGE ON SCHEMA \(schema) TO \(role);
                    FOR t IN SELECT tablename FROM pg_tables WHERE schemaname = current_schema() LOOP
                        EXECUTE format('ALTER TABLE %I OWNER TO \(role), ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY', t);
                        EXECUTE format('CREATE POLICY p ON %I FOR ALL USING (true)', t);
                    END LOOP;
                    ANALYZE reservation, ledger, request;
                END $$
                """
            _ = try await store.client.query(setUp)
            let samples =
                "SELECT 1 FROM pg_stats s WHERE schemaname = current_schema() AND s::text LIKE '%ann@example.com%'"
            try #require(try await store.read(samples, []).count == 3)
            let owner = try PostgreSQLReservationStore(url: admin.url(user: role), configuration: store.configuration)
            await #expect(throws: Never.self) {
                try await ReservationService(store: owner).eraseHolder("ann@example.com")
            }
            await owner.close()
            #expect(try await store.read(samples, []).count == 0)
        }
    }
}
