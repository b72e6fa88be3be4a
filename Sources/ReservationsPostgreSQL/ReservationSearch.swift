import Reservations

/// Finds a page of reservations through the index of the query's narrowest condition.
///
/// The indexes are partial, so holds and resolved reservations are read separately and merged. The conditions use
/// ranges instead of equality. Otherwise, the planner may scan the primary key through years of other orders to reach
/// the first match.
struct ReservationSearch {
    let store: PostgreSQLReservationStore
    let query: ReservationQuery
    let last: ReservationID?
    let limit: Int

    func run() async throws(StoreError) -> [Reservation] {
        guard query.reference == nil else { return try await read([resolved(by: "reference", "$2", where: "true")]) }
        guard query.holder == nil else {
            // The comment on `live_holds` in `answers.sql` explains this `ORDER BY`.
            let holds = "holder BETWEEN $1 AND $1 AND state = 'held' ORDER BY holder"
            return try await read([held(where: holds), resolved(by: "holder", "$1", where: "r.state <> 'held'")])
        }
        guard query != ReservationQuery(), try await SearchIndexes.exist(in: store) else {
            return try await read([newest(of: "reservation")])
        }
        guard query.item != nil else {
            let others: [String] = (query.state?.storedNames ?? []).map {
                resolved(by: "state", "'\($0)'", where: "r.resolved_at IS NOT NULL")
            }
            return try await read([held(where: "state = 'held'")] + others)
        }
        // Try recent reservations first. For a hall that is on sale, that is faster than a lookup for each seat.
        let recent = try await read([
            newest(of: "(SELECT * FROM reservation WHERE id < $4 ORDER BY id DESC LIMIT $5 * 10)")
        ])
        return recent.count == limit ? recent : try await read(ofItem)
    }

    /// The parameters are holder, reference, item, the last id and the limit.
    private func read(_ branches: [String]) async throws(StoreError) -> [Reservation] {
        // The statement is not prepared, so that the planner can drop the conditions whose parameters are NULL.
        let rows = try await store.readInIndexOrder(
            """
            WITH typed AS (SELECT $1::text, $2::text, $3::text, $4::uuid, $5::bigint)
            SELECT \(ReservationRows.columns) FROM (
                SELECT DISTINCT u.id FROM (\(branches.map { "(\($0))" }.joined(separator: " UNION ALL "))) u ORDER BY 1 DESC LIMIT $5
            ) s, \(ReservationRows.lookUp("s.id")) ORDER BY s.id DESC
            """,
            [
                query.holder, query.reference, query.item, last?.description ?? "ffffffff-ffff-ffff-ffff-ffffffffffff",
                Answers.limit(min(limit, .max / 16)),
            ], isPrepared: false)
        return try ReservationRows.entries(in: rows).map(\.reservation)
    }

    private func newest(of source: String) -> String {
        "SELECT r.id FROM \(source) r WHERE r.id < $4 AND \(conditions) ORDER BY r.id DESC LIMIT $5"
    }

    /// Reads all holds that meet the condition. Their number depends on the traffic, not on the history.
    private func held(where condition: String) -> String {
        newest(of: "(SELECT * FROM reservation WHERE \(mayBeHeld) AND \(condition) OFFSET 0)")
    }

    private func resolved(by column: String, _ value: String, where predicate: String) -> String {
        """
        SELECT r.id FROM (
            SELECT * FROM reservation r
            WHERE \(column == "reference" || query.state != .held) AND \(predicate) AND (r.\(column), r.id) < (\(value), $4) AND r.\(column) >= \(value)
            ORDER BY r.\(column) DESC, r.id DESC OFFSET 0
        ) r WHERE \(conditions) LIMIT $5
        """
    }

    private var ofItem: [String] {
        let hasState = query.state.map {
            "(SELECT \($0.condition(now: "now()")) FROM reservation r WHERE r.id = l.reservation_id)"
        }
        let holds = """
            SELECT l.reservation_id AS id FROM bucket b, LATERAL (
                SELECT * FROM reservation_line x WHERE x.bucket_id = b.id AND x.state = 'held' OFFSET 0
            ) l WHERE \(mayBeHeld) AND b.item = $3 AND l.reservation_id < $4 AND \(hasState ?? "true")
            """
        let others = """
            SELECT s.id FROM bucket b, LATERAL (
                SELECT l.reservation_id AS id FROM reservation_line l
                WHERE l.state <> 'held' AND (l.bucket_id, l.reservation_id) < (b.id, $4) AND l.bucket_id >= b.id AND \(hasState ?? "true")
                ORDER BY l.bucket_id DESC, l.reservation_id DESC LIMIT $5
            ) s WHERE \(query.state != .held) AND b.item = $3
            """
        return [holds, others]
    }

    /// A hold whose time is up counts as expired before its row says so.
    private var mayBeHeld: Bool { [nil, .held, .expired].contains(query.state) }

    private var conditions: String {
        """
        ($1::text IS NULL OR r.holder = $1) AND ($2::text IS NULL OR r.reference = $2)
            AND ($3::text IS NULL OR EXISTS (
                SELECT FROM reservation_line l
                WHERE l.reservation_id = r.id AND (SELECT b.item FROM bucket b WHERE b.id = l.bucket_id) = $3 OFFSET 0))
            AND \(query.state?.condition(now: "now()") ?? "true")
        """
    }
}
