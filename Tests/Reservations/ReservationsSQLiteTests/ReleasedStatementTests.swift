import Foundation
import GRDB
import ReservationStoreConformance
import Reservations
import ReservationsSQLite
import SQLiteSupport
import Testing

/// Only triggers can constrain a process of version 0.1.0. `Tests/Compatibility/mixed-fleet 0.1.0 --shop` runs a real
/// one, but takes long to build.
@Suite("The statements of version 0.1.0 on the current schema", .timeLimit(.minutes(5)))
struct ReleasedStatementTests {
    @Test("Holds by version 0.1.0 respect limits per buyer, closed items and windows of sale")
    func terms() async throws {
        try await withStore { harness in
            let shop = try ShopChecker(Rig(harness))
            let seats = try await shop.seats(3, limit: 2)
            try await shop.buy(Line(seats[1]))
            let hold = try await shop.hold(Line(seats[2]))
            #expect(try await refusal(of: "ann", harness)?.contains("limit") == true)
            #expect(try await refusal(of: "bob", harness) == nil)
            try await shop.outlive(hold)
            #expect(try await refusal(of: "ann", harness) == nil)
            for (opens, closes, isOnSale) in [(1.0, 2.0, false), (-2, -1, false), (-1, 1, true)] {
                try await shop.schedule("hall", opens: opens, closes: closes)
                #expect(
                    try await refusal(of: "bob", harness) == (isOnSale ? nil : "the item is not on sale at this time"))
            }
            try await shop.service.inventory.close("hall", actor: "eve")
            #expect(try await refusal(of: "bob", harness)?.contains("closed") == true)
        }
    }

    @Test("The key of a confirmation by version 0.1.0 becomes the reservation's reference")
    func reference() async throws {
        try await withStore { harness in
            let shop = try ShopChecker(Rig(harness))
            let sale = try await shop.service.confirm(shop.hold(Line(shop.stock("a", 1))).id, for: "ann")
            try await harness.sqlite.withDatabase {
                try $0.execute(
                    sql: """
                        INSERT INTO request (caller, key, operation, fingerprint, state, reservation_id, bucket_id, created_at)
                        VALUES ('ann', ?, 'confirm', 'f', 'done', ?, NULL, 0)
                        """, arguments: ["confirm\u{1F}\(sale.id)\u{1F}결제", sale.id.uuid])
            }
            #expect(try await shop.stored(sale)?.reference == "결제")
        }
    }

    /// Tries to hold the first seat and rolls back. Returns the error message if the hold is refused.
    private func refusal(of holder: String, _ harness: SQLiteHarness) async throws -> String? {
        try await harness.sqlite.withDatabase { db in
            do {
                try db.inTransaction(.immediate) {
                    try db.execute(
                        sql: """
                            INSERT INTO reservation (id, holder, state, expires_at, hard_deadline, created_at, resolved_at)
                            VALUES (:id, :holder, 'held', :now + 9000, :now + 9000, :now, NULL);
                            INSERT INTO reservation_line (reservation_id, bucket_id, quantity, exclusive, state, expires_at)
                            VALUES (:id, 1, 1, 1, 'held', (SELECT expires_at FROM reservation WHERE id = :id))
                            """,
                        arguments: ["id": UUID(), "holder": holder, "now": Int64(Date().timeIntervalSince1970 * 1_000)])
                    return .rollback
                }
                return nil
            } catch let error as DatabaseError {
                return error.message ?? "\(error)"
            }
        }
    }
}
