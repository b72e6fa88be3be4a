import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Beside a transaction that has not ended", .serialized, .timeLimit(.minutes(5)))
struct OpenTransactionTests {
    @Test("the feed stops before its entry, and goes on when it has ended", arguments: [true, false])
    func feedStops(commits: Bool) async throws {
        try await withBystander(lockTimeout: .milliseconds(100)) { bystander, shop, seats in
            let (hold, feed) = (try await shop.hold(Line(seats[0])), shop.service.feed)
            let cursor = try await bystander.during([confirmation(hold)], commits: commits) {
                try await shop.hold(Line(seats[1]), by: "bob")
                let page = try await feed.page()
                #expect(page.events.map(\.reservation) == [hold])
                let next = try await feed.page(after: page.cursor)
                #expect(next.events == [] && next.cursor == page.cursor && next.bookmark == page.bookmark)
                return page.cursor
            }
            #expect(try await feed.page(after: cursor).events.map(\.kind) == (commits ? [.confirmed, .held] : [.held]))
        }
    }

    @Test("the feed waits for it, and twenty readers hold up no buyer meanwhile", arguments: [true, false])
    func feedWaits(commits: Bool) async throws {
        try await withBystander { bystander, shop, seats in
            let (hold, feed) = (try await shop.hold(Line(seats[0])), shop.service.feed)
            let cursor = try await feed.page().cursor
            let readings = try await bystander.during([confirmation(hold)], commits: commits) {
                try await shop.hold(Line(seats[1]), by: "bob")
                let readings = (1...20).map { _ in Task { try await feed.page(after: cursor) } }
                try await waitUntil("a reader waits") {
                    let sql =
                        "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT _1::text[] && %' AND application_name = current_setting('application_name')"
                    return try await bystander.client.query(sql).count > 0
                }
                try await shop.hold(Line(seats[2]), by: "cid")
                return readings
            }
            for reading in readings {
                let page = try await reading.value
                let rest = try await feed.page(after: page.bookmark)
                #expect(!page.events.isEmpty)
                #expect((page.events + rest.events).map(\.actor) == (commits ? ["ann"] : []) + ["bob", "cid"])
            }
        }
    }

    @Test("a hold that is being confirmed at its end counts against the buyer's limit", arguments: [true, false])
    func limit(commits: Bool) async throws {
        try await withBystander { bystander, shop, seats in
            try await shop.limit("hall", to: 1)
            let hold = try await shop.hold(Line(seats[0]))
            // For the confirmation there is still time; for all others it is up.
            try await shop.outlive(hold)
            let statements = ["UPDATE reservation SET expires_at = hard_deadline", confirmation(hold)]
            let claiming = try await bystander.during(statements, commits: commits) {
                try await bystander.start(until: "advisory") {
                    try await refusalCode { try await shop.hold(Line(seats[1])) }
                }
            }
            #expect(try await claiming.value == (commits ? .buyerLimit(item: "hall", limit: 1, current: 1) : nil))
        }
    }

    @Test("a change that waited for a payment changes nothing")
    func change() async throws {
        try await withBystander { bystander, shop, seats in
            let hold = try await shop.hold(Line(seats[0]))
            let changing = try await bystander.during([confirmation(hold)], commits: true) {
                try await bystander.start(until: "transactionid") {
                    try await refusalCode { try await shop.change(hold, to: Line(seats[1])) }
                }
            }
            #expect(try await changing.value?.name == "already-confirmed")
        }
    }

    @Test("a capacity is set, and not added, when the bucket is being made by somebody else")
    func newBucket() async throws {
        try await withBystander { bystander, shop, _ in
            let restock = "SELECT restock('counted', 'a', '', '', 5, 100, 'x', NULL, NULL, NULL, NULL)"
            let setting = try await bystander.during([restock], commits: true) {
                try await bystander.start(until: "transactionid") {
                    try await shop.service.inventory.set([StockLevel(.counted("a"), capacity: 7)], actor: "x")
                }
            }
            #expect(try await setting.value == [CapacityChange(bucket: .counted("a"), before: 5, after: 7)])
        }
    }

    @Test("a claim that takes none of its locks comes wholly after an erasure")
    func claimAfterErasure() async throws {
        try await withBystander { bystander, shop, seats in
            try await shop.buy(Line(seats[0]))
            let claim = """
                SELECT claim(gen_random_uuid(), 'ann', '{seat}', '{hall}', '{\(seats[1].label)}', '{""}', '{1}', 600000000, 600000000,
                    NULL, false, NULL, NULL, NULL, 'ann', 'new', 'reserve', 'f')
                """
            let erasure = try await bystander.during([claim], commits: true) {
                try await shop.service.eraseHolder("ann")
            }
            let names = [erasure.pseudonym, erasure.pseudonym, "ann"]
            let events = try await shop.service.feed.page().events
            #expect(events.map(\.actor) == names && events.map(\.reservation.holder) == names)
            #expect(try await shop.rig.store.hasRequest(RequestName(caller: "ann", key: "new")))
        }
    }

    @Test("a late confirmation for which an erasure has waited comes wholly before it")
    func saleBeforeErasure() async throws {
        try await withBystander { bystander, shop, seats in
            let hold = try await shop.hold(Line(seats[0]))
            try await shop.outlive(hold)
            let late =
                "SELECT resolve('\(hold.id)', 'ann', 'confirm', gen_random_uuid(), 'ann', 'ann', 'paid', 'confirm', 'f')"
            let erasing = try await bystander.during([late], commits: true) {
                try await bystander.start(until: "transactionid") { try await shop.service.eraseHolder("ann") }
            }
            #expect(try await erasing.value.reservations == 2)
            #expect(try await !shop.service.ledger().contains { $0.actor == "ann" })
            #expect(try await !shop.rig.store.hasRequest(RequestName(caller: "ann", key: "paid")))
        }
    }

    @Test(
        "the setting of an erasure lets nothing else be changed",
        arguments: ["ledger SET fence = 1", "reservation SET holder = 'x', id = gen_random_uuid()"])
    func erasureException(change: String) async throws {
        try await withBystander { bystander, shop, seats in
            try await shop.buy(Line(seats[0]))
            let error = await #expect(throws: DatabaseError.self) {
                try await bystander.during(["SET LOCAL reservations.erasing = on", "UPDATE \(change)"], commits: false)
                {}
            }
            #expect(error?.sqlState == "23001")
        }
    }

    private func confirmation(_ hold: Reservation) -> String {
        "SELECT resolve('\(hold.id)', 'ann', 'confirm', NULL, 'ann', NULL, NULL, NULL, NULL)"
    }

    private func withBystander(
        lockTimeout: Duration = .seconds(100), _ body: (Bystander, ShopChecker, [Bucket]) async throws -> Void
    ) async throws {
        let settings = ["application_name": freshSchema(), "idle_in_transaction_session_timeout": "0"]
        try await withStore(
            settings: settings, { ($0.lockTimeout, $0.statementTimeout) = (lockTimeout, .seconds(120)) }
        ) { store in
            let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
            try await body(Bystander(client: store.client), shop, shop.seats(3))
            try await shop.rig.expectCleanAudit()
        }
    }
}
