import GRDB
import ReservationStoreConformance
import Reservations
import SQLiteSupport
import Testing

/// Invalid SQL that bypasses the library. It runs with foreign keys off, which is SQLite's default.
struct WrongStatement: CustomTestStringConvertible, Sendable {
    let what: String
    let sql: String

    var testDescription: String { what }

    init(_ what: String, _ sql: String) {
        self.what = what
        self.sql = sql
    }

    private static let other = "(SELECT id FROM reservation WHERE holder = 'other')"
    private static let mine = "(SELECT id FROM reservation WHERE holder = 'buyer')"
    private static let sold = "(SELECT id FROM reservation WHERE holder = 'owner')"
    private static let seat = "(SELECT id FROM bucket WHERE kind = 'seat')"
    private static let shirt = "(SELECT id FROM bucket WHERE item = 'shirt')"

    static let all = [
        WrongStatement("holding more than the capacity", "UPDATE bucket SET held = capacity + 1"),
        WrongStatement("selling units that are held", "UPDATE bucket SET sold = capacity WHERE item = 'shirt'"),
        WrongStatement(
            "lowering the capacity below the held and sold units", "UPDATE bucket SET capacity = 2 WHERE item = 'shirt'"
        ),
        WrongStatement("a negative held count", "UPDATE bucket SET held = -1"),
        WrongStatement("a negative sold count", "UPDATE bucket SET sold = -1, held = 0"),
        WrongStatement("a negative capacity", "UPDATE bucket SET capacity = -1, held = 0, sold = 0"),
        WrongStatement("text as the held count", "UPDATE bucket SET held = 'many'"),
        WrongStatement("a seat with a capacity of 2", "UPDATE bucket SET capacity = 2 WHERE kind = 'seat'"),
        WrongStatement("changing a bucket's item", "UPDATE bucket SET item = 'skirt' WHERE item = 'shirt'"),
        WrongStatement("lowering a fence", "UPDATE bucket SET fence = 1 WHERE item = 'shirt'"),
        WrongStatement("deleting a bucket", "DELETE FROM bucket WHERE kind = 'seat'"),
        WrongStatement(
            "replacing a bucket",
            "INSERT OR REPLACE INTO bucket (item, kind, capacity) VALUES ('shirt', 'counted', 900)"),
        WrongStatement(
            "a second line for a held seat", "INSERT INTO reservation_line VALUES (\(other), \(seat), 1, 1, 'held', 0)"),
        WrongStatement(
            "replacing the line of a held seat",
            "INSERT OR REPLACE INTO reservation_line VALUES (\(other), \(seat), 1, 1, 'held', 0)"),
        WrongStatement(
            "a non-exclusive line for a held seat",
            "INSERT INTO reservation_line VALUES (\(other), \(seat), 1, 0, 'held', 0)"),
        WrongStatement(
            "moving a line to another reservation",
            "UPDATE OR REPLACE reservation_line SET reservation_id = \(other) WHERE exclusive"),
        WrongStatement("changing a line's quantity", "UPDATE reservation_line SET quantity = 3 WHERE exclusive = 0"),
        WrongStatement(
            "a line that expires before its reservation", "UPDATE reservation_line SET expires_at = 0 WHERE exclusive"),
        WrongStatement("deleting a line", "DELETE FROM reservation_line WHERE exclusive"),
        WrongStatement(
            "changing a sold line back to held", "UPDATE reservation_line SET state = 'held' WHERE state = 'sold'"),
        WrongStatement(
            "cancelling a confirmed reservation", "UPDATE reservation SET state = 'cancelled' WHERE state = 'confirmed'"
        ),
        WrongStatement(
            "changing a confirmed reservation back to held",
            "UPDATE reservation SET state = 'held', resolved_at = NULL WHERE state = 'confirmed'"),
        WrongStatement(
            "confirming without a resolution time", "UPDATE reservation SET state = 'confirmed' WHERE state = 'held'"),
        WrongStatement("an expiry after the hard deadline", "UPDATE reservation SET expires_at = hard_deadline + 1"),
        WrongStatement("deleting a reservation", "DELETE FROM reservation WHERE holder = 'buyer'"),
        WrongStatement(
            "replacing a reservation",
            "INSERT OR REPLACE INTO reservation VALUES (\(mine), 'thief', 'held', 1, 2, 0, NULL, NULL, NULL, NULL, 0)"),
        WrongStatement("updating a ledger entry", "UPDATE ledger SET held_delta = 0 WHERE sequence = 1"),
        WrongStatement("deleting a ledger entry", "DELETE FROM ledger WHERE sequence = 1"),
        WrongStatement("deleting all ledger entries", "DELETE FROM ledger"),
        WrongStatement(
            "replacing a ledger entry",
            """
            INSERT OR REPLACE INTO ledger (sequence, bucket_id, phase, kind, actor, at)
            VALUES (1, \(shirt), 0, 'stock', 'thief', 0)
            """),
        WrongStatement(
            "a second resolution in the ledger",
            """
            INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor, at)
            VALUES (\(shirt), \(sold), 2, 'cancel', -1, 'thief', 0)
            """),
        WrongStatement(
            "replacing a resolution in the ledger",
            """
            INSERT OR REPLACE INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor, at)
            VALUES (\(shirt), \(sold), 2, 'cancel', -1, 'thief', 0)
            """),
        WrongStatement(
            "a finished request without a result",
            """
            INSERT INTO request (caller, key, operation, fingerprint, state, created_at)
            VALUES ('thief', 'k', 'reserve', 'p', 'done', 0)
            """),
    ]
}

