import GRDB
import Reservations

/// The locations of seats, and which seats are free.
struct SeatQueries {
    let tables: Tables

    private static let seats: String = """
        SELECT b.label, s.section, s.row_name, s.number, s.place, s.row_order, s.rank
        FROM bucket b LEFT JOIN reservation_seat s ON s.item = b.item AND s.label = b.label WHERE b.item = ? AND b.kind = 'seat'
        """
    private static let writeSeat: String = "INSERT OR REPLACE INTO reservation_seat VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
    private static let raiseVersion: String =
        "INSERT INTO reservation_layout VALUES (?, 1) ON CONFLICT (item) DO UPDATE SET version = version + 1"
    private static let free: String =
        "SELECT label FROM bucket WHERE item = ? AND kind = 'seat' AND held + sold < capacity"
    private static let changed: String = """
        SELECT b.label, b.held + b.sold < b.capacity FROM ledger e CROSS JOIN bucket b ON b.id = e.bucket_id
        WHERE e.sequence > ?2 AND b.item = ?1 AND b.kind = 'seat'
        """
    private static let overdue: String = """
        SELECT b.label FROM reservation r CROSS JOIN reservation_line l ON l.reservation_id = r.id
            CROSS JOIN bucket b ON b.id = l.bucket_id
        WHERE r.state = 'held' AND r.expires_at <= ?2 AND b.item = ?1 AND b.kind = 'seat'
        """

    func seats(ofItem item: String) throws -> [Seat] {
        try tables.all(Self.seats, [item]) { row in
            let location = try row.decode(String?.self, atIndex: 1).map { section in
                try SeatLocation(
                    section: section, row: row.decode(atIndex: 2), position: row.decode(atIndex: 4),
                    number: row.decode(String.self, atIndex: 3), rowOrder: row.decode(atIndex: 5),
                    rank: row.decode(Int?.self, atIndex: 6))
            }
            return Seat(try row.decode(atIndex: 0), location: location)
        }
    }

    func write(locationsOf levels: [StockLevel]) throws {
        for level in levels {
            guard let at = level.location else { continue }
            let seat = level.bucket
            try tables.run(
                Self.writeSeat,
                [seat.item, seat.label, at.section, at.row, at.number, at.position, at.rowOrder, at.rank])
        }
        for item in Set(levels.map { Bucket.counted($0.bucket.item) }) {
            try tables.run(Self.raiseVersion, [item.item])
        }
    }

    /// There is one writer at a time, so the ledger has all changes in the order of their commits.
    func availability(ofSeats item: String, since cursor: Int64?) throws -> SeatAvailability {
        let newest = Int64(try tables.number("SELECT coalesce(max(sequence), 0) FROM ledger", []))
        let version = Int64(try tables.number("SELECT version FROM reservation_layout WHERE item = ?", [item]))
        let overdue: [String] = try tables.all(Self.overdue, [item, tables.milliseconds]) { try $0.decode(atIndex: 0) }
        guard let cursor, cursor <= newest, cursor >= newest - Int64(SeatAvailability.mostChanges) else {
            let free: [String] = try tables.all(Self.free, [item]) { try $0.decode(atIndex: 0) }
            return SeatAvailability(free: free + overdue, cursor: newest, layoutVersion: version)
        }
        let changed: [(label: String, isFree: Bool)] = try tables.all(Self.changed, [item, cursor]) {
            (try $0.decode(atIndex: 0), try $0.decode(atIndex: 1))
        }
        let freed = Set(overdue.map { Bucket.seat(item, $0) })
        let taken = changed.filter { !$0.isFree && !freed.contains(.seat(item, $0.label)) }
        return SeatAvailability(
            free: changed.filter(\.isFree).map(\.label) + overdue, taken: taken.map(\.label), cursor: newest,
            layoutVersion: version)
    }
}
