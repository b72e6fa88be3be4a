import Reservations

/// Finds rows whose seat numbers do not tell which seats are neighbours, because odd and even numbers are kept apart.
enum SeatNumbering {
    /// A seat for which the file has no position.
    struct Entry {
        let row: Int
        let address: SeatAddress
        /// Whether the store has no position for it either.
        let isNew: Bool
    }

    /// For a new hall without a layout, whose rows and numbers the library takes from the labels.
    static func entries(ofLabels rows: [StockRow]) -> [Entry] {
        let places = SeatLayout(rows.map { Seat($0.bucket.label) }).rows.flatMap(\.seats)
        let locations = Dictionary(places.map { ($0.label, $0.location) }) { first, _ in first }
        return rows.compactMap { row in
            locations[row.bucket.label].map { Entry(row: row.number, address: SeatAddress($0), isNew: true) }
        }
    }

    static func check(_ entries: [Entry], refusal: inout ImportRefusal) {
        let seats = entries.compactMap { entry in Int(entry.address.number).map { (entry: entry, number: $0) } }
        let sections = Dictionary(grouping: seats) { $0.entry.address.identity[0] }.values
        for section in sections.sorted(by: { $0[0].entry.row < $1[0].entry.row }) {
            let hasOneParity = section.count > 3 && Set(section.map { $0.number % 2 }).count == 1
            // A block in the middle often has numbers from 101 on, between sides with odd and even numbers.
            let lines = Dictionary(grouping: section) { $0.entry.address.identity[1] + ["\($0.number / 100)"] }.values
            let doubtful = lines.filter {
                $0.contains(where: \.entry.isNew) && isAlternating($0.map(\.number), hasOneParity: hasOneParity)
            }
            guard let line = doubtful.min(by: { $0[0].entry.row < $1[0].entry.row }) else { continue }
            let numbers =
                line.prefix(12).map { "\($0.number)" }.joined(separator: " ") + (line.count > 12 ? " ..." : "")
            refusal.add(
                row: line[0].entry.row, .seat,
                "the seats of this row are numbered \(numbers), with odd and even numbers apart, so the numbers do not "
                    + "tell which seats are neighbours: add the column position, with each seat's place from the left, "
                    + "and the column row if it is missing")
        }
    }

    /// - Parameters:
    ///   - numbers: those of one row, in the order of the file.
    ///   - hasOneParity: whether the whole section has only odd or only even numbers.
    private static func isAlternating(_ numbers: [Int], hasOneParity: Bool) -> Bool {
        let sorted = numbers.sorted()
        let steps = zip(sorted, sorted.dropFirst()).map { $1 - $0 }
        // In a sorted file, only the longer side of the row shows it: 1 2 3 4 5 6 7 9 11.
        if steps.suffix(2) == [2, 2] || hasOneParity && steps.contains(2) { return true }
        let sides = zip(numbers, numbers.dropFirst()).count { $0 % 2 != $1 % 2 } + 1
        return numbers.count > 3 && sides == 2 && numbers != sorted && numbers != sorted.reversed()
    }
}
