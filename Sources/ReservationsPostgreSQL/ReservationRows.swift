import Reservations

/// Reads many reservations in one statement, with a row for each line. Building and decoding JSON for each one
/// takes several times as long.
enum ReservationRows {
    /// A reservation, and the values of the columns that precede its own.
    typealias Entry = (values: [String?], reservation: Reservation)

    /// These must be the last columns of the statement.
    static let columns: String = "found.*, line.*"
    private static let columnCount: Int = 16

    /// The `FROM` items that look up the reservation with the id in this column.
    static func lookUp(_ id: String) -> String {
        """
        LATERAL (
            SELECT x.id, x.holder, x.state, micros(x.expires_at) AS expires, micros(x.hard_deadline) AS deadline,
                micros(x.created_at) AS created, micros(x.resolved_at) AS resolved, x.reference, x.replaces, x.replaced_by,
                x.is_exchange, x.state = 'held' AND x.expires_at <= statement_timestamp() AS is_over
            FROM reservation x WHERE x.id = \(id) OFFSET 0
        ) found LEFT JOIN LATERAL (
            SELECT b.item, b.label, b.night, l.quantity
            FROM reservation_line l, LATERAL (SELECT * FROM bucket x WHERE x.id = l.bucket_id OFFSET 0) b
            WHERE l.reservation_id = found.id OFFSET 0
        ) line ON true
        """
    }

    /// The rows of one entry must be adjacent. A new entry begins where the first column or the reservation's id changes.
    static func entries(in rows: Rows) throws(StoreError) -> [Entry] {
        let first: Int = rows.columnCount - columnCount
        var entries: [Entry] = []
        var lines: [Line] = []
        for row in 0..<rows.count {
            if let item = rows[row, first + 12] {
                let bucket: Bucket = bucket(item, label: rows[row, first + 13], night: rows[row, first + 14])
                lines.append(Line(bucket, quantity: Int(try Answers.number(rows[row, first + 15]))))
            }
            if rows[row + 1, 0] == rows[row, 0], rows[row + 1, first] == rows[row, first] { continue }
            entries.append((Array(rows[row].prefix(first)), try reservation(Array(rows[row].dropFirst(first)), lines)))
            lines = []
        }
        return entries
    }

    /// The table's constraints ensure that only a seat has a label, and only a night has a date.
    private static func bucket(_ item: String, label: String?, night: String?) -> Bucket {
        if let label, !label.isEmpty { return .seat(item, label) }
        if let night, !night.isEmpty { return .night(item, night) }
        return .counted(item)
    }

    private static func reservation(_ values: [String?], _ lines: [Line]) throws(StoreError) -> Reservation {
        guard let id = values[0].flatMap(ReservationID.init), let holder = values[1],
            let state = values[2].flatMap(Reservation.State.init)
        else { throw .unexpectedResult }
        let isOver: Bool = values[11] == "t"
        return try Reservation(
            id: id, holder: holder, lines: Cart(trusted: lines).lines, state: isOver ? .expired : state,
            expiresAt: Answers.date(values[3]), hardDeadline: Answers.date(values[4]),
            createdAt: Answers.date(values[5]), resolvedAt: values[isOver ? 3 : 6].map(Answers.date)
        ).linked(
            reference: values[7], replaces: values[8].flatMap(ReservationID.init),
            replacedBy: values[9].flatMap(ReservationID.init), isExchange: values[10] == "t")
    }
}
