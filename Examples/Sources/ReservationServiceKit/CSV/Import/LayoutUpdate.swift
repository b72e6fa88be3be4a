import Reservations

/// The locations that a file gives the seats of one item.
struct LayoutUpdate {
    private typealias Words = SeatAddress.Words

    /// The locations that are new or changed.
    private(set) var locations: [Bucket: SeatLocation] = [:]
    private var numbering: SeatNumbering = SeatNumbering([])
    private let seats: [Seat]
    /// A row of the file whose `row_order` differs from that of the other seats in its row of the hall.
    private var contradiction: Int?
    /// How many stored locations change.
    private(set) var changed: Int = 0
    /// The report's lines about the changed locations.
    private var changes: [String] = []
    /// How many seats have a row, but no known position in it.
    private var unplaced: Int = 0
    /// Whether the file has only a part of a hall that has no locations yet.
    private var isSkipped: Bool = false

    /// - Parameter listsAllSeats: Whether the file lists all seats that are on sale.
    init(_ rows: [StockRow], header: StockHeader, stored seats: [Seat], listsAllSeats: Bool) {
        self.seats = seats
        guard rows.contains(where: { $0.seating != nil }) else {
            if seats.isEmpty, rows.first?.bucket.kind == .seat {
                numbering = SeatNumbering(SeatNumbering.entries(ofLabels: rows))
            }
            return
        }
        let stored = Dictionary(seats.compactMap { seat in seat.location.map { (seat.label, $0) } }) { first, _ in first
        }
        // A partial first layout is skipped. Once one seat has a location, the other seats' labels no longer count as a
        // layout.
        isSkipped = stored.isEmpty && !listsAllSeats
        guard !isSkipped else { return }
        let isWhole = Set(stored.keys).isSubset(of: rows.map(\.bucket.label))
        // These are keyed by normalized names, so that the first spelling of a name applies to all its seats.
        var sections: [Words: String] = [:]
        var known: [[Words]: (name: String, order: Int)] = [:]
        // Only a file with all seats can reorder and respell the stored rows. Otherwise, new rows come last.
        for location in stored.values where !isWhole {
            let identity = SeatAddress(location).identity
            sections[identity[0]] = location.section
            known[identity.dropLast()] = (location.row, location.rowOrder)
        }
        // An export has the order of the hall's rows in a column, so that sorting the file changes nothing.
        var given: [[Words]: (order: Int, isChanged: Bool)] = [:]
        for row in rows {
            guard let seating = row.seating, let order = seating.rowOrder else { continue }
            let line = Array(seating.address.identity.prefix(2))
            let isChanged = order != stored[row.bucket.label]?.rowOrder
            let first = given[line] ?? (order: order, isChanged: isChanged)
            given[line] = first
            // A program may have stored different values in one row, and their export must still import.
            if first.order != order, isChanged || first.isChanged { contradiction = contradiction ?? row.number }
        }
        var numbered: [SeatNumbering.Entry] = []
        var nextOrder = (known.values.map(\.order) + given.values.map(\.order)).max().map { $0 + 1 } ?? 0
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
            let names = [
                header.has(.section) ? address.identity[0] : SeatAddress.words(of: written), address.identity[1],
            ]
            let section = sections[names[0]] ?? written
            let line =
                known[names] ?? (name: address.row, order: given[address.identity.dropLast()]?.order ?? nextOrder)
            sections[names[0]] = section
            if known.updateValue(line, forKey: names) == nil, line.order == nextOrder { nextOrder += 1 }
            let location = SeatLocation(
                section: section, row: line.name, position: position, number: address.number,
                rowOrder: seating.rowOrder ?? line.order,
                rank: header.has(.rank) ? seating.rank : old?.rank)
            if seating.position == nil {
                numbered.append(SeatNumbering.Entry(row: row.number, address: address, isNew: old == nil))
            }
            guard location != old else { continue }
            locations[row.bucket] = location
            guard let old else { continue }
            changed += 1
            changes += Self.changes(of: row.bucket.label, from: old, to: location)
        }
        numbering = SeatNumbering(numbered)
        var seen: Set<String> = []
        changes = changes.filter { seen.insert($0).inserted }
    }

    func check(refusal: inout ImportRefusal) {
        numbering.check(refusal: &refusal)
        guard let contradiction else { return }
        refusal.addGuess(
            row: contradiction, .rowOrder, "the seats of one row have different values: give all of them the same")
    }

    private static func changes(of label: String, from old: SeatLocation, to new: SeatLocation) -> [String] {
        let row = [new.section, new.row].filter { !$0.isEmpty }.joined(separator: " ")
        let values: [(subject: String, old: String?, new: String?)] = [
            ("order of row \(row)", "\(old.rowOrder)", "\(new.rowOrder)"),
            ("section of \(label)", old.section, new.section), ("row of \(label)", old.row, new.row),
            ("number of \(label)", old.number, new.number),
            ("position of \(label)", "\(old.position)", "\(new.position)"),
            ("rank of \(label)", old.rank?.description, new.rank?.description),
        ]
        return values.filter { $0.old != $0.new }.map {
            "layout: \($0.subject): \($0.old ?? "(none)") -> \($0.new ?? "(none)")"
        }
    }

    var report: [String] {
        var lines: [String] =
            isSkipped ? ["layout: not stored, because the first layout of a hall must list all its seats"] : []
        let rows = Set(locations.values.map { [$0.section, $0.row] }).count
        if rows > 0 {
            lines.append("layout: places \(Self.count(locations.count, "seat")) in \(Self.count(rows, "row"))")
        }
        lines += changes
        if let warning = numbering.warning(stored: seats) { lines.append(warning) }
        if unplaced > 0 {
            lines.append(
                "layout: cannot place \(Self.count(unplaced, "seat")) without a seat number: add the column position")
        }
        return lines
    }

    private static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
