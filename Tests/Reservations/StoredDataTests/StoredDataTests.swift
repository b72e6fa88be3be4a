import Foundation
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Stored data", .serialized, .timeLimit(.minutes(5)))
struct StoredDataTests {
    @Test(
        "Data from an earlier version is read intact, its keys replay, and its remaining stock can be sold",
        arguments: Fixture.committed)
    func opens(_ fixture: Fixture) async throws {
        try await expectWhole(fixture)
    }

    @Test(
        "A migrated schema equals a new one, which shows that no committed step was edited",
        arguments: Fixture.committed)
    func sameSchema(_ fixture: Fixture) async throws {
        let new = try await fixture.kind.withDatabase { database in
            try await database.migrate()
            return try await database.schema()
        }
        try await fixture.kind.withDatabase { database in
            try await database.restore(from: fixture.folder)
            let version = try await database.version()
            #expect("\(fixture)" == "\(fixture.kind)-\(version)")
            try await database.migrate()
            if fixture.kind == .postgresql {
                _ = try await database.select("DROP FUNCTION IF EXISTS \(Self.retiredFunctions)")
            }
            expectSame(try await database.schema(), new, "the schema; change it by a new step")
        }
    }

    /// A migration keeps these functions for calls that are still running.
    private static let retiredFunctions = """
        hold, take, batch_states, batch_lines, batch_holders, turn_shortage, write_batch, batch_shortage, ledger_horizon,
        supersede, read_orders, snapshot_json, replace_reservation, exchange_reservation, request_turn, has_late_turn,
        takes_turn_first, any_outside_window, forget_keys, take_units, insert_lines, write_off,
        settle(uuid[], bigint[], bigint[], text, text)
        """

