import Reservations

enum ChangeChecks {
    static let all = [
        shopCheck("A change ends the old hold, and makes a linked hold with the same deadlines", links),
        shopCheck("A change that is refused for lack of stock keeps the old hold, and leaves its key unused", short),
        shopCheck(
            "A repeated change returns the reservation that it made, and its key is refused for another change", keys),
        shopCheck("Calls on a changed hold are refused with the id of its successor", oldID),
        shopCheck("A change needs the caller's own live hold and a valid cart", states),
        shopCheck("A change cannot bypass a waiting line", waitingLine),
        shopCheck("Changes and partial returns whose responses are lost take effect once", lostAnswers),
        shopCheck(
            "A wrapper that is only a ReservationStore sells within the terms, and refuses order, feed and inventory calls",
            oldWrapper),
    ]

    private static func links(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 3), try await shop.seats(3))
        let first = try await shop.hold(Line(a, quantity: 2), Line(seats[0]), Line(seats[1]))
        try await shop.rig.harness.age(first.id, by: .seconds(10))
        let old = try await shop.service.status(first.id, for: "ann")
        // The old hold must not count against the new one, neither in the buckets nor for the hold limit.
        let orders = try shop.rig.service { $0.limits.liveHoldsPerHolder = 1 }.orders
        let new = try await orders.change(
            old.id, to: [Line(seats[2]), Line(a), Line(seats[1]), Line(a, quantity: 2)], for: "ann", key: "k")
        try same(new.lines, [Line(a, quantity: 3), Line(seats[1]), Line(seats[2])], "Lines")
        try same([new.expiresAt, new.hardDeadline], [old.expiresAt, old.hardDeadline], "The deadlines")
        try same(try await shop.stored(new), new, "Stored")
        let ended = try await shop.service.status(old.id, for: "ann")
        try same([ended.state, new.state], [.replaced, .held], "States")
        try same(
            [ended.replaces, ended.replacedBy, new.replaces, new.replacedBy], [nil, new.id, old.id, nil], "Links")
        try same(
            try await shop.service.ledger(ofItem: "a", limit: 1_000).map(\.kind), [.stock, .hold, .cancel, .hold],
            "Ledger")
        try same(try await shop.service.availability(of: "hall").map(\.held), [0, 1, 1], "Seats")
        try same(try await shop.service.extend(new.id, for: "ann").replaces, old.id, "The link when it is extended")
        try same(try await shop.confirm(new).replaces, old.id, "The link when it is confirmed")
        try await shop.rig.expect(a, held: 0, sold: 3)
    }

    private static func short(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 4), try await shop.seats(2))
        let old = try await shop.hold(Line(a, quantity: 2), Line(seats[0]))
        let rival = try await shop.hold(Line(a), Line(seats[1]), by: "bob")
        let ledger = try await shop.service.ledger(limit: 1_000)
        let code = try await refusalCode { try await shop.change(old, to: Line(a, quantity: 4)) }
        guard case .outOfStock(let shortfalls)? = code else {
            throw ContractViolation("Unexpected refusal: \(code as Any).")
        }
        try same(shortfalls.map { [$0.requested, $0.available, $0.heldByOthers] }, [[2, 1, 1]], "The shortfalls")
        try await refused(as: "seat-unavailable") { try await shop.change(old, to: Line(seats[1])) }
        try await refused(.unknownBucket(.counted("b"))) { try await shop.change(old, to: Line(.counted("b"))) }
        try same(try await shop.stored(old), old, "The hold after the refused changes")
        try same(try await shop.service.ledger(limit: 1_000), ledger, "Ledger")
        try await shop.outlive(rival)
        try await shop.change(old, to: Line(a, quantity: 4), Line(seats[1]))
        try await shop.rig.expect(a, held: 4)
    }

    private static func keys(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let old = try await shop.hold(Line(a))
        let new = try await shop.change(old, to: Line(a, quantity: 2))
        try same(try await shop.change(old, to: Line(a), Line(a)), new, "Repeated")
        try await refused(.idempotencyKeyReused) { try await shop.change(old, to: Line(a, quantity: 3)) }
        let sold = try await shop.confirm(new)
        try same(try await shop.change(old, to: Line(a, quantity: 2)), sold, "Repeated after the payment")
        try await shop.forgetKeys()
        try await refused(.alreadyChanged(to: new.id)) { try await shop.change(old, to: Line(a, quantity: 2)) }
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func oldID(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let old = try await shop.hold(Line(a))
        let changed = ReservationError.Code.alreadyChanged(to: try await shop.change(old, to: Line(a, quantity: 2)).id)
        try await refused(changed) { try await shop.confirm(old) }
        try await refused(changed) { try await shop.service.cancel(old.id, for: "ann") }
        try await refused(changed) { try await shop.service.giveBack(old.id, for: "ann") }
        try await refused(changed) { try await shop.change(old, to: Line(a), key: "another") }
        try await refused(changed) { try await shop.service.acting(as: "eve", reason: "fraud").cancel(old.id) }
        try await shop.rig.resolve(.cancel, old.id).expectConflict(.cancelled)
        try await shop.rig.expect(a, held: 2)
    }

    private static func states(_ shop: ShopChecker) async throws {
        let (a, orders) = (try await shop.stock("a", 9), shop.service.orders)
        let hold = try await shop.hold(Line(a))
        try await refused(.notFound) { try await orders.change(hold.id, to: [Line(a)], for: "bob", key: "k") }
        try await refused(.notFound) { try await orders.change(.make(), to: [Line(a)], for: "ann", key: "k") }
        for (lines, key) in [([], "k"), ([Line(a, quantity: 0)], "k"), ([Line(a)], "")] {
            try await refused(as: "invalid-request") {
                try await orders.change(hold.id, to: lines, for: "ann", key: key)
            }
        }
        try await shop.outlive(hold)
        let ended = [
            "hold-expired": hold, "already-confirmed": try await shop.buy(Line(a)),
            "already-cancelled": try await shop.service.cancel(shop.hold(Line(a)).id, for: "ann"),
            "already-returned": try await shop.service.giveBack(shop.buy(Line(a)).id, for: "ann"),
        ]
        for (name, old) in ended {
            try await refused(as: name) { try await shop.change(old, to: Line(a, quantity: 2)) }
        }
    }

    private static func waitingLine(_ shop: ShopChecker) async throws {
        guard let store = shop.rig.store as? any QueueingReservationStore, let locks = shop.rig.locks else {
            throw ContractViolation("The rig cannot make a waiting line.")
        }
        let (a, seats) = (try await shop.stock("a", 9), try await shop.seats(3))
        let (plain, served) = (try await shop.hold(Line(a)), try await shop.hold(Line(seats[0]), Line(seats[1])))
        let line = try WaitingLine(store: store, queue: InMemoryReservationQueue(), locks: locks)
        let orders = try shop.rig.service { $0.strategies["hall"] = .queued(line) }.orders
        let chooser = try shop.rig.service { $0.strategies["hall"] = .queued(line) }
        try await refused(as: "invalid-request") {
            try await chooser.reserve(for: "bob", key: "k") { [Line(seats[2])] }
        }
        let allQueued = try shop.rig.service(strategy: .queued(line)).orders
        for (orders, old, lines) in [
            (orders, plain, [Line(a), Line(seats[2])]), (orders, plain, [Line(seats[2])]),
            (orders, served, [Line(seats[2])]), (allQueued, plain, [Line(a, quantity: 2)]),
        ] {
            try await refused(as: "invalid-request") {
                try await orders.change(old.id, to: lines, for: "ann", key: "k")
            }
        }
        _ = try await orders.change(served.id, to: [Line(seats[1])], for: "ann", key: "k")
        try same(try await shop.service.availability(of: "hall").map(\.held), [0, 1, 0], "Seats")
    }

    private static func lostAnswers(_ shop: ShopChecker) async throws {
        guard let store = shop.rig.store as? any OrderStore else {
            throw ContractViolation("The store is not an OrderStore.")
        }
        let (a, calls) = (try await shop.stock("a", 5), Tally())
        let flaky = try ShopChecker(
            shop.rig, over: FlakyOrderStore(orders: store) { calls.add() % 2 == 1 ? .answerLost : nil })
        let new = try await flaky.change(shop.hold(Line(a)), to: Line(a, quantity: 5))
        let rest = try await flaky.giveBack(Line(a, quantity: 2), of: shop.confirm(new))
        try await shop.rig.expect(a, held: 0, sold: 3)
        try same(try await flaky.giveBack(Line(a, quantity: 3), of: rest, key: "rest").state, .returned, "The rest")
        // Each call is sent twice.
        try same(calls.value, 6, "Calls of the store")
        try await shop.rig.expect(a, held: 0)
    }

    private static func oldWrapper(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9, limit: 2)
        let old = try ShopChecker(shop.rig, over: ProbedStore(inner: shop.rig.store))
        let hold = try await old.hold(Line(a, quantity: 2))
        try await refused(.buyerLimit(item: "a", limit: 2, current: 2)) { try await old.hold(Line(a)) }
        try await refused(.misconfigured) { try await old.change(hold, to: Line(a)) }
        try same(try await old.confirm(hold).reference, "payment", "Reference")
        try await refused(.misconfigured) { try await old.giveBack(Line(a), of: hold) }
        try await refused(.misconfigured) { try await old.service.orders.find() }
        try await refused(.misconfigured) { try await old.service.feed.events().first { _ in true } }
        try await refused(.misconfigured) { try await old.limit("a", to: nil) }
        try await refused(.misconfigured) { try await old.service.inventory.close("a", actor: "eve") }
        try await refused(.misconfigured) { try await old.service.inventory.items() }
    }
}
