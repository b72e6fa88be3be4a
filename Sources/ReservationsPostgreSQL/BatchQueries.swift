import Reactor
import Reservations

/// The statements that decide or read for many calls at once.
final class BatchQueries: Sendable {
    private let client: PostgreSQLClient
    private let history: OutlinedMutex<TurnHistory> = OutlinedMutex(TurnHistory())

    init(client: PostgreSQLClient) {
        self.client = client
    }

    func claim(_ claims: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?] {
        let batch = try BatchArrays(claims)
        let options = RuleParameters(rule, buckets: batch.buckets)
        let times = [
            Statement.array(claims.map { Answers.microseconds(in: $0.ttl) }),
            Statement.array(claims.map { Answers.microseconds(in: $0.totalHold) }),
        ]
        let rows = try await query(
            """
            SELECT unnest(outcomes), unnest(answers), created
            FROM claim_batch($1, $2, $15, $16, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $17, $18, NULL)
            """, batch.parameters + times + [options.versions, options.token],
            mode, lockTimeout: rule.lockTimeout, deferringColumns: claims.count > 1 ? 3 : nil)
        guard let rows else { return claims.map { _ in nil } }
        guard rows.count == claims.count else { throw .unexpectedResult }
        record(members: claims.count, leftOut: claims.indices.count { rows[$0, 0] == "again" }, in: mode)
        var refusals = ShortageDecoder()
        return try claims.indices.map { (row) throws(StoreError) in
            switch rows[row, 0] {
            case "again": return nil
            case "short": return ClaimAnswer(.short(try refusals.decode(rows[row, 1])), attempts: 1)
            default:
                return ClaimAnswer(
                    try Answers.outcome(of: claims[row], rows[row, 0], rows[row, 1], created: rows[row, 2]), attempts: 1
                )
            }
        }
    }

    func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        guard !claims.isEmpty, let batch = try? BatchArrays(claims) else {
            return claims.map { _ in ClaimPreview() }
        }
        let rows = try await query(
            """
            SELECT CASE t.outcome WHEN 'short' THEN t.answer END, t.outcome IS NULL AND (
                SELECT q.reservation_id IS NOT NULL FROM request q WHERE q.caller = t.caller AND q.key = t.key)
            FROM look_up_lines($10, $11, $12, $13, $14, NULL, NULL) l,
                refuse_early($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, NULL, l.is_possible, NULL) r,
                unnest(r.outcomes, r.answers, $6, $7) AS t(outcome, answer, caller, key)
            """, batch.parameters)
        var refusals = ShortageDecoder()
        return try claims.indices.map { (row) throws(StoreError) in
            guard let answer = rows?[row, 0] else { return ClaimPreview(isKeyUsed: rows?[row, 1] == "t") }
            return ClaimPreview(shortages: try refusals.decode(answer))
        }
    }

    func resolve(_ resolutions: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        let rows = try await query(
            "SELECT place, answer FROM resolve_batch($1, $2, $3, $4, $5, $6, $7, $8)",
            [
                resolutions.first?.kind.rawValue, Statement.array(resolutions.map(\.id.description)),
                Statement.array(resolutions.map(\.holder)), Statement.array(resolutions.map(\.actor)),
            ] + RequestArrays(resolutions.map(\.request)).parameters, mode, isUrgent: true,
            deferringColumns: resolutions.count > 1 ? 2 : nil)
        record(members: resolutions.count, leftOut: resolutions.count - (rows?.count ?? 0), in: mode)
        var outcomes: [ResolutionOutcome?] = resolutions.map { _ in nil }
        for row in 0..<(rows?.count ?? 0) {
            let index = Int(clamping: try Answers.number(rows?[row, 0]) - 1)
            guard outcomes.indices.contains(index) else { throw .unexpectedResult }
            outcomes[index] = .done(try Answers.reservation(rows?[row, 1]))
        }
        return outcomes
    }

    func replace(_ edits: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        let edit = EditQuery(edits: edits, waits: false)
        let rows: Rows? = try await query(
            EditQuery.text, edit.parameters, mode, isUrgent: edits.allSatisfy(\.replacement.lines.isEmpty),
            deferringColumns: edits.count > 1 ? 2 : nil)
        guard let rows else { return edits.map { _ in nil } }
        record(members: edits.count, leftOut: edits.indices.count { rows[$0, 0] == "again" }, in: mode)
        return try edit.decisions(in: rows)
    }

    func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        let rows = try await query(
            """
            SELECT b.kind, b.item, b.label, b.night, t.place FROM unnest($1::uuid[]) WITH ORDINALITY AS t(id, place),
                LATERAL (SELECT * FROM reservation_line x WHERE x.reservation_id = t.id OFFSET 0) l,
                LATERAL (SELECT * FROM bucket x WHERE x.id = l.bucket_id OFFSET 0) b
            WHERE (
                SELECT CASE $2::text WHEN 'return' THEN r.state = 'confirmed' ELSE r.state = 'held' AND r.expires_at > now() END
                FROM reservation r WHERE r.id = t.id)
            """, [Statement.array(ids.map(\.description)), kind.rawValue], isUrgent: true)
        var buckets: [[Bucket]] = ids.map { _ in [] }
        guard let rows else { return buckets }
        for row in 0..<rows.count {
            buckets[Int(try Answers.number(rows[row, 4])) - 1].append(try Answers.bucket(rows[row]))
        }
        return buckets.map { $0.sorted() }
    }

    func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {
        try await wait(
            """
            SELECT await_buckets(ARRAY(
                SELECT (SELECT b.id FROM bucket b WHERE b.item = l.item AND b.label = l.label AND b.night = l.night AND b.kind = l.kind)
                FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) AS l(kind, item, label, night)))
            """, BucketArrays(buckets).parameters, timeout: nil)
    }

    func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError) {
        try await wait("SELECT pg_advisory_xact_lock(holder_lock($1))", [holder], timeout: timeout)
    }

    private func wait(_ sql: String, _ parameters: [String?], timeout: Duration?) async throws(StoreError) {
        do throws(StoreError) {
            _ = try await query(sql, parameters, .wait, lockTimeout: timeout)
        } catch {
            // The statement changes nothing, so its effect is known even if the response is lost.
            throw error.restated(attempts: error.attempts)
        }
    }

    private func record(members: Int, leftOut: Int, in mode: BatchMode) {
        guard mode != .wait else { return }
        history.withLock { $0.record(members: members, leftOut: leftOut, at: .now) }
    }

    /// Runs a batch that waits for its turn. That wait does not count against the pool's limit on row waits, because
    /// it is bounded, and batches must keep taking turns while other calls are blocked on rows.
    private func runInTurn(_ statement: Statement, limit: Duration, lockTimeout: Duration?, isUrgent: Bool)
        async throws(DatabaseError)
        -> Rows?
    {
        let settings = client.configuration
        let wait = min(limit, lockTimeout ?? settings.lockTimeout, settings.statementTimeout / 4)
        let before: TurnHistory = history.withLock { $0 }
        let request: [String?] = [
            ClientConfiguration.milliseconds(wait), before.slowTransaction,
            before.obstructedBuckets(at: .now).map { Statement.array($0) },
        ]
        let statements = [
            Statement("SELECT request_late_turn($1, $2, $3)", request), statement,
            Statement(
                "SELECT current_setting('reservations.slow_transaction'), current_setting('reservations.obstacles')"),
        ]
        let results = try await client.run(statements, mayCommit: true, isUrgent: isUrgent)
        let obstacles: [Int64] = (results.last?[0, 1] ?? "").split(separator: " ").compactMap { Int64($0) }
        history.withLock { $0.record(slowTransaction: results.last?[0, 0] ?? "", obstacles: obstacles, at: .now) }
        return results.dropLast().last
    }

    /// Returns `nil` if the statement had no effect, and the caller should fall back to smaller batches or single
    /// calls. A statement without a `mode` only reads.
    private func query(
        _ sql: String, _ parameters: [String?], _ mode: BatchMode? = nil, lockTimeout: Duration? = nil,
        isUrgent: Bool = false, deferringColumns: Int? = nil
    ) async throws(StoreError) -> Rows? {
        let statement: Statement = Statement(sql, parameters, deferringColumns: deferringColumns)
        do throws(DatabaseError) {
            switch mode {
            case nil:
                return try await retryingLostConnection { () async throws(DatabaseError) in
                    try await client.query(sql, parameters, mayCommit: false, isUrgent: isUrgent)
                }
            case .wait:
                return try await RowWaiter(client: client).write(
                    statement, isUrgent: isUrgent, lockTimeout: lockTimeout)
            case .takeTurn(let limit):
                return try await runInTurn(
                    statement, limit: limit, lockTimeout: lockTimeout, isUrgent: isUrgent)
            case .skip:
                let statements = [Statement("SELECT skip_locked_rows()"), statement]
                return try await client.run(statements, mayCommit: true, isUrgent: isUrgent).last
            }
        } catch {
            guard !error.effectIsUnknown else { throw StoreError(error) }
            switch error.sqlState {
            // The statement timed out on a lock that cannot be skipped, such as a table lock.
            case "55P03" where mode != nil && mode != .wait: return nil
            case "53200": return nil  // The table of locks is full.
            default: throw StoreError(error)
            }
        }
    }
}

