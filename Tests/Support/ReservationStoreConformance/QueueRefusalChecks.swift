import Reservations

extension StoreConformance {
    static var refusalChecks: [ConformanceCheck] {
        [
            queueCheck(
                "A refusal in a queue batch reports the stock as it was when that request was decided", refusalNumbers),
            queueCheck("A refused request can be queued again with the same key", passingRefusals),
            queueCheck("A withdrawn ticket is kept when a direct claim with its key is refused", keptTicket),
            queueCheck("A waiting request reports its seats, and reports shortages only once it is refused", seats),
            queueCheck(
                "A queued cart with an unknown bucket is refused, and other carts of its batch are not affected",
                unknownBuckets),
            queueCheck("The hold limit counts the holds that the same queue batch has granted", batchHoldLimit),
            queueCheck(
                "A queue batch that is not final reports overdue holds instead of refusing a request because of them",
                overdueHolds),
            queueCheck(
                "A request that was refused because of the holder's own hold succeeds after that hold is cancelled",
                ownHolds),
            queueCheck(
                "A request that is refused in the batch that takes the last unit is told when that hold expires",
                adviceInBatch),
            queueCheck(
                "A request that was refused because of an overdue hold succeeds after that hold is swept",
                overdueAtTheEnd),
            queueCheck(
                "Items, holders and keys with special characters pass through a waiting line unchanged", queuedNames),
        ]
    }

    private static func refusal(_ q: QueueChecker, _ caller: String) async throws -> Shortage {
        guard case .decided(.short(let shortages))? = try await q.state(caller), let first = shortages.first else {
            throw ContractViolation("\(caller) was not refused with a shortage.")
        }
        return first
    }

    private static func refusalNumbers(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        try await q.rig.hold([Line(a)], by: "zoe")
        let claims = [
            q.claim([Line(a, quantity: 2)], by: "ann"), q.claim([Line(a, quantity: 3)], by: "bob"),
            q.claim([Line(a)], by: "cid"), q.claim([Line(a, quantity: 2)], by: "ann", key: "second"),
        ]
        try same(try await q.run(claims), [.held, .refused, .held, .refused], "The verdicts")
        let bob = try await refusal(q, "bob")
        try same(
            [bob.requested, bob.state?.available, bob.heldByOthers, bob.heldByHolder], [3, 2, 3, 0], "Bob's shortage")
        try same(bob.state?.capacity, 5, "The capacity that Bob is told")
        try check(bob.nextReleaseAt != nil, "The refusal does not say when the first hold expires.")
        guard case .decided(.short(let shortages))? = try await q.state("ann", key: "second"), let ann = shortages.first
        else { throw ContractViolation("Ann was not refused.") }
        try same(
            [ann.requested, ann.state?.available, ann.heldByOthers, ann.heldByHolder], [2, 1, 2, 2], "Ann's shortage")
    }

