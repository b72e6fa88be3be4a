import Reservations

extension StoreConformance {
    /// The contract of ``QueueingReservationStore``, for stores that implement it.
    package static var queueChecks: [ConformanceCheck] { intakeChecks + batchChecks + refusalChecks }

    private static var intakeChecks: [ConformanceCheck] {
        [
            queueCheck("Partitions are created once, and another number of partitions is refused", partitions),
            queueCheck("Queued requests are numbered in order, separately in each partition", numbers),
            queueCheck(
                "A repeated request keeps its number in the line, and another request with the same key is refused",
                repetition),
            queueCheck("A line limits both its length and the number of requests per caller", limits),
            queueCheck("A full line accepts new requests once its requests have been served", drained),
            queueCheck("A line counts as empty when all its requests have been withdrawn", abandoned),
            queueCheck("Withdrawn requests do not count towards a line's limits", leavers),
            queueCheck("A long, full line accepts exactly as many new requests as have been withdrawn", longLine),
            queueCheck("`lag` reports for each partition how many requests wait, and for how long", lags),
            queueCheck("Waiting requests can be listed by number and by age", waiting),
            queueCheck("A direct claim with the key of a waiting request is refused as in progress", directKeys),
            queueCheck("Requests that are queued concurrently each get a distinct number", concurrentIntake),
            queueCheck("`forgetRequests` forgets decided requests and keeps waiting ones", forgettingQueued),
            queueCheck(
                "A result is kept for the full time after its decision, however old the request is", keptAnswers),
            queueCheck("A waiting request is still listed after the clock was set back", clockSetBack),
            queueCheck(
                "A request that two processes have queued keeps its place when one of them withdraws it", askers),
        ]
    }

    private static func partitions(_ q: QueueChecker) async throws {
        try same(try await q.store.preparePartitions(3), [0, 0, 0], "Served")
        try same(try await q.store.preparePartitions(3), [0, 0, 0], "Served, asked again")
        var refusal: StoreError?
        do throws(StoreError) {
            _ = try await q.store.preparePartitions(4)
        } catch {
            refusal = error
        }
        try same(refusal?.code, .misconfigured, "Another number of partitions")
    }

    private static func numbers(_ q: QueueChecker) async throws {
        try await q.prepare()
        let first = try await q.enqueue(["ann", "bob", "cid"].map { q.claim([Line(.counted("a"))], by: $0) })
        try same(first, [.waiting(number: 1), .waiting(number: 2), .waiting(number: 3)], "The first three requests")
        try same(
            try await q.enqueue([q.claim([Line(.counted("a"))], by: "dan")]), [.waiting(number: 4)], "The next request")
        let other = try await q.enqueue([q.claim([Line(.counted("b"))], by: "eve")], in: 1)
        try same(other, [.waiting(number: 1)], "In the other line")
        try same(try await q.enqueue([]), [], "An empty list of requests")
    }

    private static func repetition(_ q: QueueChecker) async throws {
        try await q.prepare()
        let claim = q.claim([Line(.counted("a"))], by: "ann")
        try same(try await q.enqueue([claim]), [.waiting(number: 1)], "The first call")
        let twin = q.claim([Line(.counted("a"))], by: "ann")
        try same(try await q.enqueue([twin]), [.waiting(number: 1)], "Repeated")
        let other = q.claim([Line(.counted("a"))], by: "ann", print: "another")
        let stranger = q.claim([Line(.counted("a"))], by: "bob")
        let outcomes = try await q.enqueue([other, stranger])
        try same(outcomes.first, .key(.reused), "Another request")
        guard case .waiting(let number) = outcomes[1], number > 1 else {
            throw ContractViolation("The request of another caller: \(outcomes[1])")
        }
        // Names that differ only in Unicode normalization are different callers.
        let composed = try await q.enqueue([q.claim([Line(.counted("a"))], by: "\u{E9}")])
        let decomposed = try await q.enqueue([q.claim([Line(.counted("a"))], by: "e\u{301}")])
        try check(composed != decomposed, "Callers are not compared by bytes.")
    }

