/// The calls with which an operator reads and changes the orders and reservations of any holder.
///
/// ```swift
/// try await service.acting(as: "support", reason: "concert moved").editSale(order.id, key: "case-81") { $0 = [] }
/// ```
///
/// Get this value from ``ReservationService/acting(as:reason:)``. Each call behaves like the corresponding call for
/// buyers, but does not check the holder. The ledger and the feed record `actor: reason` as the actor. If the actor or
/// the reason is invalid, each call throws ``ReservationError/Code/invalidRequest(_:)``.
public struct OperatorActions: Sendable {
    let service: ReservationService
    let actor: String
    let reason: String

    /// Reads any holder's order. See ``Orders/get(_:for:)``.
    public func get(_ id: ReservationID) async throws(ReservationError) -> Order {
        try await service.orders.get(id, holder: agent().holder)
    }

    /// Lists the orders that match a query. It is the same as ``Orders/all(_:)``.
    public func all(_ query: ReservationQuery = ReservationQuery()) -> OrderSequence { service.orders.all(query) }

    /// Edits any holder's cart. See ``Orders/editCart(_:for:key:isolation:_:)``, whose idempotency keys it shares.
    @discardableResult
    public func editCart(
        _ id: ReservationID, key: String, isolation: isolated (any Actor)? = #isolation,
        _ edit: nonisolated(nonsending) (inout [Line]) async throws -> Void
    ) async throws -> OrderChange {
        try await ClosureEdit(cartOf: id, by: agent(), key: key, in: service).run(edit)
    }

    /// Extends any holder's order. See ``ReservationService/extend(_:for:ttl:key:)``, whose idempotency keys it shares.
    ///
    /// An extension changes no stock, so the ledger does not record it.
    @discardableResult
    public func extend(
        _ id: ReservationID, ttl: Duration? = nil, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        let holder: String = try await service.status(id, holder: agent().holder).holder
        return try await service.extend(id, for: holder, ttl: ttl, key: key)
    }

    /// Cancels any holder's order, whatever its cart has now. See ``Orders/cancel(_:for:)``.
    @discardableResult
    public func cancelOrder(_ id: ReservationID) async throws(ReservationError) -> Order {
        try await service.orders.cancel(id, by: agent())
    }

    /// Returns or exchanges units of any holder's order. See ``Orders/editSale(_:for:key:restocking:isolation:_:)``, whose
    /// idempotency keys it shares.
    @discardableResult
    public func editSale(
        _ id: ReservationID, key: String, restocking: Bool = true, isolation: isolated (any Actor)? = #isolation,
        _ edit: nonisolated(nonsending) (inout [Line]) async throws -> Void
    ) async throws -> OrderChange {
        try await ClosureEdit(saleOf: id, by: agent(), key: key, restocks: restocking, in: service).run(edit)
    }

    /// Applies a payment, such as a bank transfer, to any holder's order. See
    /// ``ReservationService/applyPayment(_:to:for:isolation:if:)``.
    public func applyPayment(
        _ payment: String, to id: ReservationID, isolation: isolated (any Actor)? = #isolation,
        if covers: nonisolated(nonsending) ([Line]) async throws -> Bool
    ) async throws -> PaymentVerdict {
        try await OrderPayment(payment, to: id, by: agent(), in: service).verdict(asking: covers)
    }

    /// Confirms any holder's hold, which turns its held units into sold units.
    ///
    /// The reference is the same idempotency key as the `key` of ``ReservationService/confirm(_:for:key:)``. If one
    /// payment reaches you through both calls, it is therefore recognized as a repetition, not as a second payment.
    ///
    /// - Parameters:
    ///   - id: the id of the hold.
    ///   - reference: the idempotency key, normally the payment's id. It is stored as ``Reservation/reference``. If it
    ///     is `nil`, the call also succeeds for a reservation that is already confirmed.
    /// - Returns: the reservation in its current state.
    /// - Throws: the same errors as ``ReservationService/confirm(_:for:key:)``.
    @discardableResult
    public func confirm(_ id: ReservationID, reference: String? = nil) async throws(ReservationError) -> Reservation {
        if let reference { try service.limits.check(reference: reference) }
        return try await service.resolve(.confirm, id, by: agent(), key: reference)
    }

    /// Cancels any holder's hold and frees its units, unless an edit has replaced it.
    ///
    /// The call is idempotent: it also succeeds if the hold was cancelled before.
    ///
    /// - Parameter id: the id of the hold.
    /// - Returns: the cancelled reservation.
    /// - Throws: the same errors as ``ReservationService/cancel(_:for:key:)``.
    @discardableResult
    public func cancel(_ id: ReservationID) async throws(ReservationError) -> Reservation {
        try await service.resolve(.cancel, id, by: agent(), key: nil)
    }

    /// Returns all units of any holder's confirmed reservation to the stock.
    ///
    /// The call behaves like ``ReservationService/giveBack(_:for:key:)``, and shares its idempotency keys.
    ///
    /// - Parameters:
    ///   - id: the id of the confirmed reservation.
    ///   - key: the idempotency key of this return. Pass one if you refund after the call.
    /// - Returns: the reservation in the state `returned`.
    /// - Throws: the same errors as ``ReservationService/giveBack(_:for:key:)``.
    @discardableResult
    public func giveBack(_ id: ReservationID, key: String? = nil) async throws(ReservationError) -> Reservation {
        try await ReservationEdit(service: service, id: id, agent: agent()).giveBackAll(key: key)
    }

    /// Returns some units of any holder's confirmed reservation to the stock, in one transaction.
    ///
    /// The call behaves like ``Orders/giveBack(_:of:for:key:)``, and shares its idempotency keys. Refund the units only
    /// if the call succeeds.
    ///
    /// - Parameters:
    ///   - lines: the units that the buyer gives back.
    ///   - id: the id of the confirmed reservation.
    ///   - key: the idempotency key of this return. It is valid for all ids of the order.
    /// - Returns: a confirmed reservation of the remaining units, with **a new id** and the same reference. If no units
    ///   remain, it is the old reservation in the state `returned`.
    /// - Throws: the same errors as ``Orders/giveBack(_:of:for:key:)``.
    @discardableResult
    public func giveBack(_ lines: [Line], of id: ReservationID, key: String) async throws(ReservationError)
        -> Reservation
    {
        try await ReservationEdit(service: service, id: id, agent: agent()).giveBack(lines, key: key)
    }

    /// Exchanges the units of any holder's confirmed reservation for other units, in one transaction.
    ///
    /// The call behaves like ``Orders/exchange(_:to:for:key:)``, and shares its idempotency keys. If the exchange is
    /// refused, the buyer keeps the old units.
    ///
    /// - Parameters:
    ///   - id: the id of the confirmed reservation.
    ///   - lines: all units that the buyer has after the exchange.
    ///   - key: the idempotency key of this exchange. It is valid for all ids of the order.
    /// - Returns: a confirmed reservation with **a new id** and the same reference.
    /// - Throws: the same errors as ``Orders/exchange(_:to:for:key:)``.
    @discardableResult
    public func exchange(_ id: ReservationID, to lines: [Line], key: String) async throws(ReservationError)
        -> Reservation
    {
        try await ReservationEdit(service: service, id: id, agent: agent()).exchange(to: lines, key: key)
    }

    private func agent() throws(ReservationError) -> Agent {
        try service.limits.check(actor: actor)
        try service.limits.check(reason, "/reason", Wording("The reason", korean: "사유"))
        return .staff(signature: "\(actor): \(reason)")
    }
}
