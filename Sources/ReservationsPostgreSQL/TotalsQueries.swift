import Reservations

/// The queries that sum up each item's buckets.
struct TotalsQueries {
    let store: PostgreSQLReservationStore

    private static let sums: String =
        "SELECT b.item, sum(b.capacity) AS capacity, sum(b.held) AS held, sum(b.sold) AS sold FROM bucket b"

    func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] {
        try await read(
            "SELECT s.* FROM unnest($1::text[]) n, LATERAL (\(Self.sums) WHERE b.item = n GROUP BY b.item OFFSET 0) s",
            [Statement.array(items)])
    }

    /// Each kind of range has its own SQL, because a plan with an optional bound would scan to the end of the index.
    func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await read(
            "\(Self.sums) WHERE b.item >= $2 \(end == nil ? "" : "AND b.item < $3") GROUP BY b.item ORDER BY b.item LIMIT $1",
            [Answers.limit(limit), first] + (end.map { [$0] } ?? []))
    }

    private func read(_ sums: String, _ parameters: [String?]) async throws(StoreError) -> [ItemTotals] {
        let sql = """
            SELECT t.item, t.capacity, t.held, t.sold, i.closed, micros(i.opens_at), micros(i.closes_at)
            FROM (\(sums)) t LEFT JOIN LATERAL (SELECT * FROM reservation_item x WHERE x.item = t.item OFFSET 0) i ON true
            """
        return try await store.readInIndexOrder(sql, parameters).map { (row) throws(StoreError) in
            let numbers = row[1...3].compactMap { $0.flatMap { Int($0) } }
            guard let item = row[0], numbers.count == 3 else { throw .unexpectedResult }
            return ItemTotals(
                item: item, capacity: numbers[0], held: numbers[1], sold: numbers[2],
                window: InventoryQueries.window(opens: row[5], closes: row[6]), isClosed: row[4] == "t")
        }
    }
}
