#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif
import GRDB
import Reservations

/// The feed, and the audit of changes and limits.
package struct OrderQueries {
    let tables: Tables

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
        let end = try tables.first("SELECT sequence, reservation_id, at FROM ledger ORDER BY sequence DESC LIMIT 1", [])
        {
            try Bookmark(
                sequence: $0.decode(atIndex: 0), reservation: $0.decode(UUID?.self, atIndex: 1).map(ReservationID.init),
                at: $0.date(2))
        }
        return EventPage(steps, after: cursor, limit: limit, end: end ?? Bookmark(cursor: 0))
    }

    private func reservation(_ row: Row, _ index: Int) throws -> Reservation {
        try tables.existing(ReservationID(row.decode(UUID.self, atIndex: index))).seen(at: tables.now)
    }

    func findings(grace: Duration) throws -> [OrderFinding] {
        let query = OrderFinding.query(now: "?1", grace: "?2")
        return try tables.all(query, [tables.milliseconds, grace.milliseconds]) {
            OrderFinding(try $0.decode(OrderFinding.Rule.self, 0), ReservationID(try $0.decode(UUID.self, atIndex: 1)))
        }
    }
}
