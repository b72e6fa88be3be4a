import Reservations

extension PostgreSQLReservationStore {
    /// Confirms, cancels or returns a reservation in one statement, which has priority in the connection pool.
    /// See `ReservationStore.resolve(_:)`.
    public func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let rows = try await write(
            "SELECT outcome, answer FROM resolve($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            [
                "\(resolution.id)", resolution.holder, resolution.kind.rawValue,
                resolution.replacement.map { "\($0)" }, resolution.actor,
            ] + RequestParameters(resolution.request).parameters, isUrgent: true)
        return try Self.outcome(rows)
    }

    /// Extends a hold in one statement, which has priority in the connection pool. See `ReservationStore.extend(_:)`.
    public func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        let rows = try await write(
            "SELECT outcome, answer FROM extend($1, $2, $3, $4, $5, $6, $7)",
            ["\(change.id)", change.holder, Answers.micros(change.ttl)] + RequestParameters(change.request).parameters,
            isUrgent: true)
        return try Self.outcome(rows)
    }

    private static func outcome(_ rows: Rows) throws(StoreError) -> ResolutionOutcome {
        guard rows.count == 1 else { throw .unexpectedResult }
        return try Answers.resolution(rows[0, 0], rows[0, 1])
    }

    /// Expires the holds that are overdue by the server's clock, in one statement.
    /// See `ReservationStore.expire(_:limit:)`.
    public func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        let arrays = buckets.map { BucketArrays($0).parameters } ?? [nil, nil, nil, nil]
        let rows = try await write(
            "SELECT expire($1, $2, $3, $4, $5)", arrays + [Answers.limit(limit)], deferringColumns: 1)
        var ended: [Reservation] = []
        for row in 0..<rows.count { ended.append(try Answers.reservation(rows[row, 0])) }
        return ended
    }

    /// Changes a bucket's capacity in one statement. See `ReservationStore.restock(_:)`.
    public func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome {
        let bucket = change.bucket
        // Keys are deleted by age, and a delivery must never count again.
        let keepKey = Statement(
            "UPDATE request SET since = 'infinity' WHERE caller = $1 AND key = $2 AND since = now()",
            [change.request?.caller, change.request?.key])
        let rows = try await write(
            """
            SELECT outcome, committed, capacity, held, sold, version, fence
            FROM restock($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)
            """,
            [
                bucket.kind.rawValue, bucket.item, bucket.label, bucket.night, "\(change.delta)",
                "\(bucket.maximumCapacity)", change.actor,
            ] + RequestParameters(change.request).parameters, followedBy: [keepKey])
        guard rows.count == 1, let outcome = rows[0, 0] else { throw .unexpectedResult }
        let counts = (2...6).compactMap { rows[0, $0].flatMap { Int64($0) } }
        switch outcome {
        case "done": return .done(try Answers.state(bucket, counts))
        case "replayed": return .replayed(try Answers.state(bucket, counts))
        case "aboveMaximum": return .aboveMaximum
        case "belowCommitments":
            guard let committed = rows[0, 1].flatMap({ Int($0) }) else { throw .unexpectedResult }
            return .belowCommitments(committed: committed)
        default: return .key(try Answers.keyProblem(outcome))
        }
    }

    /// Deletes the records of old requests, except those that are locked or still waiting in a queue.
    /// See `ReservationStore.forgetRequests(olderThan:limit:)`.
    public func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int {
        let rows = try await write(
            """
            DELETE FROM request WHERE (caller, key) IN (
                SELECT caller, key FROM request
                WHERE since < now() - $1::bigint * interval '1 microsecond' AND state <> 'queued'
                ORDER BY since LIMIT $2 FOR UPDATE SKIP LOCKED)
            """, [Answers.micros(age), Answers.limit(limit)])
        return rows.affected
    }
}
