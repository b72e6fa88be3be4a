import Reservations

/// The locations of seats, and which seats are free.
struct SeatQueries {
    let store: PostgreSQLReservationStore

    func seats(ofItems items: [String], after last: Bucket?, limit: Int) async throws(StoreError) -> [ItemSeat] {
        let parameters: [String?] = BucketPage.parameters(items: items, after: last, limit: limit)
        return try await Self.seats(in: store.readInIndexOrder(BucketPage.sql(Self.seats), parameters))
    }

    static let seats: String = """
        SELECT b.label, s.section, s.row_name, s.number, s.place, s.row_order, s.rank, b.night, b.item FROM bucket b
        LEFT JOIN LATERAL (SELECT * FROM reservation_seat x WHERE x.item = b.item AND x.label = b.label OFFSET 0) s ON true
        WHERE b.item = ANY ($1) AND b.kind = 'seat'
        """

    static func seats(in rows: Rows) throws(StoreError) -> [ItemSeat] {
        try rows.map { (row) throws(StoreError) in
            guard let label = row[0], let item = row[row.count - 1] else { throw .unexpectedResult }
            guard let section = row[1], let name = row[2] else { return ItemSeat(item: item, seat: Seat(label)) }
            let location = SeatLocation(
                section: section, row: name, position: Int(try Answers.number(row[4])), number: row[3],
                rowOrder: Int(try Answers.number(row[5])), rank: row[6].flatMap { Int($0) })
            return ItemSeat(item: item, seat: Seat(label, location: location))
        }
    }

    func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        let rows = try await store.read(
            "SELECT free, taken, resume, layout FROM seat_availability($1, $2, $3)",
            [item, cursor.map { "\($0)" }, "\(SeatAvailability.mostChanges)"])
        // A newline is a safe separator, because labels contain no control characters.
        let labels = { (column: Int) in
            rows[0, column]?.utf8.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
        }
        return SeatAvailability(
            free: labels(0) ?? [], taken: labels(1), cursor: try Answers.number(rows[0, 2]),
            layoutVersion: try Answers.number(rows[0, 3]))
    }

    /// Returns the statement that writes these levels' seat locations, or `nil` if they have none.
    static func writing(locationsOf levels: [StockLevel]) -> Statement? {
        let seats = levels.filter { $0.location != nil }.map(\.bucket)
        let locations = levels.compactMap(\.location)
        guard !seats.isEmpty else { return nil }
        let texts = [
            seats.map(\.item), seats.map(\.label), locations.map(\.section), locations.map(\.row),
            locations.map(\.number),
        ]
        let numbers: [[Int?]] = [locations.map(\.position), locations.map(\.rowOrder), locations.map(\.rank)]
        return Statement(
            "SELECT set_locations($1, $2, $3, $4, $5, $6, $7, $8)",
            texts.map { Statement.array($0) } + numbers.map { Statement.array($0.map { $0.map(Int64.init) }) })
    }
}
