import Reservations

enum ErasureChecks {
    static let all = [
        shopCheck("An erasure replaces the holder with a pseudonym everywhere, and changes nothing else", everywhere),
        shopCheck(
            "An erasure resets the holder's keys and limits, but an earlier refund cannot take effect again", keys),
        shopCheck("An exchange that is repeated after an erasure does not take effect again", exchangeKeys),
        shopCheck("Erasing a holder does not rename an actor that has the same name", namesakes),
        shopCheck(
            "A purchase that is concurrent with an erasure takes effect entirely before or entirely after it",
            concurrent),
        StoreConformance.queueCheck("A holder with a live hold or a waiting request is not erased", active),
    ]

    private static func everywhere(_ shop: ShopChecker) async throws {
        let service = shop.service
        let a = try await shop.stock("a", 20, limit: 10)
        let cart = try await shop.change(shop.hold(Line(a)), to: Line(a, quantity: 3))
        let rest = try await shop.giveBack(Line(a), of: shop.confirm(cart))
        _ = try await service.acting(as: "eve", reason: "fraud").cancel(shop.hold(Line(a)).id)
        try await shop.buy(Line(a), by: "bob")
        try await shop.outlive(shop.hold(Line(a)))
        let (page, states) = (try await service.feed.page(), try await shop.rig.store.states(of: [a]))
        let erasure = try await service.eraseHolder("ann")
        try same(erasure.reservations, 5, "Reservations")
        let renamed = { (name: String) in name == "ann" ? erasure.pseudonym : name }
        let events = try await service.feed.page().events
        try same(events.map(\.actor), page.events.map { renamed($0.actor) }, "Actors")
        try same(events.map(\.reservation.holder), page.events.map { renamed($0.reservation.holder) }, "Holders")
        try same(events.map(\.bookmark), page.events.map(\.bookmark), "Bookmarks")
        try same(try await service.feed.page(after: page.events[0].bookmark).events.count, events.count - 1, "Events")
        try same(try await shop.rig.store.states(of: [a]), states, "Counters")
        try same(try await service.orders.reservation(rest.id).reference, "payment", "The reference")
        try await refused(.notFound) { try await service.status(rest.id, for: "ann") }
        let again = try await service.eraseHolder("ann")
        try check(again.reservations == 0 && again.pseudonym != erasure.pseudonym, "Erased again: \(again)")
        try same(try await service.sweep(), 1, "Holds that were overdue")
    }

    private static func keys(_ shop: ShopChecker) async throws {
        let lines = [Line(try await shop.stock("a", 9, limit: 3), quantity: 3)]
        let one = [Line(lines[0].bucket)]
        let sale = try await shop.confirm(shop.service.reserve(lines, for: "ann", key: "cart"))
        let support = shop.service.acting(as: "eve", reason: "damaged")
        let rest = try await support.giveBack(one, of: sale.id, key: "refund")
        try await shop.service.eraseHolder("ann")
        try same(try await support.giveBack(one, of: rest.id, key: "refund").id, rest.id, "The repeated refund")
        let new = try await shop.service.reserve(lines, for: "ann", key: "cart")
        try check(new.id != sale.id && new.state == .held, "The key's second use: \(new)")
    }

    private static func exchangeKeys(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(3, limit: 1)
        let support = shop.service.acting(as: "eve", reason: "view")
        let second = try await support.exchange(shop.buy(Line(seats[0])).id, to: [Line(seats[1])], key: "first")
        let third = try await support.exchange(second.id, to: [Line(seats[2])], key: "second")
        try await shop.service.eraseHolder("ann")
        let repeated = try await support.exchange(third.id, to: [Line(seats[1])], key: "first")
        try same(repeated.id, second.id, "The repeated exchange")
        try await shop.rig.expect(seats[2], held: 0, sold: 1)
    }

    private static func namesakes(_ shop: ShopChecker) async throws {
        let a = Bucket.counted("a")
        try await shop.service.restock(a, by: 5, actor: "sweeper", key: "delivery")
        try await shop.outlive(shop.hold(Line(a), by: "sweeper"))
        try await shop.service.sweep()
        let pseudonym = try await shop.service.eraseHolder("sweeper").pseudonym
        try same(try await shop.service.ledger(limit: 1_000).map(\.actor), ["sweeper", pseudonym, "sweeper"], "Actors")
        try same(try await shop.service.restock(a, by: 5, actor: "sweeper", key: "delivery").capacity, 5, "Restocked")
    }

    private static func concurrent(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 100)
        _ = try await together(6) { index in
            let holder = "buyer \(index / 2)"
            for _ in 1...8 {
                guard index.isMultiple(of: 2) else {
                    let refusal = try await refusalCode { try await shop.service.eraseHolder(holder) }?.name
                    try check([nil, "holder-active", "busy"].contains(refusal), "Refused as \(refusal as Any)")
                    continue
                }
                let sale = try await shop.buy(Line(a), by: holder)
                let refusal = try await refusalCode { try await shop.service.giveBack(sale.id, for: holder, key: "k") }
                try check(refusal == nil || refusal == .notFound, "Refused as \(refusal as Any)")
            }
        }
        for event in try await shop.service.feed.page(limit: 1_000).events {
            try same(event.actor, event.reservation.holder, "The actor")
        }
    }

    private static func active(_ q: QueueChecker) async throws {
        try await q.prepare()
        let shop = try ShopChecker(q.rig)
        let a = try await shop.stock("a", 9)
        let sale = try await shop.buy(Line(a))
        try await shop.hold(Line(a))
        _ = try await q.enqueue([q.claim([Line(a)], by: "bob")])
        try await refused(.holderActive(holds: 1, waiting: 0)) { try await shop.service.eraseHolder("ann") }
        try await refused(.holderActive(holds: 0, waiting: 1)) { try await shop.service.eraseHolder("bob") }
        try same(try await shop.stored(sale), sale, "The sale")
    }
}
