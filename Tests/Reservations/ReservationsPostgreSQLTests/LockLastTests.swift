import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import TestSupport
import Testing

@Suite("Batches that lock their buckets last", .timeLimit(.minutes(5)))
struct LockLastTests {
    private static let turn = "SELECT pg_advisory_xact_lock(turn_lock())"
    private static let mode = BatchMode.takeTurn(wait: .seconds(120))
    private static let shirt = Bucket.counted("shirt")
    private static let cap = Bucket.counted("cap")

    private static func claim(
        _ lines: Line..., by holder: String = "ann", ttl: Duration = .seconds(3_600), limit: Int = 9
    ) -> Claim {
        Claim(
            id: .make(), holder: holder, cart: Cart(trusted: lines), ttl: ttl, totalHold: ttl, maximumLiveHolds: limit,
            request: RequestKey(caller: holder, key: "\(ReservationID.make())", operation: "reserve", fingerprint: "f"))
    }

    private static func hold(_ claim: Claim, in store: PostgreSQLReservationStore) async throws -> Resolution {
        _ = try await store.claim(claim, by: .atomic)
        return Resolution(
            id: claim.id, holder: claim.holder, kind: .confirm, actor: claim.holder,
            request: RequestKey(caller: claim.holder, key: "payment", operation: "confirm", fingerprint: "f"))
    }

