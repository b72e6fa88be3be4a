#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif
import GRDB
import Reservations

/// Searches, the feed, and the audit of changes and limits.
package struct OrderQueries {
    let tables: Tables

    func reservations(matching query: ReservationQuery, after last: ReservationID?, limit: Int) throws -> [Reservation]
    {
        let arguments: StatementArguments = [
            query.holder, query.reference, query.item, last?.uuid, tables.milliseconds, max(limit, 0),
        ]
        return try tables.all(Self.search(query, isFirstPage: last == nil), arguments) { try reservation($0, 0) }
    }

    /// Only the conditions that are given, so that their indexes are used.
    package static func search(_ query: ReservationQuery, isFirstPage: Bool) -> String {
        let holder = """
            r.id IN (SELECT id FROM reservation WHERE holder = ?1 AND state = 'held'
                UNION ALL SELECT id FROM reservation WHERE holder = ?1 AND state <> 'held')
            """
        let item = """
            EXISTS (SELECT 1 FROM reservation_line l CROSS JOIN bucket b ON b.id = l.bucket_id
                WHERE l.reservation_id = r.id AND b.item = ?3)
            """
        var conditions = [isFirstPage ? "true" : "r.id < ?4"]
        if query.holder != nil { conditions.append(holder) }
        if query.reference != nil { conditions.append("r.reference = ?2") }
        if query.item != nil { conditions.append(item) }
        if let state = query.state { conditions.append(state.condition(now: "?5")) }
        return
            "SELECT r.id FROM reservation r WHERE \(conditions.joined(separator: " AND ")) ORDER BY r.id DESC LIMIT ?6"
    }

    static let steps = """
        SELECT e.sequence, e.kind, e.reservation_id, e.actor, e.at FROM ledger e
        WHERE e.sequence > ?
            AND e.bucket_id = (SELECT min(l.bucket_id) FROM reservation_line l WHERE l.reservation_id = e.reservation_id)
        ORDER BY e.sequence LIMIT ?
        """

    /// There is one writer at a time, so the ledger's order is that of the commits.
    func events(after cursor: Int64, limit: Int) throws -> EventPage {
        let steps = try tables.all(Self.steps, [cursor, max(limit, 0)]) { row -> EventPage.Step in
            try (
                row.decode(atIndex: 0), row.decode(LedgerEntry.Kind.self, 1), reservation(row, 2),
                row.decode(atIndex: 3), row.date(4)
            )
        }
        let end = try tables.number("SELECT coalesce(max(sequence), 0) FROM ledger", [])
        return EventPage(steps, after: cursor, limit: limit, end: Int64(end))
    }

    private func reservation(_ row: Row, _ index: Int) throws -> Reservation {
        try tables.existing(ReservationID(row.decode(UUID.self, atIndex: index))).seen(at: tables.now)
    }

    func findings(grace: Duration) throws -> [OrderFinding] {
        // An old backup can be audited as it is.
        guard try tables.db.tableExists("reservation_item") else { return [] }
        return try tables.all(OrderFinding.query(now: "?1", grace: "?2"), [tables.milliseconds, grace.milliseconds]) {
            OrderFinding(try $0.decode(OrderFinding.Rule.self, 0), ReservationID(try $0.decode(UUID.self, atIndex: 1)))
        }
    }
}
