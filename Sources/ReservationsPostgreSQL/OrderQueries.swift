import Reservations

/// The queries that read and change orders, refuse payments, erase holders, and audit orders.
struct OrderQueries {
    let store: PostgreSQLReservationStore

    func replace(_ change: Replacement, isExchange: Bool) async throws(StoreError) -> ResolutionOutcome {
        let edit = EditQuery(edits: [EditRequest(change, isExchange: isExchange)], waits: true)
        let rows: Rows = try await store.write(EditQuery.text, edit.parameters, isUrgent: change.lines.isEmpty)
        guard let decision = try edit.decisions(in: rows)[0] else { throw .unexpectedResult }
        return try decision.get()
    }

    func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        let rows: Rows = try await store.read(
            """
            SELECT o.order_id, o.asked, o.placed_at, o.paid_at, p.id = o.current_id, o.predecessors, \(ReservationRows.columns)
            FROM find_orders($1) WITH ORDINALITY o, LATERAL (VALUES (nullif(o.purchase_id, o.current_id)), (o.current_id)) p(id),
                \(ReservationRows.lookUp("p.id")) ORDER BY o.ordinality
            """, [Statement.array(ids.map(\.description))])
        let entries: [ReservationRows.Entry] = try ReservationRows.entries(in: rows)
        let earlierPurchases: [String?: Reservation] = Dictionary(
            entries.filter { $0.values[4] == "f" }.map { ($0.values[0], $0.reservation) },
            uniquingKeysWith: { first, _ in first })
        var orders: [ReservationID: Order] = [:]
        for (row, current) in entries where row[4] == "t" {
            guard let id = row[0].flatMap(ReservationID.init) else { throw .unexpectedResult }
            let isSale: Bool = current.state == .confirmed || current.state == .returned
            var order = try Order(
                id: id, placedAt: Answers.date(row[2]), paidAt: row[3].map(Answers.date), current: current,
                purchase: earlierPurchases[row[0]] ?? (isSale ? current : nil))
            order.predecessors = Int(try Answers.number(row[5]))
            for asked in (row[1] ?? "").utf8.split(separator: UInt8(ascii: " ")) {
                if let asked = ReservationID(String(Substring(asked))) { orders[asked] = order }
            }
        }
        return orders
    }

    func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] {
        let rows: Rows = try await store.read(
            "SELECT caller, key, operation, fingerprint, answer FROM read_results($1, $2)",
            [Statement.array(names.map(\.caller)), Statement.array(names.map(\.key))])
        return try rows.map { (row) throws(StoreError) in
            guard let caller = row[0], let key = row[1], let operation = row[2], let fingerprint = row[3] else {
                throw .unexpectedResult
            }
            return RequestResult(
                request: RequestKey(caller: caller, key: key, operation: operation, fingerprint: fingerprint),
                reservation: try Answers.reservation(row[4]))
        }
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

    func isRefused(_ payment: PaymentRefusal) async throws(StoreError) -> Bool {
        let rows: Rows = try await store.read(
            "SELECT EXISTS (SELECT FROM reservation_refused_payment WHERE purchase = $1 AND payment = $2)",
            [payment.id.purchase, payment.reference])
        return rows[0, 0] == "t"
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
