import GRDB
import GRDBSQLite
import ReservationStoreConformance
import Reservations
import ReservationsSQLite
import SQLiteSupport
import Testing

@Suite("Plans of the SQLite store's statements", .timeLimit(.minutes(5)))
struct PlanTests {
    @Test("With 100,000 reservations, no statement that serves a request scans a whole table")
    func noScan() async throws {
        try await withStore { harness in
            try await harness.sqlite.withDatabase(Self.fill)
            try await Rig(harness).expectCleanAudit()
            for isAnalyzed in [false, true] {
                let scans = try await harness.sqlite.withDatabase { db in
                    if isAnalyzed { try db.execute(sql: "ANALYZE") }
                    return try (SQL.hotPath + Self.triggers + Self.searches).flatMap { try Self.scans(in: $0, db) }
                }
                #expect(scans == [])
                #expect(try await harness.sqlite.withDatabase(Self.stepsOfALimitedLine) < 2_000)
            }
            let whole = try await harness.sqlite.withDatabase {
                try Self.scans(in: "SELECT count(*) FROM reservation WHERE holder = ?", $0)
            }
            #expect(!whole.isEmpty, "The check does not detect a full scan.")
        }
    }

    @Test("Joining a waiting line does not read all of the caller's earlier requests")
    func ownWaiting() async throws {
        try await withStore { harness in
            try await harness.sqlite.withDatabase { db in
                let statement = try db.makeStatement(sql: "EXPLAIN QUERY PLAN " + SQL.waitingOfCaller)
                statement.setUncheckedArguments([])
                let details = try Row.fetchAll(statement).map { try $0.decode(String.self, atIndex: 3) }
                #expect(details.count == 1 && details[0].contains("request_in_line_of"), "\(details)")
            }
        }
    }

    /// The VM steps needed to insert a line of an item with a limit, including the trigger that counts the buyer's
    /// units.
    private static func stepsOfALimitedLine(_ db: Database) throws -> Int32 {
        try db.execute(sql: "BEGIN IMMEDIATE; INSERT INTO reservation_item (item, buyer_limit) VALUES ('item 1', 9)")
        let statement = try db.makeStatement(
            sql: """
                INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive)
                VALUES (CAST('reservation00000' AS BLOB), 2, 1, 0)
                """)
        try statement.execute()
        try db.execute(sql: "ROLLBACK")
        return sqlite3_stmt_status(statement.sqliteStatement, SQLITE_STMTSTATUS_VM_STEP, 0)
    }

    private static func scans(in sql: String, _ db: Database) throws -> [String] {
        let statement = try db.makeStatement(sql: "EXPLAIN QUERY PLAN " + sql)
        statement.setUncheckedArguments([])
        let details = try Row.fetchAll(statement).map { try $0.decode(String.self, atIndex: 3) }
        return details.compactMap { detail in
            guard detail.hasPrefix("SCAN "), detail != "SCAN CONSTANT ROW" else { return nil }
            // Scanning a subquery's result is not a table scan.
            return details.contains("CO-ROUTINE " + detail.dropFirst(5)) ? nil : "\(detail): \(sql)"
        }
    }

    @Test("A claim for a popular sold-out item scans neither all its holds nor those of other items")
    func hotItem() async throws {
        try await withStore { harness in
            try await harness.sqlite.withDatabase { db in
                try Self.fillHotItems(db)
                for isAnalyzed in [false, true] {
                    if isAnalyzed { try db.execute(sql: "ANALYZE") }
                    for bucket in 1...2 {
                        let usual = try Self.look(at: bucket, by: "buyer 7", db)
                        #expect(usual.steps < 1_000 && usual.release == 2_000_000 * bucket, "\(usual)")
                    }
                    // Even with 20,000 expired holds, or as many of the holder's own, only some of them are read.
                    for (bucket, holder) in [(3, "buyer 7"), (4, "hoarder")] {
                        let worst = try Self.look(at: bucket, by: holder, db)
                        #expect(worst.steps < 60_000 && worst.release == nil, "\(worst)")
                    }
                }
            }
        }
    }

    /// Measures the queries of a refused claim in SQLite VM steps, which do not depend on the machine's speed.
    private static func look(at bucket: Int, by holder: String, _ db: Database) throws -> (steps: Int, release: Int?) {
        let now = 1_000_000
        var steps = 0
        let ask = { (sql: String, arguments: StatementArguments) in
            let statement = try db.makeStatement(sql: sql)
            let row = try Row.fetchAll(statement, arguments: arguments).first
            steps += Int(sqlite3_stmt_status(statement.sqliteStatement, SQLITE_STMTSTATUS_VM_STEP, 0))
            return row
        }
        let own = try #require(try ask(SQL.ownOnBucket, [holder, bucket, now]))
        _ = try ask(SQL.overdueOnBucket, [bucket, now])
        let release = try ask(SQL.nextRelease, [holder, bucket, now, own.decode(Int.self, atIndex: 1) + 1])
        _ = try ask(SQL.dueOfBucket, [bucket, now, 200])
        return (steps, try release?.decode(Int?.self, atIndex: 0))
    }

