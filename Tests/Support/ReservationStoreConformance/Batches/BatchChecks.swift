import Reservations

/// Checks of how a store decides many calls in one transaction.
enum BatchChecks {
    static let all = [
        shopCheck("A batch grants the same claims as single calls that are made in the same order", likeSingleCalls),
        ConformanceCheck(
            "A refusal in a batch reports the stock as it was when that claim was decided", refusalNumbers),
        ConformanceCheck("A key that occurs twice in a batch takes effect once", duplicates),
        ConformanceCheck("A batch that is sent again replays the holds that it has already made", repetition),
        ConformanceCheck(
            "An old version or a stale token refuses only those claims of a batch that use the affected bucket", rules),
        ConformanceCheck("A batch of confirmations returns the same outcomes as single calls", confirmations),
    ]

    private static func key(_ holder: String, _ key: String = "click", fingerprint: String = "1") -> RequestKey {
        RequestKey(caller: holder, key: key, operation: "reserve", fingerprint: fingerprint)
    }

    /// A claim that the store leaves out of the batch is sent alone, as the service would do.
    private static func send(_ claims: [Claim], by rule: ClaimRule = .atomic, _ rig: Rig) async throws -> [ClaimOutcome]
    {
        var outcomes: [ClaimOutcome] = []
        for (claim, answer) in zip(claims, try await rig.batchingStore.attempt(batch: claims, by: rule, mode: .wait)) {
            if let answer {
                outcomes.append(answer.outcome)
            } else {
                outcomes.append(try await rig.store.claim(claim, by: rule))
            }
        }
        return outcomes
    }

    private static func likeSingleCalls(_ shop: ShopChecker) async throws {
        let rig = shop.rig
        var carts: [String: [Bucket]] = [:]
        for side in ["single", "batch"] {
            var buckets = [
                try await shop.stock("\(side) scarce", 9), try await shop.stock("\(side) plenty", 500),
                try await shop.stock("\(side) limited", 30, limit: 3), try await shop.stock("\(side) closed", 30),
                .counted("\(side) unknown"),
            ]
            for seat in 1...6 { buckets.append(try await rig.stock(.seat("\(side) hall", "A\(seat)"), 1)) }
            try await shop.service.inventory.close("\(side) closed", actor: "stock")
            carts[side] = buckets
        }
        var dice = Dice(seed: 47)
        func roll(_ sides: Int) -> Int { Int.random(in: 0..<sides, using: &dice) }
        var granted = 0
        for round in 0..<4 {
            let wishes = (0..<40).map { _ in
                // Most lines use the first three buckets. The sixth and later buckets are seats.
                let places = (0...roll(2)).map { _ in roll(3) == 0 ? roll(11) : roll(3) }
                return (holder: roll(16), lines: Set(places).sorted().map { ($0, $0 < 5 ? 1 + roll(2) : 1) })
            }
            let claims = { (side: String) in
                wishes.enumerated().map { number, wish in
                    let holder = "\(side) \(wish.holder)"
                    let lines = wish.lines.map { Line(carts[side, default: []][$0.0], quantity: $0.1) }
                    return rig.claim(lines, by: holder, limit: 3 + round, key: key(holder, "\(round) \(number)"))
                }
            }
            var single: [ClaimOutcome] = []
            for claim in claims("single") { single.append(try await rig.store.claim(claim, by: .atomic)) }
            let batch = try await send(claims("batch"), rig)
            try same(batch.map { $0.held != nil }, single.map { $0.held != nil }, "Granted in round \(round)")
            for case .short(let shortages) in batch {
                try check(
                    shortages.allSatisfy { $0.requested > $0.state?.available ?? 0 },
                    "A claim was refused although enough units were available.")
            }
            granted += batch.count { $0.held != nil }
        }
        try check(
            (40..<120).contains(granted), "\(granted) of 160 claims were granted, so the check covers too little.")
    }