    private static func limits(_ q: QueueChecker) async throws {
        try await q.prepare()
        let narrow = IntakeLimits(waiting: 3, perCaller: 2)
        let claims = (1...3).map { q.claim([Line(.counted("a"))], by: "ann", key: "\($0)") }
        try same(
            try await q.store.enqueue(claims, in: 0, limits: narrow),
            [.waiting(number: 1), .waiting(number: 2), .callerLimit(current: 2)], "One caller")
        let more = ["bob", "cid"].map { q.claim([Line(.counted("a"))], by: $0) }
        let outcomes = try await q.store.enqueue(more, in: 0, limits: IntakeLimits(waiting: 100, perCaller: 2))
        try check(outcomes.allSatisfy { if case .waiting = $0 { true } else { false } }, "Others: \(outcomes)")
        let full = try await q.store.enqueue([q.claim([Line(.counted("a"))], by: "dan")], in: 0, limits: narrow)
        guard case .full(let waiting)? = full.first, waiting >= 3 else { throw ContractViolation("Full: \(full)") }
        // A waiting request is answered even if the line is full.
        try same(try await q.store.enqueue([claims[0]], in: 0, limits: narrow), [.waiting(number: 1)], "Repeated")
    }

    /// Refused and repeated requests take no place in the line.
    private static func drained(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 9)
        let narrow = IntakeLimits(waiting: 2, perCaller: 5)
        let first = ["ann", "bob"].map { q.claim([Line(a)], by: $0) }
        _ = try await q.store.enqueue(first, in: 0, limits: narrow)
        for caller in ["cid", "dan", "eve", "fay"] {
            let outcome = try await q.store.enqueue([q.claim([Line(a)], by: caller)] + first, in: 0, limits: narrow)
            try same(outcome, [.full(waiting: 2), .waiting(number: 1), .waiting(number: 2)], "While it is full")
        }
        try await q.decide(first)
        for caller in ["gus", "hal"] {
            let outcome = try await q.store.enqueue([q.claim([Line(a)], by: caller)], in: 0, limits: narrow)
            guard case .waiting? = outcome.first else {
                throw ContractViolation("After the line was served: \(outcome)")
            }
        }
    }

    /// No request has been decided, yet none is waiting.
    private static func abandoned(_ q: QueueChecker) async throws {
        try await q.prepare()
        let narrow = IntakeLimits(waiting: 2, perCaller: 5)
        let claims = ["ann", "bob"].map { q.claim([Line(.counted("a"))], by: $0) }
        _ = try await q.store.enqueue(claims, in: 0, limits: narrow)
        for claim in claims { _ = try await q.store.withdraw(q.name(claim.holder), asker: nil) }
        try same(try await q.store.preparePartitions(2), [2, 0], "The numbers up to which no request waits")
        let outcome = try await q.store.enqueue([q.claim([Line(.counted("a"))], by: "cid")], in: 0, limits: narrow)
        try same(outcome, [.waiting(number: 3)], "The next request")
        try same(
            try await q.store.preparePartitions(2), [2, 0],
            "The numbers up to which no request waits, while a later one does")
    }

    private static func leavers(_ q: QueueChecker) async throws {
        try await q.prepare()
        let narrow = IntakeLimits(waiting: 3, perCaller: 2)
        let (ann, bob) = (q.claim([Line(.counted("a"))], by: "ann"), q.claim([Line(.counted("a"))], by: "bob"))
        _ = try await q.store.enqueue([ann], in: 0, limits: narrow)
        for round in 1...10 {
            let outcome = try await q.store.enqueue([bob], in: 0, limits: narrow)
            try same(outcome, [.waiting(number: Int64(round) + 1)], "Bob's request in round \(round)")
            _ = try await q.store.withdraw(q.name("bob"), asker: nil)
        }
        let others = ["cid", "dan", "eve"].map { q.claim([Line(.counted("a"))], by: $0) }
        let outcomes = try await q.store.enqueue(others, in: 0, limits: narrow)
        try same(outcomes, [.waiting(number: 12), .waiting(number: 13), .full(waiting: 3)], "Others")
    }

    /// The line is so long that a store does not count its requests on every call.
    private static func longLine(_ q: QueueChecker) async throws {
        try await q.prepare()
        let limits = IntakeLimits(waiting: 1_100, perCaller: 2)
        let claims = (0..<1_100).map { q.claim([Line(.counted("a"))], by: "buyer-\($0)") }
        for start in stride(from: 0, to: claims.count, by: 220) {
            _ = try await q.store.enqueue(Array(claims[start..<start + 220]), in: 0, limits: limits)
        }
        for buyer in 500..<510 { _ = try await q.store.withdraw(q.name("buyer-\(buyer)"), asker: nil) }
        var accepted = 0
        for round in 0..<3 {
            let more = (0..<6).map { q.claim([Line(.counted("a"))], by: "late-\(round)-\($0)") }
            for outcome in try await q.store.enqueue(more, in: 0, limits: limits) {
                if case .waiting = outcome { accepted += 1 }
            }
        }
        try same(accepted, 10, "How many more were accepted")
    }

    private static func lags(_ q: QueueChecker) async throws {
        try await q.prepare()
        let nobody = LineLag(waiting: 0, oldest: nil)
        try same(try await q.store.lag(), [nobody, nobody], "While nobody waits")
        let a = try await q.rig.stock(.counted("a"), 9)
        let claims = ["ann", "bob", "cid"].map { q.claim([Line(a)], by: $0) }
        _ = try await q.enqueue(claims)
        let lag = try await q.store.lag()
        try same(lag.map(\.waiting), [3, 0], "How many wait")
        try check(
            lag[0].oldest.map { $0 >= .zero } ?? false, "The age of the oldest waiting request is missing or negative.")
        try same(lag[1], nobody, "In the other line")
        _ = try await q.store.withdraw(q.name("ann"), asker: nil)
        try same(try await q.store.lag().first?.waiting, 2, "When the first has left")
        try await q.decide(Array(claims.dropFirst()))
        try same(try await q.store.lag(), [nobody, nobody], "After all requests were decided")
        _ = try await q.enqueue([q.claim([Line(a)], by: "dan")])
        try same(try await q.store.lag().map(\.waiting), [1, 0], "After a new request")
    }

    private static func waiting(_ q: QueueChecker) async throws {
        try await q.prepare()
        let names = ["ann", "bob", "cid", "dan"]
        _ = try await q.enqueue(names.map { q.claim([Line(.counted("a"))], by: $0) })
        _ = try await q.enqueue([q.claim([Line(.counted("b"))], by: "eve")], in: 1)
        _ = try await q.store.withdraw(q.name("bob"), asker: nil)
        let all = try await q.store.waiting(in: 0, after: 0, through: .max, longerThan: .zero, limit: 10)
        try same(all.map(\.name.caller), ["ann", "cid", "dan"], "All")
        try same(all.map(\.number), [1, 3, 4], "Their numbers")
        let some = try await q.store.waiting(in: 0, after: 1, through: 3, longerThan: .zero, limit: 10)
        try same(some.map(\.name.caller), ["cid"], "Between two numbers")
        let one = try await q.store.waiting(in: 0, after: 0, through: .max, longerThan: .zero, limit: 1)
        try same(one.map(\.name.caller), ["ann"], "With a limit of one")
        let old = try await q.store.waiting(in: 0, after: 0, through: .max, longerThan: .seconds(3_600), limit: 10)
        try same(old, [], "Waiting for more than an hour")
    }

    private static func directKeys(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        let claim = q.claim([Line(a)], by: "ann")
        _ = try await q.enqueue([claim])
        try same(try await q.store.claim(claim, by: .atomic), .key(.inProgress), "While it waits")
        try await q.decide([claim])
        guard case .replayed(let reservation) = try await q.store.claim(claim, by: .atomic) else {
            throw ContractViolation("The key of a decided request was not replayed.")
        }
        try same(reservation.id, claim.id, "The reservation")
        // A withdrawn request can be claimed directly.
        let other = q.claim([Line(a)], by: "bob")
        _ = try await q.enqueue([other])
        _ = try await q.store.withdraw(q.name("bob"), asker: nil)
        _ = try await q.store.claim(other, by: .atomic).expectHeld()
        guard case .decided(.replayed)? = try await q.enqueue([other]).first else {
            throw ContractViolation("A request that was claimed directly was queued again.")
        }
    }

    private static func concurrentIntake(_ q: QueueChecker) async throws {
        try await q.prepare()
        let outcomes = try await together(40) { index in
            // Each request is sent twice.
            try await q.enqueue([q.claim([Line(.counted("a"))], by: "buyer-\(index / 2)")])
        }
        let numbers = outcomes.flatMap { $0 }.compactMap { if case .waiting(let number) = $0 { number } else { nil } }
        let waiting = try await q.store.waiting(in: 0, after: 0, through: .max, longerThan: .zero, limit: 100)
        try same(waiting.count, 20, "Waiting")
        try same(Set(waiting.map(\.number)).count, 20, "Numbers")
        try check(
            Set(numbers).isSubset(of: Set(waiting.map(\.number))),
            "A call returned a number that no waiting request has.")
    }

    private static func forgettingQueued(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        let (done, waits) = (q.claim([Line(a)], by: "ann"), q.claim([Line(a)], by: "bob"))
        _ = try await q.enqueue([done, waits])
        try await q.decide([done])
        var forgotten = 0
        // Retry, because a record that was written in this millisecond is not yet older than now.
        while forgotten == 0 { forgotten = try await q.store.forgetRequests(olderThan: .zero, limit: 10) }
        let states = try await q.store.requests([q.name("ann"), q.name("bob")])
        try same(states.map { $0 == nil }, [true, false], "Forgotten")
    }

    private static func keptAnswers(_ q: QueueChecker) async throws {
        try await q.prepare()
        let a = try await q.rig.stock(.counted("a"), 5)
        let (waits, returns, goes) = (
            q.claim([Line(a)], by: "ann"), q.claim([Line(a)], by: "bob"), q.claim([Line(a)], by: "cid")
        )
        _ = try await q.enqueue([waits, returns, goes])
        for name in ["bob", "cid"] { _ = try await q.store.withdraw(q.name(name), asker: nil) }
        try await q.rig.harness.ageRequests(by: .seconds(7_200))
        _ = try await q.enqueue([returns])
        try same(try await q.decide([waits, returns]), [.held, .held], "The verdicts")
        // A request that left may also be claimed directly.
        _ = try await q.store.claim(goes, by: .atomic).expectHeld()
        guard case .decided(.replayed)? = try await q.state("cid") else {
            throw ContractViolation(
                "A request that was withdrawn and then claimed directly does not report its reservation.")
        }
        _ = try await q.store.forgetRequests(olderThan: .seconds(3_600), limit: 10)
        for claim in [waits, returns, goes] {
            let again = q.claim([Line(a)], by: claim.holder)
            guard case .decided(.replayed(let known))? = try await q.enqueue([again]).first, known.id == claim.id else {
                throw ContractViolation("The result for \(claim.holder) was forgotten although it was recent.")
            }
        }
        try await q.rig.expect(a, held: 3)
    }

    private static func clockSetBack(_ q: QueueChecker) async throws {
        try await q.prepare()
        _ = try await q.enqueue([q.claim([Line(.counted("a"))], by: "ann")])
        try await q.rig.harness.ageRequests(by: .seconds(-3_600))
        let waiting = try await q.store.waiting(in: 0, after: 0, through: .max, longerThan: .seconds(60), limit: 10)
        try same(waiting.map(\.name.caller), ["ann"], "The waiting callers")
    }

    private static func askers(_ q: QueueChecker) async throws {
        try await q.prepare()
        var claim = q.claim([Line(.counted("a"))], by: "ann")
        var stranger = q.claim([Line(.counted("b"))], by: "ann", print: "another")
        (claim.asker, stranger.asker) = (1, 3)
        try same(try await q.enqueue([claim]), [.waiting(number: 1)], "The first call")
        try same(try await q.enqueue([claim]), [.waiting(number: 1)], "The repeated call")
        try same(try await q.enqueue([stranger]), [.key(.reused)], "Another request with the same key")
        try same(
            try await q.store.withdraw(q.name("ann"), asker: 3)?.state, .waiting,
            "After a withdrawal by an unrelated process")
        try same(
            try await q.store.withdraw(q.name("ann"), asker: 1)?.state, .withdrawn,
            "After a withdrawal by the only process")
        try same(try await q.enqueue([claim]), [.waiting(number: 2)], "Queued again")
        claim.asker = 2
        try same(try await q.enqueue([claim]), [.waiting(number: 2)], "Queued by another process too")
        for asker in [1, 2] as [Int64] {
            let state = try await q.store.withdraw(q.name("ann"), asker: asker)?.state
            try same(state, .waiting, "After a withdrawal by one of two processes")
        }
        try same(
            try await q.store.withdraw(q.name("ann"), asker: nil)?.state, .withdrawn,
            "After a withdrawal for all processes")
    }
}

