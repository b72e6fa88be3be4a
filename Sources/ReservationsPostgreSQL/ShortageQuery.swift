import Reservations

/// Asks in one round trip which of many claims lack units. It needs no function of its own, and so no migration by their owner.
struct ShortageQuery {
    private let claims: [Claim]
    /// Each cart, with the indexes of its claims.
    private let carts: [(key: Cart, value: [Int])]

    init(_ claims: [Claim]) {
        self.claims = claims
        carts = Array(Dictionary(grouping: claims.indices) { claims[$0].cart })
    }

    /// No row if there is enough. Else one for all who hold nothing, at place 0, and one for each of the others.
    private static let refusals = """
        WITH common AS MATERIALIZED (
            SELECT shortages('', $1, $2, $3, $4, $5, clock_timestamp()) AS answer
            WHERE EXISTS (
                SELECT FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::bigint[])
                    AS l(kind, item, label, night, quantity)
                WHERE NOT EXISTS (
                    SELECT FROM bucket b
                    WHERE b.item = l.item AND b.label = l.label AND b.night = l.night AND b.kind = l.kind
                        AND b.capacity - b.held - b.sold >= l.quantity OFFSET 0))
        )
        SELECT 0, answer FROM common
        UNION ALL
        SELECT t.place, CASE r.outcome WHEN 'short' THEN r.answer END
        FROM (
            SELECT u.* FROM common, unnest($6::uuid[], $7::text[], $8::bigint[]) WITH ORDINALITY AS u(id, holder, most, place)
            WHERE EXISTS (SELECT FROM reservation x WHERE x.holder = u.holder AND x.state = 'held' OFFSET 0) OFFSET 0
        ) t, claim_refusal(t.id, t.holder, $1, $2, $3, $4, $5, t.most, NULL, NULL) r
        """

    private static let known = """
        SELECT t.place
        FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[]) WITH ORDINALITY
            AS t(id, caller, key, operation, fingerprint, place)
        WHERE EXISTS (SELECT FROM reservation x WHERE x.id = t.id OFFSET 0) OR EXISTS (
            SELECT FROM request r WHERE r.caller = t.caller AND r.key = t.key AND (
                r.state = 'queued' OR r.reservation_id IS NOT NULL OR r.bucket_id IS NOT NULL
                OR r.operation <> t.operation OR r.fingerprint <> t.fingerprint) OFFSET 0)
        """

    /// The keys last: a repetition of a request may have taken the last unit just now.
    var statements: [Statement] {
        let keys = [\RequestKey.caller, \.key, \.operation, \.fingerprint].map { part in
            Statement.array(claims.map { $0.request?[keyPath: part] ?? "" })
        }
        return carts.map { cart, indexes in
            let claims = indexes.map { self.claims[$0] }
            let askers = [
                Statement.array(claims.map(\.id.description)), Statement.array(claims.map(\.holder)),
                Statement.array(claims.map { $0.maximumLiveHolds.map(Int64.init) }),
            ]
            let quantities = Statement.array(cart.lines.map(\.quantity))
            return Statement(Self.refusals, BucketArrays(cart.buckets).parameters + [quantities] + askers)
        } + [Statement(Self.known, [Statement.array(claims.map(\.id.description))] + keys)]
    }

    func shortages(in results: [Rows]) throws(StoreError) -> [[Shortage]] {
        guard results.count == carts.count + 1 else { throw .nonsense }
        var shortages = [[Shortage]](repeating: [], count: claims.count)
        for ((_, indexes), rows) in zip(carts, results) {
            var answers: [Int?: [Shortage]] = [:]
            for row in 0..<rows.count {
                answers[rows[row, 0].flatMap { Int($0) }] = try Answers.shortages(rows[row, 1] ?? "[]")
            }
            for (place, index) in zip(1..., indexes) { shortages[index] = answers[place] ?? answers[0] ?? [] }
        }
        for place in results[carts.count].values.compactMap({ $0.flatMap { Int($0) } }) { shortages[place - 1] = [] }
        return shortages
    }
}
