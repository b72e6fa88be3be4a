import ReservationStoreConformance
import Reservations
import ReservationsSupport
import Testing

@Suite("Rare errors of reservations, and their advice", .timeLimit(.minutes(5)))
struct AdviceTests {
    /// A wrapper that was written before the optional methods of these protocols existed.
    private struct OldWrapper: StoreWrapper, InventoryStore, OrderStore {
        let store = InMemoryReservationStore()
        var inner: any ReservationStore { store }

        func setStock(_ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool) async throws(StoreError)
            -> StockLevelOutcome
        {
            try await store.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
        }

        func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
            try await store.setClosed(isClosed, item: item, actor: actor)
        }

        func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
            try await store.itemStates(after: last, limit: limit)
        }

        func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
            try await store.replace(replacement)
        }

        func reservations(matching query: ReservationQuery, after last: ReservationID?, limit: Int)
            async throws(StoreError) -> [Reservation]
        {
            try await store.reservations(matching: query, after: last, limit: limit)
        }

        func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
            try await store.events(after: cursor, limit: limit)
        }
    }

    private func message(of call: () async throws -> Any) async -> String {
        await #expect(throws: ReservationError.self) { _ = try await call() }?.message ?? ""
    }

    @Test("A wrapper without an optional method is told which one it lacks")
    func oldWrapper() async throws {
        let wrapper = OldWrapper()
        let service = try ReservationService(store: wrapper)
        for item in ["a", "b"] { try await wrapper.store.stock(.counted(item), 1) }
        let sale = try await service.confirm(service.reserve([Line(.counted("a"))], for: "ann").id, for: "ann")
        #expect(await message { try await service.inventory.totals(of: ["a"]) }.contains("both `totals` methods"))
        #expect(await message { try await service.eraseHolder("bob") }.contains("`erase(holder:pseudonym:)`"))
        let exchange = await message {
            try await service.orders.exchange(sale.id, to: [Line(.counted("b"))], for: "ann", key: "k")
        }
        #expect(exchange.contains("`exchange(_:)`"))
    }

    @Test("A timeout outside its range is refused with that range")
    func timeout() async throws {
        var configuration = ReservationService.Configuration()
        configuration.timeout = .zero
        let refusal = await message {
            try ReservationService(store: InMemoryReservationStore(), configuration: configuration)
        }
        #expect(refusal.contains("from 1 ms to 2 days"))
        configuration.timeout = .milliseconds(1)
        _ = try ReservationService(store: InMemoryReservationStore(), configuration: configuration)
    }

    @Test("A hold that is live again after the store's clock went back gets no verdict, and a repetition sells it")
    func clockSetBack() async throws {
        let store = InMemoryReservationStore()
        let service = try ReservationService(store: store)
        try await store.stock(.counted("a"), 1)
        let hold = try await service.reserve([Line(.counted("a"))], for: "ann")
        let error = await message {
            try await ReservationService(store: Flickering(store: store, hold: hold)).applyPayment(
                "p", to: hold.id, for: "ann")
        }
        #expect(error.contains("Check its clock"))
        guard case .sold = try await service.applyPayment("p", to: hold.id, for: "ann") else {
            throw ContractViolation("Not sold.")
        }
    }

    /// Calls a hold expired when it is confirmed, but leaves it as it is.
    private struct Flickering: StoreWrapper, PaymentStore {
        let store: InMemoryReservationStore
        let hold: Reservation
        var inner: any ReservationStore { store }

        func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
            .conflict(
                Reservation(
                    id: hold.id, holder: hold.holder, lines: hold.lines, state: .expired, expiresAt: hold.expiresAt,
                    hardDeadline: hold.hardDeadline, createdAt: hold.createdAt, resolvedAt: nil))
        }

        func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
            try await store.refuse(payment)
        }
    }

    @Test("A buyer who finds no seats together is told the largest block, in both languages")
    func noSeatsTogether() {
        let error = ReservationError(.noSeatsTogether(item: "a", requested: 4, largestBlock: 2, available: 7), "")
        for language in ReservationError.Language.allCases {
            #expect(Set(error.sentence(in: language).filter(\.isNumber)) == ["4", "2", "7"])
        }
    }
}
