/// Ends anybody's reservations: ``ReservationService/acting(as:reason:)``. The ledger and the feed say `actor: reason`.
///
/// Each call answers and throws as the buyer's does.
public struct OperatorActions: Sendable {
    let service: ReservationService
    let actor: String
    let reason: String

    /// Sells what is held. The reference is the key of ``ReservationService/confirm(_:for:key:)``: one payment may come both ways.
    @discardableResult
    public func confirm(_ id: ReservationID, reference: String? = nil) async throws(ReservationError) -> Reservation {
        if let reference { try service.limits.check(reference: reference) }
        return try await resolve(.confirm, id, key: reference)
    }

    /// Ends a hold.
    @discardableResult
    public func cancel(_ id: ReservationID) async throws(ReservationError) -> Reservation {
        try await resolve(.cancel, id, key: nil)
    }

    /// Takes back all that was sold.
    @discardableResult
    public func giveBack(_ id: ReservationID) async throws(ReservationError) -> Reservation {
        try await resolve(.return, id, key: nil)
    }

    /// Takes back a part: see ``Orders/giveBack(_:of:for:key:)``.
    @discardableResult
    public func giveBack(_ lines: [Line], of id: ReservationID, key: String) async throws(ReservationError)
        -> Reservation
    {
        let (signature, orders) = (try signature(), service.orders)
        return try await orders.giveBack(lines, of: try await orders.reservation(id), actor: signature, key: key)
    }

    private func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, key: String?
    ) async throws(ReservationError) -> Reservation {
        let signature = try signature()
        let holder = try await service.orders.reservation(id).holder
        return try await service.resolve(kind, id, holder: holder, key: key, actor: signature)
    }

    private func signature() throws(ReservationError) -> String {
        try service.limits.check(actor: actor)
        try service.limits.check(reason, "/reason", Wording("The reason", korean: "사유"))
        return "\(actor): \(reason)"
    }
}
