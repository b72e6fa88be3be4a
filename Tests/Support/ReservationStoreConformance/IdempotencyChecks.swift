import Reservations

extension StoreConformance {
    static var idempotency: [ConformanceCheck] {
        [
            ConformanceCheck(
                "A key replays its confirmation, and is refused for another fingerprint or operation", resolutionKeys),
            ConformanceCheck(
                "A second payment with another key is a conflict, not a repetition of the first", secondPayment),
            ConformanceCheck("Repeating a late confirmation with its key returns the new reservation", lateKey),
            ConformanceCheck("A key of a refused request may be used again", refusedKeys),
            ConformanceCheck("Restocking twice with one key adds once", restockKeys),
            ConformanceCheck(
                "A claim whose response was lost is replayed when it is repeated with its key", lostAnswer),
            ConformanceCheck("A key that the store has forgotten can be used for a new request", forgetting),
        ]
    }

    static func key(_ key: String, _ operation: String, _ print: String = "p", by caller: String = "ann") -> RequestKey
    {
        RequestKey(caller: caller, key: key, operation: operation, fingerprint: print)
    }

    private static func resolutionKeys(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let held = try await rig.hold([Line(a)])
        let other = try await rig.hold([Line(a)])
        let confirmed = try await rig.resolve(.confirm, held.id, key: key("pay", "confirm")).expectDone()
        let again = try await rig.resolve(.confirm, held.id, key: key("pay", "confirm")).expectRepeated()
        try same(again, confirmed, "Repeated")
        let reused = try await rig.resolve(.confirm, other.id, key: key("pay", "confirm", "another"))
        try same(reused, .key(.reused), "With another fingerprint")
        try same(
            try await rig.resolve(.cancel, other.id, key: key("pay", "cancel")), .key(.reused), "Another operation")
        _ = try await rig.resolve(.return, held.id, key: key("back", "return")).expectDone()
        // The key confirmed the reservation, but a repetition returns the reservation's current state.
        let later = try await rig.resolve(.confirm, held.id, key: key("pay", "confirm")).expectRepeated()
        try same(later.id, held.id, "The key's reservation")
        try same(later.state, .returned, "The state of the key's reservation")
        try await rig.expect(a, held: 1)
    }

    private static func secondPayment(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let held = try await rig.hold([Line(a)])
        let late = try await rig.hold([Line(a)])
        try await rig.harness.age(late.id, by: .seconds(700))
        let new = ReservationID.make()
        for (id, replacement) in [(held.id, nil), (late.id, new)] {
            let confirm = { (payment: String?) async throws -> ResolutionOutcome in
                let request = payment.map { key("\($0) \(id)", "confirm") }
                return try await rig.resolve(.confirm, id, replacement: replacement, key: request)
            }
            let first = try await confirm("first").expectDone()
            // The second payment is refused each time, because a call without effect is not recorded.
            for _ in 0..<2 { try await confirm("second").expectConflict(.confirmed) }
            try same(try await confirm("first").expectRepeated(), first, "The repeated first payment")
            try same(try await confirm(nil).expectRepeated(), first, "Without a key")
        }
        // If a reservation was confirmed without a key, no payment can count as a repetition of that confirmation.
        let open = try await rig.hold([Line(a)])
        _ = try await rig.resolve(.confirm, open.id).expectDone()
        try await rig.resolve(.confirm, open.id, key: key("late", "confirm")).expectConflict(.confirmed)
        try await rig.expect(a, held: 0, sold: 3)
    }

    private static func lateKey(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let held = try await rig.hold([Line(a)])
        try await rig.harness.age(held.id, by: .seconds(700))
        let id = ReservationID.make()
        let new = try await rig.resolve(.confirm, held.id, replacement: id, key: key("pay", "confirm")).expectDone()
        let again = try await rig.resolve(.confirm, held.id, replacement: id, key: key("pay", "confirm"))
        try same(try again.expectRepeated(), new, "Repeated")
        try await rig.expect(a, held: 0, sold: 1)
    }

    private static func refusedKeys(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 1)
        let held = try await rig.hold([Line(a)])
        let click = key("click", "reserve")
        let claim = rig.claim([Line(a)], by: "bob", key: key("click", "reserve", by: "bob"))
        _ = try await rig.store.claim(claim, by: .atomic).expectShort()
        try await rig.resolve(.return, held.id, key: click).expectConflict(.held)
        try same(try await rig.resolve(.cancel, .make(), key: click), .notFound, "Cancelling an unknown id")
        _ = try await rig.resolve(.cancel, held.id, key: click).expectDone()
        _ = try await rig.store.claim(claim, by: .atomic).expectHeld()
    }

    private static func restockKeys(_ rig: Rig) async throws {
        let bucket = Bucket.counted("a")
        let change = StockChange(bucket: bucket, delta: 5, actor: "stock", request: key("add", "restock"))
        let outcomes = try await together(8) { _ in try await rig.store.restock(change) }
        try same(outcomes.count { if case .done = $0 { true } else { false } }, 1, "Done")
        try same(try await rig.state(of: bucket).capacity, 5, "Capacity")
        let other = StockChange(bucket: bucket, delta: 6, actor: "stock", request: key("add", "restock", "6"))
        try same(try await rig.store.restock(other), .key(.reused), "With another fingerprint")
    }

    private static func lostAnswer(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let breaks = Tally()
        let flaky = FlakyStore(rig.store) { breaks.add() == 1 ? .answerLost : nil }
        let claim = { rig.claim([Line(a)], key: key("click", "reserve")) }
        do throws(StoreError) {
            _ = try await flaky.claim(claim(), by: .atomic)
            throw StoreError(.failed, "Nothing broke.")
        } catch {
            try same(error.effect, .unknown, "Effect")
        }
        _ = try await flaky.claim(claim(), by: .atomic).expectReplayed()
        try await rig.expect(a, held: 1)
    }

    private static func forgetting(_ rig: Rig) async throws {
        let a = try await rig.stock(.counted("a"), 9)
        let claim = { rig.claim([Line(a)], key: key("click", "reserve")) }
        _ = try await rig.store.claim(claim(), by: .atomic).expectHeld()
        try same(
            try await rig.store.forgetRequests(olderThan: .seconds(3_600), limit: 10), 0,
            "The number of recent keys that were forgotten")
        // Retry, because a store whose clock counts milliseconds may not yet see the keys as older than now.
        var forgotten = 0
        for _ in 0..<10_000 where forgotten < 1 {
            forgotten += try await rig.store.forgetRequests(olderThan: .zero, limit: 1)
        }
        try same(forgotten, 1, "Forgotten keys")
        _ = try await rig.store.claim(claim(), by: .atomic).expectHeld()
        try await rig.expect(a, held: 2)
    }
}
