import PostgreSQLSupport
import Reservations
import ReservationsPostgreSQL
import Testing

/// These tests run invalid SQL directly, bypassing the library.
@Suite("The PostgreSQL schema's constraints and audit", .serialized, .timeLimit(.minutes(5)))
struct SchemaTests {
    /// Bucket 1 has five units, of which two are held and one is sold. Bucket 2 is a held seat, and bucket 3 has five
    /// free units. Reservation `11...` is held, `22...` is confirmed, and `33...` is held but has no lines yet.
    private static let scene = [
        "INSERT INTO bucket (kind, item, capacity, held, sold, version, fence) VALUES ('counted', 'shirt', 5, 2, 1, 4, 7)",
        "INSERT INTO bucket (kind, item, label, capacity, held) VALUES ('seat', 'concert', 'A1', 1, 1)",
        "INSERT INTO bucket (kind, item, capacity) VALUES ('counted', 'cap', 5)",
        """
        INSERT INTO reservation (id, holder, state, expires_at, hard_deadline) VALUES
            ('11111111-1111-7111-8111-111111111111', 'ann', 'held', now() + interval '60 s', now() + interval '90 s'),
            ('33333333-3333-7333-8333-333333333333', 'cat', 'held', now() + interval '60 s', now() + interval '90 s')
        """,
        """
        INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, resolved_at) VALUES
            ('22222222-2222-7222-8222-222222222222', 'bob', 'confirmed', now(), now(), now())
        """,
        """
        INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive) VALUES
            ('11111111-1111-7111-8111-111111111111', 1, 2, false), ('11111111-1111-7111-8111-111111111111', 2, 1, true)
        """,
        """
        INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state) VALUES
            ('22222222-2222-7222-8222-222222222222', 1, 1, false, 'sold')
        """,
        """
        INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor) VALUES
            (1, '11111111-1111-7111-8111-111111111111', 1, 'hold', 2, 'ann'),
            (1, '11111111-1111-7111-8111-111111111111', 2, 'confirm', -2, 'ann')
        """,
        """
        INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id)
        VALUES ('ann', 'click', 'reserve', 'f', 'done', '11111111-1111-7111-8111-111111111111')
        """,
    ]

    /// A statement that adds a line to reservation `33...`.
    private static func line(_ bucket: Int, _ quantity: Int, exclusive: Bool, _ state: String = "held") -> String {
        """
        INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state)
        VALUES ('33333333-3333-7333-8333-333333333333', \(bucket), \(quantity), \(exclusive), '\(state)')
        """
    }