/// Helpers for the checks of waiting lines.
struct QueueChecker: Sendable {
    let rig: Rig
    let store: any QueueingReservationStore

    static let generous = IntakeLimits(waiting: 10_000, perCaller: 1_000)

    func prepare(_ count: Int = 2) async throws {
        _ = try await store.preparePartitions(count)
    }

    func name(_ caller: String, key: String = "click") -> RequestName { RequestName(caller: caller, key: key) }

    func claim(
        _ lines: [Line], by holder: String, key: String = "click", print: String = "p", limit: Int? = nil,
        ttl: Duration = .seconds(600)
    ) -> Claim {
        rig.claim(
            lines, by: holder, ttl: ttl, limit: limit, key: StoreConformance.key(key, "reserve", print, by: holder))
    }

    func enqueue(_ claims: [Claim], in partition: Int = 0) async throws -> [IntakeOutcome] {
        try await store.enqueue(claims, in: partition, limits: Self.generous)
    }

    /// Takes the partition, and returns its current position.
    func take(_ partition: Int = 0, token: Int64 = 7) async throws -> QueuePosition {
        guard case .taken(let position, _) = try await store.takePartition(partition, token: token) else {
            throw ContractViolation("Partition \(partition) could not be taken with the token \(token).")
        }
        return position
    }

