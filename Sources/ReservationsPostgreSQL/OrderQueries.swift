import Reservations

/// Changes, searches, the feed, and their audit.
struct OrderQueries {
    let store: PostgreSQLReservationStore

    func replace(_ change: Replacement) async throws(StoreError) -> ResolutionOutcome {
        var parameters: [String?] = [
            "\(change.id)", change.holder, "\(change.isReturn)", "\(change.successor)", change.actor,
        ]
        parameters +=
            BucketArrays(change.cart.buckets).parameters + [Statement.array(change.cart.lines.map(\.quantity))]
        parameters += PostgreSQLReservationStore.requestParameters(change.request)
        return try PostgreSQLReservationStore.outcome(
            try await store.write(
                "SELECT outcome, answer FROM replace_reservation($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
                parameters))
    }

    func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        // Holds have an index of their own. `live_holds` explains the order, and why sorting is switched off.
        let source =
            query.holder == nil
            ? "reservation"
            : """
            ((SELECT * FROM reservation WHERE holder BETWEEN $1 AND $1 AND state = 'held' ORDER BY holder OFFSET 0)
                UNION ALL SELECT * FROM reservation WHERE holder = $1 AND state <> 'held' OFFSET 0)
            """
        // Not prepared: each plan drops the conditions that are not given.
        let statement = Statement(
            """
            SELECT reservation_json(s.id) FROM (
                SELECT r.id FROM \(source) r
                WHERE ($1::text IS NULL OR r.holder = $1) AND ($2::text IS NULL OR r.reference = $2)
                    AND ($3::text IS NULL OR EXISTS (
                        SELECT FROM reservation_line l
                        WHERE l.reservation_id = r.id AND (SELECT b.item FROM bucket b WHERE b.id = l.bucket_id) = $3 OFFSET 0))
                    AND ($4::uuid IS NULL OR r.id < $4) AND \(query.state?.condition(now: "now()") ?? "true")
                ORDER BY r.id DESC LIMIT $5
            ) s ORDER BY s.id DESC
            """, [query.holder, query.reference, query.item, last?.description, Answers.limit(limit)], isPrepared: false
        )
        let settings = query.holder == nil ? [] : [Statement("SELECT set_config('enable_sort', 'off', true)")]
        let results = try await store.asking { () async throws(DatabaseError) in
            try await store.client.run(settings + [statement], mayCommit: false)
        }
        return try (results.last?.values ?? []).map(Answers.reservation)
    }

    func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        let end = try Answers.number(try await store.read("SELECT ledger_horizon($1)", ["\(cursor)"])[0, 0])
        guard end > cursor else { return EventPage(events: [], cursor: end) }
        let rows = try await store.read(
            """
            SELECT e.sequence, e.kind, reservation_json(e.reservation_id), e.actor, micros(e.at) FROM ledger e
            WHERE e.sequence > $1 AND e.sequence <= $2
                AND e.bucket_id = (SELECT min(l.bucket_id) FROM reservation_line l WHERE l.reservation_id = e.reservation_id)
            ORDER BY e.sequence LIMIT $3
            """, ["\(cursor)", "\(end)", Answers.limit(limit)])
        let steps = try rows.map { (row) throws(StoreError) -> EventPage.Step in
            guard let kind = row[1].flatMap(LedgerEntry.Kind.init), let actor = row[3] else { throw .nonsense }
            return try (Answers.number(row[0]), kind, Answers.reservation(row[2]), actor, Answers.date(row[4]))
        }
        return EventPage(steps, after: cursor, limit: limit, end: end)
    }

    /// For the audit's transaction. It finds nothing in a schema that its owner has yet to migrate.
    func audit(grace: Duration) async throws(StoreError) -> Statement {
        guard try await store.read("SELECT to_regclass('reservation_item')", [])[0, 0] != nil else {
            return Statement("SELECT 1 WHERE false")
        }
        return Statement(
            OrderFinding.query(now: "clock_timestamp()", grace: "$1::bigint * interval '1 microsecond'"),
            [Answers.micros(grace)], isPrepared: false)
    }

    static func findings(_ rows: Rows) throws(StoreError) -> [OrderFinding] {
        try rows.map { (row) throws(StoreError) in
            guard let rule = row[0].flatMap(OrderFinding.Rule.init), let id = row[1].flatMap(ReservationID.init) else {
                throw .nonsense
            }
            return OrderFinding(rule, id)
        }
    }
}
