import Reservations

extension PostgreSQLReservationStore {
    /// Reads one reservation by its id. See `ReservationStore.reservation(_:holder:)`.
    public func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        let rows = try await read("SELECT reservation_json($1)", ["\(id)"])
        guard let json = rows[0, 0] else { return nil }
        let found = try Answers.reservation(json)
        return found.belongs(to: holder) ? found : nil
    }

    package func reservations(_ ids: [ReservationID]) async throws(StoreError) -> [Reservation] {
        let rows: Rows = try await read(
            """
            SELECT t.place, \(ReservationRows.columns)
            FROM unnest($1::uuid[]) WITH ORDINALITY AS t(id, place), \(ReservationRows.lookUp("t.id")) ORDER BY t.place
            """, [Statement.array(ids.map(\.description))])
        return try ReservationRows.entries(in: rows).map(\.reservation)
    }

    private static let columns = "b.kind, b.item, b.label, b.night, b.capacity, b.held, b.sold, b.version, b.fence"

    /// Reads the counters of the given buckets in one query. See `ReservationStore.states(of:)`.
    public func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState] {
        try await states(
            """
            SELECT \(Self.columns)
            FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) AS l(kind, item, label, night),
                LATERAL (
                    SELECT * FROM bucket x
                    WHERE x.item = l.item AND x.label = l.label AND x.night = l.night AND x.kind = l.kind OFFSET 0
                ) b
            ORDER BY b.item, b.label, b.night, b.kind
            """, BucketArrays(buckets).parameters)
    }

    /// Reads a page of an item's buckets. See `ReservationStore.states(ofItem:after:limit:)`.
    public func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState] {
        try await states(ofItems: [item], after: last, limit: limit)
    }

    package func states(ofItems items: [String], after last: Bucket?, limit: Int) async throws(StoreError)
        -> [BucketState]
    {
        try await states(
            BucketPage.sql("SELECT \(Self.columns) FROM bucket b WHERE b.item = ANY ($1)"),
            BucketPage.parameters(items: items, after: last, limit: limit))
    }

    /// Reads a page of the names of the items that have buckets. See `ReservationStore.items(after:limit:)`.
    public func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        // Each step jumps to the next item in the index, past all seats of a hall.
        try await readInIndexOrder(
            """
            WITH RECURSIVE name AS (
                SELECT (SELECT b.item FROM bucket b WHERE b.item > $1 ORDER BY b.item LIMIT 1)
                UNION ALL
                SELECT (SELECT b.item FROM bucket b WHERE b.item > n.item ORDER BY b.item LIMIT 1) FROM name n WHERE n.item IS NOT NULL)
            SELECT item FROM name LIMIT $2
            """,
            [last ?? "", Answers.limit(limit)]
        ).values.compactMap(\.self)
    }

    /// Reads the buckets on both sides of a bucket in one query. See `ReservationStore.neighbours(of:limit:)`.
    public func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await states(
            """
            SELECT * FROM (
                SELECT \(Self.columns) FROM bucket b
                WHERE b.item = $1 AND b.kind = $2 AND (b.label, b.night) < ($3, $4)
                ORDER BY b.item DESC, b.label DESC, b.night DESC LIMIT $5
            ) before
            UNION ALL
            SELECT * FROM (
                SELECT \(Self.columns) FROM bucket b
                WHERE b.item = $1 AND b.kind = $2 AND (b.label, b.night) > ($3, $4)
                ORDER BY b.item, b.label, b.night LIMIT $5
            ) after
            ORDER BY item, label, night
            """, [bucket.item, bucket.kind.rawValue, bucket.label, bucket.night, Answers.limit(limit)])
    }

    /// Without statistics, the planner takes a hall for a few rows, and would rather sort them all than use the index.
    private func states(_ sql: String, _ parameters: [String?]) async throws(StoreError) -> [BucketState] {
        let rows = try await readInIndexOrder(sql, parameters)
        var states: [BucketState] = []
        for row in 0..<rows.count { states.append(try Answers.state(rows[row])) }
        return states
    }

    /// Reads a page of the ledger in the order of its sequence numbers.
    /// See `ReservationStore.ledger(ofItem:after:limit:)`.
    ///
    /// An entry gets its number when it is written, but becomes visible only when its transaction commits. So an entry
    /// may appear after one with a greater number. To follow the ledger, start each read a little before the last
    /// number that you saw, or use `ReservationService.feed`, which misses no event.
    public func ledger(
        ofItem item: String?, after sequence: Int64, limit: Int
    ) async throws(StoreError) -> [LedgerEntry] {
        let columns = """
            b.kind, b.item, b.label, b.night, e.sequence, e.reservation_id, e.kind, e.capacity_delta, e.held_delta,
            e.sold_delta, e.fence, e.actor, micros(e.at)
            """
        let limit = min(max(limit, 0), .max / 4)
        let parameters = [item, "\(sequence)", "\(limit)"]
        // First filter the next entries of all items. Looking up every seat of a hall for every page would take
        // quadratic time.
        var rows = try await readInIndexOrder(
            """
            SELECT \(columns) FROM (SELECT * FROM ledger WHERE sequence > $2 ORDER BY sequence LIMIT $3::bigint * 4) e,
                LATERAL (SELECT * FROM bucket x WHERE x.id = e.bucket_id OFFSET 0) b
            WHERE b.item = coalesce($1, b.item) ORDER BY e.sequence LIMIT $3
            """, parameters)
        if item != nil, rows.count < limit {
            // A range, not equality: otherwise the planner may walk the primary key through the entries of all other buckets.
            rows = try await readInIndexOrder(
                """
                SELECT \(columns) FROM bucket b, LATERAL (
                    SELECT * FROM ledger x WHERE (x.bucket_id, x.sequence) > (b.id, $2) AND x.bucket_id <= b.id
                    ORDER BY x.bucket_id, x.sequence LIMIT $3
                ) e
                WHERE b.item = $1 ORDER BY e.sequence LIMIT $3
                """, parameters)
        }
        var entries: [LedgerEntry] = []
        for row in 0..<rows.count { entries.append(try Self.entry(rows[row])) }
        return entries
    }

    private static func entry(_ row: ArraySlice<String?>) throws(StoreError) -> LedgerEntry {
        let bucket = try Answers.bucket(row)
        let row = Array(row)
        let numbers = [4, 7, 8, 9, 10].compactMap { row[$0].flatMap { Int64($0) } }
        guard numbers.count == 5, let kind = row[6].flatMap(LedgerEntry.Kind.init), let actor = row[11] else {
            throw .unexpectedResult
        }
        return LedgerEntry(
            sequence: numbers[0], bucket: bucket, reservation: row[5].flatMap { ReservationID($0) }, kind: kind,
            capacityDelta: Int(numbers[1]), heldDelta: Int(numbers[2]), soldDelta: Int(numbers[3]), fence: numbers[4],
            actor: actor, at: try Answers.date(row[12]))
    }

    /// Checks buckets, reservations and the ledger in one read-only snapshot, within ``Configuration/auditTimeout``.
    /// See `ReservationStore.audit(grace:)`.
    ///
    /// Do not run an audit on the primary during a sale: see `docs/operating/stores.md#during-a-sale`.
    public func audit(grace: Duration) async throws(StoreError) -> AuditReport {
        let timeout = configuration.auditTimeout
        let client = client
        let orders = OrderQueries.audit(grace: grace)
        let statements = [
            // All checks must see the same snapshot.
            Statement("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"),
            Statement(
                "SELECT set_config('statement_timeout', $1, true), set_config('enable_seqscan', 'on', true)",
                [ClientConfiguration.milliseconds(timeout)]),
            Statement(
                "SELECT rule, detail FROM audit($1::bigint * interval '1 microsecond', $2)",
                [Answers.micros(grace), "\(AuditReport.maximumFindings)"]),
            Statement("SELECT (SELECT count(*) FROM bucket), (SELECT count(*) FROM reservation)"),
            orders,
            Statement("COMMIT"),
        ]
        let results: [Rows]
        let sequenceProblem: String?
        do throws(StoreError) {
            sequenceProblem = try await checkTables { (tables) async throws(DatabaseError) in
                try await tables.requireVisibleRows()
                return try await tables.sequenceProblem()
            }
            results = try await mappingErrors(retries: false) { () async throws(DatabaseError) in
                try await client.run(statements, mayCommit: false, timeout: timeout + .seconds(1))
            }
        } catch {
            // Callers retry on `busy`, but an audit that failed after minutes must not restart by itself.
            throw error.code == .busy ? StoreError(.unavailable, error.message) : error
        }
        guard results.count == statements.count, let buckets = results[3][0, 0].flatMap({ Int($0) }),
            let reservations = results[3][0, 1].flatMap({ Int($0) })
        else { throw .unexpectedResult }
        var findings: [AuditReport.Finding] = sequenceProblem.map { [AuditReport.Finding(.ledger, $0)] } ?? []
        for row in 0..<results[2].count {
            guard let rule = results[2][row, 0].flatMap(AuditReport.Finding.Rule.init), let detail = results[2][row, 1]
            else { throw .unexpectedResult }
            findings.append(AuditReport.Finding(rule, detail))
        }
        return AuditReport(
            findings: findings, orderFindings: try OrderQueries.findings(results[4]), buckets: buckets,
            reservations: reservations)
    }
}
