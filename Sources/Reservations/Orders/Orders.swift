/// The calls that change, exchange, partly return and search for reservations.
///
/// ```swift
/// let seats = [Line(.seat("concert", "A1")), Line(.seat("concert", "A2"))]
/// let changed = try await service.orders.change(hold.id, to: seats, for: "buyer-7", key: "click-2")
/// // From here on, use `changed.id`.
/// ```
///
/// Get this value from ``ReservationService/orders``. The store must conform to ``OrderStore``.
///
/// The lines of a reservation never change. A change, an exchange or a partial return therefore replaces the
/// reservation with one that has a new id. ``Reservation/replaces`` and ``Reservation/replacedBy`` link the two.
public struct Orders: Sendable {
    let service: ReservationService

    private var limits: ReservationLimits { service.limits }
    private var caller: StoreCaller { service.caller }
    private var resolver: Resolver { service.resolver }

    /// Replaces a hold with one that has different lines, in one transaction.
    ///
    /// The old hold gets the state `replaced`, and the new one expires when the old one would have. If the change is
    /// refused, the buyer keeps the old hold. Only the additional units have to be free and on sale. If the hold already
    /// has these lines, the call returns it, and stores no key.
    ///
    /// The call is idempotent: if you repeat it with the same id and key, it returns the reservation that the first
    /// call created. If the order has expired, or was cancelled or returned since, it throws that state's error, which has
    /// ``ReservationError/reservation``.
    ///
    /// - Parameters:
    ///   - id: the id of the hold to replace.
    ///   - lines: the complete new cart, including the lines that the buyer keeps.
    ///   - holder: the buyer who owns the hold.
    ///   - key: the idempotency key of this change.
    /// - Returns: the hold with these lines. It has **a new id** if the lines have changed.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/outOfStock(_:)``,
    ///     ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)`` or
    ///     ``ReservationError/Code/unknownBucket(_:)`` if the additional units are not available.
    ///   - ``ReservationError/Code/itemClosed(_:)``, ``ReservationError/Code/itemNotOpen(_:opensAt:)`` or
    ///     ``ReservationError/Code/buyerLimit(item:limit:current:)`` if an item's terms refuse the additional units.
    ///   - ``ReservationError/Code/holdExpired(at:)``, ``ReservationError/Code/alreadyConfirmed(at:)``,
    ///     ``ReservationError/Code/alreadyCancelled(at:)``, ``ReservationError/Code/alreadyReturned(at:)`` or
    ///     ``ReservationError/Code/alreadyChanged(to:)`` if the reservation is not held any more.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used to change this hold to different lines.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid or exceeds a limit, or if the change
    ///     adds a night that is over, or units of an item that has a waiting line.
    public func change(
        _ id: ReservationID, to lines: [Line], for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        let (cart, refusal) = try self.cart(of: lines)
        try limits.check(holder: holder, key: key)
        return try await caller.withDeadline("change") { () async throws(ReservationError) in
            // A reservation's lines never change, so this check is still valid in the later transaction.
            let old = try await resolver.existing(id, holder: holder)
            // A new id would make a payment that is on its way miss the hold.
            if old.state == .held, Set(old.lines) == Set(cart.lines) { return old }
            let request = Self.request("change", of: old, cart, key: key)
            if let refusal = refusal ?? refusalOfNewUnits(in: cart, after: old), try await !caller.isKnown(request) {
                throw refusal
            }
            return try await replace(old, by: cart, isReturn: false, actor: holder, request)
        }
    }

