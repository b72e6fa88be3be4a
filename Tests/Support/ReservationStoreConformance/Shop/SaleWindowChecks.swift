import Reservations

enum SaleWindowChecks {
    static let all: [ConformanceCheck] = [
        shopCheck("A window of sale is stored with the terms, and a window that never opens is refused", storage),
        shopCheck(
            "Outside the window of sale, a hold can be paid and reduced, but not enlarged or confirmed late",
            existingHolds),
        StoreConformance.queueCheck(
            "`shortages` reports a window that is not open yet, and a request that waits past the closing is refused",
            line),
    ]
    static let forEachStrategy: [ConformanceCheck] = [
        shopCheck("Concurrent buyers are all refused outside the window of sale, and all served within it", crowd)
    ]

    private static func storage(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let a = try await shop.stock("a", 1)
        let window = try await shop.schedule("a", opens: 1, closes: 2)
        try await shop.replace(ItemTerms("a"), dryRun: true)
        for closes in [1.0, 0.5, 9_000_000] {
            try await refused(as: "invalid-request") {
                try await shop.schedule("a", opens: closes == 1 ? 2 : 1, closes: closes)
            }
        }
        try same(try await inventory.items().map(\.terms.window), [window], "The window")
        do {
            try await shop.hold(Line(a))
            throw ContractViolation("A hold was granted before the opening.")
        } catch let error as ReservationError {
            let wait = error.retryAfter ?? .zero
            try check(
                error.isRetryable && wait > .seconds(3_000) && wait < .seconds(3_602),
                "The refusal says to retry after \(wait).")
        }
        try await shop.replace(ItemTerms("a"))
        try await shop.hold(Line(a))
    }

    private static func existingHolds(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        for (opens, closes, code) in [(1.0, 2.0, "item-not-open"), (-2, -1, "item-closed")] {
            try await shop.schedule("a")
            let reserve = { try await shop.service.reserve([Line(a, quantity: 3)], for: "ann", key: code) }
            let hold = try await reserve()
            let overdue = try await shop.hold(Line(a))
            try await shop.outlive(overdue)
            try await shop.schedule("a", opens: opens, closes: closes)
            try same(try await reserve(), hold, "Repeated")
            try await refused(as: code) { try await shop.change(hold, to: Line(a, quantity: 4)) }
            try await refused(as: code) { try await shop.confirm(overdue) }
            let sale = try await shop.confirm(shop.change(hold, to: Line(a, quantity: 2)))
            try await refused(as: code) { try await shop.exchange(sale, to: Line(a, quantity: 3)) }
            try await shop.giveBack(Line(a), of: sale)
        }
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func line(_ q: QueueChecker) async throws {
        try await q.prepare()
        let shop = try ShopChecker(q.rig)
        let a = try await shop.stock("a", 9)
        let b = try await shop.stock("b", 9)
        let claims = [q.claim([Line(a)], by: "ann"), q.claim([Line(b)], by: "bob")]
        let window = try await shop.schedule("a", opens: 1)
        try same(
            try await q.store.shortages(for: claims).map { $0.map(\.opensAt) }, [[window.opensAt], []],
            "The opening times that `shortages` reports")
        try await shop.schedule("a")
        _ = try await q.enqueue(claims)
        try await shop.schedule("a", closes: -1)
        try same(try await q.decide(claims), [.refused, .held], "The verdicts")
    }

    private static func crowd(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 99)
        let b = try await shop.stock("b", 99)
        let ask = {
            try await together(12) { index in
                try await refusalCode {
                    try await shop.service.reserve([Line(a), Line(b)].suffix(1 + index % 2), for: "buyer \(index)")
                }
            }
        }
        let opensAt = try await shop.schedule("b", opens: 1).opensAt
        let early = opensAt.map { ReservationError.Code.itemNotOpen("b", opensAt: $0) }
        for _ in 1...2 { try same(try await ask(), Array(repeating: early, count: 12), "Before the window") }
        try await shop.schedule("b", opens: -1, closes: 1)
        try same(try await ask(), Array(repeating: nil, count: 12), "Within the window")
        try await shop.schedule("b", closes: -1)
        try same(try await ask(), Array(repeating: .itemClosed("b"), count: 12), "After the window")
        try await shop.rig.expect(a, held: 6)
        try await shop.rig.expect(b, held: 12)
    }
}
