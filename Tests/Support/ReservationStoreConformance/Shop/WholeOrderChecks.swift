import Foundation
import Reservations

enum WholeOrderChecks {
    static let all = [
        shopCheck("An extension acts on the present hold from any id, and its key counts once", extending),
        shopCheck("A cancellation of an order acts on the present hold from any id, and can be repeated", cancelling),
        shopCheck("An extension and a cancellation follow the edits that overtake them", overtaken),
        shopCheck("An order that has expired or was paid for can be neither extended nor cancelled", ended),
    ]

    private static func extending(_ shop: ShopChecker) async throws {
        let (a, service) = (try await shop.stock("a", 9), shop.service)
        let hold = try await shop.hold(Line(a))
        let second = try await shop.editCart(hold) { $0[a] = 2 }.order.current
        let extend = { try await service.extend(hold.id, for: "ann", ttl: .seconds(1_800), key: "pay") }
        let extended = try await extend()
        try check(extended.id == second.id && extended.expiresAt > hold.expiresAt + 600, "\(extended)")
        let third = try await shop.editCart(hold, key: "third") { $0[a] = 3 }.order.current
        try same(third.expiresAt, extended.expiresAt, "The expiry after an edit")
        try same(try await extend(), third, "The repetition")
        let staff = service.acting(as: "eve", reason: "by phone")
        try same(try await staff.extend(hold.id, ttl: .seconds(1_800), key: "pay"), third, "The staff's repetition")
        let longer = try await staff.extend(second.id, ttl: .seconds(3_600))
        try check(longer.id == third.id && longer.expiresAt > third.expiresAt + 600, "\(longer)")
        try await refused(.idempotencyKeyReused) { try await service.extend(hold.id, for: "ann", key: "pay") }
        try await refused(.notFound) { try await service.extend(hold.id, for: "bob") }
    }

    private static func cancelling(_ shop: ShopChecker) async throws {
        let (a, orders) = (try await shop.stock("a", 9), shop.service.orders)
        let staff = shop.service.acting(as: "eve", reason: "fraud")
        for isStaff in [false, true] {
            let hold = try await shop.hold(Line(a))
            let second = try await shop.editCart(hold) { $0[a] = 2 }.order.current
            try await shop.editCart(hold, key: "third") { $0[a] = 3 }
            try await refused(.notFound) { try await orders.cancel(hold.id, for: "bob") }
            for id in [second.id, hold.id] {
                let order = try await isStaff ? staff.cancelOrder(id) : orders.cancel(id, for: "ann")
                try same(order, try await shop.order(hold), "The order")
                try check(order.state == .cancelled && order.lines[a] == 3, "\(order)")
            }
            try same(try await shop.service.feed.page().events.last?.actor, isStaff ? "eve: fraud" : "ann", "The actor")
        }
        try await shop.rig.expect(a, held: 0)
    }

    /// Lets another request come first, before each extension and each cancellation.
    private struct OvertakenStore: OrderStoreWrapper {
        let orders: any OrderStore
        let overtake: @Sendable () async throws -> Void
        var inner: any ReservationStore { orders }

        func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
            try? await overtake()
            return try await orders.extend(change)
        }

        func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
            try? await overtake()
            return try await orders.resolve(resolution)
        }
    }

    private static func overtaken(_ shop: ShopChecker) async throws {
        guard let orders = shop.rig.store as? any OrderStore else { throw ContractViolation("It has no orders.") }
        let a = try await shop.stock("a", 99)
        for (isCancelled, isPaid) in [(false, false), (true, false), (false, true), (true, true)] {
            let (hold, writes) = (try await shop.hold(Line(a)), Tally())
            let store = OvertakenStore(orders: orders) {
                let write = writes.add()
                if write <= 3 { try await shop.editCart(hold, key: "\(write)") { $0[a] += 1 } }
                if write == 3, isPaid { try await shop.confirm(shop.order(hold).current) }
            }
            let service = try ShopChecker(shop.rig, over: store).service
            let code = try await refusalCode {
                if isCancelled { return try await service.orders.cancel(hold.id, for: "ann").current }
                return try await service.extend(hold.id, for: "ann", ttl: .seconds(3_600))
            }
            let order = try await shop.order(hold)
            try same(code?.name, isPaid ? "already-confirmed" : nil, "The refusal")
            try same(order.state, isPaid ? .confirmed : isCancelled ? .cancelled : .held, "The state")
            try same(order.current.expiresAt > hold.expiresAt, !isCancelled && !isPaid, "Whether it was extended")
            try same(order.lines[a], 4, "The quantity")
        }
    }

    private static func ended(_ shop: ShopChecker) async throws {
        let (a, service) = (try await shop.stock("a", 9), shop.service)
        let hold = try await shop.hold(Line(a))
        func expectRefusals(_ name: String, line: Int = #line) async throws {
            try await refused(as: name, line: line) { try await service.extend(hold.id, for: "ann") }
            try await refused(as: name, line: line) { try await service.orders.cancel(hold.id, for: "ann") }
        }
        let last = try await shop.editCart(hold) { $0[a] = 3 }.order.current
        try await shop.outlive(last)
        try await expectRefusals("hold-expired")
        try await shop.confirm(last)
        try await expectRefusals("already-confirmed")
        try await shop.editSale(hold, key: "part") { $0[a] = 1 }
        try await expectRefusals("already-confirmed")
        try await shop.editSale(hold, key: "rest") { $0 = [] }
        try await expectRefusals("already-returned")
    }
}
