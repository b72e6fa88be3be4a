/// Changes and finds reservations: ``ReservationService/orders``. Needs an ``OrderStore``.
public struct Orders: Sendable {
    let service: ReservationService

    private var limits: ReservationLimits { service.limits }
    private var caller: StoreCaller { service.caller }
    private var resolver: Resolver { service.resolver }

    /// Gives a hold other lines. If that cannot be done, the buyer keeps what they had.
    ///
    /// - Parameters:
    ///   - id: which hold. It is cancelled.
    ///   - lines: all that the buyer wants from now on.
    ///   - holder: whose it is.
    ///   - key: the idempotency key.
    /// - Returns: a hold with **a new id**, which ends when the old one would have.
    /// - Throws: as ``ReservationService/reserve(_:for:ttl:key:)``, about what is wanted in addition;
    ///   ``ReservationError/Code/invalidRequest(_:)`` if that has a waiting line; ``ReservationError/Code/alreadyChanged(to:)``,
    ///   ``ReservationError/Code/holdExpired(at:)`` and the like when it is not held any more.
    public func change(
        _ id: ReservationID, to lines: [Line], for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        let cart = try Cart(merging: lines, limits: limits)
        try limits.check(holder: holder, key: key)
        return try await caller.withDeadline("change") { () async throws(ReservationError) in
            // A reservation's lines never change, so this holds in the transaction, too.
            let old = try await resolver.existing(id, holder: holder)
            try checkWaitingLines(of: cart, after: old)
            let request = Self.request("change", of: old, cart, key: key)
            return try await replace(old, by: cart, isReturn: false, actor: holder, request)
        }
    }

    /// Exchanges what was sold for other units, in one transaction. If those cannot be had, the buyer keeps the old ones.
    ///
    /// Call it from your backend, once you have settled any difference in price. The buyer's limit counts only the result.
    ///
    /// - Parameters:
    ///   - id: which confirmed reservation. It is returned.
    ///   - lines: all that the buyer has afterwards. Units that are in both are kept.
    ///   - holder: whose it is.
    ///   - key: the idempotency key. It counts for the whole order: a repetition that names a later id changes nothing.
    /// - Returns: a confirmed reservation with **a new id**, the same reference, and ``Reservation/isExchange``.
    /// - Throws: as ``ReservationService/reserve(_:for:ttl:key:)``, about the new units;
    ///   ``ReservationError/Code/invalidRequest(_:)`` if there are none, or if they have a waiting line;
    ///   ``ReservationError/Code/notConfirmed``, ``ReservationError/Code/alreadyChanged(to:)`` and the like if it is not confirmed.
    public func exchange(
        _ id: ReservationID, to lines: [Line], for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await exchange(id, to: lines, holder: holder, actor: holder, key: key)
    }

    /// Of anybody's reservation when `holder` is `nil`.
    func exchange(
        _ id: ReservationID, to lines: [Line], holder: String?, actor: String, key: String
    ) async throws(ReservationError) -> Reservation {
        let cart = try Cart(merging: lines, limits: limits)
        let store = try caller.store(as: (any OrderStore).self)
        return try await caller.withDeadline("exchange") { () async throws(ReservationError) in
            let old = try await resolver.existing(id, holder: holder)
            try limits.check(holder: old.holder, key: key)
            let request = Self.request("exchange", of: try await order(of: old), cart, key: key)
            if try await !isKnown(request) {
                guard old.state == .confirmed || old.replacedBy != nil else {
                    throw .conflict(old, "exchange", attempts: 1)
                }
                guard old.state != .confirmed || cart.lines.subtracting(old.lines).contains(where: { $0.quantity > 0 })
                else {
                    throw .invalid(
                        "/lines",
                        "An exchange needs a seat or a unit that the reservation lacks. To give up units, return them.",
                        korean: "교환하려면 지금 예약에 없는 좌석이나 상품을 선택해 주세요.")
                }
                try checkWaitingLines(of: cart, after: old)
            }
            return try await resolver.run("exchange", on: old.id, seats: cart.seats) { (id) async throws(StoreError) in
                try await store.exchange(
                    Replacement(
                        id: id, holder: old.holder, isReturn: true, successor: .make(), cart: cart, actor: actor,
                        request: request))
            }
        }
    }

    /// Neither a change nor an exchange is a way past a waiting line.
    private func checkWaitingLines(of cart: Cart, after old: Reservation) throws(ReservationError) {
        for line in cart.lines.subtracting(old.lines)
        where line.quantity > 0 && caller.configuration.strategy(for: Cart(trusted: [line])).line != nil {
            throw .hasLine(line.bucket.item)
        }
    }

