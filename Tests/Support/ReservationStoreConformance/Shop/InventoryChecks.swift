import Reservations

enum InventoryChecks {
    static let all = [
        shopCheck(
            "`set` changes capacities, a dry run reports the same changes, and a second call changes nothing", setting),
        shopCheck("`set` changes no capacity if one of them is below the held and sold units", commitments),
        shopCheck("An invalid level or term is refused with its index, and nothing is set", flaws),
        shopCheck(
            "Concurrent imports in opposite orders apply each capacity once, while buyers are active", simultaneous),
        shopCheck("Setting terms replaces them completely, and does not reopen a closed item", terms),
        shopCheck("No new units of a closed item can be reserved until it is reopened", closing),
        shopCheck(
            "An existing hold on a closed item can be replayed, extended, reduced, paid and returned", afterClosing),
        StoreConformance.queueCheck("A waiting request is refused if its item is closed before its turn", closedLine),
    ]

    private static func setting(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        let levels = [
            StockLevel(try await shop.stock("less", 5), capacity: 2),
            StockLevel(try await shop.stock("same", 5), capacity: 5), StockLevel(.counted("NULL"), capacity: 0),
            StockLevel(.seat("\"홀\", \\", "Row 10"), capacity: 1),
            StockLevel(Line.stay("room", arrival: "2031-03-04", nights: 1)[0].bucket, capacity: 1_000_000_000),
        ]
        let terms = [ItemTerms("less", limitPerBuyer: 1)]
        let planned = try await inventory.set(levels, terms: terms, actor: "import", dryRun: true)
        try same(try await shop.rig.store.states(of: levels.map(\.bucket)).map(\.capacity), [5, 5], "After a dry run")
        try same(try await inventory.items().count, 0, "Terms after a dry run")
        let version = try await shop.rig.state(of: levels[0].bucket).version
        let changes = try await inventory.set(levels, terms: terms, actor: "import")
        try same(changes, planned, "The changes, compared with the dry run")
        try same(
            Set(changes.map { [$0.before, $0.after] }), [[5, 2], [nil, 0], [nil, 1], [nil, 1_000_000_000]], "Changes")
        for level in levels {
            try same(try await shop.rig.state(of: level.bucket).capacity, level.capacity, "Capacity")
        }
        try check(try await shop.rig.state(of: levels[0].bucket).version > version, "The version has not increased.")
        let ledger = try await shop.service.ledger(limit: 1_000)
        try same(Set(ledger.dropFirst(2).map(\.actor)), ["import"], "Actors")
        try same(try await inventory.set(levels, terms: terms, actor: "import"), [], "The second time")
        try same(try await shop.service.ledger(limit: 1_000), ledger, "The ledger after the second time")
    }

    private static func commitments(_ shop: ShopChecker) async throws {
        let (a, z, inventory) = (try await shop.stock("a", 5), try await shop.stock("z", 5), shop.service.inventory)
        try await shop.buy(Line(z, quantity: 2))
        let hold = try await shop.hold(Line(z))
        let levels = [a, .counted("new"), z].map { StockLevel($0, capacity: 2) }
        let capacities = { try await shop.rig.store.states(of: levels.map(\.bucket)).map(\.capacity) }
        for dryRun in [true, false] {
            try await refused(.capacityBelowCommitments(z, committed: 3)) {
                try await inventory.set(levels, terms: [ItemTerms("a", limitPerBuyer: 1)], actor: "x", dryRun: dryRun)
            }
        }
        try same(try await capacities(), [5, 5], "Capacities")
        try same(try await inventory.items().count, 0, "Terms")
        try await shop.outlive(hold)
        _ = try await inventory.set(levels, actor: "x")
        try same(try await capacities(), [2, 2, 2], "Capacities after the hold has expired")
    }

    private static func flaws(_ shop: ShopChecker) async throws {
        _ = try await shop.stock("caf\u{E9}", 1)
        let good = StockLevel(.seat("hall", "\u{E9}"), capacity: 1)
        func pointers(_ levels: [StockLevel], _ terms: [ItemTerms]) async throws -> [String] {
            let code = try await refusalCode { try await shop.service.inventory.set(levels, terms: terms, actor: "x") }
            return if case .invalidRequest(let flaws)? = code { flaws.map(\.pointer) } else { [] }
        }
        let levels: [(Bucket, Int)] = [
            (good.bucket, 1), (.counted("a"), -1), (.counted("a"), .max), (.seat("hall", "2"), 2), (.counted(""), 1),
            (.counted("a "), 1), (.counted("a\u{0}"), 1), (.counted("cafe\u{301}"), 1), (.seat("hall", "e\u{301}"), 1),
        ]
        for (bucket, capacity) in levels {
            try same(
                try await pointers([good, StockLevel(bucket, capacity: capacity)], []), ["/levels/1"], "\(bucket)")
        }
        for terms in [
            ItemTerms("hall"), ItemTerms(""), ItemTerms("caf\u{E9}", limitPerBuyer: -1),
            ItemTerms("caf\u{E9}", attributes: ["name": String(repeating: "a", count: 5_000)]),
        ] {
            try same(try await pointers([good], [ItemTerms("hall"), terms]), ["/terms/1"], "\(terms)")
        }
        try same(try await shop.service.ledger(limit: 1_000).count, 1, "Entries")
    }

