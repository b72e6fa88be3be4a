import GRDB
import Reservations

/// The queries that sum up each item's buckets.
struct TotalsQueries {
    let tables: Tables

    func totals(of items: [String]) throws -> [ItemTotals] {
        try items.flatMap { try tables.all(Self.query(where: "item = ?2"), [1, $0], Self.totals) }
    }

    /// Each kind of range has its own SQL, because a plan with an optional bound would scan to the end of the index.
    func totals(from first: String, before end: String?, limit: Int) throws -> [ItemTotals] {
        guard let end else {
            return try tables.all(Self.query(where: "item >= ?2"), [max(limit, 0), first], Self.totals)
        }
        return try tables.all(Self.query(where: "item >= ?2 AND item < ?3"), [max(limit, 0), first, end], Self.totals)
    }

    private static func query(where condition: String) -> String {
        """
        SELECT t.*, coalesce(i.closed, 0), i.opens_at, i.closes_at
        FROM (SELECT item, sum(capacity), sum(held), sum(sold) FROM bucket WHERE \(condition) GROUP BY item ORDER BY item LIMIT ?1) t
        LEFT JOIN reservation_item i ON i.item = t.item
        """
    }

    private static func totals(_ row: Row) throws -> ItemTotals {
        try ItemTotals(
            item: row.decode(atIndex: 0), capacity: row.decode(atIndex: 1), held: row.decode(atIndex: 2),
            sold: row.decode(atIndex: 3),
            window: SaleWindow(opensAt: row.optionalDate(5), closesAt: row.optionalDate(6)),
            isClosed: row.decode(atIndex: 4))
    }
}
