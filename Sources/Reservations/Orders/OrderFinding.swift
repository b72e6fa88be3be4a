/// What the audit found wrong with changes and buyers' limits.
public struct OrderFinding: Sendable, Hashable, Codable {
    /// Which rule is broken. New cases may come: always have a `default`.
    public enum Rule: String, Sendable, Hashable, Codable, CaseIterable {
        /// Two linked reservations do not name each other, or have different holders, or the replaced one lives.
        case link
        /// A change has extended the hard deadline.
        case deadline
        /// The rest of a partial return has more than was bought.
        case partialReturn
        /// A holder came to have more of an item than its limit, after that was set.
        case buyerLimit
        /// An exchange does not replace a returned reservation with the same reference.
        case exchange
        /// Units were taken outside their item's ``SaleWindow``, after that was set.
        case saleWindow
        /// A live reservation has a seat whose location is also that of another seat.
        case seatLocation
    }

    /// Which rule is broken.
    public let rule: Rule
    /// By which reservation.
    public let reservation: ReservationID

    /// For stores.
    public init(_ rule: Rule, _ reservation: ReservationID) {
        (self.rule, self.reservation) = (rule, reservation)
    }

    /// One sentence.
    public var detail: String {
        switch rule {
        case .link: "Reservation \(reservation) does not agree with one that it is linked to."
        case .deadline: "Reservation \(reservation) may be held for longer than the one that it replaces."
        case .partialReturn: "Reservation \(reservation) has more than the confirmed one that it replaces."
        case .buyerLimit: "With reservation \(reservation), its holder has more of an item than its limit."
        case .exchange: "Reservation \(reservation) is an exchange, but continues no sale."
        case .saleWindow: "Reservation \(reservation) took units of an item that was not on sale."
        case .seatLocation: "Reservation \(reservation) has a seat that shares its place with another seat."
        }
    }
}
