import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import Testing

/// Every buyer who comes too late asks who holds what he wanted.
@Suite("Sold-out items with many holds", .serialized, .timeLimit(.minutes(5)))
struct SoldOutTests {
    /// How many rows of reservations and their lines this transaction has read.
    private let reads = Statement(
        """
        SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables
        WHERE relid IN ('reservation'::regclass, 'reservation_line'::regclass)
        """)

    /// An item with one hold for each unit, by `opera 1`, `opera 2`... They end one after the other, from `start` on.
    private func sellOut(_ item: String, _ count: Int, start: Duration, _ store: PostgreSQLReservationStore)
        async throws
    {
        let numbers = "generate_series(1, $2::int) AS t(n)"
        let statements = [
            // What is filled in here is nobody's request, and takes a slow machine longer than one may.
            Statement("SET LOCAL statement_timeout = 0"),
            Statement(
                "INSERT INTO bucket (kind, item, capacity, held) VALUES ('counted', $1, $2, $2)", [item, "\(count)"]),
            Statement(
                """
                INSERT INTO reservation (id, holder, state, expires_at, hard_deadline)
                SELECT md5($1::text || n)::uuid, $1::text || ' ' || n, 'held',
                    now() + $3::interval + n * interval '1 ms', now() + interval '1 day' FROM \(numbers)
                """, [item, "\(count)", "\(start.components.seconds) s"]),
            Statement(
                """
                INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive)
                SELECT md5($1::text || n)::uuid, b.id, 1, false FROM bucket b, \(numbers) WHERE b.item = $1::text
                """, [item, "\(count)"]),
        ]
        _ = try await store.client.run(statements, mayCommit: true, timeout: .seconds(100))
    }

    @Test("a refusal reads next to nothing, however many earlier holds other items have")
    func manyElsewhere() async throws {
        try await withStore({ $0.maximumConnections = 1 }) { store in
            let question = Statement(
                """
                SELECT h.own, h.others, h.next_release = r.expires_at
                FROM holds_on((SELECT id FROM bucket WHERE item = 'opera'), 300, 'ann', clock_timestamp()) h
                LEFT JOIN reservation r ON r.holder = 'opera 1' AND r.state = 'held'
                """)
            // Plans are made now, when the tables are empty, and stay with the connection.
            for _ in 0..<7 { _ = try await store.client.run([question], mayCommit: false) }
            try await sellOut("rock", 5_000, start: .seconds(600), store)
            try await sellOut("opera", 300, start: .seconds(900), store)
            // In one transaction: the numbers are of this session, and only grow.
            let rows = try await store.client.run([reads, question, reads], mayCommit: false)
            #expect(Array(rows[1][0]) == ["0", "300", "t"])
            let counts = [rows[0], rows[2]].compactMap { $0[0, 0].flatMap { Int($0) } }
            try #require(counts.count == 2)
            #expect(counts[1] - counts[0] < 100)
        }
    }

    @Test("holds of an item that are over are found without reading those of others")
    func manyOverElsewhere() async throws {
        try await withStore({ $0.maximumConnections = 1 }) { store in
            let question = Statement(
                "SELECT count(*) FROM expire(ARRAY['counted'], ARRAY['opera'], ARRAY[''], ARRAY[''], 100)")
            try await sellOut("opera", 1, start: .seconds(900), store)
            for _ in 0..<7 { _ = try await store.client.run([question], mayCommit: true) }
            try await sellOut("rock", 5_000, start: .seconds(-3600), store)
            let rows = try await store.client.run([reads, question, reads], mayCommit: true)
            #expect(rows[1][0, 0] == "0")
            let counts = [rows[0], rows[2]].compactMap { $0[0, 0].flatMap { Int($0) } }
            try #require(counts.count == 2)
            #expect(counts[1] - counts[0] < 100)
        }
    }

    @Test("a batch of holds to end is full although the sweeper has ended some since they were looked up")
    func sweptBetween() async throws {
        try await withStore { store in
            try await sellOut("opera", 3, start: .seconds(-3600), store)
            // So the sweeper's work looks to whoever has read the lines before its commit, and the reservations after it.
            _ = try await store.client.query(
                """
                UPDATE reservation SET state = 'expired', resolved_at = expires_at
                WHERE holder IN ('opera 1', 'opera 2')
                """)
            let ended = try await store.expire([.counted("opera")], limit: 2)
            #expect(ended.map(\.holder) == ["opera 3"])
        }
    }

    @Test("the next hold to end is another when the first one is extended, and none of those that are over")
    func changes() async throws {
        try await withStore { store in
            try await sellOut("shirt", 300, start: .seconds(600), store)
            var holds: [Reservation] = []
            for number in 1...3 {
                let holder = "shirt \(number)"
                let id = try await store.client.query("SELECT id FROM reservation WHERE holder = $1", [holder])[0, 0]
                let hold = try await store.reservation(#require(id.flatMap { ReservationID($0) }), holder: holder)
                holds.append(try #require(hold))
            }
            try await expectShortage(of: 300, until: holds[0], store)
            _ = try await store.extend(HoldExtension(id: holds[0].id, holder: "shirt 1", ttl: .seconds(3600)))
            try await expectShortage(of: 300, until: holds[1], store)
            try await PostgreSQLHarness(postgres: store).age(holds[1].id, by: .seconds(7200))
            try await expectShortage(of: 299, until: holds[2], store)
        }
    }

    private func expectShortage(of count: Int, until next: Reservation, _ store: PostgreSQLReservationStore)
        async throws
    {
        guard case .short(let shortages) = try await store.claim(claim(), by: .atomic) else {
            Issue.record("There is something left.")
            return
        }
        #expect(shortages.map(\.heldByOthers) == [count])
        #expect(shortages.map(\.nextReleaseAt) == [next.expiresAt])
    }
}
