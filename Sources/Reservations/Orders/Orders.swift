/// The calls that read, edit, cancel and list orders.
///
/// ```swift
/// let change = try await service.orders.editCart(hold.id, for: "buyer-7", key: "click-2") { cart in
///     cart[.counted("shirt")] += 1
/// }
/// print(change.order.lines)
/// ```
///
/// Get this value from ``ReservationService/orders``. The store must conform to ``OrderStore``.
///
/// An ``Order`` keeps the id of its first hold, and the calls for orders take any id that it has had. So does
/// ``ReservationService/extend(_:for:ttl:key:)``. The other calls act on one ``Reservation``.
public struct Orders: Sendable {
    let service: ReservationService

    var limits: ReservationLimits { service.limits }
    var caller: StoreCaller { service.caller }

    /// Reads a buyer's order, in one request to the store.
    ///
    /// - Parameters:
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    /// - Returns: the order as it is now.
    /// - Throws: the same errors as ``ReservationService/status(_:for:)``.
    public func get(_ id: ReservationID, for holder: String) async throws(ReservationError) -> Order {
        try limits.check(holder: holder, key: nil)
        return try await get(id, holder: holder)
    }

    func get(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Order {
        try await caller.withDeadline("order") { () async throws(ReservationError) in
            try await caller.order(of: id, holder: holder)
        }
    }

    /// Lists the orders whose current reservation matches a query, and reads further pages as you iterate.
    ///
    /// ```swift
    /// for try await order in service.orders.all(ReservationQuery(holder: "buyer-7")) { print(order.id, order.state) }
    /// ```
    ///
    /// Each order appears once, and those that were placed or edited last come first. The list may miss an order that is
    /// edited meanwhile. The iteration throws the same errors as ``find(_:after:limit:)``.
    ///
    /// - Parameter query: the conditions that an order must meet. By default, all orders match.
    /// - Returns: a sequence that reads nothing until you iterate.
    public func all(_ query: ReservationQuery = ReservationQuery()) -> OrderSequence {
        OrderSequence(orders: self, query: query)
    }

    /// Edits the cart of an order that is held, in one transaction.
    ///
    /// Only the additional units have to be free and on sale. If the edit is refused, the buyer keeps the old cart. The
    /// hold's expiry stays the same, and emptying the cart cancels the hold. After 1,000 edits, a cart can only be paid or
    /// emptied.
    ///
    /// If you repeat the call with the same key, it reports the first call's change without running the closure. But if the
    /// order has since expired, or was cancelled or returned by another request, it throws that state's error.
    ///
    /// - Parameters:
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    ///   - key: the idempotency key of this edit. Each order has its own keys.
    ///   - isolation: the actor on which the closure runs. The default is the caller's.
    ///   - edit: changes the cart's lines. If another edit was faster, it runs again on the new cart.
    /// - Returns: the order, and the units that this edit has removed and added.
    /// - Throws: the closure's error, or a ``ReservationError``. That is one of the common errors that
    ///   ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/outOfStock(_:)``,
    ///     ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)`` or
    ///     ``ReservationError/Code/unknownBucket(_:)`` if the additional units are not available.
    ///   - ``ReservationError/Code/itemClosed(_:)``, ``ReservationError/Code/itemNotOpen(_:opensAt:)`` or
    ///     ``ReservationError/Code/buyerLimit(item:limit:current:)`` if an item's terms refuse the additional units.
    ///   - ``ReservationError/Code/holdExpired(at:)``, ``ReservationError/Code/alreadyConfirmed(at:)``,
    ///     ``ReservationError/Code/alreadyCancelled(at:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if the order
    ///     is not held any more.
    ///   - ``ReservationError/Code/notFound`` if the holder has no order with this id.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument or a line is invalid or exceeds a limit, or if the
    ///     edit adds a night that is over, or units of an item that has a waiting line.
    @discardableResult
    public func editCart(
        _ id: ReservationID, for holder: String, key: String, isolation: isolated (any Actor)? = #isolation,
        _ edit: nonisolated(nonsending) (inout [Line]) async throws -> Void
    ) async throws -> OrderChange {
        try limits.check(holder: holder, key: key)
        return try await ClosureEdit(cartOf: id, by: .buyer(holder), key: key, in: service).run(edit)
    }

    /// Cancels an order that is held, and frees its units.
    ///
    /// The call acts on the order's present hold, even if the buyer edits the cart meanwhile. It is idempotent: it also
    /// succeeds if the order was cancelled before.
    ///
    /// - Parameters:
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    /// - Returns: the cancelled order.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/holdExpired(at:)`` if the order has expired.
    ///   - ``ReservationError/Code/alreadyConfirmed(at:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if the order
    ///     has been paid for.
    ///   - ``ReservationError/Code/notFound`` if the holder has no order with this id.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder is invalid.
    @discardableResult
    public func cancel(_ id: ReservationID, for holder: String) async throws(ReservationError) -> Order {
        try limits.check(holder: holder, key: nil)
        return try await cancel(id, by: .buyer(holder))
    }

    func cancel(_ id: ReservationID, by agent: Agent) async throws(ReservationError) -> Order {
        try await caller.withDeadline("cancel") { () async throws(ReservationError) in
            let order: Order = try await caller.order(of: id, holder: agent.holder)
            let cancelled: Reservation = try await service.resolver.resolve(
                .cancel, order.current.id, holder: order.holder, key: nil, actor: agent.actor, known: order.current,
                followsOrder: true)
            return order.continued(by: cancelled)
        }
    }

    /// Returns or exchanges units of an order that is sold, in one transaction.
    ///
    /// If the edit is refused, the buyer keeps the old units. Removing all lines returns the whole order. The call moves no
    /// money, so refund ``OrderChange/removed`` after it has succeeded.
    ///
    /// If you repeat the call with the same key, however much later, it reports the first call's change without running
    /// the closure.
    ///
    /// - Parameters:
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    ///   - key: the idempotency key of this edit. Each order has its own keys, which `giveBack` and `exchange` share.
    ///   - restocking: whether the removed units go back on sale. If `false`, they also leave their buckets' capacity.
    ///   - isolation: the actor on which the closure runs. The default is the caller's.
    ///   - edit: changes the lines that the buyer has. If another edit was faster, it runs again on the new lines.
    /// - Returns: the order, and the units that this edit has removed and added.
    /// - Throws: the same errors as ``editCart(_:for:key:isolation:_:)``, with these differences:
    ///   - ``ReservationError/Code/notConfirmed`` if the order is only held.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key has edited the order's cart, or if `giveBack` and
    ///     `exchange` have both used it.
    @discardableResult
    public func editSale(
        _ id: ReservationID, for holder: String, key: String, restocking: Bool = true,
        isolation: isolated (any Actor)? = #isolation,
        _ edit: nonisolated(nonsending) (inout [Line]) async throws -> Void
    ) async throws -> OrderChange {
        try limits.check(holder: holder, key: key)
        return try await ClosureEdit(saleOf: id, by: .buyer(holder), key: key, restocks: restocking, in: service).run(
            edit)
    }
}