    /// Exchanges the units of a confirmed reservation for other units, in one transaction.
    ///
    /// The old reservation is replaced, and the new one is confirmed at once. If the exchange is refused, the buyer
    /// keeps the old units. An item's limit for each buyer counts only what the buyer has afterwards. The call involves
    /// no payment, so call it from your backend once you have settled any difference in price.
    ///
    /// The call is idempotent, and its key is valid for all ids of the order. A repeated call changes nothing, even if
    /// it names the id of a later reservation.
    ///
    /// - Parameters:
    ///   - id: the id of the confirmed reservation.
    ///   - lines: all units that the buyer has after the exchange. The buyer keeps those that are also in the old
    ///     reservation.
    ///   - holder: the buyer who owns the reservation.
    ///   - key: the idempotency key of this exchange.
    /// - Returns: a confirmed reservation with **a new id** and the same reference. Its ``Reservation/isExchange`` is
    ///   `true`.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/outOfStock(_:)``,
    ///     ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)`` or
    ///     ``ReservationError/Code/unknownBucket(_:)`` if the new units are not available.
    ///   - ``ReservationError/Code/itemClosed(_:)``, ``ReservationError/Code/itemNotOpen(_:opensAt:)`` or
    ///     ``ReservationError/Code/buyerLimit(item:limit:current:)`` if an item's terms refuse the new units.
    ///   - ``ReservationError/Code/notConfirmed``, ``ReservationError/Code/holdExpired(at:)`` or
    ///     ``ReservationError/Code/alreadyCancelled(at:)`` if the reservation was never confirmed.
    ///   - ``ReservationError/Code/alreadyReturned(at:)`` or ``ReservationError/Code/alreadyChanged(to:)`` if the
    ///     reservation was returned or replaced.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used for a different exchange of this order.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid or exceeds a limit, if `lines` has no
    ///     new unit, or if a new unit is a night that is over or belongs to an item that has a waiting line.
    public func exchange(
        _ id: ReservationID, to lines: [Line], for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await exchange(id, to: lines, holder: holder, actor: holder, key: key)
    }

    /// Performs an exchange. If `holder` is `nil`, the reservation may belong to any holder.
    func exchange(
        _ id: ReservationID, to lines: [Line], holder: String?, actor: String, key: String
    ) async throws(ReservationError) -> Reservation {
        let (cart, refusal) = try self.cart(of: lines)
        let store = try caller.store(as: (any OrderStore).self)
        return try await caller.withDeadline("exchange") { () async throws(ReservationError) in
            let old = try await resolver.existing(id, holder: holder)
            try limits.check(holder: old.holder, key: key)
            let request = Self.request("exchange", of: try await order(of: old), cart, key: key)
            if try await !caller.isKnown(request) {
                if let refusal { throw refusal }
                guard old.state == .confirmed || old.replacedBy != nil else {
                    throw .conflict(old, "exchange", attempts: 1)
                }
                guard old.state != .confirmed || cart.lines.subtracting(old.lines).contains(where: { $0.quantity > 0 })
                else {
                    throw .invalid(
                        "/lines",
                        "An exchange must add at least one new seat or unit. To give up units, return them instead.",
                        korean: "교환하려면 지금 예약에 없는 좌석이나 상품을 선택해 주세요.")
                }
                if let refusal = refusalOfNewUnits(in: cart, after: old) { throw refusal }
            }
            return try await resolver.run(.exchange, on: old.id, seats: cart.seats, kept: old.lines) {
                (id) async throws(StoreError) in
                try await store.exchange(
                    Replacement(
                        id: id, holder: old.holder, isReturn: true, successor: .make(), cart: cart, actor: actor,
                        request: request))
            }
        }
    }

    /// Refuses a further night that is over, and further units of an item whose waiting line the call would bypass.
    private func refusalOfNewUnits(in cart: Cart, after old: Reservation) -> ReservationError? {
        let added: [Line] = cart.lines.subtracting(old.lines).filter { $0.quantity > 0 }
        for line in added where caller.configuration.strategy(for: Cart(trusted: [line])).line != nil {
            return .hasLine(line.bucket.item)
        }
        return caller.pastNights.refusal(of: added)
    }

    private func cart(of lines: [Line]) throws(ReservationError) -> (Cart, refusal: ReservationError?) {
        let built = try limits.build { (limits) throws(ReservationError) in try Cart(merging: lines, limits: limits) }
        return (built.request, built.refusal)
    }

