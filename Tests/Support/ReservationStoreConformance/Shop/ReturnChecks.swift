import Reservations

/// Checks of what happens after a sale: references, partial returns and operators' actions.
enum ReturnChecks {
    static let all = [
        shopCheck("A partial return leaves a confirmed remainder with the same reference", partial),
        shopCheck(
            "A partial return that is repeated with the id of the remainder returns no further units", keyOfOrder),
        shopCheck("Of partial returns with different keys, only one gives back the last units", lastUnits),
        shopCheck("A partial return is refused unless the caller has bought those units", refusals),
        shopCheck("A late sale is linked to its hold, and a partial return accepts the id of either", late),
        shopCheck("A repeated payment is recognized even after its key was forgotten", forgotten),
        shopCheck(
            "An operator can end any holder's reservation, and the ledger records the operator's name and reason",
            operatorActs),
    ]

    private static func partial(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 3), try await shop.seats(2))
        let sale = try await shop.buy(Line(a, quantity: 3), Line(seats[0]), Line(seats[1]))
        // Returns happen long after the hold would have expired.
        try await shop.rig.harness.age(sale.id, by: .seconds(86_400))
        let rest = try await shop.giveBack(Line(a), Line(seats[0]), of: sale)
        let old = try await shop.stored(sale)
        try same(rest.lines, [Line(a, quantity: 2), Line(seats[1])], "The remainder")
        try same([old?.state, rest.state], [.replaced, .confirmed], "States")
        try same([old?.reference, rest.reference], ["payment", "payment"], "References")
        try same([old?.replacedBy, rest.replaces], [rest.id, sale.id], "Links")
        try same(try await shop.giveBack(Line(seats[0]), Line(a), of: sale), rest, "Repeated")
        try same(try await shop.confirm(rest), rest, "The payment, repeated for the remainder")
        try await refused(.idempotencyKeyReused) { try await shop.giveBack(Line(a), of: sale) }
        try await refused(.alreadyChanged(to: rest.id)) { try await shop.giveBack(Line(a), of: sale, key: "other") }
        try await refused(.alreadyChanged(to: rest.id)) { try await shop.service.giveBack(sale.id, for: "ann") }
        try await shop.rig.resolve(.return, sale.id).expectConflict(.returned)
        try await shop.hold(Line(a), Line(seats[0]), by: "bob")
        try await shop.rig.expect(a, held: 1, sold: 2)
        for _ in 1...2 {
            let last = try await shop.giveBack(Line(a, quantity: 2), Line(seats[1]), of: rest, key: "rest")
            try check(
                last.id == rest.id && last.state == .returned && last.replacedBy == nil, "With no remainder: \(last)")
        }
        try await shop.rig.expect(a, held: 1)
    }

    private static func lastUnits(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(4)
        let rest = try await shop.giveBack(Line(seats[0]), of: shop.buy(Line(seats[0]), Line(seats[1])))
        for (sale, seat) in [(rest, seats[1]), (try await shop.buy(Line(seats[2])), seats[2])] {
            let refusals = try await together(4) { index in
                try await refusalCode { try await shop.giveBack(Line(seat), of: sale, key: "refund \(index)") }?.name
            }
            try same(refusals.compactMap(\.self), Array(repeating: "already-returned", count: 3), "Refusals")
            try await refused(as: "already-returned") {
                try await shop.service.acting(as: "eve", reason: "refund").giveBack(
                    [Line(seat)], of: sale.id, key: "own")
            }
            try await refused(as: "already-returned") {
                try await shop.service.giveBack(sale.id, for: "ann", key: "all")
            }
        }
        let whole = try await shop.service.giveBack(shop.buy(Line(seats[3])).id, for: "ann")
        try await refused(as: "already-returned") { try await shop.giveBack(Line(seats[3]), of: whole) }
    }

    private static func keyOfOrder(_ shop: ShopChecker) async throws {
        let (a, seat) = (try await shop.stock("a", 3), try await shop.seats(1)[0])
        var sale = try await shop.buy(Line(a, quantity: 3), Line(seat))
        // Compared with the returned line, the remainder first has no such units, then more, and then equally many.
        for (key, line) in [("1", Line(seat)), ("2", Line(a)), ("3", Line(a))] {
            sale = try await shop.giveBack(line, of: sale, key: key)
            try same(try await shop.giveBack(line, of: sale, key: key), sale, "Return \(key), repeated")
        }
        try await refused(.idempotencyKeyReused) { try await shop.giveBack(Line(a), of: sale, key: "1") }
        try await refused(as: "invalid-request") { try await shop.giveBack(Line(seat), of: sale, key: "4") }
        try await shop.rig.expect(a, held: 0, sold: 1)
        try await shop.rig.expect(seat, held: 0)
    }

    private static func refusals(_ shop: ShopChecker) async throws {
        let (a, b, orders) = (try await shop.stock("a", 9), try await shop.stock("b", 9), shop.service.orders)
        let hold = try await shop.hold(Line(a, quantity: 2))
        for quantity in 1...2 {
            try await refused(.notConfirmed) { try await shop.giveBack(Line(a, quantity: quantity), of: hold) }
        }
        let sale = try await shop.confirm(hold)
        for lines in [[], [Line(b)], [Line(a, quantity: 2), Line(a)], [Line(a, quantity: -1)]] {
            try await refused(as: "invalid-request") {
                try await orders.giveBack(lines, of: sale.id, for: "ann", key: "k")
            }
        }
        try await refused(.notFound) { try await orders.giveBack([Line(a)], of: sale.id, for: "bob", key: "k") }
        try same(try await shop.stored(sale), sale, "The sale")
        _ = try await shop.service.giveBack(sale.id, for: "ann")
        try await refused(as: "already-returned") { try await shop.giveBack(Line(a), of: sale) }
    }

    private static func late(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 3)
        let hold = try await shop.hold(Line(a, quantity: 3))
        try await shop.outlive(hold)
        let sale = try await shop.confirm(hold)
        try same([try await shop.stored(hold)?.replacedBy, sale.replaces], [sale.id, hold.id], "Links")
        let rest = try await shop.giveBack(Line(a), of: hold)
        try same(rest.replaces, sale.id, "The reservation that the remainder replaces")
        for old in [hold, sale] { try same(try await shop.giveBack(Line(a), of: old), rest, "Repeated") }
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func forgotten(_ shop: ShopChecker) async throws {
        let (a, key) = (try await shop.stock("a", 9), "결제 \"caf\u{E9}\" \\")
        var holds: [Reservation] = []
        for _ in 0..<4 { holds.append(try await shop.hold(Line(a, quantity: 2))) }
        try await shop.outlive(holds[1])
        for hold in holds { try same(try await shop.confirm(hold, key: key).reference, key, "Reference") }
        _ = try await shop.service.giveBack(holds[2].id, for: "ann", key: "refund")
        try await shop.giveBack(Line(a), of: holds[3])
        var remembered: [Reservation] = []
        for hold in holds { remembered.append(try await shop.confirm(hold, key: key)) }
        try await shop.forgetKeys()
        for (hold, answer) in zip(holds, remembered) {
            try same(try await shop.confirm(hold, key: key), answer, "Repeated")
        }
        let keyless = try await shop.service.confirm(shop.hold(Line(a)).id, for: "ann")
        try same(keyless.reference, nil, "Reference without a key")
        for sale in [holds[0], holds[1], keyless] {
            try await refused(as: "already-confirmed") { try await shop.confirm(sale, key: "결제 \"cafe\u{301}\" \\") }
        }
        try await shop.rig.expect(a, held: 0, sold: 6)
    }

    private static func operatorActs(_ shop: ShopChecker) async throws {
        let (a, desk) = (try await shop.stock("a", 9), shop.service.acting(as: "eve", reason: "by phone"))
        let (ann, bob) = (try await shop.hold(Line(a, quantity: 3)), try await shop.hold(Line(a), by: "bob"))
        try same(try await shop.service.orders.reservation(bob.id), bob, "The reservation as an operator reads it")
        try await refused(.notFound) { try await shop.service.orders.reservation(.make()) }
        try await refused(.notFound) { try await desk.cancel(.make()) }
        for (actor, reason) in [("", "why"), ("eve", ""), ("eve", "a\u{0}b")] {
            try await refused(as: "invalid-request") {
                try await shop.service.acting(as: actor, reason: reason).cancel(bob.id)
            }
        }
        try same(try await desk.cancel(bob.id).state, .cancelled, "Cancelled")
        let sale = try await desk.confirm(ann.id, reference: "cash 1")
        try same(sale.reference, "cash 1", "Reference")
        try same(try await shop.confirm(ann, key: "cash 1"), sale, "The same payment from the buyer")
        try await refused(as: "already-confirmed") { try await desk.confirm(ann.id, reference: "cash 2") }
        let rest = try await desk.giveBack([Line(a)], of: ann.id, key: "k")
        try same(try await desk.giveBack([Line(a)], of: ann.id, key: "k"), rest, "Repeated")
        try same(rest.holder, "ann", "The holder of the remainder")
        try same(try await desk.giveBack(rest.id).state, .returned, "Returned")
        let entries = try await shop.service.ledger(limit: 1_000).dropFirst(3)
        try same(entries.map(\.kind), [.cancel, .confirm, .return, .hold, .confirm, .return], "Ledger")
        try same(Set(entries.map(\.actor)), ["eve: by phone"], "Actors")
    }
}