    static let wrongs: [(String, String)] = [
        ("holding more than the capacity", "UPDATE bucket SET held = held + 3 WHERE item = 'shirt'"),
        ("selling more than the capacity", "UPDATE bucket SET sold = 4 WHERE item = 'shirt'"),
        ("lowering the capacity below the held and sold units", "UPDATE bucket SET capacity = 2 WHERE item = 'shirt'"),
        ("a negative held count", "UPDATE bucket SET held = -1 WHERE item = 'shirt'"),
        ("a negative sold count", "UPDATE bucket SET sold = sold - 2 WHERE item = 'shirt'"),
        ("a seat with a capacity of 2", "UPDATE bucket SET capacity = 2 WHERE item = 'concert'"),
        ("a duplicate bucket", "INSERT INTO bucket (kind, item, capacity) VALUES ('counted', 'shirt', 1)"),
        ("a night without a date", "INSERT INTO bucket (kind, item, capacity) VALUES ('night', 'room', 1)"),
        ("deleting a bucket", "DELETE FROM bucket WHERE item = 'shirt'"),
        ("truncating the buckets", "TRUNCATE bucket"),
        ("changing a bucket's item", "UPDATE bucket SET item = 'trousers' WHERE item = 'shirt'"),
        ("changing a bucket's id", "UPDATE bucket SET id = DEFAULT WHERE item = 'shirt'"),
        ("changing a bucket's kind", "UPDATE bucket SET kind = 'night', night = '2026-01-01' WHERE item = 'shirt'"),
        ("changing a seat's label", "UPDATE bucket SET label = 'A2' WHERE item = 'concert'"),
        ("lowering a fence", "UPDATE bucket SET fence = 6 WHERE item = 'shirt'"),
        (
            "a line for a nonexistent reservation",
            """
            INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive)
            VALUES ('44444444-4444-7444-8444-444444444444', 1, 1, false)
            """
        ),
        ("a seat in two lines", line(2, 1, exclusive: true)),
        ("a seat's line that is not exclusive", line(2, 1, exclusive: false)),
        ("an exclusive line for a counted bucket", line(3, 1, exclusive: true)),
        ("a line for a nonexistent bucket", line(77, 1, exclusive: false)),
        (
            "a bucket twice in a reservation",
            """
            INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive)
            VALUES ('11111111-1111-7111-8111-111111111111', 1, 1, false)
            """
        ),
        ("a line with a quantity of 0", line(3, 0, exclusive: false)),
        ("changing a line's quantity", "UPDATE reservation_line SET quantity = 1 WHERE bucket_id = 1"),
        ("changing a line's bucket", "UPDATE reservation_line SET bucket_id = 3 WHERE bucket_id = 1"),
        ("making a seat's line non-exclusive", "UPDATE reservation_line SET exclusive = false WHERE exclusive"),
        (
            "moving a line to another reservation",
            "UPDATE reservation_line SET reservation_id = '33333333-3333-7333-8333-333333333333' WHERE exclusive"
        ),
        (
            "ending a line of a confirmed reservation",
            "UPDATE reservation_line SET state = 'ended' WHERE state = 'sold'"
        ),
        ("ending a line of a held reservation", "UPDATE reservation_line SET state = 'ended' WHERE exclusive"),
        ("selling a line of a held reservation", "UPDATE reservation_line SET state = 'sold' WHERE exclusive"),
        ("deleting a line", "DELETE FROM reservation_line WHERE exclusive"),
        ("truncating the lines", "TRUNCATE reservation_line"),
        ("deleting a reservation that has lines", "DELETE FROM reservation WHERE holder = 'ann'"),
        ("truncating the reservations", "TRUNCATE reservation CASCADE"),
        ("changing a reservation's holder", "UPDATE reservation SET holder = 'bob' WHERE holder = 'ann'"),
        (
            "changing a reservation's id",
            "UPDATE reservation SET id = '44444444-4444-7444-8444-444444444444' WHERE holder = 'cat'"
        ),
        ("changing a sold line back to held", "UPDATE reservation_line SET state = 'held' WHERE state = 'sold'"),
        (
            "a second confirmation in the ledger",
            """
            INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor)
            VALUES (1, '11111111-1111-7111-8111-111111111111', 2, 'confirm', -2, 'ann')
            """
        ),
        (
            "a cancellation after a confirmation in the ledger",
            """
            INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor)
            VALUES (1, '11111111-1111-7111-8111-111111111111', 2, 'cancel', -2, 'ann')
            """
        ),
        (
            "a ledger entry whose kind does not match its phase",
            """
            INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor)
            VALUES (1, '22222222-2222-7222-8222-222222222222', 1, 'confirm', -2, 'ann')
            """
        ),
        ("updating ledger entries", "UPDATE ledger SET held_delta = 0"),
        ("deleting a ledger entry", "DELETE FROM ledger WHERE sequence = 1"),
        ("truncating the ledger", "TRUNCATE ledger"),
        ("cancelling a confirmed reservation", "UPDATE reservation SET state = 'cancelled' WHERE holder = 'bob'"),
        (
            "changing a confirmed reservation back to held",
            "UPDATE reservation SET state = 'held', resolved_at = NULL WHERE holder = 'bob'"
        ),
        ("confirming without a resolution time", "UPDATE reservation SET state = 'confirmed' WHERE holder = 'ann'"),
        (
            "returning an unconfirmed hold",
            "UPDATE reservation SET state = 'returned', resolved_at = now() WHERE holder = 'ann'"
        ),
        ("an expiry after the hard deadline", "UPDATE reservation SET expires_at = hard_deadline + interval '1 s'"),
        ("an expiry of -infinity", "UPDATE reservation SET expires_at = '-infinity' WHERE holder = 'ann'"),
        (
            "an infinite expiry and hard deadline",
            "UPDATE reservation SET expires_at = 'infinity', hard_deadline = 'infinity'"
        ),
        ("a hard deadline in the year 294276", "UPDATE reservation SET hard_deadline = '294276-01-01'"),
        (
            "an infinite resolution time",
            "UPDATE reservation SET resolved_at = 'infinity', state = 'cancelled' WHERE holder = 'ann'"
        ),
        (
            "a ledger entry with an infinite time",
            """
            INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor, at) VALUES (1, 0, 'stock', 1, 'a', 'infinity')
            """
        ),
        ("changing a request's fingerprint", "UPDATE request SET fingerprint = 'g'"),
        ("changing a request's caller", "UPDATE request SET caller = 'bob'"),
        ("truncating the requests", "TRUNCATE request"),
        (
            "a finished request without a result",
            "INSERT INTO request (caller, key, operation, fingerprint, state) VALUES ('a', 'b', 'c', 'd', 'done')"
        ),
    ]