    private static func simultaneous(_ shop: ShopChecker) async throws {
        let (a, z) = (try await shop.stock("a", 5), try await shop.stock("z", 5))
        let levels = ([a] + (0..<98).map { .counted("new \($0)") } + [z]).map { StockLevel($0, capacity: 7) }
        let changes = try await together(4) { index in
            try await shop.buy(Line(a), Line(z), by: "buyer \(index)")
            return try await shop.service.inventory.set(index % 2 == 0 ? levels : levels.reversed(), actor: "x").count
        }
        try same(changes.sorted(), [0, 0, 0, 100], "Changes")
        try same(Set(try await shop.rig.store.states(of: levels.map(\.bucket)).map(\.capacity)), [7], "Capacities")
    }

    private static func terms(_ shop: ShopChecker) async throws {
        let inventory = shop.service.inventory
        for item in ["a", "B", "c", "plain"] { _ = try await shop.stock(item, 1) }
        let a = ItemTerms("a", limitPerBuyer: 2, attributes: ["name": "\"티셔츠\", {it's} \\ 🎫", "": "\u{0}"])
        _ = try await inventory.set([], terms: [a, ItemTerms("B")], actor: "x")
        for item in ["a", "c"] { try await inventory.close(item, actor: "x") }
        try same(try await inventory.items().map(\.terms), [ItemTerms("B"), a, ItemTerms("c")], "Terms")
        let other = ItemTerms("a", attributes: ["name": "shirt"])
        try await shop.replace(other)
        try same(try await inventory.items().map(\.terms), [ItemTerms("B"), other, ItemTerms("c")], "Replaced terms")
        try same(try await inventory.items().map(\.isClosed), [false, true, true], "Closed")
    }

    private static func closing(_ shop: ShopChecker) async throws {
        let (a, seats, inventory) = (try await shop.stock("a", 9), try await shop.seats(3), shop.service.inventory)
        let (hold, overdue) = (try await shop.hold(Line(seats[1])), try await shop.hold(Line(seats[2])))
        try await shop.outlive(overdue)
        let version = try await shop.rig.state(of: seats[0]).version
        for _ in 1...2 { try await inventory.close("hall", actor: "eve") }
        try check(try await shop.rig.state(of: seats[0]).version > version, "The version has not increased.")
        try await refused(as: "unknown-bucket") { try await inventory.close("none", actor: "eve") }
        for mode in ClaimMode.allCases {
            let outcome = try await mode.claim(shop.rig.claim([Line(a), Line(seats[0])]), in: shop.rig.store)
            try same(try outcome.expectShort().map(\.restriction), [.closed], "Refused by \(mode)")
        }
        let reserve = { try await shop.service.reserve([Line(a), Line(seats[0])], for: "bob", key: "k") }
        try await refused(.itemClosed("hall"), reserve)
        try await refused(.itemClosed("hall")) { try await shop.change(hold, to: Line(seats[0]), Line(seats[1])) }
        try await refused(.itemClosed("hall")) { try await shop.change(hold, to: Line(seats[0])) }
        try await refused(.itemClosed("hall")) { try await shop.confirm(overdue) }
        try await inventory.reopen("hall", actor: "eve")
        _ = try await reserve()
        try await shop.rig.expect(a, held: 1)
    }

    private static func afterClosing(_ shop: ShopChecker) async throws {
        let a = try await shop.stock("a", 9)
        let reserve = { try await shop.service.reserve([Line(a, quantity: 4)], for: "ann", key: "k") }
        let hold = try await reserve()
        try await shop.service.inventory.close("a", actor: "eve")
        try same(try await reserve(), hold, "Repeated")
        _ = try await shop.service.extend(hold.id, for: "ann")
        try await shop.giveBack(Line(a), of: shop.confirm(shop.change(hold, to: Line(a, quantity: 3))))
        try await shop.rig.expect(a, held: 0, sold: 2)
    }

    private static func closedLine(_ q: QueueChecker) async throws {
        try await q.prepare()
        let shop = try ShopChecker(q.rig)
        let (a, b) = (try await shop.stock("a", 9), try await shop.stock("b", 9))
        let claims = [q.claim([Line(a)], by: "ann"), q.claim([Line(b)], by: "bob")]
        _ = try await q.enqueue(claims)
        try await shop.service.inventory.close("a", actor: "eve")
        try same(try await q.decide(claims), [.refused, .held], "The verdicts")
        guard case .decided(let refusal)? = try await q.state("ann") else { throw ContractViolation("No answer.") }
        try same(try refusal.expectShort().map(\.restriction), [.closed], "Ann's answer")
        try await shop.service.inventory.reopen("a", actor: "eve")
        try same(try await q.run([claims[0]]), [.held], "Repeated after the reopening")
    }
}
