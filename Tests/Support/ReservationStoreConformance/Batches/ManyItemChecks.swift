import Reservations

/// Checks of batches that span several items, and of faults that must not delay them.
enum ManyItemChecks {
    static let all: [ConformanceCheck] = [
        ConformanceCheck(
            "Claims for several items that wait for a batch slot are committed in one write, and each gets its own result",
            oneWrite),
        ConformanceCheck(
            "If the response to a batch of several items is lost, its calls get their holds and take effect once",
            lostAnswer),
        ConformanceCheck("A failing or cancelled call does not affect buyers of other items in its batch", badMember),
        ConformanceCheck(
            "A free item is not delayed when more items are locked than there are batch slots", lockedItems),
        ConformanceCheck(
            "While other items are locked, carts that compete for one item get all of its free units and no more", turns
        ),
        ConformanceCheck("A stalled batch of many items delays only its own calls", silentBatch),
        ConformanceCheck("Stalled batches free their slots without needing another call to trigger it", stalledBatches),
        ConformanceCheck("Confirmations or cancellations of several items are committed in one write", resolutions),
        ConformanceCheck("A stalled bucket look-up delays only its own confirmation", silentLookups),
    ]

    private static func stock(_ rig: Rig, _ count: Int, each units: Int = 9) async throws -> [Bucket] {
        var items: [Bucket] = []
        for number in 0..<count { items.append(try await rig.stock(.counted("item \(number)"), units)) }
        return items
    }

    private static func oneWrite(_ rig: Rig) async throws {
        let items = try await stock(rig, 6, each: 2)
        let crowd = try Crowd(rig)
        try await ShopChecker(rig).limit("item 1", to: 1)
        let places = try await crowd.blockAllPlaces()
        let wishes: [(holder: String, key: String, items: [Int])] = [
            ("ann", "1", [0]), ("bob", "1", [0]), ("cid", "1", [0, 2]), ("dan", "1", [1]), ("dan", "2", [1]),
            ("eve", "1", [3, 4]), ("eve", "1", [3, 4]), ("eve", "1", [5]),
        ]
        var buyers: [Crowd.Buyer] = []
        for wish in wishes {
            buyers.append(crowd.buy(wish.items.map { Line(items[$0]) }, as: wish.holder, key: wish.key))
            try await crowd.wait("the buyer is waiting") { crowd.service.waitingWriters == buyers.count }
        }
        try await crowd.release(whenWaiting: wishes.count)
        try same(
            await crowd.answers(buyers),
            ["held", "held", "out-of-stock", "held", "buyer-limit", "held", "held", "idempotency-key-reused"],
            "The answers")
        try same(crowd.probe.writes.dropFirst(places), [wishes.count], "The writes")
        try same(try await rig.store.states(of: items).map(\.held), [2, 1, 0, 1, 1, 0], "Held units")
    }

    private static func lostAnswer(_ rig: Rig) async throws {
        let items = try await stock(rig, 5, each: 1)
        let batches = Tally()
        let crowd = try Crowd(
            rig,
            after: { holders, _ in
                holders.count > 1 && batches.add() == 1 ? StoreError(.unavailable, "Injected.", effect: .unknown) : nil
            })
        try await crowd.blockAllPlaces()
        let buyers = items.map { crowd.buy([Line($0)], as: $0.item) }
        try await crowd.release(whenWaiting: 5)
        try same(Set(await crowd.answers(buyers)), ["held"], "The answers")
        try same(try await rig.store.states(of: items).map(\.held), [1, 1, 1, 1, 1], "Held units")
    }

    private static func badMember(_ rig: Rig) async throws {
        let items = try await stock(rig, 4)
        let crowd = try Crowd(
            rig, before: { holders, _ in holders.contains("bad") ? StoreError(.failed, "Injected.") : nil })
        try await crowd.blockAllPlaces()
        let buyers = zip(items, ["ann", "bad", "leaver", "cid"]).map { crowd.buy([Line($0)], as: $1) }
        try await crowd.wait("all buyers are waiting") { crowd.service.waitingWriters == 4 }
        buyers[2].cancel()
        try await crowd.release(whenWaiting: 3)
        try same(await crowd.answers(buyers), ["held", "failed", "cancelled", "held"], "The answers")
        try same(try await rig.store.states(of: items).map(\.held), [1, 0, 0, 1], "Held units")
    }

    /// No batch times out as stalled here, so a slot that a blocked call occupied would never be freed.
    private static func lockedItems(_ rig: Rig) async throws {
        let items = try await stock(rig, 20)
        let free = try await rig.stock(.counted("free"), 9)
        let crowd = try Crowd(rig)
        let lock = crowd.probe.lock(items)
        defer { lock.open() }
        let blocked = items.map { crowd.buy([Line($0)], as: $0.item) }
        try await crowd.wait("all claims wait for their rows") { crowd.probe.rowWaits == items.count }
        try same(await crowd.answers([crowd.buy([Line(free)], as: "ann")]), ["held"], "The free item")
        lock.open()
        try same(Set(await crowd.answers(blocked)), ["held"], "The locked items")
    }

