import ReservationStoreConformance
import Reservations
import SuiteSupport
import Synchronization
import Testing

@Suite("The manual's code for a payment whose cart has changed", .timeLimit(.minutes(5)))
struct PaymentRecipeTests {
    /// Each unit costs 10.
    private final class Shop: Sendable {
        struct ProviderIsDown: Error {}

        let service: ReservationService
        let buyer = "ann"
        let refunds = Mutex<[ReservationID: Set<Int>]>([:])
        let isProviderDown = Atomic(false)

        init() async throws {
            let store = InMemoryReservationStore()
            try await store.stock(.counted("a"), 99)
            service = try ReservationService(store: store)
        }

        // begin: docs/reservations/payments.md
        func apply(_ payment: String, amount: Int, to hold: ReservationID) async throws -> PaymentVerdict {
            let last = try await service.orders.history(of: hold, for: buyer).last
            if let last, last.id != hold, last.state == .held, price(of: last.lines) <= amount {
                _ = try await service.applyPayment(payment, to: last.id, for: buyer)
            }
            let verdict = try await service.applyPayment(payment, to: hold, for: buyer)
            // The verdict's sale may be smaller after a return, whose refund needs a record of its own.
            let history = try await service.orders.history(of: hold, for: buyer)
            let bought = history.first { $0.reference == payment }
            if let bought, bought.lines != history.first(where: { $0.id == hold })?.lines,
                price(of: bought.lines) < amount
            {
                try await refundOnce(payment, forCartOf: hold, amount: amount - price(of: bought.lines))
            }
            return verdict
        }
        // end

        func units(_ count: Int) -> [Line] { [Line(.counted("a"), quantity: count)] }

        /// Holds five units, changes that cart, and returns the id of the old hold.
        func hold(changedTo count: Int) async throws -> ReservationID {
            let hold = try await service.reserve(units(5), for: buyer)
            if count != 5 { _ = try await service.orders.change(hold.id, to: units(count), for: buyer, key: "change") }
            return hold.id
        }

        private func price(of lines: [Line]) -> Int { lines.map(\.quantity).reduce(0, +) * 10 }

        private func refundOnce(_ payment: String, forCartOf hold: ReservationID, amount: Int) async throws {
            if isProviderDown.load(ordering: .relaxed) { throw ProviderIsDown() }
            refunds.withLock { _ = $0[hold, default: []].insert(amount) }
        }
    }

    @Test("The copy of the recipe has the same code as its page")
    func copy() throws {
        #expect(try RecipeCopies.expectCurrent(in: "PaymentRecipeTests.swift") == 1)
    }

    @Test("A smaller cart is sold, and its difference is refunded after a failed refund and a partial return")
    func smallerCart() async throws {
        let shop = try await Shop()
        let hold = try await shop.hold(changedTo: 2)
        shop.isProviderDown.store(true, ordering: .relaxed)
        await #expect(throws: Shop.ProviderIsDown.self) { try await shop.apply("p", amount: 50, to: hold) }
        shop.isProviderDown.store(false, ordering: .relaxed)
        let sale = try #require(try await shop.service.orders.history(of: hold, for: "ann").last)
        let rest = try await shop.service.orders.giveBack(shop.units(1), of: sale.id, for: "ann", key: "return")
        for _ in 0..<2 { #expect(try await shop.apply("p", amount: 50, to: hold) == .sold(rest)) }
        #expect(shop.refunds.withLock { $0 } == [hold: [30]])
    }

    @Test("An unchanged cart gets no refund, even if its goods cost less than was paid")
    func unchangedCart() async throws {
        let shop = try await Shop()
        let hold = try await shop.hold(changedTo: 5)
        for _ in 0..<2 { _ = try await shop.apply("p", amount: 55, to: hold) }
        #expect(try await shop.service.availability(of: "a").map(\.sold) == [5] && shop.refunds.withLock(\.isEmpty))
    }

    @Test("A payment of 100 for two holds does not buy goods for 140")
    func largerCart() async throws {
        let shop = try await Shop()
        let unchanged = try await shop.hold(changedTo: 5)
        let raised = try await shop.hold(changedTo: 9)
        _ = try await shop.apply("p", amount: 50, to: unchanged)
        let error = await #expect(throws: ReservationError.self) { try await shop.apply("p", amount: 50, to: raised) }
        #expect(error?.message.contains(/paid for the old hold.*refund the difference/) == true)
        #expect(try await shop.service.availability(of: "a").map(\.sold) == [5] && shop.refunds.withLock(\.isEmpty))
    }
}
