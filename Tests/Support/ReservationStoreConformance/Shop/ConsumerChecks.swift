import Reservations

enum ConsumerChecks {
    static let all: [ConformanceCheck] = [
        shopCheck(
            "A consumer's position is saved only with the previous bookmark, no smaller token and an entry of the ledger"
        ) { shop in
            let store = try consumers(of: shop)
            try await shop.buy(Line(shop.stock("a", 1)))
            let foreign = try ReservationService(store: InMemoryReservationStore(now: { .distantPast }))
            try await foreign.restock(.counted("a"), by: 1, actor: "stock", key: "k")
            let own = try await shop.service.ledger(limit: 1_000)
            let steps: [(bookmark: String, token: Int64, previous: String?, entry: LedgerEntry?, isSaved: Bool)] = [
                ("1", 0, "0", nil, false), ("1", 0, nil, own.first, true), ("2", 0, nil, nil, false),
                ("2", 5, "1", own.last, true),
                ("3", 4, "2", nil, false), ("3", 5, "1", nil, false),
                ("3", 5, "2", try await foreign.ledger(limit: 1_000).first, false),
                ("3", 5, "2", nil, true),
            ]
            var expected: ConsumerPosition?
            for step in steps {
                let position = ConsumerPosition(bookmark: step.bookmark, token: step.token)
                let isSaved = try await store.save(
                    position, ofConsumer: "메일", replacing: step.previous, requiring: step.entry)
                try same(isSaved, step.isSaved, "The result of \(step)")
                if isSaved { expected = position }
                try same(try await store.position(ofConsumer: "메일"), expected, "The position")
            }
            try same(try await store.position(ofConsumer: "other"), nil, "Another consumer's position")
        },
        shopCheck("The current cursor separates earlier events from later ones") { shop in
            try same(try await consumers(of: shop).currentCursor(), 0, "The cursor of an empty store")
            let seats = try await shop.seats(3).map { Line($0) }
            try await shop.buy(seats[0], seats[1])
            let cursor = try await consumers(of: shop).currentCursor()
            let hold = try await shop.hold(seats[2])
            try same(
                try await shop.service.feed.page(after: "\(cursor)").events.map(\.reservation), [hold], "The events")
        },
    ]

    private static func consumers(of shop: ShopChecker) throws -> any ConsumerStore {
        guard let store = shop.rig.store as? any ConsumerStore else {
            throw ContractViolation("The store keeps no consumers.")
        }
        return store
    }
}
