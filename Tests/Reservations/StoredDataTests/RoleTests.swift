import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("A role with the privileges that the first release required", .timeLimit(.minutes(5)))
struct RoleTests {
    @Test(
        "The role can sell before the owner migrates, and use the new features afterwards without reconnecting",
        arguments: [true, false])
    func upgrade(mayPublicExecute: Bool) async throws {
        try await withTemporaryDirectory { folder in
            let database = try await PostgreSQLDatabase(folder: folder)
            try await database.restore(from: "\(Fixture.home)/postgresql-6")
            // The role's name needs quoting on purpose.
            let role = "Clerk-\(database.name)"
            let hardening = [
                "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
                "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA reservations FROM PUBLIC",
                "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA reservations TO shop",
            ]
            for sql in [
                "CREATE ROLE shop LOGIN", "GRANT SELECT ON public.clock TO shop",
                "GRANT USAGE ON SCHEMA reservations TO shop",
                "GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA reservations TO shop",
                "REVOKE UPDATE ON ledger FROM shop", "GRANT DELETE ON reservation, request TO shop",
            ] + (mayPublicExecute ? [] : hardening) {
                _ = try await database.select(sql.replacing("shop", with: "\"\(role)\""))
            }
            let url = try await PostgreSQLTestCluster.shared.value.url(user: role, database: database.name)
            let store = try PostgreSQLReservationStore(url: url)
            await #expect(throws: Never.self) {
                try await store.migrate()
                let service = try ReservationService(store: store)
                let sale = try await expectSelling(service)
                try await database.migrate()
                try await store.migrate()
                try await expectEverything(service, sale)
            }
            await store.close()
            let mayDelete = "SELECT has_table_privilege('\(role)', 'reservation_item', 'DELETE')"
            #expect(try await database.select(mayDelete) == ["f"])
            let isPublic = "SELECT has_function_privilege('public', 'count_stock'::regproc, 'EXECUTE')"
            #expect(try await database.select(isPublic) == [mayPublicExecute ? "t" : "f"])
        }
    }

    private let shirt = [Line(Writer.shirt)]

    private func expectSelling(_ service: ReservationService) async throws -> Reservation {
        let hold = try await service.reserve(shirt + shirt, for: "ann", key: "1")
        let cancelled = try await service.cancel(service.reserve(shirt, for: "bob", key: "k").id, for: "bob")
        let calls: [() async throws -> Any] = [
            { try await service.orders.change(hold.id, to: shirt, for: "ann", key: "k") },
            { try await service.orders.find() }, { try await service.feed.page() },
            { try await service.inventory.items() },
            { try await service.applyPayment("p", to: cancelled.id, for: "bob") },
        ]
        for call in calls {
            let error = await #expect(throws: ReservationError.self) { _ = try await call() }
            #expect(error?.code == .misconfigured && error?.message.contains("owner") == true, "\(error as Any)")
        }
        #expect(try await service.audit().isClean)
        return try await service.confirm(hold.id, for: "ann", key: "paid")
    }

    private func expectEverything(_ service: ReservationService, _ sale: Reservation) async throws {
        let late = try #require(try await service.orders.find(ReservationQuery(holder: "swept")).reservations.first)
        #expect(try await service.applyPayment("p", to: late.id, for: "swept") == .refused(.expired))
        let item = Writer.shirt.item
        try await service.inventory.set(
            [StockLevel(.counted("new"), capacity: 1)], terms: [ItemTerms(item, limitPerBuyer: 2)], actor: "clerk")
        let error = await #expect(throws: ReservationError.self) {
            try await service.reserve(shirt, for: "ann", key: "2")
        }
        #expect(error?.code == .buyerLimit(item: item, limit: 2, current: 2))
        #expect(try await service.orders.giveBack(shirt, of: sale.id, for: "ann", key: "k").reference == "paid")
        let hold = try await service.reserve(shirt, for: "ann", key: "2")
        try await service.inventory.close(item, actor: "clerk")
        _ = try await service.confirm(hold.id, for: "ann")
        let kinds = try await service.feed.page().events.filter { $0.actor == "ann" }.map(\.kind)
        #expect(kinds == [.held, .confirmed, .changed, .held, .confirmed])
        #expect(
            try await service.inventory.count([StockCount("new", onHand: 3)], actor: "clerk", key: "k").available == [3]
        )
        #expect(
            try await service.orders.find(ReservationQuery(state: .returned, item: item)).reservations.first?.id
                == sale.id)
        let erasure = await #expect(throws: ReservationError.self) { try await service.eraseHolder("ann") }
        #expect(erasure?.code == .misconfigured && erasure?.message.contains("owner") == true)
        #expect(try await service.audit().isClean)
    }
}
