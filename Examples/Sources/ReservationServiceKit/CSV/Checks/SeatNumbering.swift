import Reservations

/// Finds rows whose seat numbers do not tell which seats are neighbours, because odd and even numbers are kept apart.
struct SeatNumbering {
    /// A seat for which the file has no position.
    struct Entry {
        let row: Int
        let address: SeatAddress
        /// Whether the store has no position for the seat either.
        let isNew: Bool
    }

    /// The seats of one row, in the order of the file.
    private typealias Line = [(index: Int, number: Int, entry: Entry)]

    /// The rows with new seats.
    private let lines: [Line]

    init(_ entries: [Entry]) {
        guard entries.contains(where: \.isNew) else {
            lines = []
            return
        }
        let seats: Line = entries.enumerated().compactMap { index, entry in
            Int(entry.address.number).map { (index, $0, entry) }
        }
        // Group by hundreds, because a centre block is often numbered from 101, between sides with odd and even
        // numbers.
        lines = Dictionary(grouping: seats) { $0.entry.address.identity.prefix(2) + [["\($0.number / 100)"]] }.values
            .filter { $0.contains(where: \.entry.isNew) }.sorted { $0[0].index < $1[0].index }
    }

    /// The entries of a new hall without a layout, for which the library derives rows and numbers from the labels.
    static func entries(ofLabels rows: [StockRow]) -> [Entry] {
        let places = SeatLayout(rows.map { Seat($0.bucket.label) }).rows.flatMap(\.seats)
        let locations = Dictionary(places.map { ($0.label, $0.location) }) { first, _ in first }
        return rows.compactMap { row in
            locations[row.bucket.label].map { Entry(row: row.number, address: SeatAddress($0), isNew: true) }
        }
    }

    /// Refuses a row with odd numbers on one side and even numbers on the other, as in 7 5 3 1 2 4 6.
    func check(refusal: inout ImportRefusal) {
        let unsorted: [Line] = lines.filter { line in
            !Self.isMonotonic(line.map(\.number)) && !Self.isMonotonic(line.map { "\($0.number)" })
        }
        let twoSided: [Line] = unsorted.filter(Self.hasTwoSides)
        // In a file without any order, a short row may look like that by chance.
        guard let line = twoSided.first(where: { $0.count > 6 || twoSided.count * 2 > unsorted.count }) else { return }
        refusal.addGuess(
            row: line[0].entry.row, .seat,
            "the seats of this row are numbered \(Self.list(line.map(\.number))), with odd and even numbers apart, so the "
                + "numbers do not tell which seats are neighbours: add the column position, with each seat's place from the "
                + "left, and the column row if it is missing")
    }

    /// Warns about a new row that skips every other number. It may have gaps, or be one side of the hall.
    func warning(stored: [Seat]) -> String? {
        let skipping: [Line] = lines.filter { line in
            let last: [Int] = line.map(\.number).sorted().suffix(3)
            return last == [last[0], last[0] &+ 2, last[0] &+ 4] || Self.hasTwoSides(line)
        }
        guard !skipping.isEmpty else { return nil }
        let known: Set<ArraySlice<SeatAddress.Words>> = Set(
            stored.compactMap(\.location).map { SeatAddress($0).identity.prefix(2) })
        return skipping.first { !known.contains($0[0].entry.address.identity.prefix(2)) }.map { line in
            "warning: the seats from row \(line[0].entry.row) on are numbered \(Self.list(line.map(\.number))), and only "
                + "consecutive numbers are neighbours: if odd and even numbers are kept apart, fill the columns row and position"
        }
    }

    private static func hasTwoSides(_ line: Line) -> Bool {
        [0, 1].allSatisfy { parity in
            let side: Line = line.filter { $0.number % 2 == parity }
            let isUnbroken: Bool = side.count > 1 && side[side.count - 1].index - side[0].index == side.count - 1
            return isUnbroken && isMonotonic(side.map(\.number))
        }
    }

    private static func isMonotonic(_ values: [some Comparable]) -> Bool {
        values == values.sorted() || values == values.sorted(by: >)
    }

    private static func list(_ numbers: [Int]) -> String {
        numbers.prefix(12).map(String.init).joined(separator: " ") + (numbers.count > 12 ? " ..." : "")
    }
}