    /// Creates a batch that starts at the partition's current position.
    func batch(
        _ turns: [QueueBatch.Turn], in partition: Int = 0, token: Int64 = 7, isFinal: Bool = true
    ) async throws -> QueueBatch {
        let from = try await take(partition, token: token)
        return QueueBatch(
            partition: partition, token: token, from: from, through: QueuePosition(from.major + 1), turns: turns,
            isFinal: isFinal)
    }

    @discardableResult
    func decide(_ claims: [Claim], in partition: Int = 0, token: Int64 = 7) async throws -> [BatchOutcome.Verdict.Kind]
    {
        let turns = claims.compactMap(\.request?.name).map { QueueBatch.Turn($0) }
        let outcome = try await store.decide(try await batch(turns, in: partition, token: token))
        guard case .decided(_, let verdicts) = outcome else {
            throw ContractViolation("Unexpected outcome of the batch: \(outcome).")
        }
        return verdicts.map(\.kind)
    }

    func state(_ caller: String, key: String = "click") async throws -> QueuedRequest.State? {
        try await store.requests([name(caller, key: key)]).first.flatMap { $0 }?.state
    }

    /// Queues the claims, and then decides them.
    @discardableResult
    func run(_ claims: [Claim]) async throws -> [BatchOutcome.Verdict.Kind] {
        for outcome in try await enqueue(claims) {
            guard case .waiting = outcome else { throw ContractViolation("A request was not queued: \(outcome).") }
        }
        return try await decide(claims)
    }
}