    /// Returns the reservation that was originally paid for. The keys of all later partial returns and exchanges are
    /// scoped to it.
    private func order(of reservation: Reservation) async throws(ReservationError) -> Reservation {
        var order = reservation
        while order.continuesSale, let earlier = order.replaces {
            order = try await resolver.existing(earlier, holder: nil)
        }
        return order
    }

    /// Returns some units of a confirmed reservation to the stock, in one transaction.
    ///
    /// The old reservation gets the state `replaced`, and a new confirmed reservation has the remaining units. The call
    /// does not refund the payment. Refund the units only if the call succeeds.
    ///
    /// The call is idempotent, and its key is valid for all ids of the order, also across exchanges. A repeated call
    /// returns no further units, even if it names the id of a later reservation.
    ///
    /// - Parameters:
    ///   - lines: the units that the buyer gives back.
    ///   - id: the id of the confirmed reservation.
    ///   - holder: the buyer who owns the reservation.
    ///   - key: the idempotency key of this return.
    /// - Returns: a confirmed reservation of the remaining units, with **a new id** and the same reference. If no units
    ///   remain, it is the old reservation in the state `returned`.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/alreadyChanged(to:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if another
    ///     request, such as a return with a different key, has replaced or returned the reservation first. Do not
    ///     refund in that case.
    ///   - ``ReservationError/Code/notConfirmed``, ``ReservationError/Code/holdExpired(at:)`` or
    ///     ``ReservationError/Code/alreadyCancelled(at:)`` if the reservation was never confirmed.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used to return different units of this order.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid, or `lines` has more units than the
    ///     reservation.
    public func giveBack(
        _ lines: [Line], of id: ReservationID, for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await giveBack(lines, of: id, holder: holder, actor: holder, key: key)
    }

    /// Performs a partial return. If `holder` is `nil`, the reservation may belong to any holder.
    func giveBack(
        _ lines: [Line], of id: ReservationID, holder: String?, actor: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("partial-return") { () async throws(ReservationError) in
            let old = try await resolver.existing(id, holder: holder)
            try limits.check(holder: old.holder, key: key)
            let (returned, refusal) = try cart(of: lines)
            let rest = old.lines.subtracting(returned.lines)
            let order = try await order(of: old)
            let request = Self.request("partial-return", of: order, returned, key: key)
            if let refusal, try await !caller.isKnown(request) { throw refusal }
            guard let excess = rest.first(where: { $0.quantity < 0 }) else {
                return try await replace(old, by: Cart(trusted: rest), isReturn: true, actor: actor, request)
            }
            if order.id != old.id {
                // An earlier call with this key may have returned the missing units. The store then replays its result
                // and ignores the cart.
                if try await caller.isKnown(request) {
                    return try await replace(old, by: Cart(trusted: order.lines), isReturn: true, actor: actor, request)
                }
                guard old.state == .confirmed else { throw .conflict(old, request.operation, attempts: 1) }
            }
            throw .invalid(
                "/lines", "You cannot return more of \(excess.bucket) than the reservation has.",
                korean: "'\(excess.bucket)' 수량을 예약하신 것보다 많이 반환할 수 없습니다.")
        }
    }

    private static func request(_ operation: String, of reservation: Reservation, _ cart: Cart, key: String)
        -> RequestKey
    {
        RequestKey(
            caller: reservation.holder, key: key, operation: operation, about: [reservation.id.purchase],
            [Fingerprint.of(operation, cart, [])])
    }

    private func replace(
        _ old: Reservation, by cart: Cart, isReturn: Bool, actor: String, _ request: RequestKey
    ) async throws(ReservationError) -> Reservation {
        let store = try caller.store(as: (any OrderStore).self)
        return try await resolver.run(
            isReturn ? .partialReturn : .change, on: old.id, seats: cart.seats, kept: old.lines,
            onlyRepeating: cart.lines.isEmpty ? request.name : nil
        ) {
            (id) async throws(StoreError) in
            guard !cart.lines.isEmpty else {
                return try await store.resolve(
                    Resolution(id: id, holder: old.holder, kind: .return, actor: actor, request: request))
            }
            return try await store.replace(
                Replacement(
                    id: id, holder: old.holder, isReturn: isReturn, successor: .make(), cart: cart, actor: actor,
                    request: request))
        }
    }