    /// Keeps the turn until the batch waits for it, and then runs `meanwhile`. Returns the batch's result, and how many
    /// ledger entries it had written before its turn.
    private static func whileWaiting<Value: Sendable>(
        _ bystander: Bystander, _ batch: @escaping @Sendable () async throws -> Value,
        meanwhile: @Sendable () async throws -> Void = {}
    ) async throws -> (result: Value, entries: Int) {
        let numbered = { @Sendable in
            try await Int(bystander.client.query("SELECT last_value FROM ledger_sequence_seq")[0, 0] ?? "") ?? 0
        }
        let (task, entries) = try await bystander.during([turn], commits: false) {
            let before = try await numbered()
            let task = try await bystander.start(until: "advisory", batch)
            let entries = try await numbered() - before
            #expect(
                try await bystander.client.query("SELECT locked_buckets(ARRAY(SELECT id FROM bucket))")[0, 0] == "{}")
            try await meanwhile()
            return (task, entries)
        }
        return (try await task.value, entries)
    }

    enum Reason: CaseIterable {
        case none, scarceStock, seat, shortHold, secondOfHolder, token, versions
    }

    @Test("A claim is written before the turn, unless it has a reason to lock first", arguments: Reason.allCases)
    func claims(reason: Reason) async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await [shop.stock("shirt", 1_000), shop.stock("cap", 15)]
            let second =
                switch reason {
                case .scarceStock: Self.claim(Line(Self.shirt), Line(Self.cap), by: "bob")
                case .seat: Self.claim(Line(try await shop.seats(1)[0]), by: "bob")
                case .shortHold: Self.claim(Line(Self.shirt), by: "bob", ttl: .seconds(1_000))
                case .secondOfHolder: Self.claim(Line(Self.shirt))
                case .none, .token, .versions: Self.claim(Line(Self.shirt), by: "bob")
                }
            let rule: ClaimRule =
                switch reason {
                case .token: .fenced(token: 7)
                case .versions: .optimistic(versions: [Self.shirt: try await store.states(of: [Self.shirt])[0].version])
                default: .atomic
                }
            let (answers, entries) = try await Self.whileWaiting(bystander) {
                try await store.attempt(batch: [Self.claim(Line(Self.shirt)), second], by: rule, mode: Self.mode)
            }
            #expect(entries == [.none: 2, .token: 0, .versions: 0][reason, default: 1])
            for answer in answers {
                let hold = try #require(answer?.outcome.newHold)
                #expect(try await shop.stored(hold) == hold)
            }
        }
    }

    @Test(
        "A confirmation or a cancellation is written before the turn, unless its hold may end during the wait",
        arguments: [Resolution.Kind.confirm, .cancel])
    func resolutions(kind: Resolution.Kind) async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await shop.stock("shirt", 2)
            let claims = [Self.claim(Line(Self.shirt), ttl: .seconds(119)), Self.claim(Line(Self.shirt), by: "bob")]
            _ = try await store.attempt(batch: claims, by: .atomic, mode: .wait)
            let batch = claims.map { Resolution(id: $0.id, holder: $0.holder, kind: kind, actor: "x") }
            let (outcomes, entries) = try await Self.whileWaiting(bystander) {
                try await store.resolve(batch: batch, mode: Self.mode)
            }
            #expect(entries == 1)
            for (claim, outcome) in zip(claims, outcomes) {
                #expect(try await outcome == store.reservation(claim.id, holder: nil).map { .done($0) })
            }
            #expect(try await store.states(of: [Self.shirt]).map(\.available) == [kind == .confirm ? 0 : 2])
        }
    }

    @Test("If the stock runs short before the turn, the batch sells what is left, and the feed shows only that")
    func runsShort() async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await [shop.stock("shirt", 100), shop.stock("cap", 100)]
            let claims = [
                Self.claim(Line(Self.shirt)), Self.claim(Line(Self.shirt), Line(Self.cap), by: "bob"),
                Self.claim(Line(Self.cap), by: "cid"),
            ]
            let (answers, entries) = try await Self.whileWaiting(
                bystander, { try await store.attempt(batch: claims, by: .atomic, mode: Self.mode) },
                meanwhile: {
                    _ = try await store.claim(Self.claim(Line(Self.shirt, quantity: 99), by: "zoe"), by: .atomic)
                })
            #expect(entries == 4)
            #expect(answers.map { $0?.outcome.newHold != nil } == [true, false, true])
            guard case .short(let shortages) = answers[1]?.outcome else { throw ContractViolation("Not refused.") }
            #expect(shortages.map(\.state?.held) == [100])
            #expect(try await !store.hasRequest(RequestName(caller: "bob", key: claims[1].request?.key ?? "")))
            #expect(try await shop.service.feed.page().events.map(\.reservation.holder) == ["zoe", "ann", "cid"])
        }
    }

    @Test("A row that is locked at the turn leaves out only its own buyers", arguments: [false, true])
    func lockedRow(confirms: Bool) async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await [shop.stock("shirt", 100), shop.stock("cap", 100)]
            let claims = [Self.claim(Line(Self.shirt)), Self.claim(Line(Self.cap), by: "bob")]
            let payments = try await confirms ? [Self.hold(claims[0], in: store), Self.hold(claims[1], in: store)] : []
            let send = { @Sendable in
                guard confirms else {
                    return try await store.attempt(batch: claims, by: .atomic, mode: Self.mode).map { $0 != nil }
                }
                return try await store.resolve(batch: payments, mode: Self.mode).map { $0 != nil }
            }
            let lock = "SELECT FROM bucket WHERE item = 'shirt' FOR UPDATE"
            #expect(try await bystander.during([lock], commits: false, send) == [false, true])
            #expect(try await send()[0])
        }
    }

    @Test(
        "The server reports an obstacle, and writes nothing in vain if the client names it",
        arguments: [
            ("request_late_turn('1s', '', '{}')", "1", "4"), ("request_late_turn('1s', '', '{1}')", "", "2"),
            ("request_late_turn('1s', '', NULL)", "", "2"),
        ])
    func obstacles(request: String, obstacles: String, numbered: String) async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await shop.stock("shirt", 100)
            let payment = try await Self.hold(Self.claim(Line(Self.shirt)), in: store)
            let statements = [
                "SELECT \(request)",
                "SELECT resolve_batch('cancel', '{\(payment.id)}', '{ann}', '{ann}', '{NULL}', '{NULL}', '{NULL}', '{NULL}')",
                """
                SELECT claim_batch(ARRAY[gen_random_uuid()], '{bob}', '{900000000}', '{900000000}', '{9}', '{1}', '{1}',
                    '{NULL}', '{NULL}', '{NULL}', '{NULL}', '{counted}', '{shirt}', '{""}', '{""}', '{1}', NULL, NULL, NULL)
                """,
                "SELECT current_setting('reservations.obstacles'), last_value FROM ledger_sequence_seq",
            ]
            let results = try await bystander.during(["SELECT FROM bucket FOR UPDATE"], commits: false) {
                try await store.client.run(statements.map { Statement($0) }, mayCommit: true)
            }
            #expect(results.last?.values == [obstacles, numbered])
        }
    }

    @Test("A sale that closes while the batch waits for its turn grants nothing")
    func closing() async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await shop.stock("shirt", 100, limit: 9)
            let (answers, _) = try await Self.whileWaiting(
                bystander,
                {
                    _ = try await store.client.query("UPDATE reservation_item SET closes_at = now() + interval '1 s'")
                    return try await store.attempt(batch: [Self.claim(Line(Self.shirt))], by: .atomic, mode: Self.mode)
                },
                meanwhile: {
                    try await waitUntil("the sale has closed") {
                        try await bystander.client.query("SELECT closes_at <= now() FROM reservation_item")[0, 0] == "t"
                    }
                })
            guard case .short = answers[0]?.outcome else { throw ContractViolation("Not refused.") }
            #expect(try await store.states(of: [Self.shirt]).map(\.held) == [0])
        }
    }

    @Test("The last step gives up if a hold has ended before the turn came")
    func deadline() async throws {
        try await withPatientShop { _, store, _ in
            let statements = ["SELECT request_late_turn('1s', '', '{}')", "SELECT lock_last('{}', NULL, now())"]
            let error = await #expect(throws: DatabaseError.self) {
                try await store.client.run(statements.map { Statement($0) }, mayCommit: false)
            }
            #expect(error?.sqlState == "RS005")
        }
    }

    @Test("Limits and terms refuse the same claims as in a batch that locks first")
    func limits() async throws {
        try await withPatientShop { shop, store, _ in
            _ = try await [shop.stock("shirt", 1_000, limit: 2), shop.stock("cap", 1_000), shop.stock("late", 1_000)]
            try await shop.buy(Line(Self.shirt, quantity: 2), by: "ann")
            _ = try await shop.hold(Line(Self.cap), by: "bob")
            _ = try await shop.schedule("late", opens: 1)
            let claims = [
                Self.claim(Line(Self.shirt)), Self.claim(Line(Self.cap), by: "bob", limit: 1),
                Self.claim(Line(Self.shirt, quantity: 3), by: "cid"), Self.claim(Line(.counted("late")), by: "dan"),
                Self.claim(Line(Self.shirt, quantity: 2), by: "eve"), Self.claim(Line(Self.shirt), by: "eve"),
            ]
            let answers = try await store.attempt(batch: claims, by: .atomic, mode: Self.mode)
            #expect(answers.allSatisfy { $0 != nil })
            #expect(answers.compactMap { $0?.outcome.newHold?.id } == [claims[4].id])
        }
    }

    @Test("While a batch waits with its entries, the feed holds back later ones, and its buyer can pass no limit")
    func waiting() async throws {
        try await withPatientShop { shop, store, bystander in
            _ = try await shop.stock("shirt", 100)
            _ = try await Self.whileWaiting(
                bystander,
                {
                    try await store.attempt(
                        batch: [Self.claim(Line(Self.shirt), limit: 1)], by: .atomic, mode: Self.mode)
                },
                meanwhile: {
                    let others = [Self.claim(Line(Self.shirt), limit: 1), Self.claim(Line(Self.shirt), by: "bob")]
                    let answers = try await store.attempt(batch: others, by: .atomic, mode: .skip)
                    #expect(answers.map { $0 != nil } == [false, true])
                    #expect(try await store.events(after: 0, limit: 9).events == [])
                })
            #expect(try await shop.service.feed.page().events.map(\.reservation.holder) == ["ann", "bob"])
        }
    }
}

extension ClaimOutcome {
    fileprivate var newHold: Reservation? { if case .held(let hold) = self { hold } else { nil } }
}
