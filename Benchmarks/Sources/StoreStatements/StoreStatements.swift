import GRDB
import Reservations
import ReservationsSQLite
import Synchronization

/// Creates a file with the store's tables, and records the statements with which the store makes a hold. A loop can
/// then send the same statements without the library.
public struct StoreStatements: Sendable {
    /// From the transaction's beginning to its commit, with ?1 for the reservation's id, ?2 for its holder, ?3 for the bucket's
    /// row and ?4 for its item.
    public let texts: [String]
    /// An item's name is this prefix and a number that starts at 1.
    public static let itemPrefix = "bare "
    /// The row id of the first item's bucket. It is so large that it cannot be confused with another number in the SQL.
    public static let firstRow: Int64 = 7_700_000_001

    /// Creates the file with `items` items, and records the statements of one hold.
    public static func make(at path: String, items: Int) async throws -> StoreStatements {
        let store = try await SQLiteReservationStore.open(path)
        do {
            try await store.migrate()
            let statements = try await watch(store, items)
            await store.close()
            return StoreStatements(texts: statements)
        } catch {
            await store.close()
            throw error
        }
    }

    private static func watch(_ store: SQLiteReservationStore, _ items: Int) async throws -> [String] {
        let seen = Seen()
        try await store.withDatabase { db in
            // Insert all stock at once, because a thousand restocks would take a thousand commits.
            try db.inTransaction {
                try db.execute(sql: stock, arguments: [items, firstRow - 1, itemPrefix])
                return .commit
            }
            db.trace { event in
                // Triggers appear as comments. Skip them, because the loop's statements fire them too.
                if case .statement(let statement) = event, !statement.sql.hasPrefix("--") {
                    seen.texts.withLock { $0.append(statement.expandedSQL) }
                }
            }
        }
        var configuration = ReservationService.Configuration()
        configuration.limits.liveHoldsPerHolder = nil
        let service = try ReservationService(store: store, configuration: configuration)
        let (holder, item) = ("the only one", "\(itemPrefix)1")
        let hold = try await service.reserve([Line(.counted(item))], for: holder, key: "reserve")
        try await store.withDatabase { $0.trace(options: []) }
        let id = withUnsafeBytes(of: hold.id.uuid.uuid) { bytes in
            bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
        return seen.texts.withLock { texts in
            texts.drop { !$0.hasPrefix("BEGIN") }.map { text in
                text.replacing("x'\(id)'", with: "?1").replacing("'\(holder)'", with: "?2")
                    .replacing("\(firstRow)", with: "?3").replacing("'\(item)'", with: "?4")
            }
        }
    }

    private static let stock = """
        WITH RECURSIVE number(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM number WHERE n < ?)
        INSERT INTO bucket (id, item, kind, capacity) SELECT ? + n, ? || n, 'counted', 1000000000 FROM number;
        INSERT INTO ledger (bucket_id, phase, kind, capacity_delta, actor, at)
            SELECT id, 0, 'stock', capacity, 'stock', 0 FROM bucket;
        """

    private final class Seen: Sendable {
        let texts = Mutex<[String]>([])
    }
}
