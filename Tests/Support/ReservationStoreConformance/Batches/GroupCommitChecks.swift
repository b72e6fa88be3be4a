import Reservations
import Synchronization

/// Checks that the guarantees of a single call also hold for a call in a batch.
enum GroupCommitChecks {
    static let all = [
        ConformanceCheck("Claims that wait for one item are committed in one write, and nothing is oversold", oneWrite),
        ConformanceCheck("Idempotency keys and the hold limit apply to the calls within one batch", keysAndLimits),
        ConformanceCheck("A call that is cancelled before its batch is sent has no effect", cancelledBefore),
        ConformanceCheck(
            "A call that is cancelled after its batch was sent still gets its result, like the other calls",
            cancelledAfter),
        ConformanceCheck(
            "If the response to a batch is lost, its calls get their results and take effect once", lostAnswer),
        ConformanceCheck("A call that makes its batch fail does not fail the other calls of that batch", badMember),
        ConformanceCheck("A lock timeout on one bucket fails only the carts that contain that bucket", blockedBucket),
        ConformanceCheck(
            "When a write finds the store unavailable, the calls waiting behind it fail without being sent", outage),
        ConformanceCheck("A locked seat does not delay claims for other seats of its hall", otherSeats),
        ConformanceCheck("A batch can claim the units of expired holds that have not been swept", expiredHolds),
        ConformanceCheck(
            "Confirmations of one item are committed in one write, and a blocked item does not delay another item",
            confirmations),
        ConformanceCheck(
            "The observer is called for each call of a batch, with that call's task-local values", observer),
    ]

    private static func counts(_ answers: [String]) -> [String: Int] {
        Dictionary(answers.map { ($0, 1) }, uniquingKeysWith: +)
    }