    @Test("A confirmation that waits for its row while the functions are replaced still succeeds")
    func callUnderWay() async throws {
        try await withTemporaryDirectory { folder in
            let database = try await PostgreSQLDatabase(folder: folder)
            try await database.restore(from: "\(Fixture.home)/postgresql-8")
            var configuration = PostgreSQLReservationStore.Configuration()
            configuration.lockTimeout = .seconds(100)
            configuration.statementTimeout = .seconds(120)
            // The search indexes cannot be built while the transaction is open.
            configuration.migrationTimeout = .milliseconds(200)
            let url = try await PostgreSQLTestCluster.shared.value.url(user: "postgres", database: database.name)
            let store = try PostgreSQLReservationStore(
                url: url, configuration: configuration, settings: ["idle_in_transaction_session_timeout": "0"])
            await #expect(throws: Never.self) {
                // A step would wait for the confirmation to end. So apply the steps now, and leave only the functions
                // to the migration.
                let steps = SchemaSource.steps.dropFirst(3).flatMap(SchemaSource.statements(of:))
                let version = Statement("INSERT INTO schema_version VALUES (\(5 + SchemaSource.steps.count), 6)")
                _ = try await store.client.run(steps + [version], mayCommit: true)
                let service = try ReservationService(store: store)
                let hold = try await service.reserve([Line(Writer.shirt)], for: "ann", key: "click")
                let payment = Resolution(id: hold.id, holder: "ann", kind: .confirm, actor: "ann")
                let confirming = try await store.client.withTransaction { (transaction) async throws(DatabaseError) in
                    _ = try await transaction.run("SELECT FROM bucket FOR NO KEY UPDATE")
                    let confirming = Task { try await store.resolve(payment) }
                    return await Task {
                        let waiters =
                            "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
                        try await waitUntil("the confirmation waits for its row") {
                            try await store.client.query(waiters).count == 1
                        }
                        try await store.migrate()
                        return confirming
                    }.result
                }.get()
                let outcome = try await confirming.value
                #expect(outcome == .done(try await service.status(hold.id, for: "ann")))
            }
            await store.close()
        }
    }

    @Test("Every schema version has a fixture, and the current version can write one", arguments: StoreKind.allCases)
    func everyVersion(_ kind: StoreKind) async throws {
        let latest = try await kind.withDatabase { database in
            try await database.migrate()
            return try await database.version()
        }
        let files = FileManager.default
        let folder = { (version: Int) in "\(Fixture.home)/\(kind)-\(version)" }
        try await withTemporaryDirectory { written in
            let fixture = Fixture(kind: kind, folder: written)
            try await Writer.write(fixture)
            let answers = try fixture.answers().flatMap(\.answer)
            let kinds = Bucket.Kind.allCases.map(\.rawValue) + ReservationEvent.Kind.allCases.map(\.rawValue)
            for word in Reservation.State.allCases.filter({ $0 != .replaced }).map(\.rawValue) + kinds {
                #expect(answers.contains { $0.hasPrefix(word) }, "The writer stores no example of \(word).")
            }
            try await expectWhole(fixture)
            if ProcessInfo.processInfo.environment["WRITE_FIXTURES"] == "1", !files.fileExists(atPath: folder(latest)) {
                try copyFolder(written, to: folder(latest))
            }
        }
        let missing = (kind.firstVersion...latest).filter { !files.fileExists(atPath: folder($0)) }
        #expect(missing.isEmpty, "Fixtures/README.md says how to write one.")
    }

    private func expectWhole(_ fixture: Fixture) async throws {
        try await fixture.kind.withDatabase { database in
            try await RedisTestServer.with { redis in
                try await fixture.restore(database, redis)
                let columns = try await database.rowQueries()
                let stored = try await database.rows(columns)
                try await database.migrate()
                expectSame(try await database.rows(columns), stored, "the rows after the migration")

                let allColumns = try await database.rowQueries()
                let migrated = try await database.rows(allColumns)
                try await Shop.with(database, redis) { shop in
                    for kept in try fixture.answers() {
                        expectSame(try await kept.call.answer(in: shop), kept.answer, "the answer to \(kept.call)")
                    }
                    expectSame(try await database.rows(allColumns), migrated, "the rows after the keys were replayed")
                    // One hold is overdue on purpose.
                    #expect(try await shop.store.audit(grace: .seconds(Writer.end)).findings == [])
                    try await expectOrders(shop.service, view: fixture.kind == .postgresql ? database : nil)
                    try await expectNewcomerBehind(shop)
                }
                try await Shop.with(database, redis, serves: true) { shop in
                    try await expectServed(shop)
                    try await expectSoldOut(shop)
                    try await expectAging(shop, database)
                    try await expectPaymentsKnown(shop.service)
                }
            }
        }
    }

    /// The first release did not link a late sale with its hold.
    private func expectOrders(_ service: ReservationService, view database: (any Database)?) async throws {
        let late = try await service.orders.all(ReservationQuery(holder: "late")).reduce(into: []) { $0.append($1) }
        #expect(late.map(\.state) == [.confirmed] && late.first?.id != late.first?.current.id)
        var rows: Set<String> = []
        for event in try await service.feed.page(limit: 1_000).events {
            let (id, holder) = (event.reservation.id, event.reservation.holder)
            let history = try await service.orders.history(of: id, for: holder)
            let order = try await service.orders.get(id, for: holder)
            #expect(order.id == history.first?.id && order.current == history.last && event.orderID == order.id)
            rows.insert("\(id) \(order.id) \(order.current.id) \(order.state)")
        }
        let view = "SELECT concat_ws(' ', reservation_id, order_id, current_id, state) FROM reservation_order"
        if let database { #expect(try await Set(database.select(view)) == rows) }
    }

    private func expectNewcomerBehind(_ shop: Shop) async throws {
        _ = try await shop.service.submit([Line(Shop.concert, quantity: 2)], for: "newcomer", key: "줄")
        let last = try await shop.request("줄", of: Writer.waiting[1].holder)
        let newcomer = try await shop.request("줄", of: "newcomer")
        #expect(newcomer.partition == last.partition)
        #expect(newcomer.number == last.number + 1)
    }

    private func expectServed(_ shop: Shop) async throws {
        func decision(_ holder: String) async throws -> Reservation {
            switch try await shop.service.ticket("줄", for: holder) {
            case .waiting(let ticket): try await ticket.reservation()
            case .decided(let result): try result.get()
            }
        }
        for (holder, lines, ttl, total) in Writer.waiting {
            let hold = try await decision(holder)
            #expect(hold.state == .held)
            #expect(hold.lines == lines)
            #expect(hold.expiresAt.timeIntervalSince(hold.createdAt) == ttl)
            #expect(hold.hardDeadline.timeIntervalSince(hold.createdAt) == total)
        }
        // The stock was enough for only one of the last two requests.
        await expectShortage { try await decision("newcomer") }
    }

    private func expectSoldOut(_ shop: Shop) async throws {
        let service = shop.service
        #expect(try await service.sweep() == 1)
        let old = try await service.reserve(Writer.cart, for: Writer.holder, key: "cart")
        #expect(old.state == .held)
        #expect(try await service.confirm(old.id, for: Writer.holder, key: "payment").state == .confirmed)

        let fenced = Writer.cafes[1]
        let stale = Claim(
            id: .make(), holder: "stale", cart: try Cart(merging: [Line(fenced)], limits: ReservationLimits()),
            ttl: .seconds(60), totalHold: .seconds(60), maximumLiveHolds: nil, request: nil)
        let outcome = try await shop.store.claim(stale, by: .fenced(token: Writer.fence - 1))
        #expect(outcome == .staleFence(fenced, seen: Writer.fence))

        try await service.restock(.counted("new"), by: 1, actor: "test", key: "new")
        for terms in try await service.inventory.items().map(\.terms) {
            var open = terms
            open.limitPerBuyer = nil
            open.window = SaleWindow()
            try await service.inventory.set(terms: [open], actor: "test")
            try await service.inventory.reopen(terms.item, actor: "test")
        }
        let buckets = Set(try await service.ledger(limit: 1_000).map(\.bucket))
        for (index, state) in try await shop.store.states(of: Array(buckets)).enumerated() {
            if state.available > 0 {
                let lines = [Line(state.bucket, quantity: state.available)]
                let hold = try await service.reserve(lines, for: "buyer", key: "rest \(index)")
                #expect(try await service.confirm(hold.id, for: "buyer").state == .confirmed)
            }
            await expectShortage { try await service.reserve([Line(state.bucket)], for: "buyer", key: "more \(index)") }
        }
        #expect(try await service.audit().findings == [])
    }

    /// Checks that old holds still expire and old keys are still deleted, and neither too early.
    private func expectAging(_ shop: Shop, _ database: any Database) async throws {
        #expect(try await shop.store.forgetRequests(olderThan: .seconds(3_600), limit: 1_000) == 0)
        try await database.setClock(to: 86_400)
        try await shop.service.sweep()
        #expect(try await database.select("SELECT holder FROM reservation WHERE state = 'held'") == [])
        _ = try await shop.store.forgetRequests(olderThan: .seconds(3_600), limit: 1_000)
        let permanent = "'restock', 'return', 'partial-return', 'exchange'"
        #expect(try await database.select("SELECT caller FROM request WHERE operation NOT IN (\(permanent))") == [])
        #expect(try await shop.service.audit().findings == [])
    }

    /// The payments' keys are deleted by now. The first release stored no references, so the migration derives them
    /// from the keys.
    private func expectPaymentsKnown(_ service: ReservationService) async throws {
        let sales = try await service.orders.find(ReservationQuery(reference: "결제")).reservations
        #expect(sales.map(\.holder).sorted() == ["confirmed", "late", "returned"])
        let events = try await service.feed.page(limit: 1_000).events
        for sale in sales {
            #expect(try await service.confirm(sale.id, for: sale.holder, key: "결제") == sale)
            #expect(
                try await service.applyPayment("결제", to: sale.id, for: sale.holder)
                    == (sale.state == .returned ? .returned : .sold(sale)))
            #expect(events.count { $0.kind == .confirmed && $0.reservation == sale } == 1)
        }
        #expect(try await service.audit().orderFindings == [])
    }

    private func expectShortage(
        sourceLocation: SourceLocation = #_sourceLocation, _ body: () async throws -> Reservation
    ) async {
        let error = await #expect(throws: ReservationError.self, sourceLocation: sourceLocation) { try await body() }
        switch error?.code {
        case .outOfStock, .seatUnavailable, nil: break
        case let code?: Issue.record("Refused as \(code.name).", sourceLocation: sourceLocation)
        }
    }

    /// Compares bytes, because `String` treats canonically equivalent spellings as equal.
    private func expectSame(
        _ found: [String], _ expected: [String], _ what: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let changes = found.difference(from: expected) { $0.utf8.elementsEqual($1.utf8) }.map {
            switch $0 {
            case .remove(_, let line, _): "- \(line)"
            case .insert(_, let line, _): "+ \(line)"
            }
        }
        #expect(changes.isEmpty, "Changed: \(what)", sourceLocation: sourceLocation)
    }
}
