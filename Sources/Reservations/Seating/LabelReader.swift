/// Derives the locations of seats from their labels, such as `A12` or `Balcony C-7`.
enum LabelReader {
    /// If more seats than this share a prefix, their numbers are taken as serial numbers rather than as a row.
    private static let longestRow: Int = 150
    private static let separators: Set<Character> = [" ", "-", "/", ":", ".", ",", "_", "#"]

    /// Returns the seats with the locations that their labels state unambiguously. If two labels in a row denote the
    /// same position, no seat of that row gets a location.
    static func locate(_ seats: [Seat]) -> [Seat] {
        let read = seats.map { Seat($0.label, location: location(in: $0.label)) }
        let rows = Dictionary(grouping: read.compactMap(\.location)) { [$0.section, $0.row] }
        let doubtful = rows.filter {
            $0.value.count > longestRow || Set($0.value.map(\.position)).count < $0.value.count
        }
        return read.map { seat in
            guard let location = seat.location, doubtful[[location.section, location.row]] != nil else { return seat }
            return Seat(seat.label)
        }
    }

    /// A label must end in a number, and have a row before it. `12` has no row, and `12A` may be row 12 or seat 12.
    static func location(in label: String) -> SeatLocation? {
        let place = SeatPlace(label)
        guard let number = place.number, SeatLocation.positions.contains(number) else { return nil }
        var words = place.row.split(whereSeparator: separators.contains)
        if ["seat", "no"].contains(words.last?.lowercased()) { words.removeLast() }
        guard let row = words.popLast() else { return nil }
        if words.last?.lowercased() == "row" { words.removeLast() }
        let section = words.last.map { String(label[..<$0.endIndex]) } ?? ""
        return SeatLocation(section: section, row: String(row), position: number)
    }
}