    private static func oneWrite(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 21)
        let crowd = try Crowd(rig)
        let buyers = [try await crowd.block(shirt)] + (1...30).map { crowd.buy([Line(shirt)], as: "buyer \($0)") }
        try await crowd.release(whenWaiting: 30)
        try same(counts(await crowd.answers(buyers)), ["held": 21, "out-of-stock": 10], "The answers")
        try same(crowd.probe.writes, [1, 30], "The writes")
        let tokens = Set(try await rig.store.ledger(ofItem: nil, after: 0, limit: 100).map(\.fence)).subtracting([0])
        try same(tokens.count, rig.strategy.name == "locked" ? 2 : 0, "Fencing tokens")
    }

    private static func keysAndLimits(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 50)
        let crowd = try Crowd(rig, configure: { $0.limits.liveHoldsPerHolder = 2 })
        _ = try await crowd.block(shirt)
        let clicks = (1...4).map { _ in crowd.buy([Line(shirt)], as: "ann") }
        let hoarder = (1...5).map { crowd.buy([Line(shirt)], as: "bob", key: "\($0)") }
        try await crowd.release(whenWaiting: 9)
        var ids: Set<ReservationID> = []
        for click in clicks { ids.insert(try await click.value.get().id) }
        try same(ids.count, 1, "Ann's reservations")
        try same(counts(await crowd.answers(hoarder)), ["held": 2, "hold-limit": 3], "Bob's answers")
        try await rig.expect(shirt, held: 4)
    }

    private static func cancelledBefore(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        let crowd = try Crowd(rig)
        _ = try await crowd.block(shirt)
        let buyers = ["ann", "bob", "cid"].map { crowd.buy([Line(shirt)], as: $0) }
        try await crowd.wait("all buyers are waiting") { crowd.service.waitingWriters == 3 }
        buyers[1].cancel()
        try same(await crowd.answers([buyers[1]]), ["cancelled"], "Bob's answer")
        try await crowd.release(whenWaiting: 2)
        try same(await crowd.answers(buyers), ["held", "cancelled", "held"], "The answers")
        try await rig.expect(shirt, held: 3)
    }

    private static func cancelledAfter(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        let gate = Gate()
        defer { gate.open() }
        let crowd = try Crowd(
            rig,
            before: { _, _ in
                await gate.wait()
                return nil
            })
        _ = try await crowd.block(shirt)
        let buyers = ["ann", "bob", "cid"].map { crowd.buy([Line(shirt)], as: $0) }
        try await crowd.release(whenWaiting: 3)
        try await crowd.wait("the batch is sent") { crowd.probe.writes == [1, 3] }
        buyers[0].cancel()
        buyers[1].cancel()
        gate.open()
        try same(await crowd.answers(buyers), ["held", "held", "held"], "The answers")
    }

    private static func lostAnswer(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 5)
        let batches = Tally()
        let crowd = try Crowd(
            rig,
            after: { holders, _ in
                holders.count > 1 && batches.add() == 1 ? StoreError(.unavailable, "Injected.", effect: .unknown) : nil
            })
        _ = try await crowd.block(shirt)
        let buyers = (1...6).map { crowd.buy([Line(shirt)], as: "buyer \($0)") }
        try await crowd.release(whenWaiting: 6)
        try same(counts(await crowd.answers(buyers)), ["held": 4, "out-of-stock": 2], "The answers")
        try await rig.expect(shirt, held: 5)
    }

    private static func badMember(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        let crowd = try Crowd(
            rig, before: { holders, _ in holders.contains("bad") ? StoreError(.failed, "Injected.") : nil })
        _ = try await crowd.block(shirt)
        let buyers = ["ann", "bad", "cid"].map { crowd.buy([Line(shirt)], as: $0) }
        try await crowd.release(whenWaiting: 3)
        try same(await crowd.answers(buyers), ["held", "failed", "held"], "The answers")
    }

    private static func blockedBucket(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let b = try await rig.stock(.counted("b"), 9)
        let crowd = try Crowd(
            rig, before: { _, buckets in buckets.contains(b) ? StoreError(.busy, "A lock timeout.") : nil })
        _ = try await crowd.block(a)
        let buyers = (0..<6).map { crowd.buy($0 < 4 ? [Line(a)] : [Line(a), Line(b)], as: "buyer \($0)") }
        try await crowd.release(whenWaiting: 6)
        try same(await crowd.answers(buyers), ["held", "held", "held", "held", "busy", "busy"], "The answers")
    }

    private static func outage(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        let crowd = try Crowd(rig, firstFailsWith: StoreError(.unavailable, "No connection.", attempts: 0))
        let buyers = [try await crowd.block(shirt)] + (1...5).map { crowd.buy([Line(shirt)], as: "buyer \($0)") }
        try await crowd.release(whenWaiting: 5)
        try same(counts(await crowd.answers(buyers)), ["unavailable": 6], "The answers")
        try same(crowd.probe.writes, [1], "The writes")
    }

    private static func otherSeats(_ rig: Rig) async throws {
        var seats: [Bucket] = []
        for number in 0..<40 { seats.append(try await rig.stock(.seat("hall", "A\(number)"), 1)) }
        let crowd = try Crowd(rig)
        let lock = crowd.probe.lock([seats[0]])
        defer { lock.open() }
        let blocked = ["ann", "bob"].map { crowd.buy([Line(seats[0])], as: $0) }
        try await crowd.wait("one claim waits for the seat") { crowd.probe.rowWaits == 1 }
        let buyers = seats.dropFirst().map { crowd.buy([Line($0)], as: $0.label) }
        try same(counts(await crowd.answers(buyers)), ["held": 39], "The other seats")
        lock.open()
        try same(counts(await crowd.answers(blocked)), ["held": 1, "seat-unavailable": 1], "The locked seat")
    }

    private static func expiredHolds(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 4)
        try await rig.harness.age(try await rig.hold([Line(shirt, quantity: 3)]).id, by: .seconds(700))
        let crowd = try Crowd(rig)
        _ = try await crowd.block(shirt)
        let buyers = (1...5).map { crowd.buy([Line(shirt)], as: "buyer \($0)") }
        try await crowd.release(whenWaiting: 5)
        try same(counts(await crowd.answers(buyers)), ["held": 3, "out-of-stock": 2], "The answers")
    }

    private static func confirmations(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 50)
        let cap = try await rig.stock(.counted("cap"), 50)
        let crowd = try Crowd(rig)
        let confirm = { (bucket: Bucket, holder: String) in
            let hold = try await rig.hold([Line(bucket)], by: holder)
            return crowd.start { () async throws(ReservationError) in
                try await crowd.service.confirm(hold.id, for: holder, key: "payment")
            }
        }
        // The first two confirmations go straight to the store, and the third forms a batch of one.
        var buyers: [Crowd.Buyer] = []
        for count in 1...3 {
            buyers.append(try await confirm(shirt, "first"))
            try await crowd.wait("the confirmation is sent") { crowd.probe.writes.count == count }
        }
        for number in 1...10 { buyers.append(try await confirm(shirt, "buyer \(number)")) }
        try same(await crowd.answers([try await confirm(cap, "zoe")]), ["confirmed"], "Another item")
        try await crowd.release(whenWaiting: 10)
        try same(counts(await crowd.answers(buyers)), ["confirmed": 13], "The answers")
        try same(crowd.probe.writes, [1, 1, 1, 1, 10], "The writes")
        try await rig.expect(shirt, held: 0, sold: 13)
    }

    private final class Listener: ReservationObserver {
        @TaskLocal static var buyer = ""
        let tokens = Mutex<[String: Int64]>([:])

        func didClaim(_ claim: Claim, result: StrategyResult, duration: Duration) {
            if claim.holder == Self.buyer { tokens.withLock { $0[claim.holder] = result.fencingToken ?? 0 } }
        }
    }

    private static func observer(_ rig: Rig) async throws {
        let shirt = try await rig.stock(.counted("shirt"), 9)
        let listener = Listener()
        let crowd = try Crowd(rig, configure: { $0.observer = listener })
        _ = try await crowd.block(shirt)
        let buyers = ["ann", "bob"].map { holder in
            Listener.$buyer.withValue(holder) { crowd.buy([Line(shirt)], as: holder) }
        }
        try await crowd.release(whenWaiting: 2)
        try same(await crowd.answers(buyers), ["held", "held"], "The answers")
        let token = try await rig.state(of: shirt).fence
        try same(
            listener.tokens.withLock { $0 }, ["ann": token, "bob": token], "The tokens that the observer received")
    }
}
