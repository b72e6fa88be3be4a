import Reservations

/// Holds one cart with the SQL function `claim`, and tries again if the stock changes while the cart is checked.
struct ClaimQuery {
    private static let maximumAttempts: Int = 5

    private static let text: String = """
        SELECT outcome, answer, created
        FROM claim($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18)
        """

    let claim: Claim
    let rule: ClaimRule

    func run(on client: PostgreSQLClient) async throws(StoreError) -> ClaimAnswer {
        try claim.cart.checkDistinct()
        let statement = Statement(Self.text, parameters)
        for attempt in 1...Self.maximumAttempts {
            let rows: Rows
            do throws(DatabaseError) {
                rows = try await RowWaiter(client: client).write(statement, lockTimeout: rule.lockTimeout)
            } catch {
                let failure = StoreError(error)
                throw failure.after(attempts: attempt - 1 + failure.attempts)
            }
            guard rows.count == 1, let word = rows[0, 0] else { throw .unexpectedResult }
            if word == "again" { continue }
            let outcome: ClaimOutcome = try Answers.outcome(of: claim, word, rows[0, 1], created: rows[0, 2])
            return ClaimAnswer(outcome, attempts: attempt)
        }
        throw StoreError(
            .busy, "The stock changed \(Self.maximumAttempts) times while the cart was checked.",
            attempts: Self.maximumAttempts)
    }

    private var parameters: [String?] {
        let cart: Cart = claim.cart
        let options = RuleParameters(rule, buckets: cart.buckets)
        var parameters: [String?] = ["\(claim.id)", claim.holder]
        parameters += BucketArrays(cart.buckets).parameters
        parameters.append(Statement.array(cart.lines.map(\.quantity)))
        parameters += [Answers.micros(claim.ttl), Answers.micros(claim.totalHold)]
        parameters.append(claim.maximumLiveHolds.map { "\($0)" })
        parameters += [nil, nil, options.token, options.versions]
        return parameters + RequestParameters(claim.request).parameters
    }
}
