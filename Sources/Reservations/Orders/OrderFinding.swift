/// An inconsistency that the audit has found in changed reservations, the terms of items, or the locations of seats.
///
/// ``AuditReport/orderFindings`` lists these findings.
public struct OrderFinding: Sendable, Hashable, Codable {
    /// The rules that a reservation can violate. New cases may come: always have a `default`.
    public enum Rule: String, Sendable, Hashable, Codable, CaseIterable {
        /// A reservation and its replacement do not refer to each other, have different holders, or the replaced one is
        /// still held or confirmed.
        case link
        /// A reservation has a later hard deadline than the one that it replaces.
        case deadline
        /// The reservation that remains after a partial return has more units of a bucket than the original.
        case partialReturn
        /// A holder has acquired more units of an item than its limit allows, after the limit was set.
        case buyerLimit
        /// A reservation is marked as an exchange, but does not replace a returned reservation with the same reference.
        case exchange
        /// Units were reserved outside their item's ``SaleWindow``, after the window was set.
        case saleWindow
        /// A held or confirmed reservation has a seat that shares its location with another seat.
        case seatLocation
    }

    /// The rule that is violated.
    public let rule: Rule
    /// The id of the reservation that violates the rule.
    public let reservation: ReservationID

    /// Creates a finding. Only authors of stores need this initializer.
    ///
    /// - Parameters:
    ///   - rule: the rule that is violated.
    ///   - reservation: the id of the reservation that violates it.
    public init(_ rule: Rule, _ reservation: ReservationID) {
        self.rule = rule
        self.reservation = reservation
    }

    /// An English sentence that describes the finding and names the reservation.
    public var detail: String {
        switch rule {
        case .link: "Reservation \(reservation) is inconsistent with the one that it replaces or is replaced by."
        case .deadline: "Reservation \(reservation) has a later hard deadline than the one that it replaces."
        case .partialReturn: "Reservation \(reservation) has more units than before its partial return."
        case .buyerLimit: "Reservation \(reservation) takes its holder above an item's limit per buyer."
        case .exchange:
            "Reservation \(reservation) is an exchange, but does not replace a returned one with the same reference."
        case .saleWindow: "Reservation \(reservation) took units of an item that was not on sale."
        case .seatLocation: "Reservation \(reservation) has a seat that shares its location with another seat."
        }
    }
}
