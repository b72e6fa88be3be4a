import Reservations

extension PostgreSQLReservationStore {
    /// Holds all lines of a cart or none of them, in one statement. See `ReservationStore.claim(_:by:)`.
    public func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await attempt(claim, by: rule).outcome
    }

    /// Holds a cart, and reports the number of attempts, which is up to five if the stock changes while the cart is
    /// checked. See `ReservationStore.attempt(_:by:)`.
    public func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer {
        try claim.cart.checkDistinct()
        var locksFirst = false
        for look in 1...Self.looks {
            let rows: Rows
            do throws(DatabaseError) {
                rows = try await RowWaiter(client: client).write(
                    Statement(Self.claimStatement, Self.parameters(of: claim, rule, locksFirst: locksFirst)),
                    lockTimeout: rule.lockTimeout)
            } catch {
                // The next try locks the rows first, so it cannot fail for this reason.
                guard error.sqlState == Self.bucketsHaveChanged else {
                    let failure = StoreError(error)
                    throw failure.after(attempts: look - 1 + failure.attempts)
                }
                locksFirst = true
                continue
            }
            guard rows.count == 1, let outcome = rows[0, 0] else { throw .unexpectedResult }
            if outcome == "again" { continue }
            return ClaimAnswer(try Answers.outcome(of: claim, outcome, rows[0, 1], created: rows[0, 2]), attempts: look)
        }
        throw StoreError(
            .busy, "The stock changed \(Self.looks) times while the cart was checked.", attempts: Self.looks
        )
    }

    /// Checks the stock for all claims in one query that locks nothing. See `ReservationStore.shortages(for:)`.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await batches.preview(claims).map(\.shortages)
    }

    /// Returns whether the table of requests has a row for this caller and key. See `ReservationStore.hasRequest(_:)`.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        try await read("SELECT 1 FROM request WHERE caller = $1 AND key = $2", [name.caller, name.key]).count > 0
    }

    /// Raised by the functions of earlier releases when a bucket has changed between its check and its update.
    private static let bucketsHaveChanged = "RS001"

    private static let looks = 5

    private static let claimStatement = """
        SELECT outcome, answer, created
        FROM claim($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18)
        """

    private static func parameters(of claim: Claim, _ rule: ClaimRule, locksFirst: Bool) -> [String?] {
        let options = RuleParameters(rule, buckets: claim.cart.buckets)
        return ["\(claim.id)", claim.holder] + BucketArrays(claim.cart.buckets).parameters + [
            Statement.array(claim.cart.lines.map(\.quantity)), Answers.micros(claim.ttl),
            Answers.micros(claim.totalHold), claim.maximumLiveHolds.map { "\($0)" },
            locksFirst || rule.lockTimeout != nil ? "t" : "f", nil, options.token, options.versions,
        ] + requestParameters(claim.request)
    }

    static func keyProblem(_ outcome: String) throws(StoreError) -> KeyProblem {
        switch outcome {
        case "reused": return .reused
        case "inProgress": return .inProgress
        default: throw .unexpectedResult
        }
    }

    static func requestParameters(_ request: RequestKey?) -> [String?] {
        [request?.caller, request?.key, request?.operation, request?.fingerprint]
    }
}

extension PostgreSQLReservationStore: BatchingStore {
    package var maximumBatchSize: Int { batches.areAvailable ? 256 : 1 }
    package var concurrentBatches: Int { batches.canSkipRows ? client.configuration.limits.rowWaits : 0 }
    package var canTakeTurns: Bool { batches.canTakeTurns }

    package func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        try await batches.preview(claims)
    }

    package func attempt(onlyMember claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer? {
        try await batches.claim([claim], by: rule, mode: .wait)[0]
    }

    package func resolve(onlyMember resolution: Resolution) async throws(StoreError) -> ResolutionOutcome? {
        try await batches.resolve([resolution], mode: .wait)[0]
    }

    package func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]
    {
        try await batches.claim(batch, by: rule, mode: mode)
    }

    package func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await batches.resolve(batch, mode: mode)
    }

    package func awaitBuckets(_ buckets: [Bucket]) async throws(StoreError) {
        try await batches.awaitBuckets(buckets)
    }

    package func awaitHolder(_ holder: String, timeout: Duration?) async throws(StoreError) {
        try await batches.awaitHolder(holder, timeout: timeout)
    }

    package func buckets(of ids: [ReservationID]) async throws(StoreError) -> [[Bucket]] {
        try await batches.buckets(of: ids)
    }
}

extension Cart {
    /// Refuses duplicate buckets, because the SQL functions check each line's quantity separately, not their sum.
    func checkDistinct() throws(StoreError) {
        guard lines.count > 1, Set(buckets).count < lines.count else { return }
        throw StoreError(
            .refusedByConstraint, "A bucket appears twice in a cart: combine its lines into one.", attempts: 0)
    }
}

extension ClaimRule {
    var lockTimeout: Duration? { if case .pessimistic(let timeout) = self { timeout } else { nil } }
}

/// A claim rule, encoded as statement parameters.
struct RuleParameters {
    private(set) var token: String?
    /// The expected version of each bucket, as an SQL array.
    private(set) var versions: String?

    init(_ rule: ClaimRule, buckets: [Bucket]) {
        switch rule {
        case .atomic, .pessimistic: break
        case .optimistic(let seen): versions = Statement.array(buckets.map { seen[$0] })
        case .fenced(let greatest): token = "\(greatest)"
        }
    }
}

/// Buckets as statement parameters: one array for each column, in the order that the SQL functions expect.
struct BucketArrays {
    let parameters: [String?]

    init(_ buckets: [Bucket]) {
        parameters = [
            Statement.array(buckets.map(\.kind.rawValue)), Statement.array(buckets.map(\.item)),
            Statement.array(buckets.map(\.label)), Statement.array(buckets.map(\.night)),
        ]
    }
}