    /// Reads the current state of a reservation, whoever its holder is.
    ///
    /// The call behaves like ``ReservationService/status(_:for:)``, but does not check the holder. Use it for operators
    /// and backends, not on behalf of a buyer.
    ///
    /// - Parameter id: the id of the reservation.
    /// - Returns: the reservation. If a hold was confirmed after it had expired, this is the reservation that replaced
    ///   it.
    /// - Throws: ``ReservationError/Code/notFound`` if there is no reservation with this id. It can also throw the
    ///   common errors that ``ReservationService`` lists.
    public func reservation(_ id: ReservationID) async throws(ReservationError) -> Reservation {
        try await service.status(id, holder: nil)
    }

    /// Returns all reservations of an order, oldest first.
    ///
    /// ```swift
    /// let history = try await service.orders.history(of: hold.id, for: "buyer-7")
    /// print(history[0].createdAt, history[history.count - 1].state)  // When the order began, and what has become of it.
    /// ```
    ///
    /// The last one has the order's state. An expired hold and its late sale are two elements. The call works
    /// with any ``ReservationStore``, and reads the reservations one by one.
    ///
    /// - Parameters:
    ///   - id: the id of any reservation of the order.
    ///   - holder: the buyer who owns the order.
    /// - Returns: at least one reservation.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/notFound`` if the reservation does not exist or belongs to another holder.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder is invalid.
    public func history(of id: ReservationID, for holder: String) async throws(ReservationError) -> [Reservation] {
        try limits.check(holder: holder, key: nil)
        return try await caller.withDeadline("history") { () async throws(ReservationError) in
            try await OrderHistory(caller: caller, holder: holder).reservations(around: id)
        }
    }

    /// Searches for reservations, one page at a time.
    ///
    /// The newest reservations come first, ordered by the millisecond timestamp in their ids. Even if a page is not
    /// full, more may follow: continue until ``SearchPage/next`` is `nil`.
    ///
    /// - Parameters:
    ///   - query: the conditions that a reservation must meet. By default, all reservations match.
    ///   - last: the ``SearchPage/next`` of the previous page, or `nil` for the first page.
    ///   - limit: the maximum number of reservations to return. It is clamped to the range from 1 to 1,000.
    /// - Returns: the matching reservations, and the position of the next page.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the query's holder, item or reference is invalid. It
    ///   can also throw the common errors that ``ReservationService`` lists.
    public func find(
        _ query: ReservationQuery = ReservationQuery(), after last: ReservationID? = nil, limit: Int = 100
    ) async throws(ReservationError) -> SearchPage {
        if let holder = query.holder { try limits.check(holder: holder, key: nil) }
        if let item = query.item { try limits.check(item: item) }
        if let reference = query.reference { try limits.check(reference: reference) }
        let store = try caller.store(as: (any OrderStore).self)
        let limit = min(max(limit, 1), 1_000)
        let found = try await caller.query("find") { () async throws(StoreError) in
            try await store.reservations(matching: query, after: last, limit: limit + 1)
        }
        // Filter again, because a reservation may have ended while the store was reading it.
        return SearchPage(
            reservations: found.prefix(limit).filter(query.matches),
            next: found.count > limit ? found[limit - 1].id : nil)
    }
}

/// One page of the results of ``Orders/find(_:after:limit:)``.
public struct SearchPage: Sendable, Hashable {
    /// The matching reservations, newest first.
    public let reservations: [Reservation]
    /// The value to pass as `after` to read the next page, or `nil` if this is the last page.
    public let next: ReservationID?
}
