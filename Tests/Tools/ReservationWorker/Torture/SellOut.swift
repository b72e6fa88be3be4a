import Reservations
import ReservationsPostgreSQL
import TestSupport

/// Runs an item's stock out again and again, while batches that have read ample stock wait for their turns.
struct SellOut: Sendable {
    private static let bucket = Bucket.counted("drop")
    private static let mode = BatchMode.takeTurn(wait: .milliseconds(400))

    let store: PostgreSQLReservationStore

    /// Stocks the item, and makes the server note when a batch starts over because nothing was left.
    func open() async throws {
        _ = try await store.restock(StockChange(bucket: Self.bucket, delta: 1_000, actor: "stock"))
        let definition = try await store.client.query("SELECT pg_get_functiondef('start_over'::regproc)")[0, 0] ?? ""
        let note = """
            BEGIN
                PERFORM nextval('public.sell_outs') FROM bucket b
                WHERE b.id = ANY (string_to_array(p_obstacles, ' ')::bigint[]) AND b.item = 'drop' AND b.held = b.capacity;
            """
        let statements = ["CREATE SEQUENCE public.sell_outs", definition.replacing("BEGIN", with: note)]
        _ = try await store.client.run(statements.map { Statement($0, isPrepared: false) }, mayCommit: true)
    }

    func hasHappened() async -> Bool {
        (try? await store.client.query("SELECT is_called FROM public.sell_outs"))?[0, 0] == "t"
    }

    func run(as name: String) async {
        var round = 0
        while !Parent.wantsAnEnd {
            round += 1
            let prefix = "\(name).drop.\(round)"
            async let small = hold([1, 1, 2], as: prefix, for: .seconds(300))
            async let rest = holdAll(as: prefix + ".all")
            await cancel(small + rest)
            try? await Task.sleep(for: .milliseconds(.random(in: 50...250)))  // sleep: leaves room for the other buyers
        }
    }

    /// The hold is short, because its process may be killed.
    private func holdAll(as holder: String) async -> [Reservation] {
        guard Bool.random(), let free = try? await store.states(of: [Self.bucket]).first?.available, free > 0 else {
            return []
        }
        return await hold([free], as: holder, for: .seconds(1))
    }

    private func hold(_ quantities: [Int], as prefix: String, for ttl: Duration) async -> [Reservation] {
        let claims = quantities.enumerated().map { index, quantity in
            Claim(
                id: .make(), holder: "\(prefix).\(index)", cart: Cart(trusted: [Line(Self.bucket, quantity: quantity)]),
                ttl: ttl, totalHold: ttl, maximumLiveHolds: 1, request: nil)
        }
        var holds: [Reservation] = []
        let answers = await reporting { () async throws(StoreError) in
            try await store.attempt(batch: claims, by: .atomic, mode: Self.mode)
        }
        for case .held(let hold)? in answers.map({ $0?.outcome }) {
            say("held \(hold.holder) \(hold.id)")
            holds.append(hold)
        }
        return holds
    }

    private func cancel(_ holds: [Reservation]) async {
        guard !holds.isEmpty else { return }
        let resolutions = holds.map { Resolution(id: $0.id, holder: $0.holder, kind: .cancel, actor: $0.holder) }
        let outcomes = await reporting { () async throws(StoreError) in
            try await store.resolve(batch: resolutions, mode: Self.mode)
        }
        for case .done(let hold)? in outcomes { say("cancelled \(hold.holder) \(hold.id)") }
        for (resolution, outcome) in zip(resolutions, outcomes) where outcome == nil {
            _ = try? await store.resolve(resolution)
        }
    }

    /// A batch may fail because the server restarts, but never because the stock has run out.
    private func reporting<Answer>(_ batch: () async throws(StoreError) -> [Answer]) async -> [Answer] {
        do {
            return try await batch()
        } catch {
            if [.failed, .refusedByConstraint].contains(error.code) { say("broken a batch failed: \(error.message)") }
            return []
        }
    }
}
