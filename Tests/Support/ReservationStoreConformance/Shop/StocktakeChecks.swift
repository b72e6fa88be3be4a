import Reservations

enum StocktakeChecks {
    static let all = [
        shopCheck("A stocktake makes the counted units the unsold stock, and is never applied twice", once),
        shopCheck("A stocktake that is refused changes nothing, and leaves its key unused", refusals),
        shopCheck(
            "Of identical concurrent stocktakes, exactly one is applied, and atomically, while buyers are active",
            concurrent),
    ]

    private static func once(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let (a, same10) = (try await shop.stock("a", 10), try await shop.stock("same", 10))
        try await shop.buy(Line(a, quantity: 3))
        try await shop.hold(Line(a), Line(same10))
        let counts = [StockCount("a", onHand: 6), StockCount("same", onHand: 10), StockCount("new", onHand: 2)]
        let seat = Bucket.seat("hall", "1")
        let expected = StocktakeResult(
            isRepetition: false,
            changes: [
                CapacityChange(bucket: a, before: 10, after: 9),
                CapacityChange(bucket: .counted("new"), before: nil, after: 2),
                CapacityChange(bucket: seat, before: nil, after: 1),
            ], available: [5, 9, 2])
        for dryRun in [true, false] {
            let result = try await inventory.count(
                counts, levels: [StockLevel(seat, capacity: 1)], actor: "ann", key: "k", dryRun: dryRun)
            try same(result, expected, "The result")
        }
        try await shop.buy(Line(a, quantity: 2))
        try await shop.forgetKeys()
        let repeated = try await inventory.count(
            counts.reversed(), levels: [StockLevel(seat, capacity: 0)], terms: [ItemTerms("a", limitPerBuyer: 9)],
            actor: "bob", key: "k")
        let withdrawal = CapacityChange(bucket: seat, before: 1, after: 0)
        try same(
            repeated, StocktakeResult(isRepetition: true, changes: [withdrawal], available: [2, 9, 3]), "Repeated")
        try same(try await inventory.items().map(\.terms.limitPerBuyer), [9], "Terms")
        try await refused(.idempotencyKeyReused) { try await inventory.count([counts[0]], actor: "ann", key: "k") }
        try same(try await inventory.count([counts[0]], actor: "ann", key: "next").available, [5], "Another count")
    }

    private static func refusals(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let (a, b) = (try await shop.stock("a", 10), try await shop.stock("b", 10))
        try await shop.buy(Line(a), Line(b))
        let hold = try await shop.hold(Line(a, quantity: 3))
        let count = StockCount("a", onHand: 2)
        let ledger = try await shop.service.ledger(limit: 1_000)
        try await refused(.capacityBelowCommitments(a, committed: 4)) {
            try await inventory.count([StockCount("b", onHand: 1), count], actor: "x", key: "k")
        }
        try await refused(.capacityBelowCommitments(b, committed: 1)) {
            try await inventory.count(
                [StockCount("a", onHand: 5)], levels: [StockLevel(b, capacity: 0)], actor: "x", key: "k")
        }
        for counts in [
            [], [count, count], [StockCount("a", onHand: -1)], [StockCount("a", onHand: a.maximumCapacity)],
        ] {
            try await refused(as: "invalid-request") { try await inventory.count(counts, actor: "x", key: "k") }
        }
        try same(try await shop.service.ledger(limit: 1_000), ledger, "The ledger")
        try await shop.outlive(hold)
        try same(try await inventory.count([count], actor: "x", key: "k").available, [2], "When the hold has ended")
    }

    private static func concurrent(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 100)
        let applied = try await together(12) { index in
            try await shop.buy(Line(a), by: "buyer \(index)")
            guard index.isMultiple(of: 3) else { return false }
            return try await !shop.service.inventory.count([StockCount("a", onHand: 50)], actor: "x", key: "k")
                .isRepetition
        }
        try same(applied.count { $0 }, 1, "Counts that were applied")
        let before = try await shop.service.ledger(limit: 1_000).dropFirst().prefix { $0.kind != .stock }
        let capacity = try await shop.service.availability(of: "a")[0].capacity
        try same(capacity, 50 + before.reduce(0) { $0 + $1.soldDelta }, "The capacity")
    }
}
