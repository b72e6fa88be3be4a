import Reservations

enum ExchangeChecks {
    static let all: [ConformanceCheck] = [
        shopCheck(
            "An exchange keeps the reference, counts only its result against the limit, and is one event", exchange),
        shopCheck("If an exchange is refused, the buyer keeps the original sale", refusals),
        shopCheck("The keys of refunds and exchanges apply to the whole order", keys),
        shopCheck("Of concurrent exchanges for the same seat or of the same order, exactly one succeeds", rivals),
    ]

    private static func exchange(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(3, limit: 2)
        let sale = try await shop.buy(Line(seats[0]), Line(seats[1]))
        try await shop.rig.harness.age(sale.id, by: .seconds(86_400))
        let new = try await shop.exchange(sale, to: Line(seats[1]), Line(seats[2]))
        let old = try await shop.stored(sale)
        try same([old?.state, new.state], [.replaced, .confirmed], "States")
        try same([old?.isExchange, new.isExchange], [false, true], "Which reservation is marked as an exchange")
        try same([old?.replacedBy, new.replaces], [new.id, sale.id], "Links")
        try same(new.reference, "payment", "The reference")
        try same(try await shop.stored(new), new, "As stored")
        for (seat, sold) in zip(seats, [0, 1, 1]) { try await shop.rig.expect(seat, held: 0, sold: sold) }
        let desk = shop.service.acting(as: "eve", reason: "view")
        let back = try await desk.exchange(new.id, to: [Line(seats[0]), Line(seats[1])], key: "back")
        try await shop.giveBack(Line(seats[0]), of: back)
        let events = try await shop.service.feed.page().events.dropFirst(2)
        try same(events.map(\.kind), [.changed, .changed, .changed], "Events")
        try same(
            events.map { [$0.isExchange, $0.isPartialReturn] }, [[true, false], [true, false], [false, true]],
            "Their kinds")
        try same(events.map(\.actor), ["ann", "eve: view", "ann"], "Actors")
    }

    private static func refusals(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(4, limit: 1)
        let hold = try await shop.hold(Line(seats[1]), by: "bob")
        let sale = try await shop.buy(Line(seats[0]))
        try await refused(as: "seat-unavailable") { try await shop.exchange(sale, to: Line(seats[1])) }
        try await refused(as: "buyer-limit") { try await shop.exchange(sale, to: Line(seats[2]), Line(seats[3])) }
        try await refused(as: "unknown-bucket") { try await shop.exchange(sale, to: Line(.seat("hall", "none"))) }
        try await refused(as: "invalid-request") { try await shop.exchange(sale, to: Line(seats[0])) }
        try await refused(.notConfirmed) { try await shop.exchange(hold, to: Line(seats[2])) }
        try await refused(.notFound) {
            try await shop.service.orders.exchange(sale.id, to: [Line(seats[2])], for: "bob", key: "k")
        }
        try await shop.service.inventory.close("hall", actor: "eve")
        try await refused(.itemClosed("hall")) { try await shop.exchange(sale, to: Line(seats[2])) }
        try await shop.service.inventory.reopen("hall", actor: "eve")
        try same(try await shop.stored(sale), sale, "The sale")
        try await shop.outlive(hold)
        let new = try await shop.exchange(sale, to: Line(seats[1]))
        _ = try await shop.service.giveBack(new.id, for: "ann")
        try await refused(as: "already-returned") { try await shop.exchange(new, to: Line(seats[2]), key: "late") }
    }

    private static func keys(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let seats = try await shop.seats(2)
        let rest = try await shop.giveBack(Line(a), of: shop.buy(Line(a, quantity: 3), Line(seats[0])))
        let new = try await shop.exchange(rest, to: Line(a, quantity: 2), Line(seats[1]))
        for sale in [rest, new] {
            try same(
                try await shop.exchange(sale, to: Line(a, quantity: 2), Line(seats[1])), new, "The exchange, repeated")
        }
        try same(try await shop.giveBack(Line(a), of: new).id, rest.id, "The refund, repeated")
        try same(try await shop.confirm(new), new, "The payment, repeated")
        try await refused(.idempotencyKeyReused) { try await shop.exchange(new, to: Line(seats[0])) }
        try await refused(.alreadyChanged(to: new.id)) {
            try await shop.exchange(rest, to: Line(seats[1]), key: "other")
        }
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func rivals(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(12)
        let sales = try await together(6) { try await shop.buy(Line(seats[$0]), by: "buyer \($0)") }
        let lost = try await together(6) { index in
            try await refusalCode { try await shop.exchange(sales[index], to: Line(seats[6])) }
        }
        try same(lost.compactMap { $0?.name }, Array(repeating: "seat-unavailable", count: 5), "Refusals")
        let sale = try await shop.buy(Line(seats[7]))
        let late = try await together(4) { index in
            try await refusalCode { try await shop.exchange(sale, to: Line(seats[8 + index]), key: "\(index)") }
        }
        try same(late.compactMap { $0?.name }, Array(repeating: "already-changed", count: 3), "Refusals")
        try same(try await shop.service.availability(of: "hall").count { $0.sold == 1 }, 7, "Sold seats")
    }
}
