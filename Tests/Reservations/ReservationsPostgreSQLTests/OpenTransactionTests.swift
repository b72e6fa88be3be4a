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
                #expect(try await feed.page(after: page.cursor) == EventPage(events: [], cursor: page.cursor))
                return page.cursor
            }
            #expect(try await feed.page(after: cursor).events.map(\.kind) == (commits ? [.confirmed, .held] : [.held]))
        }
    }

    @Test("the feed waits for it, and holds up no buyer meanwhile", arguments: [true, false])
    func feedWaits(commits: Bool) async throws {
        try await withBystander { bystander, shop, seats in
            let (hold, feed) = (try await shop.hold(Line(seats[0])), shop.service.feed)
            let cursor = try await feed.page().cursor
            let reading = try await bystander.during([confirmation(hold)], commits: commits) {
                try await shop.hold(Line(seats[1]), by: "bob")
                let reading = try await bystander.start(until: "PgSleep") { try await feed.page(after: cursor) }
                try await shop.hold(Line(seats[2]), by: "cid")
                return reading
            }
            let page = try await reading.value
            #expect(page.events.map(\.actor) == (commits ? ["ann", "bob"] : ["bob"]))
            #expect(try await feed.page(after: page.cursor).events.map(\.actor) == ["cid"])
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
