import Reservations

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The queries that set stock in bulk, and that read and write the terms of items.
struct InventoryQueries {
    let store: PostgreSQLReservationStore

    func set(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        let rows = try await run(
            "SELECT place, was, committed FROM set_stock($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)", columns: 3, levels,
            terms: terms,
            actor: actor, dryRun: dryRun)
        return try Self.outcome(of: levels, rows.map { $0.map { $0.flatMap { Int($0) } } })
    }

    func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        let counts = stocktake.counts
        let rows = try await run(
            """
            SELECT place, was, committed, wanted, known
            FROM count_stock($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)
            """, columns: 5, counts.map { StockLevel($0.bucket, capacity: $0.onHand) } + stocktake.levels,
            terms: stocktake.terms,
            actor: stocktake.actor, dryRun: stocktake.isDryRun,
            more: ["\(counts.count)"] + RequestParameters(stocktake.request).parameters)
        guard rows.count >= counts.count else { throw .unexpectedResult }
        if rows[0, 4] == "reused" { return .key(.reused) }
        let numbers = rows.map { $0.map { $0.flatMap { Int($0) } } }
        let counted = zip(counts, numbers).map { StockLevel($0.bucket, capacity: $1[3] ?? 0) }
        if let level = counted.first(where: { $0.capacity > $0.bucket.maximumCapacity }) {
            return .aboveMaximum(level.bucket)
        }
        // `count_stock` returns a row for each count, even one that changes nothing.
        switch try Self.outcome(of: counted + stocktake.levels, numbers.filter { $0[3] == nil || $0[1] != $0[3] }) {
        case .belowCommitments(let lines): return .belowCommitments(lines)
        case .done(let changes):
            let available = zip(counted, numbers).map { $0.capacity - ($1[2] ?? 0) }
            return .done(StocktakeResult(isRepetition: rows[0, 4] != nil, changes: changes, available: available))
        }
    }

    private func run(
        _ sql: String, columns: Int, _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool,
        more: [String?] = []
    ) async throws(StoreError) -> Rows {
        let attributes = try terms.map { (terms) throws(StoreError) in try StoreError.encode(terms.attributes) }
        let parameters: [String?] = [
            Statement.array(levels.map(\.capacity)), Statement.array(terms.map(\.item)),
            Statement.array(terms.map { $0.limitPerBuyer.map(Int64.init) }), Statement.array(attributes), actor,
            "\(dryRun)",
        ]
        let timeout = store.configuration.statementTimeout + .milliseconds(levels.count + terms.count)
        let setTimeout: Statement = Statement(
            "SELECT set_config('statement_timeout', $1, true)", [ClientConfiguration.milliseconds(timeout)])
        let arguments: [String?] = BucketArrays(levels.map(\.bucket)).parameters + parameters + more
        let locations = SeatQueries.writing(locationsOf: levels)
        let further = dryRun ? [] : [Self.writing(windowsOf: terms), locations].compactMap(\.self)
        let isConditional = terms.contains { $0.condition != nil }
        return try await store.mappingErrors { () async throws(DatabaseError) -> Result<Rows, StoreError> in
            guard !further.isEmpty || isConditional else {
                let statements: [Statement] = [setTimeout, Statement(sql, arguments, deferringColumns: columns)]
                return .success(
                    try await store.client.run(statements, mayCommit: !dryRun, timeout: timeout + .seconds(5))[1])
            }
            return try await store.client.withTransaction(timeout: timeout + .seconds(5)) {
                (transaction) async throws(DatabaseError) -> Result<Rows, StoreError> in
                _ = try await transaction.run([setTimeout, Statement(Self.lockStock, ["\(isConditional && !dryRun)"])])
                if isConditional {
                    let stored = try await Self.read(conditionsOf: terms, in: transaction)
                    if let error = Self.failedCondition(of: terms, levels, in: stored) { return .failure(error) }
                }
                let rows: Rows = try await transaction.fetch(sql, arguments, pageSize: 1_000)
                if !further.isEmpty, Self.wasApplied(levels, rows) { _ = try await transaction.run(further) }
                return .success(rows)
            }
        }.get()
    }

    /// Takes the lock under which `set_stock` writes.
    private static let lockStock: String =
        "SELECT pg_advisory_xact_lock(hashtextextended(current_schema() || ':stock', 5093)) WHERE $1::boolean"

    /// Reads the terms, and the seats of each condition that includes them.
    private static func read(conditionsOf terms: [ItemTerms], in transaction: Transaction)
        async throws(DatabaseError) -> (terms: Rows, seats: Rows?)
    {
        let stored: Rows = try await transaction.fetch(query: itemsByName, [Statement.array(terms.map(\.item))])
        let halls: [String] = terms.filter { $0.condition?.includesSeats == true }.map(\.item)
        guard !halls.isEmpty else { return (stored, nil) }
        return (stored, try await transaction.fetch(query: SeatQueries.seats, [Statement.array(halls)]))
    }

    private static func failedCondition(
        of terms: [ItemTerms], _ levels: [StockLevel], in results: (terms: Rows, seats: Rows?)
    ) -> StoreError? {
        do throws(StoreError) {
            let stored = try results.terms.map(itemState).map { (Bucket.counted($0.terms.item), $0.terms) }
            let byItem = Dictionary(stored) { first, _ in first }
            let allSeats: [ItemSeat] = try results.seats.map(SeatQueries.seats(in:)) ?? []
            let halls: [Bucket: [ItemSeat]] = Dictionary(grouping: allSeats) { .counted($0.item) }
            for (index, new) in terms.enumerated() {
                guard let condition = new.condition else { continue }
                let seats: [Seat]? = condition.includesSeats ? halls[.counted(new.item), default: []].map(\.seat) : nil
                try condition.check(new, at: index, levels: levels, stored: byItem[.counted(new.item)], seats: seats)
            }
            return nil
        } catch {
            return error
        }
    }

    /// Whether `set_stock` or `count_stock`, which gave these rows, has written anything.
    private static func wasApplied(_ levels: [StockLevel], _ rows: Rows) -> Bool {
        rows.map { row in
            let numbers = row.map { $0.flatMap { Int($0) } }
            guard let place = numbers[0], levels.indices.contains(place - 1) else { return false }
            let level = levels[place - 1]
            let wanted = (numbers.count > 3 ? numbers[3] : nil) ?? level.capacity
            return (numbers[2] ?? 0) <= wanted && wanted <= level.bucket.maximumCapacity && row.last != "reused"
        }.allSatisfy(\.self)
    }

    private static func writing(windowsOf terms: [ItemTerms]) -> Statement? {
        guard !terms.isEmpty else { return nil }
        let milliseconds = { (time: Date?) in time.map { Int64(($0.timeIntervalSince1970 * 1000).rounded()) } }
        return Statement(
            "SELECT set_windows($1, $2, $3)",
            [
                Statement.array(terms.map(\.item)), Statement.array(terms.map { milliseconds($0.window.opensAt) }),
                Statement.array(terms.map { milliseconds($0.window.closesAt) }),
            ])
    }

    /// - Parameter rows: for each changed bucket, its 1-based index in `levels`, its old capacity and its committed
    ///   units.
    private static func outcome(of levels: [StockLevel], _ rows: [[Int?]]) throws(StoreError) -> StockLevelOutcome {
        var tooLow: [Line] = []
        let changes = try rows.map { (numbers) throws(StoreError) in
            guard let place = numbers[0], levels.indices.contains(place - 1) else { throw .unexpectedResult }
            let level = levels[place - 1]
            if let committed = numbers[2], committed > level.capacity {
                tooLow.append(Line(level.bucket, quantity: committed))
            }
            return CapacityChange(bucket: level.bucket, before: numbers[1], after: level.capacity)
        }
        return tooLow.isEmpty ? .done(changes) : .belowCommitments(tooLow)
    }

    func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        if isClosed { return try await close(item, actor: actor) }
        return try await store.write("SELECT set_closed($1, false, $2)", [item, actor], isUrgent: true)[0, 0] == "t"
    }

    /// Commits the flag first, so that the wait which follows is for a fixed set of writers.
    private func close(_ item: String, actor: String) async throws(StoreError) -> Bool {
        let rows: Rows = try await store.write("SELECT write_closed($1, true, $2)", [item, actor], isUrgent: true)
        guard rows[0, 0] != nil else { return false }
        do {
            _ = try await store.write("SELECT await_item($1)", [item], isUrgent: true)
            return true
        } catch {
            throw StoreError(
                error.code,
                "The item is closed, but the wait for the transactions that have its buckets locked has failed, so they "
                    + "may still take units. Repeat the call. \(error.message)", effect: .unknown)
        }
    }

    func items(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        let sql = "\(Self.itemStates) WHERE item > $1 ORDER BY item LIMIT $2"
        return try await store.read(sql, [last ?? "", Answers.limit(limit)]).map(Self.itemState)
    }

    /// An import may name hundreds of thousands of items, so this reads in pages.
    func items(named names: [String]) async throws(StoreError) -> [ItemState] {
        var states: [ItemState] = []
        for start in stride(from: 0, to: names.count, by: 10_000) {
            let page: String = Statement.array(Array(names[start...].prefix(10_000)))
            states += try await store.read(Self.itemsByName, [page]).map(Self.itemState)
        }
        return states
    }

    private static let itemsByName: String = "\(itemStates) WHERE item = ANY ($1)"

    private static let itemStates: String =
        "SELECT item, buyer_limit, attributes, closed, micros(opens_at), micros(closes_at) FROM reservation_item"

    static func window(opens: String?, closes: String?) -> SaleWindow {
        let times: [Date?] = [opens, closes].map { $0.flatMap { Int64($0) }.map { Answers.date($0) } }
        return SaleWindow(opensAt: times[0], closesAt: times[1])
    }

    private static func itemState(_ row: [String?]) throws(StoreError) -> ItemState {
        guard let item = row[0] else { throw .unexpectedResult }
        let attributes = try Answers.decode([String: String].self, row[2])
        let window = window(opens: row[4], closes: row[5])
        return ItemState(
            terms: ItemTerms(item, limitPerBuyer: row[1].flatMap { Int($0) }, attributes: attributes, window: window),
            isClosed: row[3] == "t")
    }
}
