import Reservations
import Synchronization

/// Checks that concurrent edits share a write, and concurrent reads of orders a query.
enum SharedEditChecks {
    static let all = [
        ConformanceCheck("Edits that add one item are committed in one write, and nothing is oversold", oneWrite),
        ConformanceCheck("If the response to a batch of edits is lost, each takes effect once", lostAnswer),
        ConformanceCheck("An edit that makes its batch fail does not fail the other edits", badMember),
        ConformanceCheck("While holds take turns, even a lone edit takes its turn", joinsTurns),
        ConformanceCheck("Reads of orders share a query that began after them, and each gets only its own", sharedRead),
    ]

    /// Blocks the first buyer's edit until the others wait behind it. Each adds a shirt to a cart with a mug.
    private static func addShirts(_ shirts: Int, for holders: [String], _ crowd: Crowd, _ rig: Rig) async throws
        -> [String]
    {
        let (mug, shirt) = try await (rig.stock(.counted("mug"), 99), rig.stock(.counted("shirt"), shirts))
        var edits: [Task<String, any Error>] = []
        for holder in ["first"] + holders {
            let hold = try await rig.hold([Line(mug)], by: holder)
            edits.append(
                Task {
                    try await refusalCode {
                        try await crowd.service.orders.editCart(hold.id, for: holder, key: "click") { $0[shirt] += 1 }
                    }?.name ?? "done"
                })
            try await crowd.wait("the first edit is sent") { crowd.probe.writes == [1] }
        }
        try await crowd.release(whenWaiting: holders.count)
        var answers: [String] = []
        for edit in edits { answers.append(try await edit.value) }
        try await rig.expect(shirt, held: answers.count { $0 == "done" })
        try await rig.expect(mug, held: edits.count)
        return answers
    }

    private static func oneWrite(_ rig: Rig) async throws {
        let crowd = try Crowd(rig)
        let answers = try await addShirts(13, for: (1...20).map { "buyer \($0)" }, crowd, rig)
        try same([answers.count { $0 == "done" }, answers.count { $0 == "out-of-stock" }], [13, 8], "The answers")
        try same(crowd.probe.writes, [1, 20], "The writes")
        let tokens = Set(try await rig.store.ledger(ofItem: "shirt", after: 0, limit: 100).map(\.fence)).subtracting([0]
        )
        try same(tokens.count, rig.strategy.name == "locked" ? 2 : 0, "Fencing tokens")
    }

    private static func lostAnswer(_ rig: Rig) async throws {
        let batches = Tally()
        let crowd = try Crowd(
            rig,
            after: { holders, _ in
                holders.count > 1 && batches.add() == 1 ? StoreError(.unavailable, "Injected.", effect: .unknown) : nil
            })
        let answers = try await addShirts(5, for: (1...6).map { "buyer \($0)" }, crowd, rig)
        try same([answers.count { $0 == "done" }, answers.count { $0 == "out-of-stock" }], [5, 2], "The answers")
    }

    private static func badMember(_ rig: Rig) async throws {
        let crowd = try Crowd(
            rig, before: { holders, _ in holders.contains("bad") ? StoreError(.failed, "Injected.") : nil })
        let answers = try await addShirts(9, for: ["ann", "bad", "cid"], crowd, rig)
        try same(answers, ["done", "done", "failed", "done"], "The answers")
    }

    private static func joinsTurns(_ rig: Rig) async throws {
        var items: [Bucket] = []
        for number in 0..<21 { items.append(try await rig.stock(.counted("item \(number)"), 9)) }
        let hold = try await rig.hold([Line(items[20])])
        let crowd = try Crowd(rig)
        let lock = crowd.probe.lock(Array(items[..<20]))
        defer { lock.open() }
        let start = ContinuousClock.now
        let blocked = items[..<20].map { crowd.buy([Line($0)], as: $0.item) }
        try await crowd.wait("all claims wait for their rows") { crowd.probe.rowWaits == 20 }
        let turns = crowd.probe.turns.value
        try await crowd.service.orders.editCart(hold.id, for: "ann", key: "click") { $0[items[20]] += 1 }
        try check(crowd.probe.turns.value > turns || !rig.takesTurns(since: start), "The edit took no turn.")
        lock.open()
        try same(Set(await crowd.answers(blocked)), ["held"], "The locked items")
    }

    private static func sharedRead(_ rig: Rig) async throws {
        let mug = Line(try await rig.stock(.counted("mug"), 9))
        let (hold, damaged) = try await (rig.hold([mug]), rig.hold([mug]))
        let (crowd, gate) = (try Crowd(rig), Gate())
        let sizes = Mutex<[Int]>([])
        defer { gate.open() }
        crowd.probe.afterReadingOrders { ids in
            sizes.withLock { $0.append(ids.count) }
            await gate.wait()
            return ids.contains(damaged.id) ? StoreError(.failed, "Injected.") : nil
        }
        let read = { (id: ReservationID, holder: String) in
            crowd.start { () async throws(ReservationError) in
                try await crowd.service.orders.get(id, for: holder).current
            }
        }
        var readers: [Crowd.Buyer] = []
        for count in 1...2 {
            readers.append(read(hold.id, "ann"))
            try await crowd.wait("the lone read has its answer") { sizes.withLock { $0.count } == count }
        }
        _ = try await rig.resolve(.cancel, hold.id)
        readers += [read(hold.id, "ann"), read(hold.id, "bob"), read(damaged.id, "ann"), read(.make(), "ann")]
        try await crowd.wait("the others are waiting") { crowd.service.waitingReaders == 4 }
        gate.open()
        try same(
            await crowd.answers(readers), ["held", "held", "cancelled", "not-found", "failed", "not-found"],
            "The answers")
        try same(sizes.withLock { $0[2] }, 4, "The ids in the third query")
    }
}
