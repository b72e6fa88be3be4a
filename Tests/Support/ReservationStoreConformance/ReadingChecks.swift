import Reservations

extension StoreConformance {
    static var reading: [ConformanceCheck] {
        [
            ConformanceCheck("Buckets and items are listed in sorted pages, and unknown buckets are left out", listing),
            ConformanceCheck(
                "`shortages` returns for many claims at once the refusals that each claim would get", shortages),
            ConformanceCheck("`neighbours` returns the seats on both sides of a seat", neighbours),
            ConformanceCheck(
                "The ledger is read in pages with increasing numbers, and records each change of the counters", ledger),
            ConformanceCheck("Names with quotes, Korean, emoji or 128 bytes are stored unchanged", text),
        ]
    }

    private static func listing(_ rig: Rig) async throws {
        let labels = ["A1", "A10", "A2", "B1", "a1", "É1"]
        for label in labels.shuffled() { try await rig.stock(.seat("hall", label), 1) }
        try await rig.stock(.counted("hall"), 5)
        try await rig.stock(.counted("hall of fame"), 5)
        let sorted = ([.counted("hall")] + labels.map { Bucket.seat("hall", $0) }).sorted()
        let all = try await rig.store.states(ofItem: "hall", after: nil, limit: 100)
        try same(all.map(\.bucket), sorted, "All buckets")
        var paged: [Bucket] = []
        while true {
            let page = try await rig.store.states(ofItem: "hall", after: paged.last, limit: 2)
            paged += page.map(\.bucket)
            if page.count < 2 { break }
        }
        try same(paged, sorted, "By page")
        let wanted = [Bucket.seat("hall", "B1"), .seat("hall", "Z9"), .counted("hall")]
        try same(
            try await rig.store.states(of: wanted).map(\.bucket), [.counted("hall"), .seat("hall", "B1")],
            "Selected buckets")
        try same(try await rig.store.states(of: []), [], "An empty list of buckets")
        try same(try await rig.store.items(after: nil, limit: 9), ["hall", "hall of fame"], "Items")
        try same(try await rig.store.items(after: nil, limit: 1), ["hall"], "The first item")
        try same(try await rig.store.items(after: "hall", limit: 9), ["hall of fame"], "The other items")
    }

    private static func shortages(_ rig: Rig) async throws {
        let (a, b) = (try await rig.stock(.counted("a"), 3), try await rig.stock(.seat("hall", "A1"), 1))
        let key = { (print: String) in RequestKey(caller: "ann", key: "k", operation: "reserve", fingerprint: print) }
        let two = [Line(a, quantity: 2)]
        let won = try await rig.store.claim(rig.claim(two, key: key("p")), by: .atomic).expectHeld()
        let refused = [
            rig.claim(two, by: "bob", limit: 1), rig.claim(two, limit: 2), rig.claim(two + [Line(b)], by: "cid"),
            rig.claim([Line(a), Line(.counted("nothing"))], by: "bob"),
        ]
        // In order: enough stock, a repeated key, a repeated id, a reused key, and too many holds.
        let others = [
            rig.claim([Line(a), Line(b)], by: "bob"), rig.claim(two, key: key("p")), rig.claim(two, id: won.id),
            rig.claim(two, key: key("another")), rig.claim(two, limit: 1),
        ]
        let answers = try await rig.store.shortages(for: others + refused)
        try same(answers.map(\.count), [0, 0, 0, 0, 0, 1, 1, 1, 1], "How many buckets each claim lacks")
        let told = { (short: Shortage) in
            "\(short.bucket) \(short.state as Any) \(short.heldByHolder) \(short.heldByOthers) \(short.nextReleaseAt as Any)"
        }
        for (claim, answer) in zip(refused, answers.suffix(refused.count)) {
            let refusal = try await rig.store.claim(claim, by: .atomic).expectShort()
            try same(answer.map(told), refusal.map(told), "The shortages of \(claim.holder)")
        }
        try same(try await rig.store.shortages(for: []), [], "An empty list of claims")
    }

    private static func neighbours(_ rig: Rig) async throws {
        for number in 10..<20 { try await rig.stock(.seat("hall", "A\(number)"), 1) }
        try await rig.stock(.counted("hall"), 9)
        try await rig.stock(.seat("other hall", "A15"), 1)
        try await rig.hold([Line(.seat("hall", "A14"))])
        let near = { (label: String, limit: Int) in
            try await rig.store.neighbours(of: .seat("hall", label), limit: limit)
        }
        let middle = try await near("A15", 2)
        try same(middle.map(\.bucket.label), ["A13", "A14", "A16", "A17"], "In the middle")
        try same(middle.map(\.available), [1, 0, 1, 1], "Free")
        try same(try await near("A10", 2).map(\.bucket.label), ["A11", "A12"], "At the beginning")
        try same(try await near("A19", 1).map(\.bucket.label), ["A18"], "At the end")
        try same(try await near("A155", 1).map(\.bucket.label), ["A15", "A16"], "The neighbours of an unknown seat")
        try same(
            try await rig.store.neighbours(of: .counted("hall"), limit: 9), [], "The neighbours of a counted bucket")
    }

    private static func ledger(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let b = try await rig.stock(.counted("b"), 9)
        let first = try await rig.hold([Line(a, quantity: 2), Line(b)])
        _ = try await rig.resolve(.confirm, first.id).expectDone()
        let second = try await rig.hold([Line(a, quantity: 3)], by: "bob")
        _ = try await rig.resolve(.cancel, second.id, by: nil).expectDone()
        var entries: [LedgerEntry] = []
        while true {
            let page = try await rig.store.ledger(ofItem: nil, after: entries.last?.sequence ?? 0, limit: 3)
            entries += page
            if page.count < 3 { break }
        }
        try same(entries.count, 8, "Entries")
        try check(
            zip(entries, entries.dropFirst()).allSatisfy { $0.sequence < $1.sequence },
            "The sequence numbers do not increase.")
        let ofA = try await rig.store.ledger(ofItem: "a", after: 0, limit: 100)
        try same(ofA, entries.filter { $0.bucket == a }, "The entries of one item")
        try same(ofA.map(\.kind), [.stock, .hold, .confirm, .hold, .cancel], "Kinds")
        try same(ofA.map(\.capacityDelta), [9, 0, 0, 0, 0], "Capacity")
        try same(ofA.map(\.heldDelta), [0, 2, -2, 3, -3], "Held")
        try same(ofA.map(\.soldDelta), [0, 0, 2, 0, 0], "Sold")
        try same(ofA.map(\.actor), ["stock", "ann", "ann", "bob", "operator"], "Actors")
        try same(ofA.map(\.reservation), [nil, first.id, first.id, second.id, second.id], "Reservations")
    }

    private static func text(_ rig: Rig) async throws {
        let names = [
            "'; DROP TABLE bucket; --", "\"quoted\" \\ back", "좌석 가-12", "🎫👩‍👩‍👧", "%_*", " ", "$1",
            String(repeating: "é", count: 64),
        ]
        for name in names {
            let seat = try await rig.stock(.seat(name, name), 1)
            let claim = rig.claim([Line(seat)], by: name, key: key(name, "reserve", by: name))
            let held = try await rig.store.claim(claim, by: .atomic).expectHeld()
            try same(held.holder, name, "Holder")
            try same(try await rig.store.reservation(held.id, holder: name), held, "The stored reservation")
            try same(try await rig.store.states(ofItem: name, after: nil, limit: 9).map(\.bucket), [seat], "Bucket")
            try same(try await rig.store.ledger(ofItem: name, after: 0, limit: 9).last?.actor, name, "Actor")
        }
    }
}