    private static func refusalNumbers(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 4)
        let wishes = [("ann", 2), ("bob", 3), ("cid", 1), ("ann", 2), ("dan", 3), ("cid", 1)]
        let outcomes = try await send(
            wishes.map { rig.claim([Line(shirt, quantity: $1)], by: $0, limit: $0 == "cid" ? 1 : 9) }, rig)
        let numbers = try [1, 3, 4].flatMap { try outcomes[$0].expectShort() }.map {
            [$0.state?.available, $0.heldByHolder, $0.heldByOthers]
        }
        try same(
            numbers, [[2, 0, 2], [1, 2, 1], [1, 0, 3]], "Units available, held by the holder and held by others")
        try same(outcomes[5], .holdLimit(current: 1), "Cid's second claim")
    }

    private static func duplicates(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 3)
        let outcomes = try await send(
            [
                rig.claim([Line(shirt)], key: key("ann")), rig.claim([Line(shirt)], key: key("ann")),
                rig.claim([Line(shirt)], key: key("ann", fingerprint: "2")),
                // A refusal does not use the key up.
                rig.claim([Line(shirt, quantity: 3)], by: "bob", key: key("bob")),
                rig.claim([Line(shirt)], by: "bob", key: key("bob", fingerprint: "2")),
            ], rig)
        try same(try outcomes[1].expectReplayed().id, try outcomes[0].expectHeld().id, "The repetition")
        try same(outcomes[2], .key(.reused), "Another request with the key")
        _ = try outcomes[3].expectShort()
        _ = try outcomes[4].expectHeld()
        try await rig.expect(shirt, held: 2)
    }

    private static func repetition(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 3)
        let claims = ["ann", "bob", "cid", "dan"].map {
            rig.claim([Line(shirt)], by: $0, limit: 1, key: $0 == "bob" ? nil : key($0))
        }
        let first = try await send(claims, rig)
        let second = try await send(claims, rig)
        try same(try second.prefix(3).map { try $0.expectReplayed() }, first.compactMap(\.held), "The replayed holds")
        _ = try second[3].expectShort()
        try same(try await rig.store.hasRequest(key("ann").name), true, "Whether Ann's key is recorded")
        try same(
            try await rig.store.hasRequest(key("dan").name), false, "Whether the key of a refused claim is recorded")
    }

    private static func rules(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let b = try await rig.stock(.counted("b"), 9)
        let claims = { [[a], [a, b], [a]].map { rig.claim($0.map { Line($0) }) } }
        let versions = try await ClaimMode.optimistic.rule(for: [a, b], in: rig.store)
        _ = try await rig.store.claim(rig.claim([Line(b)]), by: .fenced(token: 7)).expectHeld()
        let optimistic = try await send(claims(), by: versions, rig)
        try same(optimistic.map { $0.held == nil ? $0 : nil }, [nil, .versionConflict, nil], "With one old version")
        let fenced = try await send(claims(), by: .fenced(token: 6), rig)
        try same(fenced.map { $0.held == nil ? $0 : nil }, [nil, .staleFence(b, seen: 7), nil], "With an old token")
        let entries = try await rig.store.ledger(ofItem: "a", after: 0, limit: 100).filter { $0.kind == .hold }
        try same(entries.map(\.fence), [0, 0, 6, 6], "Tokens in the ledger")
        try same(try await rig.state(of: a).fence, 6, "The fence")
    }

    private static func confirmations(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        var holds: [ReservationID] = []
        for holder in ["ann", "bob", "cid", "dan"] { holds.append(try await rig.hold([Line(shirt)], by: holder).id) }
        try await rig.harness.age(holds[2], by: .seconds(700))
        let unknown = ReservationID.make()
        let wishes = [
            (holds[0], "ann", "paid"), (holds[0], "ann", "paid"), (holds[0], "ann", "paid twice"),
            (holds[1], "eve", "stolen"),
            (holds[2], "cid", "late"), (unknown, "ann", "astray"), (holds[3], "dan", "paid, too"),
        ]
        let resolutions = wishes.map { id, holder, payment in
            Resolution(
                id: id, holder: holder, kind: .confirm, actor: holder,
                request: RequestKey(caller: holder, key: payment, operation: "confirm", fingerprint: "1"))
        }
        let answers = try await rig.batchingStore.resolve(batch: resolutions, mode: .wait)
        try check(answers[0] != nil && answers[6] != nil, "A plain confirmation was left out.")
        var outcomes: [ResolutionOutcome] = []
        for (resolution, answer) in zip(resolutions, answers) {
            if let answer { outcomes.append(answer) } else { outcomes.append(try await rig.store.resolve(resolution)) }
        }
        try same(try outcomes[0].expectDone().reference, "paid", "The reference")
        _ = try outcomes[1].expectRepeated()
        try outcomes[2].expectConflict(.confirmed)
        try same(
            [outcomes[3], outcomes[5]], [.notFound, .notFound],
            "Confirmations of another holder's hold and of an unknown id")
        try outcomes[4].expectConflict(.expired)
        try await rig.expect(shirt, held: 2, sold: 2)
        let entries = try await rig.store.ledger(ofItem: nil, after: 0, limit: 100).filter { $0.kind == .confirm }
        try same(entries.map(\.actor), ["ann", "dan"], "The actors")
        try same(
            try await rig.store.hasRequest(RequestName(caller: "cid", key: "late")), false,
            "Whether the key of a refused confirmation is recorded")
        try same(
            try await rig.batchingStore.buckets(of: [unknown, holds[1]], for: .confirm), [[], [shirt]], "The buckets")
    }
}

extension Rig {
    var batchingStore: any EditBatchingStore {
        get throws {
            guard let store = store as? any EditBatchingStore else {
                throw ContractViolation("The store does not support batches.")
            }
            return store
        }
    }
}
