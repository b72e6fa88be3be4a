import Reservations

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The queries that sum up each item's buckets.
struct TotalsQueries {
    let store: PostgreSQLReservationStore

    private static let sums: String = """
        SELECT b.item, sum(b.capacity) AS capacity, sum(b.held) AS held, sum(b.sold) AS sold,
            sum(CASE WHEN b.night <> '' AND b.night < $1 THEN b.capacity - b.held - b.sold ELSE 0 END) AS lapsed
        FROM bucket b
        """

    func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] {
        try await read(
            "SELECT s.* FROM unnest($2::text[]) n, LATERAL (\(Self.sums) WHERE b.item = n GROUP BY b.item OFFSET 0) s",
            [Statement.array(items)])
    }

    /// Each kind of range has its own SQL, because a plan with an optional bound would scan to the end of the index.
    func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await read(
            "\(Self.sums) WHERE b.item >= $3 \(end == nil ? "" : "AND b.item < $4") GROUP BY b.item ORDER BY b.item LIMIT $2",
            [Answers.limit(limit), first] + (end.map { [$0] } ?? []))
    }

    private func read(_ sums: String, _ parameters: [String?]) async throws(StoreError) -> [ItemTotals] {
        let sql = """
            SELECT t.item, t.capacity, t.held, t.sold, t.lapsed, i.closed, micros(i.opens_at), micros(i.closes_at)
            FROM (\(sums)) t LEFT JOIN LATERAL (SELECT * FROM reservation_item x WHERE x.item = t.item OFFSET 0) i ON true
            """
        let firstNight: String = PastNights(at: Date().timeIntervalSince1970).firstOpen
        return try await store.readInIndexOrder(sql, [firstNight] + parameters).map { (row) throws(StoreError) in
            let numbers = row[1...4].compactMap { $0.flatMap { Int($0) } }
            guard let item = row[0], numbers.count == 4 else { throw .unexpectedResult }
            return ItemTotals(
                item: item, capacity: numbers[0], held: numbers[1], sold: numbers[2],
                window: InventoryQueries.window(opens: row[6], closes: row[7]), isClosed: row[5] == "t"
            ).excluding(numbers[3])
        }
    }
}
