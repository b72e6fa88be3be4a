import Reservations

/// The queries that change orders, refuse payments, erase holders, and audit orders.
struct OrderQueries {
    let store: PostgreSQLReservationStore

    func replace(_ change: Replacement, by function: String = "replace_reservation") async throws(StoreError)
        -> ResolutionOutcome
    {
        var parameters: [String?] = [
            "\(change.id)", change.holder, "\(change.isReturn)", "\(change.successor)", change.actor,
        ]
        parameters +=
            BucketArrays(change.cart.buckets).parameters + [Statement.array(change.cart.lines.map(\.quantity))]
        parameters += RequestParameters(change.request).parameters
        return try PostgreSQLReservationStore.outcome(
            try await store.write(
                "SELECT outcome, answer FROM \(function)($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
                parameters))
    }

    func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
        let rows: Rows = try await store.write(
            "SELECT outcome, answer FROM refuse_payment($1, $2, $3)",
            ["\(payment.id)", payment.holder, payment.reference], isUrgent: true)
        switch rows[0, 0] {
        case "refused": return .refused
        case "notFound": return .notFound
        default: return .notExpired(try Answers.reservation(rows[0, 1]))
        }
    }

    func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        // Allow extra time, because a holder may have years of orders.
        let timeout = max(store.configuration.statementTimeout, .seconds(300))
        let statements = [
            Statement("SELECT set_config('statement_timeout', $1, true)", [ClientConfiguration.milliseconds(timeout)]),
            Statement("SELECT erased, holds, waiting FROM erase_holder($1, $2)", [holder, pseudonym]),
        ]
        let results = try await store.mappingErrors { () async throws(DatabaseError) in
            try await store.client.run(statements, mayCommit: true, timeout: timeout + .seconds(5))
        }
        let number = { (column: Int) in results.last?[0, column].flatMap { Int($0) } }
        if let reservations = number(0) {
            try await PlannerStatistics(store: store, timeout: timeout).remove(holder, replacedBy: pseudonym)
            return .erased(reservations: reservations)
        }
        guard let holds = number(1), let waiting = number(2) else { throw .unexpectedResult }
        return .active(holds: holds, waiting: waiting)
    }

    static func audit(grace: Duration) -> Statement {
        Statement(
            OrderFinding.query(now: "clock_timestamp()", grace: "$1::bigint * interval '1 microsecond'"),
            [Answers.micros(grace)], isPrepared: false)
    }

    static func findings(_ rows: Rows) throws(StoreError) -> [OrderFinding] {
        try rows.map { (row) throws(StoreError) in
            guard let rule = row[0].flatMap(OrderFinding.Rule.init), let id = row[1].flatMap(ReservationID.init) else {
                throw .unexpectedResult
            }
            return OrderFinding(rule, id)
        }
    }
}
