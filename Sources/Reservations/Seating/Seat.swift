/// The place of a seat in its hall, which determines the seat's neighbours and how good it is.
///
/// ```swift
/// let location = SeatLocation(section: "Stalls", row: "A", position: 12)
/// try await service.inventory.set([StockLevel(.seat("gala", "Stalls A12"), at: location)], actor: "box office")
/// ```
///
/// You store a location with ``StockLevel/location``. No two seats of an item may have the same section, row and
/// position. The texts must not contain control characters.
public struct SeatLocation: Sendable, Hashable, Codable {
    /// The part of the hall, such as `Stalls`, in at most 128 bytes. It is empty in a hall without sections.
    public var section: String
    /// The name of the row within its section, such as `A`, in at most 128 bytes.
    public var row: String
    /// The number that buyers see for the seat within its row, such as `12`, in at most 128 bytes.
    public var number: String
    /// The seat's place in its row, counted from the left, from 0 to 100,000.
    ///
    /// Seats with consecutive positions are neighbours, so skip a position for an aisle.
    public var position: Int
    /// The order of the row among all rows of the hall, from 0 to 1,000,000. A lower value is better.
    ///
    /// The default is 0. Rows with equal values are sorted by their sections and names.
    public var rowOrder: Int
    /// How good the seat is, from 0 to 1,000,000,000, or `nil` for no rank. A lower value is better.
    ///
    /// The default is `nil`. Seats without a rank come after all seats that have one. Among them, ``rowOrder`` decides,
    /// and the middle of a row is best.
    public var rank: Int?

    /// Creates the location of a seat.
    ///
    /// - Parameters:
    ///   - section: the part of the hall, or an empty text in a hall without sections.
    ///   - row: the name of the row within its section.
    ///   - position: the seat's place in its row, counted from the left.
    ///   - number: the number that buyers see, or `nil` to use the position.
    ///   - rowOrder: the order of the row among all rows of the hall. A lower value is better.
    ///   - rank: how good the seat is, where a lower value is better, or `nil` for no rank.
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

    /// The reason why the location is invalid, or `nil` if it is valid.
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

    /// The location reduced to its section, row and position, which no two seats of an item may share.
    package var spot: SeatLocation { SeatLocation(section: section, row: row, position: position) }
}

/// A seat of an item with its stored location, as ``Inventory/seats(of:)`` returns it.
public struct Seat: Sendable, Hashable {
    /// The ``Bucket/label`` that identifies the seat within its item.
    public let label: String
    /// The seat's place in its hall, or `nil` if no location is stored.
    public let location: SeatLocation?

    /// Creates a seat, in a store of your own or to build a ``SeatLayout``.
    ///
    /// - Parameters:
    ///   - label: the label that identifies the seat within its item.
    ///   - location: the seat's place in its hall, or `nil` if it has none.
    public init(_ label: String, location: SeatLocation? = nil) {
        self.label = label
        self.location = location
    }
}

/// A request for the best free seats of an item, for ``ReservationService/reserve(best:for:ttl:key:)``.
///
/// ```swift
/// let seats = BestSeats("gala", count: 4, section: "Stalls")
/// let hold = try await service.reserve(best: seats, for: "buyer-7", key: "click-1")
/// ```
public struct BestSeats: Sendable, Hashable {
    /// The name of the item whose seats you want, such as a concert.
    public var item: String
    /// The number of seats, from 1 to ``ReservationLimits/linesPerRequest``.
    ///
    /// The item's strategy can have a lower limit: see ``Strategy/locked(_:options:)``.
    public var count: Int
    /// The section from which all seats must come, or `nil` for the whole hall. The default is `nil`.
    public var section: String?
    /// Whether the party may be split if no free block is large enough. The default is `false`.
    ///
    /// A party that is split gets as few blocks as possible.
    public var allowsApart: Bool
    /// Whether a block that leaves no single free seat beside it is preferred to a better one. The default is `false`.
    ///
    /// A party is never refused for this reason. If every block leaves a single seat, the party gets the best of those
    /// that leave the fewest.
    public var avoidsSingles: Bool = false

    /// Creates a request for the best seats.
    ///
    /// - Parameters:
    ///   - item: the name of the item whose seats you want.
    ///   - count: the number of seats.
    ///   - section: the section from which all seats must come, or `nil` for the whole hall.
    ///   - allowsApart: whether the party may be split if no free block is large enough.
    public init(_ item: String, count: Int, section: String? = nil, allowsApart: Bool = false) {
        self.item = item
        self.count = count
        self.section = section
        self.allowsApart = allowsApart
    }
}