    private static func passingRefusals(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 1)
        let claims = [q.claim([Line(a)], by: "ann"), q.claim([Line(a)], by: "bob")]
        try same(try await q.run(claims), [.held, .refused], "The verdicts")
        // Ann may still cancel her hold, so Bob can join the line again.
        guard case .waiting? = try await q.enqueue([claims[1]]).first else {
            throw ContractViolation("A refused request that may still succeed could not be queued again.")
        }
        _ = try await q.rig.resolve(.confirm, claims[0].id, by: "ann").expectDone()
        try same(try await q.decide([claims[1]]), [.refused], "When it is sold")
        try await q.rig.stock(a, 1)
        try same(try await q.run([claims[1]]), [.held], "After a delivery")
    }

    private static func seats(_ q: QueueChecker) async throws {
        try await q.prepare()
        let seats = [try await q.rig.stock(.seat("hall", "A1"), 0), try await q.rig.stock(.seat("hall", "A2"), 1)]
        let claim = q.claim((seats + [.counted("a")]).map { Line($0) }, by: "ann")
        _ = try await q.enqueue([claim])
        try same(try await q.store.shortages(for: [claim]), [[]], "While it waits")
        try same(try await q.store.requests([q.name("bob"), q.name("ann")]).map { $0?.seats }, [nil, seats], "Seats")
        try same(try await q.decide([claim]), [.refused], "The verdict")
        try same(try await q.store.shortages(for: [claim]).map(\.count), [2], "When it is refused")
        try same(try await q.store.requests([q.name("ann")]).map { $0?.seats }, [seats], "Seats of a refusal")
    }

    private static func keptTicket(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        try await q.rig.hold([Line(a)], by: "ann")
        let claim = q.claim([Line(a)], by: "ann", limit: 1)
        _ = try await q.enqueue([claim])
        _ = try await q.store.withdraw(q.name("ann"), asker: nil)
        try same(try await q.store.claim(claim, by: .atomic), .holdLimit(current: 1), "Outside the line")
        try same(try await q.state("ann"), .withdrawn, "The ticket")
    }

    private static func unknownBuckets(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        let claims = [
            q.claim([Line(.counted("nothing"))], by: "ann"), q.claim([Line(a), Line(.counted("nothing"))], by: "bob"),
            q.claim([Line(a)], by: "cid"),
        ]
        try same(try await q.run(claims), [.refused, .refused, .held], "The verdicts")
        try check(try await refusal(q, "ann").state == nil, "An unknown bucket has a state.")
        try same(try await refusal(q, "bob").bucket, .counted("nothing"), "The bucket that Bob lacks")
        try await q.rig.expect(a, held: 1)
    }

    private static func batchHoldLimit(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 9)
        try await q.rig.hold([Line(a)], by: "ann")
        let claims = (1...3).map { q.claim([Line(a)], by: "ann", key: "\($0)", limit: 2) }
        let other = q.claim([Line(a)], by: "bob", limit: 2)
        try same(try await q.run(claims + [other]), [.held, .refused, .refused, .held], "The verdicts")
        try same(try await q.state("ann", key: "2"), .decided(.holdLimit(current: 2)), "Ann's second request")
        try await q.rig.expect(a, held: 3)
    }

    private static func overdueHolds(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 1)
        let b = try await q.rig.stock(.counted("b"), 5)
        let old = try await q.rig.hold([Line(a)], by: "zoe")
        try await q.rig.harness.age(old.id, by: .seconds(700))
        let claims = [q.claim([Line(b)], by: "ann"), q.claim([Line(a)], by: "bob")]
        _ = try await q.enqueue(claims)
        let turns = claims.compactMap(\.request?.name).map { QueueBatch.Turn($0) }
        let first = try await q.store.decide(try await q.batch(turns, isFinal: false))
        try same(first, .overdue([a]), "The outcome with an overdue hold")
        try same(try await q.state("ann"), .waiting, "Ann's request for another bucket")
        try await q.rig.expect(b, held: 0)
        try same(try await q.store.expire([a], limit: 10).map(\.id), [old.id], "Expired")
        guard case .decided(_, let verdicts) = try await q.store.decide(try await q.batch(turns, isFinal: false)) else {
            throw ContractViolation("The batch was not decided, although no hold is overdue.")
        }
        try same(verdicts.map(\.kind), [.held, .held], "The verdicts")
        // No hold is overdue now, so a shortage leads to a refusal.
        let late = q.claim([Line(a)], by: "cid")
        _ = try await q.enqueue([late])
        let last = try await q.store.decide(try await q.batch([QueueBatch.Turn(q.name("cid"))], isFinal: false))
        guard case .decided(_, let refused) = last else {
            throw ContractViolation("Unexpected outcome for a shortage: \(last).")
        }
        try same(refused.map(\.kind), [.refused], "The last verdict")
    }

    private static func overdueAtTheEnd(_ q: QueueChecker) async throws {
        try await q.prepare()
        let buckets = [
            try await q.rig.stock(.counted("a"), 1), try await q.rig.stock(.seat("hall", "1"), 1),
        ]
        for bucket in buckets {
            let old = try await q.rig.hold([Line(bucket)], by: "zoe")
            try await q.rig.harness.age(old.id, by: .seconds(700))
            let claim = q.claim([Line(bucket)], by: "ann", key: bucket.item)
            try same(try await q.run([claim]), [.refused], "Before the overdue hold is swept")
            _ = try await q.store.expire([bucket], limit: 10)
            guard case .waiting? = try await q.enqueue([claim]).first else {
                throw ContractViolation("\(bucket) is free, but the refused request could not be queued again.")
            }
            try same(try await q.decide([claim]), [.held], "At the second turn")
        }
    }

    private static func ownHolds(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 1)
        let own = try await q.rig.hold([Line(a)], by: "ann")
        let claim = q.claim([Line(a)], by: "ann")
        try same(try await q.run([claim]), [.refused], "While she holds the last one herself")
        _ = try await q.rig.resolve(.cancel, own.id).expectDone()
        try same(try await q.run([claim]), [.held], "After she has cancelled her hold")
    }

    private static func adviceInBatch(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 1)
        let claims = ["ann", "bob"].map { q.claim([Line(a)], by: $0) }
        try same(try await q.run(claims), [.held, .refused], "The verdicts")
        let release = try await refusal(q, "bob").nextReleaseAt
        try check(release != nil, "The refusal does not say when the hold from the same batch expires.")
    }

    private static func queuedNames(_ q: QueueChecker) async throws {
        try await q.prepare()
        let item = #"a "b" \ 'c' {"d": [1, null]}, é 한국어 🎟"#.replacing("{", with: "(").replacing("}", with: ")")
        let bucket = try await q.rig.stock(.counted(item), 5)
        let holder = #"O'Hara, "x" \\ {1,NULL}"#
        let claim = q.claim([Line(bucket)], by: holder, key: #"{"a":"\u0000"}"#)
        try same(try await q.run([claim]), [.held], "The verdict")
        let found = try await q.rig.store.reservation(claim.id, holder: holder)
        try same(found?.lines.map(\.bucket), [bucket], "The bucket")
        try same(found?.expiresAt.timeIntervalSince(found?.createdAt ?? .distantPast), 600, "The hold's duration")
    }
}