@Suite("Hand-written SQL against the SQLite schema", .timeLimit(.minutes(5)))
struct HandWrittenSQLTests {
    @Test("The schema refuses SQL that violates an invariant, and no data changes", arguments: WrongStatement.all)
    func refused(statement: WrongStatement) async throws {
        try await withStore { harness in
            try await Self.fill(harness)
            var plain = Configuration()
            plain.foreignKeysEnabled = false
            let queue = try DatabaseQueue(path: harness.path, configuration: plain)
            let before = try await queue.read(Self.contents)
            let error = await #expect(throws: DatabaseError.self) {
                try await queue.write { try $0.execute(sql: statement.sql) }
            }
            #expect(error?.resultCode == .SQLITE_CONSTRAINT, "\(error?.message ?? "")")
            #expect(try await queue.read(Self.contents) == before)
            try queue.close()
            try await Rig(harness).expectCleanAudit()
        }
    }

    /// Stocks five shirts and a seat. Two holders hold a shirt each, a third has bought one, and the seat is held.
    private static func fill(_ harness: SQLiteHarness) async throws {
        let shirt = Bucket.counted("shirt")
        let seat = Bucket.seat("hall", "A1")
        for (bucket, capacity) in [(shirt, 5), (seat, 1)] {
            _ = try await harness.store.restock(StockChange(bucket: bucket, delta: capacity, actor: "stock"))
        }
        for (holder, lines) in [
            ("buyer", [Line(shirt), Line(seat)]), ("owner", [Line(shirt)]), ("other", [Line(shirt)]),
        ] {
            let claim = Claim(
                id: .make(), holder: holder, cart: Cart(trusted: lines), ttl: .seconds(600), totalHold: .seconds(900),
                maximumLiveHolds: nil, request: nil)
            _ = try await harness.store.claim(claim, by: .fenced(token: 7))
            guard holder == "owner" else { continue }
            _ = try await harness.store.resolve(
                Resolution(id: claim.id, holder: holder, kind: .confirm, actor: holder))
        }
    }

    private static func contents(_ db: Database) throws -> [String] {
        try ["bucket", "reservation", "reservation_line", "ledger", "request"].flatMap { table in
            try Row.fetchAll(db, sql: "SELECT * FROM \(table) ORDER BY 1, 2").map(\.description)
        }
    }

    @Test("The audit finds corruption that bypassed the triggers and constraints", arguments: Self.breaks)
    func audited(rule: AuditReport.Finding.Rule, sql: String) async throws {
        try await withStore { harness in
            try await Self.fill(harness)
            try await harness.sqlite.withDatabase { db in
                let triggers = try String.fetchAll(db, sql: "SELECT name FROM sqlite_schema WHERE type = 'trigger'")
                for trigger in triggers { try db.execute(sql: "DROP TRIGGER \(trigger)") }
                try db.execute(sql: "PRAGMA ignore_check_constraints = ON; PRAGMA foreign_keys = OFF; " + sql)
            }
            let report = try await harness.store.audit(grace: .seconds(60))
            #expect(report.findings.map(\.rule).contains(rule), "\(report.findings)")
            #expect(report.buckets == 2 && report.reservations == (sql.hasPrefix("DELETE FROM reservation ") ? 2 : 3))
        }
    }

    static let breaks: [(AuditReport.Finding.Rule, String)] = [
        (.heldByLines, "UPDATE bucket SET held = held - 1 WHERE item = 'shirt'"),
        (.soldByLines, "UPDATE bucket SET sold = sold + 1 WHERE item = 'shirt'"),
        (.ledger, "DELETE FROM ledger WHERE kind = 'confirm'"),
        (.oversell, "UPDATE bucket SET capacity = 1 WHERE item = 'shirt'"),
        (.lines, "UPDATE reservation_line SET state = 'ended' WHERE state = 'sold'"),
        (.lines, "DELETE FROM reservation_line WHERE state = 'sold'"),
        (.lines, "DELETE FROM reservation WHERE state = 'confirmed'"),
        (.overdue, "UPDATE reservation SET expires_at = 1000 WHERE state = 'held'"),
        (
            .request,
            """
            INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id, created_at)
            VALUES ('a', 'b', 'reserve', 'p', 'done', x'00112233445566778899aabbccddeeff', 1)
            """
        ),
    ]
}
