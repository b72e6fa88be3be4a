import Reservations

/// Checks of payments that ask a closure about the order's last hold.
enum OrderPaymentChecks {
    static let all = [
        shopCheck("A payment buys the last hold if it covers it, and asks nothing afterwards", covered),
        shopCheck("A declined payment has no verdict until the hold ends, and is then refused for good", declined),
        shopCheck("A payment never buys a cart that has grown since its closure accepted it", grownMeanwhile),
        shopCheck("A late payment asks about the expired hold only under rehold", late),
        shopCheck("An error of the closure is no verdict", failingClosure),
        shopCheck("A payment that races with edits buys only lines that it has accepted", race),
    ]

    /// Pays for at most this many units.
    private static func pay(_ hold: Reservation, in shop: ShopChecker, units: Int, with payment: String = "payment")
        async throws -> PaymentVerdict
    {
        try await shop.service.applyPayment(payment, to: hold.id, for: "ann") { lines in
            lines.reduce(0) { $0 + $1.quantity } <= units
        }
    }

    private static func unasked(_ lines: [Line]) throws -> Bool { throw ContractViolation("It asked about \(lines).") }

    private static func covered(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let hold = try await shop.hold(Line(a, quantity: 5))
        try await shop.editCart(hold) { $0[a] = 2 }
        let staff = shop.service.acting(as: "eve", reason: "transfer")
        let verdict = try await staff.applyPayment("payment", to: hold.id) { $0 == [Line(a, quantity: 2)] }
        try same(verdict, .sold(try await shop.order(hold).current), "The verdict")
        try same(try await shop.service.feed.page().events.last?.actor, "eve: transfer", "The actor")
        let rest = try await shop.editSale(hold, key: "part") { $0[a] = 1 }.order
        try same(rest.purchase?.lines, [Line(a, quantity: 2)], "The purchase")
        for old in [hold, rest.current] {
            let again = { try await shop.service.applyPayment($0, to: old.id, for: "ann", if: unasked) }
            try same(try await again("payment"), .sold(rest.current), "The repetition")
            try same(try await again("second"), .alreadySold(rest.current), "A second payment")
        }
        try await shop.editSale(hold, key: "rest") { $0 = [] }
        try same(try await pay(hold, in: shop, units: 0), .returned, "After a return")
        try await refused(.notFound) {
            try await shop.service.applyPayment("payment", to: hold.id, for: "bob", if: unasked)
        }
    }

    private static func declined(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        for (isChanged, isCancelled) in [(false, false), (false, true), (true, false), (true, true)] {
            let hold = try await shop.hold(Line(a))
            let last = try await shop.editCart(hold) { $0[a] = isChanged ? 2 : 1 }.order.current
            do {
                throw ContractViolation("There is a verdict: \(try await pay(hold, in: shop, units: 0))")
            } catch let error as ReservationError {
                try check(error.code == .busy && error.retryAfter == .seconds(5), "\(error)")
                try same(error.heldSuccessor, last.id, "The hold")
            }
            if isCancelled { try await shop.service.cancel(last.id, for: "ann") } else { try await shop.outlive(last) }
            let refusal = PaymentVerdict.refused(isCancelled ? .cancelled : .expired)
            try same(try await pay(hold, in: shop, units: 0), refusal, "The verdict")
            try same(try await pay(hold, in: shop, units: 9), refusal, "The verdict when the closure accepts")
            let again = try await shop.service.applyPayment("payment", to: last.id, for: "ann", if: unasked)
            try same(again, refusal, "The verdict when the closure would throw")
            if !isCancelled { try await shop.confirm(last, key: "second") }
            try same(try await pay(hold, in: shop, units: 9), refusal, "The verdict after another payment")
            try same(
                try await shop.pay(hold), isChanged ? .refused(.changed) : refusal, "The verdict without a closure")
        }
    }

    private static func grownMeanwhile(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let hold = try await shop.hold(Line(a))
        var asked: [Int] = []
        try await refused(.busy) {
            try await shop.service.applyPayment("payment", to: hold.id, for: "ann") { lines in
                asked.append(lines[a])
                try await shop.editCart(hold) { $0[a] = 5 }
                return lines[a] == 1
            }
        }
        let verdict = try await shop.service.applyPayment("payment", to: hold.id, for: "ann") { lines in
            asked.append(lines[a])
            try await shop.editCart(hold, key: "back") { $0[a] = 1 }
            return lines[a] == 1
        }
        try same(asked, [1, 5, 5, 1], "The carts that it asked about")
        try same(verdict, .sold(try await shop.order(hold).current), "The verdict")
        try await shop.rig.expect(a, held: 0, sold: 1)
    }

    private static func late(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let hold = try await shop.hold(Line(a, quantity: 3))
        try await shop.outlive(shop.editCart(hold) { $0[a] = 2 }.order.current)
        let strict = try await shop.rig.service().applyPayment("first", to: hold.id, for: "ann", if: unasked)
        try same(strict, .refused(.expired), "The verdict without rehold")
        let verdict = try await pay(hold, in: shop, units: 2)
        let order = try await shop.order(hold)
        try same(verdict, .sold(order.current), "The verdict")
        try check(order.id == hold.id && order.state == .confirmed, "\(order)")
    }

    private static func failingClosure(_ shop: ShopChecker) async throws {
        struct NoQuote: Error {}
        let hold = try await shop.hold(Line(shop.stock("a", 1)))
        try await shop.outlive(hold)
        do {
            let verdict = try await shop.service.applyPayment("payment", to: hold.id, for: "ann") { _ in throw NoQuote()
            }
            throw ContractViolation("There is a verdict: \(verdict)")
        } catch is NoQuote {}
        try same(try await pay(hold, in: shop, units: 1), .sold(await shop.order(hold).current), "The next verdict")
    }

    private static func race(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        for _ in 0..<10 {
            let hold = try await shop.hold(Line(a))
            let added = try await together(4) { index -> Int in
                let refusal = try await refusalCode {
                    if index == 0 { _ = try await pay(hold, in: shop, units: 2) }
                    if index > 0 { try await shop.editCart(hold, key: "\(index)") { $0[a] += 1 } }
                }
                try check(
                    [nil, index == 0 ? "busy" : "already-confirmed"].contains(refusal?.name), "\(refusal as Any)")
                return index > 0 && refusal == nil ? 1 : 0
            }
            let order = try await shop.order(hold)
            try same(order.lines[a], 1 + added.reduce(0, +), "The units")
            try same(order.state, order.lines[a] <= 2 ? .confirmed : .held, "The state")
        }
    }
}
