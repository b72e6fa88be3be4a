import Reservations

/// The locations that a file gives the seats of one item.
struct LayoutUpdate {
    private typealias Words = SeatAddress.Words

    /// Only those that are new or different.
    private(set) var locations: [Bucket: SeatLocation] = [:]
    /// How many seats have a row, but nothing that tells their place in it.
    private var unplaced: Int = 0
    /// Whether the file has only a part of a hall that has no locations yet.
    private var isSkipped: Bool = false

    /// - Parameter listsAllSeats: of those that are on sale.
    init(_ rows: [StockRow], header: StockHeader, stored seats: [Seat], listsAllSeats: Bool) {
        guard rows.contains(where: { $0.seating != nil }) else { return }
        let stored = Dictionary(seats.compactMap { seat in seat.location.map { (seat.label, $0) } }) { first, _ in first
        }
        // Once one seat has a location, the labels of the others no longer count as a layout.
        isSkipped = stored.isEmpty && !listsAllSeats
        guard !isSkipped else { return }
        let isWhole = Set(stored.keys).isSubset(of: rows.map(\.bucket.label))
        // By their words, so that the first spelling of a name holds for all its seats.
        var sections: [Words: String] = [:]
        var known: [[Words]: (name: String, order: Int)] = [:]
        // Only a file with all seats sorts and spells the rows anew. Otherwise its new rows come last.
        for location in stored.values where !isWhole {
            let identity = SeatAddress(location).identity
            sections[identity[0]] = location.section
            known[identity.dropLast()] = (location.row, location.rowOrder)
        }
        var nextOrder = known.values.map { $0.order + 1 }.max() ?? 0
        for row in rows {
            guard let seating = row.seating else { continue }
            let old = stored[row.bucket.label]
            let address = seating.address
            guard let position = seating.position ?? (header.has(.position) ? nil : old?.position) ?? address.position
            else {
                unplaced += 1
                continue
            }
            let written = header.has(.section) ? address.section : old?.section ?? ""
            let names = [written, address.row].map(SeatAddress.words)
            let section = sections[names[0]] ?? written
            let line = known[names] ?? (name: address.row, order: nextOrder)
            sections[names[0]] = section
            if known.updateValue(line, forKey: names) == nil { nextOrder += 1 }
            let location = SeatLocation(
                section: section, row: line.name, position: position, number: address.number, rowOrder: line.order,
                rank: header.has(.rank) ? seating.rank : old?.rank)
            if location != old { locations[row.bucket] = location }
        }
    }

    var report: [String] {
        var lines: [String] =
            isSkipped ? ["layout: not stored, because the first layout of a hall must list all its seats"] : []
        let rows = Set(locations.values.map { [$0.section, $0.row] }).count
        if rows > 0 {
            lines.append("layout: places \(Self.count(locations.count, "seat")) in \(Self.count(rows, "row"))")
        }
        if unplaced > 0 {
            lines.append(
                "layout: cannot place \(Self.count(unplaced, "seat")) without a seat number: add the column position")
        }
        return lines
    }

    private static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
