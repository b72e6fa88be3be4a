import Reservations

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Reads and saves the position of one consumer of the feed.
struct ConsumerQueries {
    let store: PostgreSQLReservationStore
    let name: String

    private static let hasEntry: String = """
        ($4::bigint IS NULL OR EXISTS (
            SELECT FROM ledger e WHERE e.sequence = $4 AND e.reservation_id IS NOT DISTINCT FROM $5 AND micros(e.at) = $6))
        """
    private static let insert: String = """
        INSERT INTO reservation_feed_consumer (name, bookmark, token) SELECT $1, $2, $3 WHERE \(hasEntry) ON CONFLICT DO NOTHING
        """
    private static let update: String = """
        UPDATE reservation_feed_consumer SET bookmark = $2, token = $3
        WHERE name = $1 AND token <= $3 AND bookmark = $7 AND \(hasEntry)
        """

    func position() async throws(StoreError) -> ConsumerPosition? {
        let rows: Rows = try await store.read(
            "SELECT bookmark, token FROM reservation_feed_consumer WHERE name = $1", [name])
        guard let bookmark = rows[0, 0] else { return nil }
        return ConsumerPosition(bookmark: bookmark, token: try Answers.number(rows[0, 1]))
    }

    func save(_ new: ConsumerPosition, replacing previous: String?, requiring entry: LedgerEntry?)
        async throws(StoreError) -> Bool
    {
        let time: Int64? = entry.flatMap { Int64(exactly: ($0.at.timeIntervalSince1970 * 1_000_000).rounded()) }
        let parameters: [String?] = [
            name, new.bookmark, "\(new.token)", entry?.sequence.description, entry?.reservation?.description,
            time?.description,
        ]
        guard let previous else { return try await store.write(Self.insert, parameters).affected == 1 }
        return try await store.write(Self.update, parameters + [previous]).affected == 1
    }
}
