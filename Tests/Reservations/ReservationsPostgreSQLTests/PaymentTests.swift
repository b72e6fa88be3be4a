import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Verdicts and consumers beside SQL", .timeLimit(.minutes(5)))
struct PaymentTests {
    private func expiredHold(in shop: ShopChecker) async throws -> Reservation {
        let hold = try await shop.hold(Line(shop.stock("shirt", 1)))
        try await shop.outlive(hold)
        return hold
    }

    @Test("The SQL function cannot sell for a refused payment, and its own sale counts as sold")
    func sqlFunction() async throws {
        try await OwnShop.with { own in
            let hold = try await expiredHold(in: own.shop)
            #expect(
                try await ReservationService(store: own.store).applyPayment("1", to: hold.id, for: "ann")
                    == .refused(.expired))
            #expect(await own.answer(own.sql("confirm", [hold.id], "'ann', '1', true")) == "RS102")
            #expect(await own.answer(own.sql("confirm", [hold.id], "'ann', '2', true")).hasSuffix("confirmed f"))
            let sale = try await own.shop.service.status(hold.id, for: "ann")
            #expect(try await own.shop.pay(hold, with: "2") == .sold(sale))
        }
    }

    @Test("A late sale waits for a refusal that is not committed yet, and obeys it")
    func uncommittedRefusal() async throws {
        try await withPatientShop { shop, _, bystander in
            let hold = try await expiredHold(in: shop)
            let sale = try await bystander.during(
                ["SELECT refuse_payment('\(hold.id)', 'ann', 'payment')"], commits: true
            ) {
                try await bystander.start(until: "transactionid") {
                    try await refusalCode { try await shop.confirm(hold) }
                }
            }
            #expect(try await sale.value?.name == "hold-expired")
        }
    }

    @Test("A refusal waits for a late sale that is not committed yet, and reports it")
    func uncommittedSale() async throws {
        try await withPatientShop { shop, store, bystander in
            let hold = try await expiredHold(in: shop)
            let refusal = try await bystander.during(
                ["SELECT confirm_reservations('{\(hold.id)}', 'ann', 'p', true)"], commits: true
            ) {
                try await bystander.start(until: "transactionid") {
                    try await store.refuse(.init(reference: "p", id: hold.id, holder: "ann"))
                }
            }
            #expect(try await refusal.value == .notExpired(shop.service.status(hold.id, for: "ann")))
        }
    }

    @Test(
        "Under row-level security, a shop can use the new tables after the migration, and a hidden refusal still binds it"
    )
    func rowLevelSecurity() async throws {
        let name = freshSchema()
        let configure: (inout PostgreSQLReservationStore.Configuration) -> Void = { $0.schema = name }
        try await withStore(configure) { owner in
            for sql in LiveMigrationTests.backToSchema9 + [
                "DROP FUNCTION function_revision", "CREATE ROLE \(name)", "GRANT USAGE ON SCHEMA \(name) TO \(name)",
                "GRANT ALL ON ALL TABLES IN SCHEMA \(name) TO \(name)", "ALTER TABLE bucket ENABLE ROW LEVEL SECURITY",
                "CREATE POLICY shop ON bucket TO \(name) USING (true)",
            ] { _ = try await owner.client.query(sql) }
            try await owner.migrate()
            try await withStore(settings: ["role": name], configure) { store in
                let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
                let hold = try await expiredHold(in: shop)
                #expect(
                    try await store.save(
                        .init(bookmark: "0", token: 0), ofConsumer: "mail", replacing: nil, requiring: nil))
                #expect(try await store.refuse(.init(reference: "payment", id: hold.id, holder: "ann")) == .refused)
                _ = try await owner.client.query(
                    "CREATE POLICY hide ON reservation_refused_payment AS RESTRICTIVE FOR SELECT USING (false)")
                #expect(try await store.client.query("SELECT 1 FROM reservation_refused_payment").count == 0)
                #expect(try await shop.pay(hold) == .refused(.expired))
                #expect(try await shop.confirm(hold, key: "second").state == .confirmed)
            }
        }
    }

    @Test("The current cursor lies before a sale that has an earlier number but commits later")
    func cursorBeforeOpenTransaction() async throws {
        try await withPatientShop { shop, store, bystander in
            let hold = try await shop.hold(Line(shop.stock("shirt", 1)))
            let cursor = try await bystander.during(
                ["SELECT confirm_reservations('{\(hold.id)}', 'ann', 'p')"], commits: true
            ) {
                _ = try await shop.stock("mug", 1)
                let cursor = Task { try await store.currentCursor() }
                let polling = """
                    SELECT 1 FROM pg_stat_activity WHERE application_name = current_setting('application_name')
                        AND state = 'idle' AND query ~ 'ledger_writer[s]'
                    """
                try await waitUntil("the call waits for the sale") {
                    try await bystander.client.query(polling).count > 0
                }
                return cursor
            }
            #expect(try await shop.service.feed.page(after: "\(cursor.value)").events.map(\.kind) == [.confirmed])
        }
    }
}
