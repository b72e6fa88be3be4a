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
        try await service.orders.giveBack(lines, of: id, holder: nil, actor: signature(), key: key)
    }

    /// Exchanges what was sold for other units: see ``Orders/exchange(_:to:for:key:)``.
    @discardableResult
    public func exchange(_ id: ReservationID, to lines: [Line], key: String) async throws(ReservationError)
        -> Reservation
    {
        try await service.orders.exchange(id, to: lines, holder: nil, actor: signature(), key: key)
    }

    private func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, key: String?
    ) async throws(ReservationError) -> Reservation {
        let signature = try signature()
        return try await service.caller.withDeadline(kind.rawValue) { () async throws(ReservationError) in
            let holder = try await service.resolver.existing(id, holder: nil).holder
            try service.limits.check(holder: holder, key: key)
            return try await service.resolver.resolve(kind, id, holder: holder, key: key, actor: signature)
        }
    }

    private func signature() throws(ReservationError) -> String {
        try service.limits.check(actor: actor)
        try service.limits.check(reason, "/reason", Wording("The reason", korean: "사유"))
        return "\(actor): \(reason)"
    }
}