    @Test("The schema refuses SQL that violates an invariant", arguments: wrongs)
    func refuses(what: String, sql: String) async throws {
        try await withStore { store in
            for statement in Self.scene { _ = try await store.client.query(statement) }
            let error = await #expect(throws: DatabaseError.self, "\(what) was accepted") {
                try await store.client.query(sql)
            }
            #expect(error?.sqlState?.hasPrefix("23") == true, "\(what): \(error?.description ?? "")")
        }
    }

    @Test("The audit finds the inconsistencies that the schema does not prevent")
    func audit() async throws {
        try await withStore { store in
            for statement in Self.scene { _ = try await store.client.query(statement) }
            _ = try await store.client.query(
                "UPDATE reservation SET expires_at = now() - interval '1 h' WHERE holder = 'ann'")
            let request = "INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id) VALUES "
            _ = try await store.client.query(
                request + "('a', 'b', 'c', 'd', 'done', '55555555-5555-7555-8555-555555555555')")
            _ = try await store.client.query(
                "UPDATE reservation SET state = 'returned', resolved_at = now() WHERE holder = 'bob'")
            _ = try await store.client.query(
                """
                INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, resolved_at) VALUES
                    ('44444444-4444-7444-8444-444444444444', 'dan', 'confirmed', now(), now(), now())
                """)
            _ = try await store.client.query(Self.line(3, 1, exclusive: false, "sold"))
            _ = try await store.client.query("UPDATE bucket SET held = 1, sold = 0 WHERE item = 'shirt'")
            let report = try await store.audit(grace: .seconds(60))
            #expect(
                Set(report.findings.map(\.rule)) == [.heldByLines, .soldByLines, .ledger, .lines, .overdue, .request])
            let details = report.findings.map(\.detail)
            #expect(details.contains { $0.contains("44444444") && $0.contains("no lines") })
            #expect(details.contains { $0.contains("22222222") && $0.contains("line that is sold") })
            #expect(details.contains { $0.contains("33333333") && $0.contains("line that is sold") })
            #expect(report.buckets == 3)
            #expect(report.reservations == 4)
        }
    }

    @Test("The audit finds lines and ledger entries whose bucket does not exist")
    func strays() async throws {
        try await withStore { store in
            for statement in Self.scene { _ = try await store.client.query(statement) }
            let before = try await store.audit(grace: .seconds(86_400)).findings.map(\.detail)
            // Bypass the triggers, as a restore of only some tables would.
            _ = try await store.client.run(
                [
                    Statement("SET LOCAL session_replication_role = replica"),
                    Statement(Self.line(77, 1, exclusive: false)),
                ], mayCommit: true)
            _ = try await store.client.query(
                "INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor) VALUES (78, 0, 'stock', 1, 'a')")
            let findings = try await store.audit(grace: .seconds(86_400)).findings
            let strays = findings.filter { $0.detail.contains("not there") && !before.contains($0.detail) }
            #expect(strays.map(\.rule) == [.lines, .ledger])
        }
    }

    @Test("The audit finds a reservation that was deleted with SQL")
    func deletedBooking() async throws {
        try await withStore { store in
            for statement in Self.scene { _ = try await store.client.query(statement) }
            _ = try await store.client.run(
                [
                    Statement("SET LOCAL session_replication_role = replica"),
                    Statement("DELETE FROM reservation WHERE holder = 'bob'"),
                ], mayCommit: true)
            let findings = try await store.audit(grace: .seconds(86_400)).findings
            #expect(findings.contains { $0.rule == .lines && $0.detail.contains("is gone") })
        }
    }

    @Test("A temporary table named `bucket` does not bypass the check of new lines")
    func shadow() async throws {
        try await withStore { store in
            for statement in Self.scene { _ = try await store.client.query(statement) }
            let error = await #expect(throws: DatabaseError.self) {
                try await store.client.run(
                    [
                        Statement(
                            "CREATE TEMPORARY TABLE bucket ON COMMIT DROP AS SELECT 2::bigint AS id, 'counted' AS kind"),
                        Statement(Self.line(2, 1, exclusive: false)),
                    ], mayCommit: true)
            }
            #expect(error?.sqlState == "23001")
        }
    }
}
