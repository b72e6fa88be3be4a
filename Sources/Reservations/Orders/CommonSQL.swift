// SQL that SQLite and PostgreSQL share. The parameters are SQL expressions that the store supplies, never user data.

extension Reservation.State {
    /// Returns the SQL condition under which the reservation row `r` has this state.
    package func condition(now: String) -> String {
        switch self {
        case .held: "r.state = 'held' AND r.expires_at > \(now)"
        case .expired: "(r.state = 'expired' OR r.state = 'held' AND r.expires_at <= \(now))"
        case .confirmed: "r.state = 'confirmed'"
        case .cancelled, .returned: "r.state = '\(rawValue)' AND r.replaced_by IS NULL"
        case .replaced: "r.state IN ('cancelled', 'returned') AND r.replaced_by IS NOT NULL"
        }
    }

    /// The values of the column `state` under which the index has the resolved reservations of this state.
    package var storedNames: [String] { (self == .replaced ? [.cancelled, .returned] : [self]).map(\.rawValue) }
}

extension OrderFinding {
    /// Returns a query for each violated rule and its reservation. Terms apply only from `grace` after they were set,
    /// because requests that were in progress had not seen them.
    package static func query(now: String, grace: String) -> String {
        """
        WITH limited AS (
            SELECT l.reservation_id AS id, i.item, i.buyer_limit, i.limited_at, sum(l.quantity) AS units
            FROM reservation_line l JOIN bucket b ON b.id = l.bucket_id JOIN reservation_item i ON i.item = b.item
            WHERE i.buyer_limit IS NOT NULL AND l.state <> 'ended' GROUP BY 1, 2, 3, 4
        ), live AS (
            SELECT u.*, r.created_at, r.replaces, sum(u.units) OVER (PARTITION BY r.holder, u.item) AS total
            FROM limited u JOIN reservation r ON r.id = u.id WHERE r.state = 'confirmed' OR r.expires_at > \(now)
        )
        SELECT 'buyerLimit', n.id FROM live n
        WHERE n.total > n.buyer_limit AND n.created_at > n.limited_at + \(grace) AND n.units > (
            SELECT coalesce(sum(l.quantity), 0)
            FROM reservation o JOIN reservation_line l ON l.reservation_id = o.id JOIN bucket b ON b.id = l.bucket_id
            WHERE o.id = n.replaces AND o.state <> 'expired' AND b.item = n.item)
        UNION
        SELECT 'link', n.id FROM reservation n WHERE n.replaces IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM reservation o WHERE o.id = n.replaces AND o.replaced_by = n.id AND o.holder = n.holder)
        UNION
        SELECT 'link', o.id FROM reservation o WHERE o.replaced_by IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM reservation n WHERE n.id = o.replaced_by AND n.replaces = o.id AND o.state NOT IN ('held', 'confirmed'))
        UNION
        SELECT 'deadline', n.id FROM reservation n JOIN reservation o ON o.id = n.replaces
        WHERE o.state <> 'expired' AND n.hard_deadline > o.hard_deadline
        UNION
        SELECT 'partialReturn', n.id
        FROM reservation n JOIN reservation o ON o.id = n.replaces JOIN reservation_line l ON l.reservation_id = n.id
        WHERE o.state = 'returned' AND NOT n.is_exchange AND NOT EXISTS (
            SELECT 1 FROM reservation_line x WHERE x.reservation_id = o.id AND x.bucket_id = l.bucket_id AND x.quantity >= l.quantity)
        UNION
        SELECT 'exchange', n.id FROM reservation n WHERE n.is_exchange AND NOT EXISTS (
            SELECT 1 FROM reservation o
            WHERE o.id = n.replaces AND o.state = 'returned' AND coalesce(o.reference, '') = coalesce(n.reference, ''))
        UNION
        SELECT 'saleWindow', n.id FROM reservation_item i JOIN bucket b ON b.item = i.item
            JOIN reservation_line l ON l.bucket_id = b.id JOIN reservation n ON n.id = l.reservation_id
        WHERE (i.opens_at IS NOT NULL OR i.closes_at IS NOT NULL) AND (n.created_at < i.opens_at OR n.created_at >= i.closes_at)
            AND n.created_at > i.scheduled_at + \(grace) AND l.quantity > coalesce((
                SELECT x.quantity FROM reservation o JOIN reservation_line x ON x.reservation_id = o.id
                WHERE o.id = n.replaces AND o.state <> 'expired' AND x.bucket_id = b.id), 0)
        UNION
        SELECT 'seatLocation', l.reservation_id FROM (
            SELECT item, label, count(*) OVER (PARTITION BY item, section, row_name, place) AS seats FROM reservation_seat
        ) s JOIN bucket b ON b.item = s.item AND b.label = s.label JOIN reservation_line l ON l.bucket_id = b.id
        WHERE s.seats > 1 AND l.state <> 'ended'
        LIMIT \(AuditReport.maximumFindings)
        """
    }
}
