import Foundation
import PostgreSQLSupport
import ReservationStoreConformance
import ReservationsPostgreSQL
import TestSupport
import Testing

@testable import Reservations

@Suite("PostgreSQL query plans", .serialized, .timeLimit(.minutes(5)))
struct PlanTests {
    /// Makes the server report the plan of every statement, including those inside functions.
    private static var options: PostgreSQLTestCluster.Options {
        var options = PostgreSQLTestCluster.Options()
        options.configuration = [
            "session_preload_libraries = 'auto_explain'", "auto_explain.log_nested_statements = on",
            "auto_explain.log_level = notice", "auto_explain.log_min_duration = 0", "auto_explain.log_format = json",
            "auto_explain.log_analyze = on", "auto_explain.log_timing = off",
            // The tests decide when there are statistics.
            "autovacuum = off",
        ]
        return options
    }

    /// When the tables are analyzed.
    enum Statistics: CaseIterable {
        case never, whenSmall, whenFull
    }

    @Test(
        "With 100,000 reservations, no operation except the audit scans a whole table", .serialized,
        arguments: Statistics.allCases)
    func noSequentialScan(statistics: Statistics) async throws {
        try await PostgreSQLTestCluster.with(Self.options) { cluster in
            let notebook = Notebook()
            try await withStore(url: cluster.url, onNotice: { notebook.write($0) }, { $0.maximumConnections = 1 }) {
                store in
                // The connection caches the plans that are made now, while the tables are empty.
                for _ in 0..<7 { try await Self.useEverything(store) }
                if statistics == .whenSmall {
                    _ = try await store.client.run([Statement("ANALYZE", isPrepared: false)], mayCommit: true)
                }
                try await Self.fill(store, isAnalyzed: statistics == .whenFull)
                _ = notebook.take()
                try await Self.useEverything(store)
                let plans = notebook.take()
                #expect(plans.count > 100)
                for index in ["reservation_pkey", "reservation_resolved_of", "reservation_by_reference"] {
                    #expect(plans.count { $0.contains(index) } > 0, "\(index) is not used.")
                }
                let scans = try plans.filter { try !Self.wholeReads(in: $0).isEmpty }
                #expect(scans.isEmpty, "\(scans.first ?? "")")
                for plan in plans where try Self.mostRows(in: plan) > 10_000 {
                    Issue.record("A plan reads more than 10,000 rows: \(plan)")
                }
                try await Self.expectShortSearches(store, notebook)
                // Make sure that the check detects full scans.
                _ = try await store.client.query("SELECT count(*) FROM reservation WHERE holder || '' = 'x'")
                #expect(try notebook.take().flatMap(Self.wholeReads) == ["Seq Scan"])
                _ = try await store.client.query("SELECT id FROM reservation ORDER BY id")
                #expect(try notebook.take().flatMap(Self.wholeReads) == ["Index Only Scan"])
            }
        }
    }

