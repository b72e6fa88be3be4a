import Reservations

enum SaleEditChecks {
    static let all = [
        shopCheck(
            "Repeated edits of a sale report their first change, even after the retention and an erasure", repeated),
        shopCheck("The key that has left a remainder is not taken for the key that has returned it", createdAndEnded),
        shopCheck("An edit of a sale without effect always reports nothing", noEffect),
        shopCheck("An edit of a sale shares its keys with returns and exchanges", sharedKeys),
        shopCheck("Concurrent edits of a sale take effect once for each key, whatever their closures do", race),
        shopCheck("Units that are not restocked leave the capacity with a ledger entry", writeOff),
        shopCheck(
            "An edit that another has followed before its response is reported without a further read", overtaken),
        shopCheck("A refused edit of a sale changes neither the order nor the capacity", refusals),
        shopCheck("A key that has edited the cart cannot edit the sale", keyOfCart),
    ]

    private static func keyOfCart(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let hold = try await shop.hold(Line(a))
        try await shop.editCart(hold, key: "cap") { $0[a] += 1 }
        try await shop.editCart(hold, key: "no effect") { _ in }
        try await refused(.notConfirmed) { try await shop.editSale(hold, key: "cap", unexpected) }
        try await shop.confirm(shop.order(hold).current)
        let staff = shop.service.acting(as: "eve", reason: "by phone")
        try await refused(.idempotencyKeyReused) { try await staff.editSale(hold.id, key: "no effect", unexpected) }
        do {
            try await shop.editSale(hold, key: "cap", unexpected)
            throw ContractViolation("The key has edited the sale.")
        } catch let error as ReservationError {
            let sentences = [error.sentence(in: .english), error.sentence(in: .english) { _ in nil }]
            try check(sentences.allSatisfy { $0.contains("already made") && !$0.contains("again") }, "\(sentences)")
        }
        try expect(try await shop.editCart(hold, key: "cap", unexpected), added: [Line(a)])
        try await shop.rig.expect(a, held: 0, sold: 2)
        // Each order has its own keys.
        try await shop.editSale(shop.buy(Line(a)), key: "cap") { $0 = [] }
    }

    private static func repeated(_ shop: ShopChecker) async throws {
        for day in 1...5 { try await shop.rig.stock(.night("room", "2099-03-0\(day)"), 1) }
        let nights = Line.stay("room", arrival: "2099-03-01", nights: 5)
        let sale = try await shop.buy(nights[0], nights[1], nights[2], nights[3])
        let staff = shop.service.acting(as: "eve", reason: "by phone")
        let edits: [(key: String, removed: [Line], added: [Line], edit: (inout [Line]) -> Void)] = [
            ("shorten", [nights[2], nights[3]], [], { $0.removeAll { $0.bucket.night >= "2099-03-03" } }),
            ("move", [nights[0]], [nights[2]], { $0 = [nights[2], nights[1]] }),
            ("add", [], [nights[4]], { $0.append(nights[4]) }),
            ("all", [nights[1], nights[2], nights[4]], [], { $0 = [] }),
        ]
        for (key, removed, added, edit) in edits {
            let change = try await shop.editSale(sale, key: key, edit)
            try expect(change, removed: removed, added: added)
            try same(change.order, try await shop.order(sale), "The order after '\(key)'")
        }
        let events = try await shop.service.feed.page().events.dropFirst(2)
        try same(events.map(\.isExchange), [false, true, true, false], "The exchanges")
        try same(events.map(\.kind), [.changed, .changed, .changed, .returned], "The events")
        try await shop.forgetKeys()
        try await shop.service.eraseHolder("ann")
        for (key, removed, added, _) in edits {
            let change = try await staff.editSale(sale.id, key: key, unexpected)
            try expect(change, removed: removed, added: added)
            try same(change.order.state, .returned, "The state")
        }
        try await refused(as: "already-returned") { try await staff.editSale(sale.id, key: "new", unexpected) }
    }

    private static func createdAndEnded(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        for rest in 1...2 {
            let sale = try await shop.buy(Line(a, quantity: 1 + rest))
            let first = try await shop.editSale(sale, key: "first") { $0[a] -= 1 }
            try same(first.order.lines, [Line(a, quantity: rest)], "The remainder")
            try await shop.editSale(sale, key: "last") { $0 = [] }
            try expect(try await shop.editSale(sale, key: "first", unexpected), removed: [Line(a)])
            try expect(try await shop.editSale(sale, key: "last", unexpected), removed: [Line(a, quantity: rest)])
        }
    }

    private static func noEffect(_ shop: ShopChecker) async throws {
        let (a, b) = (try await shop.stock("a", 9), try await shop.stock("b", 9))
        let sale = try await shop.buy(Line(a, quantity: 2))
        let rest = try await shop.giveBack(Line(a), of: sale)
        let nothing = try await shop.editSale(sale) { $0[b] = 0 }
        try expect(nothing)
        try same(nothing.order.current, rest, "The sale")
        try await refused(.idempotencyKeyReused) { try await shop.service.giveBack(rest.id, for: "ann", key: "edit") }
        _ = try await shop.service.giveBack(rest.id, for: "ann", key: "whole")
        try await shop.forgetKeys()
        try expect(try await shop.editSale(sale, unexpected))
    }

