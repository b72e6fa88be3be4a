/// Where a seat is in its hall. You store it with ``StockLevel/location``.
public struct SeatLocation: Sendable, Hashable, Codable {
    /// The part of the hall, such as `Stalls`: at most 128 bytes, and empty in a hall without sections.
    public var section: String
    /// The row's name within its section, such as `A`: at most 128 bytes.
    public var row: String
    /// What people call the seat within its row, such as `12`: at most 128 bytes.
    public var number: String
    /// The seat's place in its row, from the left: 0 ... 100,000. Seats with consecutive positions are neighbours, so leave a gap
    /// for an aisle.
    public var position: Int
    /// Sorts the rows of the whole hall, from the best to the worst: 0 ... 1,000,000. Rows with equal values go by their names.
    public var rowOrder: Int
    /// How good the seat is, where less is better: 0 ... 1,000,000,000. Seats without a rank come after those that have one. Among
    /// them ``rowOrder`` decides, and the middle of a row is best.
    public var rank: Int?

    /// Makes a location. The seat's ``number`` is its position, unless you pass another.
    public init(
        section: String = "", row: String, position: Int, number: String? = nil, rowOrder: Int = 0, rank: Int? = nil
    ) {
        self.section = section
        self.row = row
        self.number = number ?? String(position)
        self.position = position
        self.rowOrder = rowOrder
        self.rank = rank
    }

    package static let positions: ClosedRange<Int> = 0...100_000
    package static let ranks: ClosedRange<Int> = 0...1_000_000_000

    /// Why it cannot be stored; `nil` if it can.
    package var flaw: String? {
        for (name, text) in [("section", section), ("row", row), ("number", number)] {
            if text.utf8.count > Bucket.maximumLength {
                return "its \(name) has more than \(Bucket.maximumLength) bytes"
            }
            if text.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) {
                return "its \(name) has a control character"
            }
        }
        if !Self.positions.contains(position) { return "its position must be from 0 to 100,000" }
        if !(0...1_000_000).contains(rowOrder) { return "its `rowOrder` must be from 0 to 1,000,000" }
        return Self.ranks.contains(rank ?? 0) ? nil : "its rank must be from 0 to 1,000,000,000"
    }

    /// No two seats of an item may have the same.
    package var spot: SeatLocation { SeatLocation(section: section, row: row, position: position) }
}

/// One seat of an item, as a store has it.
public struct Seat: Sendable, Hashable {
    /// The label of its bucket.
    public let label: String
    /// `nil` if none was stored.
    public let location: SeatLocation?

    /// Makes a seat.
    public init(_ label: String, location: SeatLocation? = nil) {
        self.label = label
        self.location = location
    }
}

/// A request for the best free seats of an item: see ``ReservationService/reserve(best:for:ttl:key:)``.
public struct BestSeats: Sendable, Hashable {
    /// The event.
    public var item: String
    /// How many seats: 1 ... ``ReservationLimits/linesPerRequest``.
    public var count: Int
    /// If set, only seats of this section are given.
    public var section: String?
    /// Whether the party may be split when no block is large enough. It then gets as few blocks as possible.
    public var allowsApart: Bool

    /// Makes a request.
    public init(_ item: String, count: Int, section: String? = nil, allowsApart: Bool = false) {
        self.item = item
        self.count = count
        self.section = section
        self.allowsApart = allowsApart
    }
}
