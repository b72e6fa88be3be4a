import Reservations

enum BuyerLimitChecks {
    static let all = [
        shopCheck("The buyer limit counts the held and sold units of all buckets of the item", counting),
        shopCheck("A buyer's concurrent claims respect the buyer limit under every claim rule", simultaneous),
        shopCheck("Concurrent changes, late confirmations and claims respect the buyer limit", mixed),
        shopCheck("The buyer limit for a change does not count the hold that the change replaces", changes),
        shopCheck("A late confirmation is subject to the buyer limit", late),
        shopCheck("A buyer who is above a lowered limit can pay and reduce a hold, but gets no more units", lowered),
        StoreConformance.queueCheck("The buyer limit counts the units that the same queue batch has granted", batch),
    ]

    private static func counting(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 9), try await shop.seats(9, limit: 2))
        try await refused(.buyerLimit(item: "hall", limit: 2, current: 0)) {
            try await shop.hold(Line(a), Line(seats[0]), Line(seats[1]), Line(seats[2]))
        }
        try await shop.rig.expect(a, held: 0)
        let sale = try await shop.buy(Line(a, quantity: 5), Line(seats[0]))
        try await shop.outlive(sale)
        let reserve = { (seat: Int) in try await shop.service.reserve([Line(seats[seat])], for: "ann", key: "\(seat)") }
        let hold = try await reserve(1)
        try same(try await reserve(1), hold, "Repeated at the limit")
        try await shop.hold(Line(seats[7]), Line(seats[8]), by: "bob")
        let full = ReservationError.Code.buyerLimit(item: "hall", limit: 2, current: 2)
        try await refused(full) { try await reserve(2) }
        _ = try await shop.service.cancel(hold.id, for: "ann")
        try await shop.outlive(reserve(2))
        _ = try await reserve(3)
        try await refused(full) { try await reserve(4) }
        try await shop.giveBack(Line(seats[0]), of: sale)
        _ = try await reserve(4)
        try await refused(full) { try await reserve(5) }
        try await shop.limit("hall", to: nil)
        _ = try await reserve(5)
    }

    /// Each claim is for a different seat, so that no row lock serializes the claims.
    private static func simultaneous(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(50, limit: 3)
        for (round, modes) in (ClaimMode.allCases.map { [$0] } + [ClaimMode.allCases]).enumerated() {
            let outcomes = try await together(10) { index in
                let claim = shop.rig.claim([Line(seats[10 * round + index])], by: "buyer \(round)")
                return try await modes[index % modes.count].claim(claim, in: shop.rig.store)
            }
            try same(outcomes.count { $0.held != nil }, 3, "Granted by \(modes)")
            for outcome in outcomes where outcome.held == nil {
                try same(try outcome.expectShort().map(\.restriction), [.buyerLimit(limit: 3, current: 3)], "Refused")
            }
        }
    }

    private static func mixed(_ shop: ShopChecker) async throws {
        let (a, seats) = (try await shop.stock("a", 9), try await shop.seats(9))
        let carts = try await together(3) { _ in try await shop.hold(Line(a)) }
        let overdue = try await together(3) { try await shop.hold(Line(seats[3 * $0])) }
        for hold in overdue { try await shop.outlive(hold) }
        try await shop.limit("hall", to: 2)
        let codes = try await together(9) { index in
            try await refusalCode {
                switch index % 3 {
                case 0: try await shop.confirm(overdue[index / 3])
                case 1: try await shop.change(carts[index / 3], to: Line(seats[index]))
                default: try await shop.hold(Line(seats[index]))
                }
            }
        }
        try same(codes.compactMap { $0?.name }, Array(repeating: "buyer-limit", count: 7), "Refusals")
    }

    private static func changes(_ shop: ShopChecker) async throws {
        let seats = try await shop.seats(5, limit: 3)
        try await shop.buy(Line(seats[0]))
        let new = try await shop.change(shop.hold(Line(seats[1]), Line(seats[2])), to: Line(seats[3]), Line(seats[4]))
        try await refused(as: "buyer-limit") {
            try await shop.change(new, to: Line(seats[2]), Line(seats[3]), Line(seats[4]))
        }
        try same(try await shop.stored(new), new, "The hold after the refused change")
    }

    private static func late(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9, limit: 2)
        let old = try await shop.hold(Line(a, quantity: 2))
        try await shop.outlive(old)
        let other = try await shop.hold(Line(a))
        try await refused(.buyerLimit(item: "a", limit: 2, current: 1)) { try await shop.confirm(old) }
        _ = try await shop.service.cancel(other.id, for: "ann")
        let sale = try await shop.confirm(old)
        try same(try await shop.confirm(old), sale, "Repeated at the limit")
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func lowered(_ shop: ShopChecker) async throws {
        let (a, b) = (try await shop.stock("a", 9, limit: 5), try await shop.stock("b", 9))
        let hold = try await shop.hold(Line(a, quantity: 5))
        try await shop.limit("a", to: 2)
        try await shop.rig.expectCleanAudit()
        try await refused(.buyerLimit(item: "a", limit: 2, current: 5)) { try await shop.hold(Line(a)) }
        let fewer = try await shop.change(hold, to: Line(a, quantity: 4), Line(b))
        try await refused(as: "buyer-limit") { try await shop.change(fewer, to: Line(a, quantity: 5)) }
        try await shop.giveBack(Line(a), of: shop.confirm(fewer))
        try await shop.rig.expect(a, held: 0, sold: 3)
    }

    private static func batch(_ q: QueueChecker) async throws {
        try await q.prepare()
        let shop = try ShopChecker(q.rig)
        let (a, seats) = (try await shop.stock("a", 6, limit: 4), try await shop.seats(2, limit: 1))
        try await shop.buy(Line(a))
        let wishes = [("ann", 2), ("ann", 2), ("bob", 2), ("ann", 1)].enumerated().map { index, wish in
            q.claim([Line(a, quantity: wish.1)], by: wish.0, key: "\(index)")
        }
        try same(try await q.run(wishes), [.held, .refused, .held, .held], "The verdicts")
        guard case .decided(let refusal)? = try await q.state("ann", key: "1") else {
            throw ContractViolation("Ann has no answer.")
        }
        try same(try refusal.expectShort().map(\.restriction), [.buyerLimit(limit: 4, current: 3)], "Ann's answer")
        let claims = seats.map { q.claim([Line($0)], by: "cid", key: $0.label) }
        try same(try await q.run(claims), [.held, .refused], "The verdicts on two seats")
        try await shop.limit("hall", to: 2)
        try same(try await q.run([claims[1]]), [.held], "Repeated under a higher limit")
    }
}
