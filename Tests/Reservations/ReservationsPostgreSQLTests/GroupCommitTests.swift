import PostgreSQLSupport
import ReservationStoreConformance
import Reservations
import ReservationsPostgreSQL
import Testing

@Suite("Batches beside real locks", .serialized, .timeLimit(.minutes(5)))
struct GroupCommitTests {
    private let a = Bucket.counted("a")
    private let b = Bucket.counted("b")

    private func withCrowd(_ body: @Sendable (Crowd, PostgreSQLReservationStore) async throws -> Void) async throws {
        // Innocent members try again after a timeout, and then wait for nobody: a slow machine does not fail them.
        try await withStore(
            settings: ["idle_in_transaction_session_timeout": "0"], { $0.lockTimeout = .milliseconds(700) }
        ) { store in
            let rig = Rig(PostgreSQLHarness(postgres: store))
            // Rows are locked in this order. A cart that had `a` while it waited for `b` would race the others' timeouts.
            for bucket in [b, a] { _ = try await store.restock(StockChange(bucket: bucket, delta: 50, actor: "stock")) }
            try await body(try Crowd(rig, configure: { $0.limits.liveHoldsPerHolder = 10 }), store)
            try await rig.expectCleanAudit()
        }
    }

    @Test(
        "an open transaction fails only the member whose bucket, key or holder it has",
        arguments: [
            ("SELECT FROM bucket WHERE item = 'b' FOR UPDATE", "busy"),
            ("SELECT pg_advisory_xact_lock(holder_lock('bob'))", "busy"),
            (
                "SELECT begin_request('bob', 'click', 'reserve', 'f', gen_random_uuid(), NULL)",
                "idempotency-in-progress"
            ),
        ])
    func openTransaction(statement: String, answer: String) async throws {
        try await withCrowd { crowd, store in
            let answers = try await Bystander(client: store.client).during([statement], commits: false) {
                _ = try await crowd.block(a)
                let buyers = ["ann", "bob", "cid"].map {
                    crowd.buy($0 == "bob" ? [Line(a), Line(b)] : [Line(a)], as: $0)
                }
                try await crowd.release(whenWaiting: 3)
                return await crowd.answers(buyers)
            }
            #expect(answers == ["held", answer, "held"])
        }
    }

    @Test("after a vacuum with nothing held, no question about a holder reads the holds of others")
    func afterVacuum() async throws {
        try await withStore({ $0.maximumConnections = 1 }) { store in
            let shop = try ShopChecker(Rig(PostgreSQLHarness(postgres: store)))
            _ = try await shop.stock("shirt", 2_003, limit: 5)
            let fill = { (name: String) in
                var ids: [ReservationID] = []
                for batch in 0..<4 {
                    let claims = (0..<250).map { claim(limit: 10, by: "\(name) \(batch) \($0)") }
                    _ = try await store.attempt(batch: claims, by: .atomic, mode: .wait)
                    ids += claims.map(\.id)
                }
                return ids
            }
            let sales = try await fill("earlier").map { Resolution(id: $0, holder: nil, kind: .confirm, actor: "x") }
            _ = try await store.resolve(batch: sales, mode: .wait)
            _ = try await store.client.run(
                [Statement("VACUUM ANALYZE reservation", isPrepared: false)], mayCommit: true)
            _ = try await fill("buyer")
            // Granted, granted under the item's limit, and short.
            let claims = [1, 1, 4].map { quantity in
                Statement(
                    """
                    SELECT outcome FROM claim(gen_random_uuid(), 'ann', '{counted}', '{shirt}', '{""}', '{""}', '{\(quantity)}',
                        60000000, 60000000, 10, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL)
                    """)
            }
            let reads = Statement(
                "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'reservation'::regclass"
            )
            let rows = try await store.client.run([reads] + claims + [reads], mayCommit: true)
            #expect(rows[1...3].map { $0[0, 0] } == ["held", "held", "short"])
            let counts = [rows[0], rows[4]].compactMap { $0[0, 0].flatMap { Int($0) } }
            try #require(counts.count == 2)
            #expect(counts[1] - counts[0] < 100)
        }
    }

    @Test("nor does a search for a holder's reservations, or a request that joins or leaves a line")
    func otherPlansAfterVacuum() async throws {
        let notebook = Notebook()
        try await withStore(onNotice: { notebook.write($0) }, { $0.maximumConnections = 1 }) { store in
            try await stock(store, 1_000)
            _ = try await store.preparePartitions(1)
            let limits = IntakeLimits(waiting: 9_999, perCaller: 9)
            let fill = { (name: String) in
                let claims = (0..<500).map { claim(key: "click", by: "\(name) \($0)") }
                _ = try await store.enqueue(claims, in: 0, limits: limits)
                let holds = (0..<500).map { claim(by: "\(name) \($0)") }
                _ = try await store.attempt(batch: holds, by: .atomic, mode: .wait)
                return holds.map(\.id)
            }
            let sales = try await fill("earlier").map { Resolution(id: $0, holder: nil, kind: .confirm, actor: "x") }
            _ = try await store.resolve(batch: sales, mode: .wait)
            _ = try await store.client.query("UPDATE request SET state = 'withdrawn'")
            let vacuum = Statement("VACUUM ANALYZE reservation, request", isPrepared: false)
            _ = try await store.client.run([vacuum], mayCommit: true)
            _ = try await fill("buyer")
            for sql in [
                "LOAD 'auto_explain'", "SET auto_explain.log_nested_statements = on",
                "SET auto_explain.log_level = notice",
                "SET auto_explain.log_min_duration = 0",
            ] {
                _ = try await store.client.run([Statement(sql, isPrepared: false)], mayCommit: true)
            }
            _ = try await store.reservations(matching: ReservationQuery(holder: "buyer 1"), after: nil, limit: 9)
            _ = try await store.withdraw(RequestName(caller: "buyer 2", key: "click"), asker: nil)
            _ = try await store.enqueue([claim(key: "click")], in: 0, limits: limits)
            let plans = notebook.take().joined(separator: "\n")
            #expect(plans.contains("reservation_holds_of") && plans.contains("request_in_line_of"))
            #expect(!plans.contains("reservation_due"))
            #expect(!plans.contains(#/request_in_line on [^\n]*\n\s*Filter/#), "\(plans)")
        }
    }
}