    /// The reservation that was paid for, before all partial returns and exchanges. Their keys belong to it.
    private func order(of reservation: Reservation) async throws(ReservationError) -> Reservation {
        var order = reservation
        while order.continuesSale, let earlier = order.replaces {
            order = try await resolver.existing(earlier, holder: nil)
        }
        return order
    }

    private func isKnown(_ request: RequestKey) async throws(ReservationError) -> Bool {
        try await caller.withRetry { () async throws(StoreError) in try await caller.store.hasRequest(request.name) }
    }

    /// Takes back a part of what was sold.
    ///
    /// - Parameters:
    ///   - lines: what is given back.
    ///   - id: which reservation. It is returned.
    ///   - holder: whose it is.
    ///   - key: the idempotency key. It counts for the whole order, also across exchanges: a repetition that names a later id
    ///     returns nothing more.
    /// - Returns: the rest, confirmed, with **a new id** and the same reference; the returned reservation if nothing is left.
    /// - Throws: as ``ReservationService/giveBack(_:for:key:)``; ``ReservationError/Code/invalidRequest(_:)`` for more than it has;
    ///   ``ReservationError/Code/alreadyChanged(to:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if a return with another
    ///   key came first. Do not refund in those cases.
    public func giveBack(
        _ lines: [Line], of id: ReservationID, for holder: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await giveBack(lines, of: id, holder: holder, actor: holder, key: key)
    }

    /// Of anybody's reservation when `holder` is `nil`.
    func giveBack(
        _ lines: [Line], of id: ReservationID, holder: String?, actor: String, key: String
    ) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("partial-return") { () async throws(ReservationError) in
            let old = try await resolver.existing(id, holder: holder)
            try limits.check(holder: old.holder, key: key)
            let returned = try Cart(merging: lines, limits: limits)
            let rest = old.lines.subtracting(returned.lines)
            let order = try await order(of: old)
            let request = Self.request("partial-return", of: order, returned, key: key)
            guard let excess = rest.first(where: { $0.quantity < 0 }) else {
                return try await replace(old, by: Cart(trusted: rest), isReturn: true, actor: actor, request)
            }
            if order.id != old.id {
                // This request may have returned them itself. The store then repeats its answer, whatever the cart is.
                if try await isKnown(request) {
                    return try await replace(old, by: Cart(trusted: order.lines), isReturn: true, actor: actor, request)
                }
                guard old.state == .confirmed else { throw .conflict(old, request.operation, attempts: 1) }
            }
            throw .invalid(
                "/lines", "The reservation does not have that many of \(excess.bucket).",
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
            request.operation, on: old.id, seats: cart.seats, onlyRepeating: cart.lines.isEmpty ? request.name : nil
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

    /// Like ``ReservationService/status(_:for:)``, for anybody's reservation.
    public func reservation(_ id: ReservationID) async throws(ReservationError) -> Reservation {
        try await service.status(id, holder: nil)
    }

    /// One page of reservations, the newest first, by the millisecond in their ids.
    ///
    /// - Parameters:
    ///   - query: which reservations to find.
    ///   - last: ``SearchPage/next`` of the page before.
    ///   - limit: how many at most: 1 ... 1,000.
    public func find(
        _ query: ReservationQuery = ReservationQuery(), after last: ReservationID? = nil, limit: Int = 100
    ) async throws(ReservationError) -> SearchPage {
        if let holder = query.holder { try limits.check(holder: holder, key: nil) }
        if let item = query.item { try limits.check(item: item) }
        if let reference = query.reference { try limits.check(reference: reference) }
        let (store, limit) = (try caller.store(as: (any OrderStore).self), min(max(limit, 1), 1_000))
        let found = try await caller.query("find") { () async throws(StoreError) in
            try await store.reservations(matching: query, after: last, limit: limit + 1)
        }
        // One may have ended while the store read it.
        return SearchPage(
            reservations: found.prefix(limit).filter(query.matches),
            next: found.count > limit ? found[limit - 1].id : nil)
    }
}

/// A part of what ``Orders/find(_:after:limit:)`` finds.
public struct SearchPage: Sendable, Hashable {
    /// The newest first.
    public let reservations: [Reservation]
    /// Where the next page begins; `nil` after the last.
    public let next: ReservationID?
}