    @Test("Before a new hall is analyzed, no call for a few of its seats reads them all", arguments: [false, true])
    func newHall(hasLocations: Bool) async throws {
        try await PostgreSQLTestCluster.with(Self.options) { cluster in
            let notebook = Notebook()
            try await withStore(url: cluster.url, onNotice: { notebook.write($0) }, { $0.maximumConnections = 1 }) {
                store in
                let service = try ReservationService(store: store)
                let seats = (0..<5_000).map { Bucket.seat("hall", "R\($0 / 100)-\($0 % 100)") }
                let levels = seats.enumerated().map { index, seat in
                    let location = SeatLocation(row: "R\(index / 100)", position: index % 100, rowOrder: index / 100)
                    return StockLevel(seat, capacity: 1, at: hasLocations ? location : nil)
                }
                try await service.inventory.set(levels, actor: "x")
                let (nearby, now) = (NearbySeats(store: store), ContinuousClock.now)
                _ = try await nearby.free(near: [seats[0]], of: "hall", at: now)
                _ = notebook.take()
                let hold = try await service.reserve([Line(seats[2_500])], for: "ann")
                _ = try await service.confirm(hold.id, for: "ann", key: "payment")
                _ = try await store.claim(Self.claim([Line(seats[2_500])]), by: .atomic)
                let free = try await nearby.free(near: [seats[2_500]], of: "hall", at: now)
                #expect(free[seats[2_500]]?.first == (hasLocations ? seats[2_501] : nil))
                #expect(try await store.neighbours(of: seats[2_500], limit: 100).count == 200)
                #expect(try await store.states(ofItem: "hall", after: nil, limit: 100).count == 100)
                #expect(try await store.states(ofItem: "hall", after: seats[9], limit: 100).count == 100)
                #expect(try await store.items(after: nil, limit: 100) == ["hall"])
                try await service.inventory.reopen("hall", actor: "x")
                for plan in notebook.take() { #expect(try Self.mostRows(in: plan) < 1_000, "\(plan)") }
            }
        }
    }

    @Test("Deciding a batch looks up its requests by key, and does not scan the waiting line")
    func batches() async throws {
        try await PostgreSQLTestCluster.with(Self.options) { cluster in
            let notebook = Notebook()
            try await withStore(url: cluster.url, onNotice: { notebook.write($0) }, { $0.maximumConnections = 1 }) {
                store in
                _ = try await store.preparePartitions(2)
                _ = try await store.takePartition(0, token: 1)
                // Enough rounds for the plans to be cached, while the line is nearly empty.
                for round in 1...9 {
                    let claims = (0..<3).map { _ in Self.claim([Line(.counted("a"))], Self.key("reserve")) }
                    _ = try await store.enqueue(claims, in: 0, limits: IntakeLimits(waiting: 100, perCaller: 100))
                    let names = claims.compactMap { $0.request.map { RequestName(caller: $0.caller, key: $0.key) } }
                    let before = round == 1 ? QueuePosition.start : QueuePosition(UInt64(round) - 1)
                    let batch = QueueBatch(
                        partition: 0, token: 1, from: before, through: QueuePosition(UInt64(round)),
                        turns: names.map { QueueBatch.Turn($0) })
                    guard case .decided(_, let verdicts) = try await store.decide(batch) else {
                        return #expect(Bool(false), "The batch was not decided.")
                    }
                    #expect(verdicts.count == 3)
                }
                let plans = notebook.take().filter { $0.contains("FOR UPDATE") && $0.contains("p_treatments") }
                #expect(plans.count == 9)
                #expect(plans.allSatisfy { $0.contains("request_pkey") && !$0.contains("request_in_line") })
            }
        }
    }

    private struct Explained: Decodable {
        let plan: Node

        enum CodingKeys: String, CodingKey {
            case plan = "Plan"
        }
    }

    private struct Node: Decodable {
        let type: String
        let condition: String?
        let children: [Node]?
        let rows: Double
        let loops: Double
        let filtered: Double?

        enum CodingKeys: String, CodingKey {
            case type = "Node Type"
            case condition = "Index Cond"
            case children = "Plans"
            case rows = "Actual Rows"
            case loops = "Actual Loops"
            case filtered = "Rows Removed by Filter"
        }

        var all: [Node] { [self] + (children ?? []).flatMap(\.all) }

        /// Whether the node scans a whole table or index.
        var readsAll: Bool {
            switch type {
            case "Seq Scan": true
            case "Index Scan", "Index Only Scan", "Bitmap Index Scan": condition == nil
            default: false
            }
        }
    }

    /// The nodes of a plan that scan a whole table or index.
    private static func wholeReads(in notice: String) throws -> [String] {
        try nodes(in: notice).filter(\.readsAll).map(\.type)
    }

    private static func nodes(in notice: String) throws -> [Node] {
        guard let start = notice.firstIndex(of: "{"), let end = notice.lastIndex(of: "}") else { return [] }
        return try JSONDecoder().decode(Explained.self, from: Data(notice[start...end].utf8)).plan.all
    }

    /// How many rows the busiest node of a plan has read.
    private static func mostRows(in notice: String) throws -> Double {
        try nodes(in: notice).map { ($0.rows + ($0.filtered ?? 0)) * $0.loops }.max() ?? 0
    }

    /// Few reservations match these queries, so a search that scans in order would read the whole table.
    private static func expectShortSearches(_ store: PostgreSQLReservationStore, _ notebook: Notebook) async throws {
        for query in [
            ReservationQuery(item: "limited"), ReservationQuery(item: "item7"), ReservationQuery(state: .returned),
            ReservationQuery(state: .cancelled, item: "item7"), ReservationQuery(holder: "holder7"), ReservationQuery(),
        ] {
            _ = try await store.reservations(matching: query, after: nil, limit: 50)
            #expect(try #require(notebook.take().map(mostRows).max()) < 1_000, "\(query)")
        }
    }

    private static func fill(_ store: PostgreSQLReservationStore, isAnalyzed: Bool) async throws {
        let statements = [
            // This setup may take longer than the statement timeout on a slow machine.
            "SET LOCAL statement_timeout = 0",
            "SET LOCAL synchronous_commit = off", "SET LOCAL auto_explain.log_min_duration = -1",
            """
            INSERT INTO bucket (kind, item, label, capacity, held)
            SELECT 'seat', 'hall', 'S' || n, 1, 0 FROM generate_series(1, 2000) n
            """,
            "INSERT INTO bucket (kind, item, capacity) SELECT 'counted', 'item' || n, 1000 FROM generate_series(1, 1000) n",
            """
            INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, resolved_at)
            SELECT lpad(to_hex(n), 32, '0')::uuid, 'holder' || n % 5000,
                CASE WHEN n % 3 = 0 THEN 'held' ELSE 'confirmed' END,
                now() + (n % 1000 + 100) * interval '1 s', now() + interval '1 day',
                CASE WHEN n % 3 = 0 THEN NULL ELSE now() END
            FROM generate_series(1, 100000) n
            """,
            """
            INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state)
            SELECT r.id, b.id, 1, false, CASE r.state WHEN 'held' THEN 'held' ELSE 'sold' END
            FROM (SELECT *, row_number() OVER () AS n FROM reservation WHERE holder LIKE 'holder%') r
            JOIN bucket b ON b.item = CASE WHEN r.n % 10 = 0 THEN 'a' ELSE 'item' || r.n % 1000 + 1 END
            """,
            """
            INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor)
            SELECT bucket_id, reservation_id, 1, 'hold', 1, 'x' FROM reservation_line
            WHERE reservation_id IN (SELECT id FROM reservation WHERE holder LIKE 'holder%')
            """,
            """
            INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id)
            SELECT holder, id::text, 'reserve', 'f', 'done', id FROM reservation
            """,
            "UPDATE bucket SET capacity = 1000000, held = 5000 WHERE item = 'a'",
        ]
        _ = try await store.client.run(
            statements.map { Statement($0, isPrepared: false) }, mayCommit: true, timeout: .seconds(120))
        if isAnalyzed { _ = try await store.client.query("ANALYZE") }
    }

    /// Calls every method of the store, on each of its common paths.
    private static func useEverything(_ store: PostgreSQLReservationStore) async throws {
        let (a, b) = (Bucket.counted("a"), Bucket.seat("hall", "X1"))
        _ = try await store.restock(StockChange(bucket: a, delta: 100, actor: "x", request: key("restock")))
        if try await store.states(of: [b]).isEmpty {
            _ = try await store.restock(StockChange(bucket: b, delta: 1, actor: "x"))
        }
        let versions = Dictionary(
            uniqueKeysWithValues: try await store.states(of: [a, b]).map { ($0.bucket, $0.version) })
        var held: [Reservation] = []
        let rules: [ClaimRule] = [
            .atomic, .pessimistic(lockTimeout: .seconds(1)), .fenced(token: .max), .optimistic(versions: [a: -1]),
        ]
        for rule in rules {
            let outcome = try await store.claim(claim([Line(a)], key("reserve")), by: rule)
            if case .held(let reservation) = outcome { held.append(reservation) }
        }
        _ = try await store.claim(claim([Line(a), Line(b)]), by: .optimistic(versions: versions))
        let both = try await store.claim(claim([Line(a), Line(b)]), by: .fenced(token: .max))
        if case .held(let reservation) = both { held.append(reservation) }
        _ = try await store.claim(claim([Line(a, quantity: 1_000_000_000)], key("reserve")), by: .atomic)
        _ = try await store.claim(claim([Line(b)]), by: .atomic)
        _ = try await store.claim(claim([Line(a)], limit: 1), by: .atomic)
        for (index, reservation) in held.enumerated() {
            _ = try await store.extend(HoldExtension(id: reservation.id, holder: "ann", ttl: .seconds(70)))
            try await resolve(index == 0 ? .confirm : .cancel, reservation.id, store)
        }
        if let first = held.first { try await resolve(.return, first.id, store) }
        try await expireOne(store, a)
        _ = try await store.neighbours(of: b, limit: 3)
        _ = try await store.states(ofItem: "hall", after: nil, limit: 10)
        _ = try await store.states(ofItem: "hall", after: b, limit: 10)
        _ = try await store.totals(of: ["a", "hall"])
        _ = try await store.totals(from: "item5", before: "item50", limit: 1000)
        _ = try await store.totals(from: "item", before: nil, limit: 10)
        _ = try await store.ledger(ofItem: nil, after: 10, limit: 10)
        _ = try await store.ledger(ofItem: "a", after: 10, limit: 10)
        _ = try await store.forgetRequests(olderThan: .seconds(3600), limit: 10)
        try await useOrders(ShopChecker(Rig(PostgreSQLHarness(postgres: store))))
    }

    private static func useOrders(_ shop: ShopChecker) async throws {
        let limited = try await shop.stock("limited", 10, limit: 100)
        let cart = try await shop.change(shop.hold(Line(limited)), to: Line(limited, quantity: 2))
        let rest = try await shop.giveBack(Line(limited), of: shop.confirm(cart))
        try await shop.giveBack(Line(limited), of: rest)
        try await shop.service.orders.editSale(rest.id, for: "ann", key: "broken", restocking: false) { $0 = [] }
        try await editInTurns(shop, limited)
        let orders = (shop.rig.store as? PostgreSQLReservationStore)?.client
        _ = try await orders?.query("SELECT * FROM reservation_order WHERE reservation_id = $1", ["\(cart.id)"])
        for query in [
            ReservationQuery(holder: "ann"), ReservationQuery(holder: "ann", state: .held, item: "a"),
            ReservationQuery(reference: "payment"), ReservationQuery(state: .confirmed, reference: "payment"),
        ] {
            for last in [nil, rest.id] { _ = try await shop.service.orders.find(query, after: last, limit: 2) }
        }
        _ = try await shop.service.feed.page(after: shop.service.feed.page(after: "10", limit: 2).bookmark, limit: 2)
        _ = try await shop.service.ledger(ofItem: "limited", limit: 100)
        try await shop.service.inventory.count([StockCount("limited", onHand: 10)], actor: "x", key: "\(rest.id)")
        try await shop.service.eraseHolder(shop.buy(Line(limited), by: "bob").holder)
    }

    private static func editInTurns(_ shop: ShopChecker, _ bucket: Bucket) async throws {
        for token in [nil, Int64.max] {
            var replacement = Replacement(
                id: try await shop.hold(Line(bucket)).id, holder: "ann", isReturn: false, successor: .make(),
                lines: [Line(.counted("a"))], actor: "ann", requests: [key("edit-cart")])
            replacement.fencingToken = token
            _ = try await (shop.rig.store as? PostgreSQLReservationStore)?.replace(
                batch: [EditRequest(replacement, isExchange: false)], mode: .takeTurn(wait: .seconds(1)))
        }
    }

    private static func expireOne(_ store: PostgreSQLReservationStore, _ bucket: Bucket) async throws {
        for buckets in [[bucket], nil] {
            guard case .held(let hold) = try await store.claim(claim([Line(bucket)]), by: .atomic) else { continue }
            try await PostgreSQLHarness(postgres: store).age(hold.id, by: .seconds(1000))
            _ = try await store.claim(claim([Line(bucket, quantity: 1_000_000_000)]), by: .atomic)
            _ = try await store.expire(buckets, limit: 10)
            _ = try await store.reservation(hold.id, holder: "ann")
            try await resolve(.confirm, hold.id, store, replacement: .make())
        }
    }

    private static func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, _ store: PostgreSQLReservationStore,
        replacement: ReservationID? = nil
    ) async throws {
        _ = try await store.resolve(
            Resolution(
                id: id, holder: "ann", kind: kind, replacement: replacement, actor: "ann", request: key(kind.rawValue)))
    }

    private static func key(_ operation: String) -> RequestKey {
        RequestKey(caller: "ann", key: ReservationID.make().description, operation: operation, fingerprint: "f")
    }

    private static func claim(_ lines: [Line], _ key: RequestKey? = nil, limit: Int? = 10) -> Claim {
        Claim(
            id: .make(), holder: "ann", cart: Cart(trusted: lines), ttl: .seconds(60), totalHold: .seconds(600),
            maximumLiveHolds: limit, request: key)
    }
}
