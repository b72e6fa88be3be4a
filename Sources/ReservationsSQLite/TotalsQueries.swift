import GRDB
import Reservations

/// The queries that sum up each item's buckets.
struct TotalsQueries {
    let tables: Tables

    private var firstNight: String { PastNights(at: tables.now.timeIntervalSince1970).firstOpen }

    func totals(of items: [String]) throws -> [ItemTotals] {
        let night: String = firstNight
        return try items.flatMap { try tables.all(Self.query(where: "item = ?3"), [1, night, $0], Self.totals) }
    }

    /// Each kind of range has its own SQL, because a plan with an optional bound would scan to the end of the index.
    func totals(from first: String, before end: String?, limit: Int) throws -> [ItemTotals] {
        guard let end else {
            return try tables.all(Self.query(where: "item >= ?3"), [max(limit, 0), firstNight, first], Self.totals)
        }
        return try tables.all(
            Self.query(where: "item >= ?3 AND item < ?4"), [max(limit, 0), firstNight, first, end], Self.totals)
    }

    private static func query(where condition: String) -> String {
        """
        SELECT t.*, coalesce(i.closed, 0), i.opens_at, i.closes_at
        FROM (SELECT item, sum(capacity), sum(held), sum(sold),
                sum(CASE WHEN night <> '' AND night < ?2 THEN capacity - held - sold ELSE 0 END)
            FROM bucket WHERE \(condition) GROUP BY item ORDER BY item LIMIT ?1) t
        LEFT JOIN reservation_item i ON i.item = t.item
        """
    }

    private static func totals(_ row: Row) throws -> ItemTotals {
        try ItemTotals(
            item: row.decode(atIndex: 0), capacity: row.decode(atIndex: 1), held: row.decode(atIndex: 2),
            sold: row.decode(atIndex: 3),
            window: SaleWindow(opensAt: row.optionalDate(6), closesAt: row.optionalDate(7)),
            isClosed: row.decode(atIndex: 5)
        ).excluding(row.decode(atIndex: 4))
    }
}