    /// Creates four items with 20,000 holds each, in order of expiry. The third item's holds have expired, and their
    /// lines have no expiry, as an older version of the library wrote them. The fourth item's holds all belong to one
    /// holder.
    private static func fillHotItems(_ db: Database) throws {
        try db.execute(
            sql: """
                BEGIN IMMEDIATE;
                INSERT INTO bucket (id, item, kind, capacity, held)
                VALUES (1, 'a', 'counted', 20000, 20000), (2, 'b', 'counted', 20000, 20000),
                    (3, 'over', 'counted', 20000, 20000), (4, 'hoarded', 'counted', 20000, 20000);
                WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 79999)
                INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, created_at)
                SELECT CAST(printf('reservation%05d', i) AS BLOB),
                    CASE i / 20000 WHEN 3 THEN 'hoarder' ELSE 'buyer ' || (i % 20000) END, 'held',
                    CASE i / 20000 WHEN 0 THEN 2000000 WHEN 1 THEN 4000000 WHEN 2 THEN 500000 ELSE 1500000 END + i % 20000,
                    9000000, 0 FROM n;
                INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, expires_at)
                SELECT id, 1 + CAST(substr(CAST(id AS TEXT), 12) AS INTEGER) / 20000, 1, 0,
                    CASE WHEN expires_at > 1000000 THEN expires_at END FROM reservation;
                COMMIT;
                """)
    }

    private static let searches = ([nil] + Reservation.State.allCases.map(Optional.some)).flatMap { state in
        [
            ReservationQuery(holder: "h", state: state, item: "i"), ReservationQuery(state: state, reference: "r"),
            ReservationQuery(state: state), ReservationQuery(state: state, item: "i"),
        ]
    }.flatMap(ReservationSearch.statements)

    /// The lookups in the schema's triggers, which query plans do not show.
    private static let triggers = [
        "SELECT 1 FROM ledger WHERE sequence = ?",
        "SELECT 1 FROM ledger WHERE reservation_id = ? AND bucket_id = ? AND phase = ?",
        "SELECT 1 FROM reservation WHERE id = ?",
        "SELECT 1 FROM reservation_line WHERE reservation_id = ? AND bucket_id = ?",
        "SELECT 1 FROM reservation_line WHERE bucket_id = ? AND exclusive = 1 AND state <> 'ended'",
        "SELECT 1 FROM bucket WHERE id = ? OR item = ? AND label = ? AND night = ?",
    ]

    /// Creates 1,000 items with 100 reservations each. 5,000 are held, and the rest are sold or expired.
    private static func fill(_ db: Database) throws {
        try db.execute(
            sql: """
                BEGIN IMMEDIATE;
                WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999)
                INSERT INTO bucket (item, kind, capacity, held, sold) SELECT 'item ' || i, 'counted', 100, 5, 45 FROM n;
                WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99999)
                INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, created_at, resolved_at)
                SELECT CAST(printf('reservation%05d', i) AS BLOB), 'buyer ' || (i % 20000),
                    CASE WHEN i % 100 < 5 THEN 'held' WHEN i % 100 < 50 THEN 'confirmed' ELSE 'expired' END,
                    4000000000000 + i, 5000000000000, i, CASE WHEN i % 100 < 5 THEN NULL ELSE i END FROM n;
                INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state, expires_at)
                SELECT id, 1 + CAST(substr(CAST(id AS TEXT), 12) AS INTEGER) / 100, 1, 0,
                    CASE state WHEN 'held' THEN 'held' WHEN 'confirmed' THEN 'sold' ELSE 'ended' END, expires_at
                FROM reservation;
                INSERT INTO ledger (bucket_id, reservation_id, phase, kind, capacity_delta, actor, at)
                SELECT id, NULL, 0, 'stock', 100, 'stock', 0 FROM bucket;
                INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, actor, at)
                SELECT bucket_id, reservation_id, 1, 'hold', 1, 'buyer', 0 FROM reservation_line;
                INSERT INTO ledger (bucket_id, reservation_id, phase, kind, held_delta, sold_delta, actor, at)
                SELECT bucket_id, reservation_id, 2, CASE state WHEN 'sold' THEN 'confirm' ELSE 'expire' END, -1,
                    state = 'sold', 'buyer', 0 FROM reservation_line WHERE state <> 'held';
                INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id, created_at)
                SELECT holder, hex(id), 'reserve', 'p', 'done', id, created_at FROM reservation;
                COMMIT;
                """)
    }
}
