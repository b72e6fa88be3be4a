#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A cart or a purchase that keeps one id through all its edits.
///
/// ```swift
/// let order = try await service.orders.get(hold.id, for: "buyer-7")
/// print(order.state, order.lines)
/// ```
///
/// The lines of a ``Reservation`` never change, so each edit replaces the order's reservation with a new one. An `Order`
/// is a snapshot of that chain.
public struct Order: Sendable, Hashable, Codable, Identifiable {
    /// The id of the order's first reservation.
    public let id: ReservationID
    /// The buyer who owns the order.
    public let holder: String
    /// The state of the ``current`` reservation, which is never `replaced`.
    public let state: Reservation.State
    /// The lines of the ``current`` reservation. An order that has ended keeps its last lines.
    public let lines: [Line]
    /// When the order's first hold was created, by the store's clock.
    public let placedAt: Date
    /// When the ``purchase`` was confirmed, by the store's clock, or `nil` if the order was never sold.
    public let paidAt: Date?
    /// The order's latest reservation.
    public let current: Reservation
    /// The reservation that was paid for, before any returns and exchanges, or `nil` if the order was never sold.
    public let purchase: Reservation?
    /// How many reservations preceded ``current`` when the store read the order, or 0 if the store does not count them.
    ///
    /// It serves only the limit on a cart's edits, so it is neither encoded nor compared.
    package var predecessors: Int = 0

    private enum CodingKeys: String, CodingKey {
        case id, holder, state, lines, placedAt, paidAt, current, purchase
    }

    /// Creates an order, in a store of your own or in a test.
    public init(id: ReservationID, placedAt: Date, paidAt: Date?, current: Reservation, purchase: Reservation?) {
        self.id = id
        holder = current.holder
        state = current.state
        lines = current.lines
        self.placedAt = placedAt
        self.paidAt = paidAt
        self.current = current
        self.purchase = purchase
    }

    /// Returns whether both values show the same order in the same state.
    public static func == (left: Order, right: Order) -> Bool {
        left.id == right.id && left.placedAt == right.placedAt && left.paidAt == right.paidAt
            && left.current == right.current && left.purchase == right.purchase
    }

    /// Hashes the order's id and its current reservation.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(id)
        hasher.combine(current)
    }

    /// Returns the order after a write that has ended or replaced its current reservation.
    func continued(by result: Reservation) -> Order {
        var purchase: Reservation? = purchase
        if purchase?.id == result.id {
            purchase = result
        } else if purchase?.id == current.id {
            purchase = current.with(.returned, at: result.createdAt)
            purchase?.replacedBy = result.id
        }
        return Order(id: id, placedAt: placedAt, paidAt: paidAt, current: result, purchase: purchase)
    }
}

/// The result of an edit of a cart or a sale.
public struct OrderChange: Sendable, Hashable {
    /// The order as it is now. After a repeated call, it includes any later edits.
    public let order: Order
    /// The units that the first call with this key has taken out of the order.
    public let removed: [Line]
    /// The units that the first call with this key has put into the order.
    public let added: [Line]
}