    private static func turns(_ rig: Rig) async throws {
        let items = try await stock(rig, 40)
        let popular = try await rig.stock(.counted("popular"), 15)
        let crowd = try Crowd(rig)
        let lock = crowd.probe.lock(Array(items[..<20]))
        defer { lock.open() }
        let start = ContinuousClock.now
        let blocked = items[..<20].map { crowd.buy([Line($0)], as: $0.item) }
        try await crowd.wait("all claims wait for their rows") { crowd.probe.rowWaits == 20 }
        let answers = await crowd.answers(items[20...].map { crowd.buy([Line($0), Line(popular)], as: $0.item) })
        try same([answers.count { $0 == "held" }, answers.count { $0 == "out-of-stock" }], [15, 5], "The answers")
        // On a stalled machine, the period of turns may be over before the next batch begins.
        try check(crowd.probe.turns.value > 0 || !rig.takesTurns(since: start), "No batch took a turn.")
        lock.open()
        try same(Set(await crowd.answers(blocked)), ["held"], "The locked items")
    }

    private static func silentBatch(_ rig: Rig) async throws {
        let items = try await stock(rig, 12)
        let crowd = try Crowd(rig, configure: { $0.stallTime = .milliseconds(50) })
        let silent = crowd.buy(items.map { Line($0) }, as: "first")
        try await crowd.wait("the claim is sent") { crowd.probe.writes == [1] }
        let answers = await crowd.answers(items.map { crowd.buy([Line($0)], as: $0.item) })
        try await crowd.release(whenWaiting: 0)
        try same(Set(answers + (await crowd.answers([silent]))), ["held"], "The answers")
        try same(Set(try await rig.store.states(of: items).map(\.held)), [2], "Held units")
    }

    private static func stalledBatches(_ rig: Rig) async throws {
        let items = try await stock(rig, 5)
        let crowd = try Crowd(rig, configure: { $0.stallTime = .milliseconds(50) })
        try await crowd.blockAllPlaces()
        let answers = await crowd.answers(items.map { crowd.buy([Line($0)], as: $0.item) })
        try await crowd.release(whenWaiting: 0)
        try same(Set(answers), ["held"], "The answers")
    }

    private static func resolutions(_ rig: Rig) async throws {
        let items = try await stock(rig, 20)
        for kind in [Resolution.Kind.confirm, .cancel] {
            let crowd = try Crowd(rig)
            // The first two calls go straight to the store.
            let blockers = 2 + crowd.probe.concurrentBatches
            var buyers: [Crowd.Buyer] = []
            for (index, item) in items.enumerated() {
                let hold = try await rig.hold([Line(item)], by: index < blockers ? "blocker" : "ann")
                buyers.append(
                    crowd.start { () async throws(ReservationError) in
                        guard kind == .confirm else { return try await crowd.service.cancel(hold.id, for: hold.holder) }
                        return try await crowd.service.confirm(hold.id, for: hold.holder, key: "payment")
                    })
                try await crowd.wait("the call is sent") { crowd.probe.writes.count >= min(index + 1, blockers) }
            }
            try await crowd.release(whenWaiting: items.count - blockers)
            let answers = await crowd.answers(buyers).dropFirst(blockers)
            try same(Set(answers), [kind == .confirm ? "confirmed" : "cancelled"], "The answers")
            try same(crowd.probe.writes.dropFirst(blockers), [items.count - blockers], "The writes")
            let states = try await rig.store.states(of: Array(items.dropFirst(blockers)))
            try same(Set(states.map { [$0.held, $0.sold] }), [[0, 1]], "Held and sold")
        }
    }

    private static func silentLookups(_ rig: Rig) async throws {
        let shirt = try await stock(rig, 1)[0]
        let crowd = try Crowd(rig, configure: { $0.stallTime = .milliseconds(50) })
        let confirm = { (hold: Reservation) in
            crowd.start { () async throws(ReservationError) in
                try await crowd.service.confirm(hold.id, for: hold.holder)
            }
        }
        var buyers: [Crowd.Buyer] = []
        for _ in 1...2 { buyers.append(confirm(try await rig.hold([Line(shirt)], by: "first"))) }
        try await crowd.wait("two confirmations have gone straight to the store") { crowd.probe.writes.count == 2 }
        let silence = Gate()
        defer { silence.open() }
        for count in 1...2 {
            let hold = try await rig.hold([Line(shirt)], by: "silent")
            crowd.probe.silenceNextLookup(until: silence)
            buyers.append(confirm(hold))
            try await crowd.wait("the confirmation's look-up has begun") { crowd.probe.lookups == count }
        }
        try same(
            await crowd.answers([confirm(try await rig.hold([Line(shirt)]))]), ["confirmed"],
            "The confirmation after the stalled ones")
        silence.open()
        try await crowd.release(whenWaiting: 0)
        try same(Set(await crowd.answers(buyers)), ["confirmed"], "The delayed confirmations")
    }
}