/// Claims as the parallel arrays of `admit.sql`.
private struct BatchArrays {
    /// The bucket of each line. Equal carts are sent only once.
    let buckets: [Bucket]
    /// The ids, holders, hold limits, indexes of each cart's first and last line, four arrays for the idempotency keys,
    /// four arrays for the buckets, and the quantities.
    let parameters: [String?]

    init(_ claims: [Claim]) throws(StoreError) {
        var lines: [Line] = []
        var starts: [Cart: Int] = [:]
        var firsts: [Int] = []
        for claim in claims {
            let first = starts[claim.cart] ?? lines.count + 1
            if first > lines.count {
                try claim.cart.checkDistinct()
                starts[claim.cart] = first
                lines += claim.cart.lines
            }
            firsts.append(first)
        }
        buckets = lines.map(\.bucket)
        let members: [String?] = [
            Statement.array(claims.map(\.id.description)), Statement.array(claims.map(\.holder)),
            Statement.array(claims.map { $0.maximumLiveHolds.map(Int64.init) }), Statement.array(firsts),
            Statement.array(zip(firsts, claims).map { $0 + $1.cart.lines.count - 1 }),
        ]
        parameters =
            members + RequestArrays(claims.map(\.request)).parameters + BucketArrays(buckets).parameters + [
                Statement.array(lines.map(\.quantity))
            ]
    }
}

/// Caches the latest decoded shortages, because many claims get the same JSON when an item is sold out.
private struct ShortageDecoder {
    private var latest: (json: String, shortages: [Shortage])?

    mutating func decode(_ json: String?) throws(StoreError) -> [Shortage] {
        guard let json else { throw .unexpectedResult }
        if let latest, latest.json.hasSameBytes(as: json) { return latest.shortages }
        let shortages = try Answers.shortages(json)
        latest = (json, shortages)
        return shortages
    }
}
