/// The sections and rows of a hall, for drawing a seat map and for choosing the best seats.
///
/// ```swift
/// let layout = try await service.inventory.layout(of: "gala")
/// for row in layout.rows {
///     print(row.section, row.name, row.seats.map(\.label))
/// }
/// ```
///
/// Get a layout from ``Inventory/layout(of:)``. If no seat of the hall has a stored location, the layout derives the
/// locations from labels such as `A12` or `Balcony C-7`.
public struct SeatLayout: Sendable {
    /// One row of seats in one section of a hall.
    public struct Row: Sendable {
        /// The name of the row's section. It is empty in a hall without sections.
        public let section: String
        /// The name of the row within its section.
        public let name: String
        /// The seats of the row, from left to right.
        public let seats: [Place]
    }

    /// A seat in a row of the layout.
    public struct Place: Sendable {
        /// The ``Bucket/label`` that identifies the seat within its item.
        public let label: String
        /// The seat's location, as it was stored or derived from the label.
        public let location: SeatLocation
        /// How good the seat is. A lower score is better.
        let score: Int
    }

    /// The rows of all sections, sorted by ``SeatLocation/rowOrder``, and then by section and name.
    public let rows: [Row]
    /// The labels of the seats that have no location, sorted by length and then alphabetically.
    ///
    /// These seats have no neighbours, and rank below all other seats when the service chooses the best ones.
    public let unplaced: [String]

    /// Creates a layout by arranging seats into rows.
    ///
    /// - Parameter seats: all seats of one item, in any order.
    public init(_ seats: [Seat]) {
        let seats = seats.contains { $0.location != nil } ? seats : LabelReader.locate(seats)
        let placed = seats.compactMap { seat in seat.location.map { (label: seat.label, location: $0) } }
        let groups = Dictionary(grouping: placed) { [$0.location.section, $0.location.row] }
            .map { (names: $0.key, order: $0.value.map(\.location.rowOrder).min() ?? 0, seats: $0.value) }
            .sorted { $0.order != $1.order ? $0.order < $1.order : Self.precedes($0.names, $1.names) }
        rows = groups.enumerated().map { ordinal, group in
            let sorted = group.seats.sorted { ($0.location.position, $0.label) < ($1.location.position, $1.label) }
            let ends = (sorted.first?.location.position ?? 0) + (sorted.last?.location.position ?? 0)
            let places = sorted.map { label, location in
                let unranked = Self.score(ofRow: ordinal) + abs(2 * location.position - ends)
                return Place(label: label, location: location, score: location.rank ?? unranked)
            }
            return Row(section: group.names[0], name: group.names[1], seats: places)
        }
        unplaced = seats.filter { $0.location == nil }.map(\.label).sorted { ($0.count, $0) < ($1.count, $1) }
    }

    /// The names of the sections, ordered by their best seats, so that the section with the best seat comes first.
    public var sections: [String] {
        var seen: Set<String> = []
        let best = rows.map { (section: $0.section, score: $0.seats.map(\.score).min() ?? .max) }
        return best.sorted { $0.score < $1.score }.map(\.section).filter { seen.insert($0).inserted }
    }

    /// The base score of a row's unranked seats, which is worse than any rank and than any seat of an earlier row.
    static func score(ofRow ordinal: Int) -> Int {
        SeatLocation.ranks.upperBound + 1 + ordinal * 2 * SeatLocation.positions.count
    }

    /// Sorts sections alphabetically and then by their numbers. Among rows, shorter names come first: `9` before `10`,
    /// `Z` before `AA`.
    private static func precedes(_ left: [String], _ right: [String]) -> Bool {
        let key = { (names: [String]) in
            let section = SeatPlace(names[0])
            return (section.row, section.number ?? 0, names[0], names[1].count, names[1])
        }
        return key(left) < key(right)
    }
}
