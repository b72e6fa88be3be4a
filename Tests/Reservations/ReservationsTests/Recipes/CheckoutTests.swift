import Foundation
import ReservationStoreConformance
import Reservations
import SuiteSupport
import Testing

@Suite("The recipes for a checkout, each with its awkward case", .timeLimit(.minutes(5)))
struct CheckoutTests {
    private let shop: EverydayShop
    private let checkout: Checkout
    private var service: ReservationService { shop.service }

    init() throws {
        shop = try EverydayShop()
        checkout = Checkout(service: shop.service)
    }

    @Test("Each copy of a recipe has the same code as its page")
    func copies() throws {
        #expect(try RecipeCopies.expectCurrent(in: "Checkout.swift") == 5)
    }

    @Test("After a cart was emptied, has expired or was paid for, two tabs and their retries begin the same new order")
    func sessionCart() async throws {
        let (shirt, cap) = (Bucket.counted("shirt"), Bucket.counted("cap"))
        for bucket in [shirt, cap] { try await shop.store.stock(bucket, 9) }
        let endings: [(ReservationID) async throws -> Void] = [
            { _ in
                try await checkout.set(cap, to: 0, click: "no cap")
                for _ in 0..<2 { try await checkout.set(shirt, to: 0, click: "no shirt") }
                await #expect(throws: Checkout.EmptyCart.self) {
                    try await checkout.set(shirt, to: 0, click: "none left")
                }
            },
            { _ in shop.advance(by: 600) },
            { _ = try await service.applyPayment("payment", to: $0, for: "ann") { _ in true } },
            { _ in },
        ]
        for (round, end) in endings.enumerated() {
            try await withThrowingDiscardingTaskGroup { tabs in
                for bucket in [shirt, shirt, cap, cap] {
                    tabs.addTask { try await checkout.set(bucket, to: 2, click: "\(bucket) \(round)") }
                }
            }
            // A late repetition from the first cart.
            if round > 0 { try await checkout.set(shirt, to: 0, click: "no shirt") }
            let id = try #require(checkout.db.clicks.withLock { $0["\(cap) \(round)"] })
            #expect(try await service.orders.get(id, for: "ann").lines == [cap, shirt].map { Line($0, quantity: 2) })
            try await end(id)
        }
        let states = try await service.orders.all().reduce(into: []) { $0.append($1.state.rawValue) }
        #expect(states.sorted() == ["cancelled", "confirmed", "expired", "held"])
    }

    @Test("A returned ticket is offered in order, past a stranger, a buyer at the limit, a crash and an expired offer")
    func waitingList() async throws {
        try await shop.store.stock(checkout.ticket, 2)
        try await service.inventory.set(terms: [ItemTerms("gala", limitPerBuyer: 1)], actor: "test")
        let holds = [
            try await checkout.holdInPublic(for: "ann", click: "1"),
            try await checkout.holdInPublic(for: "bob", click: "1"),
        ]
        checkout.db.waiting.withLock { $0 = ["bob", "cy", "di", "ed"].map { ("entry of \($0)", $0) } }
        #expect(try await checkout.holdInPublic(for: "ann", click: "1") == holds[0])
        for hold in holds { try await service.confirm(hold.id, for: hold.holder) }
        _ = try await service.giveBack(holds[0].id, for: "ann")
        await #expect(throws: Checkout.SoldOut.self) { try await checkout.holdInPublic(for: "stranger", click: "1") }
        await #expect(throws: EverydayShop.ProviderIsDown.self) {
            try await checkout.offerTickets { _ in throw EverydayShop.ProviderIsDown() }
        }
        var offers: [String] = []
        for seconds in [0.0, 3_601, 0] {
            try await checkout.offerTickets { offers.append($0.holder) }
            shop.advance(by: seconds)
        }
        #expect(offers == ["cy", "di"] && checkout.db.waiting.withLock { $0.map(\.buyer) } == ["ed"])
    }

    @Test("Edits cannot overfill a hall that two tickets share, and a return frees its places")
    func sharedQuota() async throws {
        for item in ["adult", "child"] { try await shop.store.stock(.counted(item), 99) }
        try await shop.store.stock(.counted("hall"), 5)
        let (id, withHall) = try await checkout.holdFamily(for: "ann")
        let second = { try await refusalCode { try await checkout.holdFamily(for: "bob") }?.name }
        #expect(try await second() == "out-of-stock")
        _ = try await service.applyPayment("payment", to: id, for: "ann") { _ in true }
        try await service.orders.editSale(id, for: "ann", key: "ill") { sale in
            sale[.counted("child")] = 0
            sale = withHall(sale)
        }
        #expect(try await second() == nil)
        #expect(try await service.availability(of: "hall").map { [$0.held, $0.sold] } == [[3, 2]])
    }

    @Test("Two buyers get different doctors, and a retry gets its own doctor although none is free")
    func anyDoctor() async throws {
        for slot in ["kim/09:00", "lee/09:00"] { try await shop.store.stock(.counted(slot), 1) }
        async let first = checkout.holdAnyDoctor(for: "ann")
        async let second = checkout.holdAnyDoctor(for: "bob")
        let holds = try await [first, second]
        #expect(holds[0].lines != holds[1].lines)
        #expect(try await checkout.holdAnyDoctor(for: "ann") == holds[0])
        await #expect(throws: Checkout.SoldOut.self) { try await checkout.holdAnyDoctor(for: "cy") }
    }
}
