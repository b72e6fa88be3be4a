import Reservations

/// Reads the ledger as events, up to an entry before which no other can appear any more.
///
/// PostgreSQL numbers entries before they commit. So a gap in the numbers was either rolled back or is still to come, and that is
/// known once all transactions that are writing now have ended.
struct FeedReader {
    let store: PostgreSQLReservationStore

    /// How many entries one read examines for gaps at most.
    private static let window = 5_000

    /// Reads the newest entry, the last entry before the first gap, and the transactions that are writing. The snapshot
    /// is taken before the writers are listed.
    private static let probe = """
        SELECT n.sequence, n.reservation_id, micros(n.at), g.sequence, g.reservation_id, micros(g.at), pg_is_in_recovery(),
            CASE WHEN n.sequence > run.last AND run.last - $1 < $2 THEN ledger_writers() END
        FROM (
            SELECT $1::bigint + count(*) AS last FROM (
                SELECT e.sequence - row_number() OVER (ORDER BY e.sequence) AS start
                FROM ledger e WHERE e.sequence > $1 ORDER BY e.sequence LIMIT $2
            ) s WHERE s.start = $1
        ) run
        LEFT JOIN (SELECT * FROM ledger e WHERE e.sequence > 0 ORDER BY e.sequence DESC LIMIT 1) n ON true
        LEFT JOIN LATERAL (SELECT * FROM ledger e WHERE e.sequence <= run.last ORDER BY e.sequence DESC LIMIT 1) g ON true
        """

    func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        // An event has an entry for each line, and most carts have only a few.
        let window: Int = min(max(limit, 250), Self.window / 4) * 4
        let probe = try await store.readInIndexOrder(Self.probe, ["\(cursor)", "\(window)"])
        guard probe[0, 6] == "f" else {
            throw StoreError(
                .failed, "A standby cannot see which transactions are still writing: read the feed from the primary.")
        }
        let newest = try Self.bookmark(in: probe, at: 0)
        var end = try Self.bookmark(in: probe, at: 3)
        if let writers = probe[0, 7] {
            // Entries before the gap are delivered without a wait.
            if writers == "{}" {
                end = newest
            } else if end.sequence <= cursor, try await outwait(writers) {
                end = newest
            }
        }
        guard end.sequence > cursor else { return EventPage(emptyAt: min(cursor, newest.sequence), end: end) }
        return EventPage(
            try await steps(after: cursor, through: end.sequence, limit: limit), after: cursor, limit: limit, end: end)
    }

    /// Notes the newest entry and the gaps before it, and waits for the writers that may still fill those. It waits without
    /// a limit, because a later call would skip the sales that happen meanwhile.
    func currentCursor() async throws(StoreError) -> Int64 {
        let start: Rows = try await store.read(
            """
            SELECT n.last, ledger_writers(), ARRAY(
                SELECT generate_series(greatest(n.last - \(Self.window), 1), n.last)
                EXCEPT SELECT e.sequence FROM ledger e WHERE e.sequence >= n.last - \(Self.window))
            FROM (SELECT coalesce(max(sequence), 0) AS last FROM ledger) n
            """, [])
        while let writers = start[0, 1], writers != "{}", try await !outwait(writers) {}
        let filled: Rows = try await store.read(
            "SELECT min(sequence) - 1 FROM ledger WHERE sequence = ANY ($1)", [start[0, 2]])
        return try Answers.number(filled[0, 0] ?? start[0, 0])
    }

    /// Returns whether these transactions end within `lockTimeout`. It holds no connection between polls, because an
    /// import may keep many readers waiting for a long time.
    private func outwait(_ writers: String) async throws(StoreError) -> Bool {
        let deadline = ContinuousClock.now + store.configuration.lockTimeout
        var pause = Duration.milliseconds(5)
        while .now < deadline {
            // If the task is cancelled, the next read throws.
            try? await Task.sleep(until: min(deadline, .now + pause))
            if try await store.read("SELECT $1::text[] && ledger_writers()", [writers])[0, 0] == "f" { return true }
            pause = min(pause * 2, .milliseconds(200))
        }
        return false
    }

    private func steps(after cursor: Int64, through end: Int64, limit: Int) async throws(StoreError) -> [EventPage.Step]
    {
        let rows = try await store.readInIndexOrder(
            """
            SELECT s.sequence, s.kind, s.actor, s.at, \(ReservationRows.columns) FROM (
                SELECT e.sequence, e.kind, e.actor, micros(e.at) AS at, e.reservation_id FROM ledger e
                WHERE e.sequence > $1 AND e.sequence <= $2
                    AND e.bucket_id = (SELECT min(l.bucket_id) FROM reservation_line l WHERE l.reservation_id = e.reservation_id)
                ORDER BY e.sequence LIMIT $3
            ) s, \(ReservationRows.lookUp("s.reservation_id")) ORDER BY s.sequence
            """, ["\(cursor)", "\(end)", Answers.limit(limit)])
        return try ReservationRows.entries(in: rows).map { (entry) throws(StoreError) -> EventPage.Step in
            let row: [String?] = entry.values
            guard let kind = row[1].flatMap(LedgerEntry.Kind.init), let actor = row[2] else { throw .unexpectedResult }
            return try (Answers.number(row[0]), kind, entry.reservation, actor, Answers.date(row[3]))
        }
    }

    private static func bookmark(in rows: Rows, at column: Int) throws(StoreError) -> Bookmark {
        guard let sequence = rows[0, column] else { return Bookmark(cursor: 0) }
        return try Bookmark(
            sequence: Answers.number(sequence), reservation: rows[0, column + 1].flatMap(ReservationID.init),
            at: Answers.date(rows[0, column + 2]))
    }
}
