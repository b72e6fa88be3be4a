import Reservations

enum LongOrderChecks {
    static let all = [
        shopCheck("A cart takes 1,000 edits, and can then still be emptied or paid, and its sale edited", limit),
        shopCheck("A call with the first id of a long order skips to its last reservation", skipping),
    ]

    /// Writes to the store directly, because the service reads the whole order for each edit.
    private static func lengthen(_ hold: Reservation, by edits: Int, in shop: ShopChecker) async throws {
        guard let store = shop.rig.store as? any OrderStore else { throw ContractViolation("It has no orders.") }
        var last = hold.id
        for edit in 0..<edits {
            let next = ReservationID.make()
            _ = try await store.replace(
                Replacement(
                    id: last, holder: "ann", isReturn: false, successor: next,
                    lines: [Line(hold.lines[0].bucket, quantity: 2 + edit % 2)], actor: "ann", requests: []))
            last = next
        }
    }

    private static func limit(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let hold = try await shop.hold(Line(a))
        try await lengthen(hold, by: 999, in: shop)
        let last = try await shop.editCart(hold, key: "last") { $0[a] = 5 }.order.current
        for quantity in [4, 6] {
            try await refused(as: "invalid-request") { try await shop.editCart(hold) { $0[a] = quantity } }
            try await refused(as: "invalid-request") { try await shop.change(last, to: Line(a, quantity: quantity)) }
        }
        try expect(try await shop.editCart(hold, key: "last", unexpected), added: [Line(a, quantity: 3)])
        try expect(try await shop.editCart(hold) { $0[a] = 5 })
        try await shop.confirm(last)
        try await shop.editSale(hold, key: "exchange") { $0[a] = 6 }
        try await shop.editSale(hold, key: "return") { $0[a] = 1 }
        let unwanted = try await shop.hold(Line(a))
        try await lengthen(unwanted, by: 1_000, in: shop)
        try await shop.editCart(unwanted) { $0 = [] }
        try await shop.rig.expect(a, held: 0, sold: 1)
    }

    private struct CountingStore: OrderStoreWrapper, PaymentStore {
        let orders: any OrderStore
        let payments: any PaymentStore
        let lookups = Tally()
        var inner: any ReservationStore { orders }

        func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
            lookups.add()
            return try await orders.reservation(id, holder: holder)
        }

        func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
            lookups.add()
            return try await payments.refuse(payment)
        }

        func isRefused(_ payment: PaymentRefusal) async throws(StoreError) -> Bool {
            try await payments.isRefused(payment)
        }
    }

    private static func skipping(_ shop: ShopChecker) async throws {
        guard let store = shop.rig.store as? any OrderStore & PaymentStore else {
            throw ContractViolation("It has no orders or no payments.")
        }
        let counting = CountingStore(orders: store, payments: store)
        let service = try ShopChecker(shop.rig, over: counting).service
        let a = try await shop.stock("a", 99)
        let reserve = { try await service.reserve([Line(a)], for: "ann", key: "first") }
        let hold = try await reserve()
        try await lengthen(hold, by: 20, in: shop)
        try same(try await reserve().id, hold.id, "The repetition")
        try await refused(.busy) { try await service.applyPayment("early", to: hold.id, for: "ann") }
        let paid = try await shop.confirm(shop.order(hold).current)
        var sale = paid
        for edit in 0..<20 { sale = try await shop.editSale(hold, key: "\(edit)") { $0[a] += 1 }.order.current }
        try same(try await service.currentSale(of: hold.id, for: "ann"), sale, "The sale")
        for id in [hold.id, paid.id] {
            try same(try await service.applyPayment("payment", to: id, for: "ann"), .sold(sale), "The verdict")
            try same(try await service.applyPayment("other", to: id, for: "ann"), .alreadySold(sale), "The verdict")
        }
        try check(counting.lookups.value < 20, "The calls took \(counting.lookups.value) lookups.")
    }
}
