import GRDB
import Reservations

/// Reads and saves the position of one consumer of the feed.
struct ConsumerQueries {
    let tables: Tables
    let name: String

    func position() throws -> ConsumerPosition? {
        try tables.first("SELECT bookmark, token FROM reservation_feed_consumer WHERE name = ?", [name]) {
            try ConsumerPosition(bookmark: $0.decode(atIndex: 0), token: $0.decode(atIndex: 1))
        }
    }

    func save(_ new: ConsumerPosition, replacing previous: String?, requiring entry: LedgerEntry?) throws -> Bool {
        let stored: ConsumerPosition? = try position()
        guard stored?.bookmark == previous, stored?.token ?? 0 <= new.token else { return false }
        if let entry, !entry.isSame(as: try tables.ledger(ofItem: nil, after: entry.sequence - 1, limit: 1).first) {
            return false
        }
        try tables.run(
            "REPLACE INTO reservation_feed_consumer (name, bookmark, token) VALUES (?, ?, ?)",
            [name, new.bookmark, new.token])
        return true
    }
}