    private static func sharedKeys(_ shop: ShopChecker) async throws {
        let (a, b) = (try await shop.stock("a", 9), try await shop.stock("b", 9))
        let sale = try await shop.buy(Line(a, quantity: 5))
        let four = try await shop.giveBack(Line(a), of: sale, key: "part")
        let mixed = try await shop.exchange(four, to: Line(a, quantity: 3), Line(b), key: "swap")
        let edited = try await shop.editSale(sale) { $0[a] -= 1 }.order.current
        try same(try await shop.giveBack(Line(a), of: mixed, key: "edit"), edited, "The edit, repeated as a return")
        try await refused(.idempotencyKeyReused) { try await shop.giveBack(Line(b), of: edited, key: "edit") }
        try await refused(.idempotencyKeyReused) {
            try await shop.exchange(edited, to: Line(b, quantity: 2), key: "edit")
        }
        let less = try await shop.giveBack(Line(a), of: edited, key: "both")
        let last = try await shop.exchange(less, to: Line(b, quantity: 2), key: "both")
        _ = try await shop.service.giveBack(last.id, for: "ann", key: "whole")
        try expect(try await shop.editSale(sale, key: "part", unexpected), removed: [Line(a)])
        try expect(try await shop.editSale(sale, key: "swap", unexpected), removed: [Line(a)], added: [Line(b)])
        try expect(try await shop.editSale(sale, key: "whole", unexpected), removed: [Line(b, quantity: 2)])
        try await refused(.idempotencyKeyReused) { try await shop.editSale(sale, key: "both", unexpected) }
    }

    private static func race(_ shop: ShopChecker) async throws {
        let (a, b) = (try await shop.stock("a", 99), try await shop.stock("b", 99))
        let sale = try await shop.buy(Line(a, quantity: 20))
        let changes = try await together(18) { index in
            // The three calls of each key return a unit, exchange it, or do nothing.
            let change = try await shop.editSale(sale, key: "\(index / 3)") { lines in
                if index % 3 < 2 { lines[a] -= 1 }
                if index % 3 == 1 { lines[b] += 1 }
            }
            return [index / 3, change.removed[a], change.added[b]]
        }
        let reports = Set(changes)
        try same(reports.count, 6, "Different reports")
        let lines = try await shop.order(sale).lines
        try same(
            [20 - lines[a], lines[b]], [1, 2].map { column in reports.reduce(0) { $0 + $1[column] } }, "The units")
    }

    private static func writeOff(_ shop: ShopChecker) async throws {
        let (vase, seats) = (try await shop.stock("vase", 3), try await shop.seats(2))
        let sale = try await shop.buy(Line(vase, quantity: 3), Line(seats[0]))
        let staff = shop.service.acting(as: "eve", reason: "damaged")
        for _ in 1...2 {
            try await staff.editSale(sale.id, key: "swap", restocking: false) { lines in
                lines = [Line(vase, quantity: 2), Line(seats[1])]
            }
        }
        let capacities = { try await shop.rig.store.states(of: seats + [vase]).map(\.capacity) }
        try same(try await capacities(), [0, 1, 2], "The capacities")
        try same(
            try await shop.service.ledger(limit: 100).suffix(2).map(\.capacityDelta), [-1, -1], "The last entries")
        try await refused(as: "out-of-stock") { try await shop.hold(Line(vase), by: "bob") }
        try await shop.service.orders.editSale(sale.id, for: "ann", key: "rest", restocking: false) { $0 = [] }
        try same(try await capacities(), [0, 0, 0], "The capacities after a whole return")
        try await shop.service.eraseHolder("ann")
        let entries = try await shop.service.ledger(limit: 100).filter { $0.capacityDelta < 0 }
        try same(entries.map(\.capacityDelta).sorted(), [-2, -1, -1, -1], "The entries")
        try same(Set(entries.map(\.actor)), ["eve: damaged", "write-off: order \(sale.id)"], "Their actors")
    }

    private static func overtaken(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 3)
        let sale = try await shop.buy(Line(a, quantity: 3))
        let store = OvertakenStore(orders: try OrderChecks.orderStore(of: shop)) {
            _ = try? await shop.editSale(sale, key: "later") { $0[a] -= 1 }
        }
        let change = try await ShopChecker(shop.rig, over: store).editSale(sale) { $0[a] -= 1 }
        try expect(change, removed: [Line(a)])
        try check(change.order.state == .confirmed && change.order.lines[a] == 2, "\(change.order)")
        try await shop.rig.expect(a, held: 0, sold: 1)
    }

    private static func refusals(_ shop: ShopChecker) async throws {
        let (a, b) = (try await shop.stock("a", 2), try await shop.stock("b", 0))
        let hold = try await shop.hold(Line(a, quantity: 2))
        try await refused(.notConfirmed) { try await shop.editSale(hold, unexpected) }
        let sale = try await shop.confirm(hold)
        try await refused(as: "invalid-request") { try await shop.editSale(sale) { $0[a] -= 3 } }
        try await refused(as: "out-of-stock") {
            try await shop.service.orders.editSale(sale.id, for: "ann", key: "edit", restocking: false) {
                $0 = [Line(b)]
            }
        }
        try same(try await shop.stored(sale), sale, "The sale")
        try same(try await shop.rig.state(of: a).capacity, 2, "The capacity")
        try expect(try await shop.editSale(sale) { $0[a] = 1 }, removed: [Line(a)])
    }
}

/// Repeats a write after `meanwhile`, as if its first response had been lost, and then refuses to read orders.
private struct OvertakenStore: OrderStoreWrapper {
    let orders: any OrderStore
    let meanwhile: @Sendable () async -> Void
    let writes = Tally()

    var inner: any ReservationStore { orders }

    func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        _ = try await orders.replace(replacement)
        await meanwhile()
        _ = writes.add()
        return try await orders.replace(replacement)
    }

    func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        guard writes.value == 0 else { throw StoreError(.misconfigured, "No more reads.", effect: .none) }
        return try await orders.orders(of: ids)
    }
}
