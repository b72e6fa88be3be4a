import Logging
import ServiceLifecycle

/// A service that holds and sells stock, and never sells more than there is.
///
/// ```swift
/// let service = try ReservationService(store: store, logger: logger)
/// let hold = try await service.reserve([Line(.seat("concert", "A12"))], for: "buyer-7", key: "click-1")
/// // The buyer pays, outside any transaction.
/// let verdict = try await service.applyPayment(paymentID, to: hold.id, for: "buyer-7")
/// ```
///
/// A purchase has three steps: you hold the units, the buyer pays, and you apply the payment to the hold. The
/// ``PaymentVerdict`` tells you whether to refund. Nothing is locked during the payment, and a hold that is neither sold
/// nor cancelled expires by itself.
///
/// Create one service in each process and share it, so that concurrent calls can share a commit. Call ``run()``
/// in a task or a `ServiceGroup` to free the units of expired holds.
///
/// You can cancel any call, and no call leaves a partial effect. If a call was cancelled or its response was lost,
/// repeat it with the same idempotency key: the request takes effect only once. Holders, keys, actors and references
/// are texts of 1 to ``ReservationLimits/textLength`` bytes of UTF-8, without control characters.
///
/// ## Common errors
///
/// The methods throw ``ReservationError``, and each one documents the codes that are specific to it. Every call that
/// uses the store, including those of ``orders``, ``inventory``, ``feed`` and ``OperatorActions``, can also throw these
/// codes:
///
/// - ``ReservationError/Code/busy`` if there was too much contention, or the call exceeded ``Configuration/timeout``.
///   Nothing was changed.
/// - ``ReservationError/Code/unavailable`` if the store or the Redis servers that the strategy needs are
///   unreachable. Nothing was changed.
/// - ``ReservationError/Code/outcomeUnknown`` if the call may have taken effect or may still do so, for example because
///   the connection broke during the commit.
/// - ``ReservationError/Code/cancelled`` if the task was cancelled before anything was changed.
/// - ``ReservationError/Code/closed`` if the store has been closed.
/// - ``ReservationError/Code/misconfigured`` if the store cannot work until you change a setting, or does not conform
///   to a protocol that the call needs. The message says what to change.
/// - ``ReservationError/Code/failed`` if the store failed for another reason, which the message gives. Nothing was
///   changed.
///
/// After any of the first five, you can repeat the call with the same arguments, including its idempotency key.
/// ``ReservationError/retryAfter`` suggests how long to wait. If this process is shutting down, send the request to
/// another one.
public final class ReservationService: Service, Sendable {
    let caller: StoreCaller
    let resolver: Resolver
    let edits: EditSender
    let names: NameValidator
    let sweeps: SweepOnRead
    private let reserver: Reserver
    private let bestSeats: BestSeatReserver
    private let requests: RequestBuilder

    var limits: ReservationLimits { caller.configuration.limits }
    private var store: any ReservationStore { caller.store }
    private var stock: AvailabilityReader { AvailabilityReader(caller: caller, sweeps: sweeps) }
    private var queue: QueueClient { QueueClient(caller: caller, reserver: reserver) }

    /// Creates a service that keeps its stock and reservations in a store.
    ///
    /// The initializer does not create or upgrade the store's schema. Call ``ReservationStore/migrate()`` before you
    /// use the service.
    ///
    /// - Parameters:
    ///   - store: the store for stock, reservations and the ledger.
    ///   - configuration: the limits, strategies and timeouts of the service.
    ///   - logger: the logger for the service's messages. By default, warnings and errors go to swift-log.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if a setting is out of range, or if a configured
    ///   ``WaitingLine`` uses a different store.
    public init(
        store: any ReservationStore, configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) throws(ReservationError) {
        try configuration.check()
        try configuration.check(store: store)
        let telemetry = Telemetry(logger: logger, observer: configuration.observer, clock: .of(store))
        caller = StoreCaller(store: store, configuration: configuration, telemetry: telemetry)
        requests = RequestBuilder(configuration: configuration)
        reserver = Reserver(caller: caller)
        bestSeats = BestSeatReserver(caller: caller, reserver: reserver)
        resolver = Resolver(caller: caller, alternatives: reserver.alternatives) { [reserver] in [reserver.turns] }
        edits = EditSender(caller: caller, soldOut: reserver.soldOut) { [reserver, resolver] in
            [reserver.turns, resolver.turns]
        }
        names = NameValidator(store: store)
        sweeps = SweepOnRead(caller: caller)
    }

    /// Creates a service that reserves all items with one strategy, and has the default configuration otherwise.
    ///
    /// ```swift
    /// let service = try ReservationService(store: store, strategy: .locked(locks))
    /// ```
    ///
    /// - Parameters:
    ///   - store: the store for stock, reservations and the ledger.
    ///   - strategy: the value of ``Configuration/strategy``.
    ///   - logger: the logger for the service's messages. By default, warnings and errors go to swift-log.
    /// - Throws: the same errors as ``init(store:configuration:logger:)``.
    public convenience init(
        store: any ReservationStore, strategy: Strategy,
        logger: Logger? = nil
    ) throws(ReservationError) {
        var configuration: Configuration = Configuration()
        configuration.strategy = strategy
        try self.init(store: store, configuration: configuration, logger: logger)
    }

    /// Creates a service that differs from another one only in the strategies of its items.
    ///
    /// Use this initializer to change strategies during a sale. The two services share their batches and what they know
    /// about halls and stock, and calls that are in progress on the other service continue.
    ///
    /// - Parameters:
    ///   - other: the service whose store, logger and other settings to use.
    ///   - strategies: the new ``Configuration/strategies``.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if a ``WaitingLine`` uses a different store.
    public init(_ other: ReservationService, strategies: [String: Strategy]) throws(ReservationError) {
        var configuration = other.caller.configuration
        configuration.strategies = strategies
        try configuration.check(store: other.store)
        caller = StoreCaller(store: other.store, configuration: configuration, telemetry: other.caller.telemetry)
        requests = RequestBuilder(configuration: configuration)
        reserver = other.reserver
        bestSeats = other.bestSeats
        resolver = other.resolver
        edits = other.edits
        names = other.names
        sweeps = other.sweeps
    }

    /// For tests: how many callers wait for a read that has not begun.
    package var waitingReaders: Int { reserver.soldOut.waitingCount + caller.waitingReaders }
    /// For tests: how many callers wait for a batch that has not begun.
    package var waitingWriters: Int { reserver.waitingCount + resolver.waitingCount + edits.waitingCount }

    /// The calls that read, edit, cancel and list orders.
    public var orders: Orders { Orders(service: self) }
    /// The calls that set stock in bulk, and manage the terms and seat layouts of items.
    public var inventory: Inventory { Inventory(service: self) }
    /// The feed of events, which reports what happens to reservations in all processes.
    public var feed: EventFeed { EventFeed(service: self) }

    /// Returns the calls with which an operator acts on the reservations of any holder.
    ///
    /// The ledger keeps the actor and the reason permanently. This method does not validate them: if one is invalid,
    /// each action throws ``ReservationError/Code/invalidRequest(_:)``.
    ///
    /// - Parameters:
    ///   - actor: the operator's name, of 1 to ``ReservationLimits/textLength`` bytes.
    ///   - reason: the reason for the action, of 1 to ``ReservationLimits/textLength`` bytes.
    /// - Returns: the actions, which record `actor: reason` as the actor in the ledger.
    public func acting(as actor: String, reason: String) -> OperatorActions {
        OperatorActions(service: self, actor: actor, reason: reason)
    }

    // MARK: For buyers

    /// Holds all lines of a cart for a buyer, or none of them.
    ///
    /// The units stay held until you confirm or cancel the reservation, or until it expires. The call is idempotent: if
    /// you repeat it with the same key within ``Configuration/requestRetention``, it returns the first reservation and
    /// holds nothing more. If that order has expired, or was cancelled or returned, the call throws instead. If the
    /// request itself is refused, you can send it again with the same key.
    ///
    /// If the cart's strategy has a waiting line, the call waits for its turn, and throws
    /// ``ReservationError/Code/busy`` after ``WaitingLine/Configuration/maximumWait``. Cancelling the call gives up its
    /// place in the queue. To get a ticket instead of waiting, use ``submit(_:for:ttl:key:)``.
    ///
    /// - Parameters:
    ///   - lines: the units to hold. Lines for the same bucket are added up.
    ///   - holder: the buyer's id, of 1 to ``ReservationLimits/textLength`` bytes. Use an opaque id, not a name or an
    ///     address, because it is stored until you call ``eraseHolder(_:)``.
    ///   - ttl: how long the hold lasts, from ``ReservationLimits/minimumHold`` to ``ReservationLimits/maximumHold``.
    ///     If it is `nil`, ``Configuration/hold`` applies.
    ///   - key: the idempotency key, of 1 to ``ReservationLimits/textLength`` bytes. Create a new one for each purchase
    ///     before the first call, and keep it until you have a result. A call with another key creates another
    ///     reservation. Each holder and each operation has its own keys, so you can use the same text here and in
    ///     ``confirm(_:for:key:)``.
    /// - Returns: the reservation in its current state. That is `held`, unless you repeat the call after it was
    ///   confirmed or replaced.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/holdExpired(at:)``, ``ReservationError/Code/alreadyCancelled(at:)`` or
    ///     ``ReservationError/Code/alreadyReturned(at:)`` if the key's order has ended. The error has
    ///     ``ReservationError/reservation``.
    ///   - ``ReservationError/Code/outOfStock(_:)`` if a bucket has too few free units.
    ///   - ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)`` if all the missing units are seats.
    ///   - ``ReservationError/Code/unknownBucket(_:)`` if a bucket was never stocked.
    ///   - ``ReservationError/Code/itemClosed(_:)`` or ``ReservationError/Code/itemNotOpen(_:opensAt:)`` if an item is
    ///     not on sale.
    ///   - ``ReservationError/Code/buyerLimit(item:limit:current:)`` if the holder would exceed an item's
    ///     ``ItemTerms/limitPerBuyer``.
    ///   - ``ReservationError/Code/holdLimit(limit:current:)`` if the holder has reached
    ///     ``ReservationLimits/liveHoldsPerHolder``.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the holder has used the key for a different request, such
    ///     as other lines or another `ttl`.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid or exceeds a limit, if a night is over,
    ///     or if the cart combines an item that must be reserved by itself with another one (see ``Configuration/strategies``).
    ///   - ``ReservationError/Code/queueFull(waiting:)``, ``ReservationError/Code/queueLimit(limit:current:)`` or
    ///     ``ReservationError/Code/lineClosed`` if a waiting line does not accept the request. The last of these also
    ///     occurs if the waiting line stops in this process while the call waits.
    ///   - ``ReservationError/Code/withdrawn`` or ``ReservationError/Code/turnMissed`` if the request was withdrawn
    ///     from the queue, or was skipped because the buyer was absent.
    public func reserve(
        _ lines: [Line], for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Reservation {
        switch try await prepare({ (builder) throws(ReservationError) in
            try builder.claim(lines, for: holder, ttl: ttl, key: key)
        }) {
        case .repeated(let reservation): return reservation
        case .new(let claim, let strategy): return try await reserve(claim, by: strategy)
        }
    }

    /// Holds the lines that your closure chooses, for requests such as "order again" or "any free doctor".
    ///
    /// ```swift
    /// let hold = try await service.reserve(for: "buyer-7", key: "click-1") {
    ///     let free = try await service.availability(of: "concert").filter { $0.available > 0 }
    ///     return free.prefix(2).map { Line($0.bucket) }
    /// }
    /// ```
    ///
    /// If you repeat the call with the same key, it does not run the closure, and behaves like a repeated
    /// ``reserve(_:for:ttl:key:)``. If several calls with one key run at the same time, all of them get the same hold.
    ///
    /// - Parameters:
    ///   - holder: the buyer's id. Use an opaque id, not a name or an address.
    ///   - ttl: how long the hold lasts. If it is `nil`, ``Configuration/hold`` applies.
    ///   - key: the idempotency key. Create a new one for each purchase.
    ///   - isolation: the actor on which the closure runs. The default is the caller's.
    ///   - choose: returns the lines to hold, or throws if it finds none. If too few units are free, it runs again. If it
    ///     then returns lines that it has tried before, the call throws their shortage.
    /// - Returns: the reservation in its current state.
    /// - Throws: the closure's error, or the same errors as ``reserve(_:for:ttl:key:)``. The code is
    ///   ``ReservationError/Code/invalidRequest(_:)`` if the closure returns no lines, or an item that has a waiting line.
    public func reserve(
        for holder: String, ttl: Duration? = nil, key: String, isolation: isolated (any Actor)? = #isolation,
        _ choose: nonisolated(nonsending) () async throws -> [Line]
    ) async throws -> Reservation {
        switch try await prepare({ (builder) throws(ReservationError) in
            try builder.probe(forClosureOf: holder, ttl: ttl, key: key)
        }) {
        case .repeated(let reservation): return reservation
        case .new(let probe, _):
            return try await ClosureReserver(service: self, reserver: reserver, probe: probe).run(choose)
        }
    }

    private enum Request {
        case new(Claim, Strategy)
        case repeated(Reservation)
    }

    /// Builds a claim. If the present settings refuse it, its key is looked up, because earlier settings may have accepted it.
    private func prepare(
        _ build: @Sendable (RequestBuilder) throws(ReservationError) -> (claim: Claim, strategy: Strategy)
    ) async throws(ReservationError) -> Request {
        do throws(ReservationError) {
            let (claim, strategy) = try build(requests)
            let lines: [Line] = claim.cart.lines
            if lines.contains(where: { $0.bucket.kind == .night }), let refusal = caller.pastNights.refusal(of: lines) {
                throw refusal
            }
            return .new(claim, strategy)
        } catch {
            guard let claim = try? build(.permissive).claim else { throw error }
            return .repeated(
                try await reserver.replay(claim.with(Cart(probing: claim.cart.buckets[0].item)), orThrow: error))
        }
    }

    func reserve(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("reserve", by: strategy, wait: strategy.longestWait) {
            () async throws(ReservationError) in
            guard let line = strategy.line else { return try await self.reserver.reserve(claim, by: strategy) }
            return try await self.queue.reserve(claim, in: line, by: strategy)
        }
    }

    /// Chooses the best free seats that are next to each other, and holds them.
    ///
    /// ```swift
    /// let hold = try await service.reserve(best: BestSeats("gala", count: 4), for: "buyer-7", key: "click-1")
    /// ```
    ///
    /// The result is an ordinary hold, as from ``reserve(_:for:ttl:key:)``. The call is idempotent: if you repeat it
    /// with the same key, it returns the same seats, or throws if their order has ended. The store must conform to ``SeatingStore``.
    ///
    /// Among equally good blocks, the service prefers one that leaves no isolated seat. Concurrent callers get
    /// different blocks. While other processes compete for the same seats, your block may be a few rows behind the best
    /// one.
    ///
    /// - Parameters:
    ///   - best: the item, the number of seats, and optionally a section.
    ///   - holder: the buyer's id. Use an opaque id, not a name or an address.
    ///   - ttl: how long the hold lasts. If it is `nil`, ``Configuration/hold`` applies.
    ///   - key: the idempotency key. Create a new one for each purchase.
    /// - Returns: the reservation in its current state. Its lines name the chosen seats.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/noSeatsTogether(item:requested:largestBlock:available:)`` if no block of that size
    ///     is free. If you allow seats apart, it means that too few seats are free.
    ///   - ``ReservationError/Code/busy`` if other buyers took the chosen seats first on every try.
    ///   - ``ReservationError/Code/unknownBucket(_:)`` if the item has no seats.
    ///   - ``ReservationError/Code/itemClosed(_:)``, ``ReservationError/Code/itemNotOpen(_:opensAt:)`` or
    ///     ``ReservationError/Code/buyerLimit(item:limit:current:)`` if the item's terms refuse the request.
    ///   - ``ReservationError/Code/holdLimit(limit:current:)`` if the holder has reached
    ///     ``ReservationLimits/liveHoldsPerHolder``.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the holder has used the key for a different request.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid, the section does not exist, the item
    ///     has a waiting line, or you ask for adjacent seats in a hall without a layout.
    public func reserve(
        best: BestSeats, for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Reservation {
        switch try await prepare({ (builder) throws(ReservationError) in
            try builder.probe(for: best, holder: holder, ttl: ttl, key: key)
        }) {
        case .repeated(let reservation): return reservation
        case .new(let probe, let strategy):
            return try await caller.withDeadline("reserve", by: strategy, wait: strategy.longestWait) {
                () async throws(ReservationError) in
                try await self.bestSeats.reserve(best, as: probe, by: strategy)
            }
        }
    }

    /// Confirms a hold that needs no payment, which turns its held units into sold units.
    ///
    /// If money is involved, use ``applyPayment(_:to:for:)``, because an error of this call does not tell you whether to
    /// refund.
    ///
    /// If you repeat the call with the same key, it returns the same reservation. A call with another key is refused.
    /// Without keys, the service cannot tell a second confirmation from a repeated call, and both succeed.
    ///
    /// By default, you cannot confirm a hold that has expired. With ``Configuration/LateConfirmation/rehold``, the call
    /// sells the units anyway if they are still free, and returns a reservation with a new id.
    ///
    /// - Parameters:
    ///   - id: the id of the hold.
    ///   - holder: the buyer who owns the hold.
    ///   - key: the idempotency key. It is stored as ``Reservation/reference``.
    /// - Returns: the reservation in its current state. That is `confirmed`, unless you repeat the call after the state
    ///   has changed.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/alreadyConfirmed(at:)`` if another key, or a call without one, has confirmed it.
    ///   - ``ReservationError/Code/holdExpired(at:)`` if the hold has expired.
    ///   - ``ReservationError/Code/alreadyCancelled(at:)``, ``ReservationError/Code/alreadyReturned(at:)`` or
    ///     ``ReservationError/Code/alreadyChanged(to:)`` if the reservation was cancelled, returned or replaced.
    ///   - ``ReservationError/Code/outOfStock(_:)`` or
    ///     ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)`` if the units of a late confirmation
    ///     are taken.
    ///   - ``ReservationError/Code/itemClosed(_:)``, ``ReservationError/Code/itemNotOpen(_:opensAt:)`` or
    ///     ``ReservationError/Code/buyerLimit(item:limit:current:)`` if an item's terms refuse a late confirmation.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid.
    @discardableResult
    public func confirm(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await resolve(.confirm, id, by: .buyer(holder), key: key)
    }

    /// Applies a payment to an order if it covers the order's cart, and tells you what to do with the money.
    ///
    /// ```swift
    /// let verdict = try await service.applyPayment("payment-123", to: id, for: buyer) { lines in price(of: lines) <= amount }
    /// ```
    ///
    /// Call it for each message from your payment provider, and for each order that the payment is for. You can repeat it
    /// at any time, and a verdict is final whatever the closure says later. The store must conform to ``OrderStore`` and
    /// ``PaymentStore``. See `docs/reservations/payments.md#payments`.
    ///
    /// - Parameters:
    ///   - payment: the payment's id, which becomes the sale's ``Reservation/reference``.
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    ///   - isolation: the actor on which the closure runs. The default is the caller's.
    ///   - covers: whether the payment buys these lines. The call asks about the order's last hold if that can still be
    ///     sold, and again if the cart changes meanwhile. It sells only lines that the closure has accepted.
    /// - Returns: the verdict on this payment and this order.
    /// - Throws: the closure's error, or the same errors as ``applyPayment(_:to:for:)``. **Never refund then**, but ask again
    ///   later. If the closure declines a hold, the call throws ``ReservationError/Code/busy`` until that hold ends.
    public func applyPayment(
        _ payment: String, to id: ReservationID, for holder: String, isolation: isolated (any Actor)? = #isolation,
        if covers: nonisolated(nonsending) ([Line]) async throws -> Bool
    ) async throws -> PaymentVerdict {
        try limits.check(holder: holder, key: nil)
        return try await OrderPayment(payment, to: id, by: .buyer(holder), in: self).verdict(asking: covers)
    }

    /// Applies a payment to one hold, and tells you what to do with the money.
    ///
    /// Pass the id of the hold whose price the buyer has paid, as you saved it at the checkout. Never pass an id that you
    /// read later, because that hold may have other lines. If the hold was changed, the verdict is that of its last
    /// successor, which this call never sells.
    ///
    /// You can repeat the call at any time. A refusal is final: no process can then sell this hold for this payment, even
    /// with `confirm`. The store must conform to ``PaymentStore``. See `docs/reservations/payments.md#payments`.
    ///
    /// - Parameters:
    ///   - payment: the payment's id, which becomes the sale's ``Reservation/reference``.
    ///   - id: the id of the hold.
    ///   - holder: the buyer who owns the hold.
    /// - Returns: the verdict on this payment and this hold.
    /// - Throws: an error if there is no verdict yet. **Never refund then**, but ask again later. Besides the common errors
    ///   that ``ReservationService`` lists, it can be one of these:
    ///   - ``ReservationError/Code/outOfStock(_:)`` or ``ReservationError/Code/itemNotOpen(_:opensAt:)`` if a late payment
    ///     may still get its units or seats. ``ReservationError/retryAfter`` says when to ask again.
    ///   - ``ReservationError/Code/busy`` if the hold was changed, and its successor is still held.
    ///     ``ReservationError/heldSuccessor`` names that hold, and ``ReservationError/retryAfter`` is at most 5 seconds.
    ///   - ``ReservationError/Code/notFound`` if the holder has no such reservation, for example after a restore or an erasure.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call for this payment is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the payment's id is invalid.
    public func applyPayment(_ payment: String, to id: ReservationID, for holder: String) async throws(ReservationError)
        -> PaymentVerdict
    {
        try limits.check(holder: holder, key: nil)
        try limits.check(payment: payment)
        let judge = PaymentJudge(service: self, reference: payment, id: id, holder: holder, actor: holder)
        return try await caller.withDeadline("confirm") { () async throws(ReservationError) in try await judge.verdict()
        }
    }

    /// Returns what a buyer has bought under a reservation and still has, after any exchanges and partial returns.
    ///
    /// - Parameters:
    ///   - id: the id of any reservation of the order.
    ///   - holder: the buyer who owns it.
    /// - Returns: the order's confirmed reservation, or `nil` if the order was not sold or has been returned.
    /// - Throws: the same errors as ``status(_:for:)``.
    public func currentSale(of id: ReservationID, for holder: String) async throws(ReservationError) -> Reservation? {
        try limits.check(holder: holder, key: nil)
        return try await caller.withDeadline("status") { [caller, resolver] () async throws(ReservationError) in
            let latest: Reservation = try await caller.latest(after: resolver.existing(id, holder: holder))
            return latest.state == .confirmed ? latest : nil
        }
    }

    /// Cancels one hold and frees its units, unless an edit has replaced it.
    ///
    /// To cancel an order whatever its cart has now, use ``Orders/cancel(_:for:)``. To undo a sale, use
    /// ``giveBack(_:for:key:)``.
    ///
    /// The call is idempotent, with or without a key: if the hold is already cancelled, it returns the hold again.
    ///
    /// - Parameters:
    ///   - id: the id of the hold.
    ///   - holder: the buyer who owns the hold.
    ///   - key: an optional idempotency key.
    /// - Returns: the cancelled reservation.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/holdExpired(at:)`` if the hold has expired.
    ///   - ``ReservationError/Code/alreadyConfirmed(at:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if the
    ///     hold was confirmed, or confirmed and then returned.
    ///   - ``ReservationError/Code/alreadyChanged(to:)`` if another reservation has replaced this one.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid.
    @discardableResult
    public func cancel(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await resolve(.cancel, id, by: .buyer(holder), key: key)
    }

    /// Returns all units of a confirmed reservation to the stock, so that others can buy them.
    ///
    /// The call does not refund the payment. If you refund after it, pass a key: a repetition with that key succeeds, and
    /// a return with another key is refused. Without a key, the call also succeeds if the reservation was returned before.
    ///
    /// The key is kept for good, and is valid for all ids of the order. It is shared with
    /// ``Orders/giveBack(_:of:for:key:)``, which returns only some units.
    ///
    /// - Parameters:
    ///   - id: the id of the confirmed reservation.
    ///   - holder: the buyer who owns the reservation.
    ///   - key: an optional idempotency key.
    /// - Returns: the reservation in the state `returned`.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/alreadyReturned(at:)`` if you pass a key, and another request has returned it.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key has returned only a part of this order.
    ///   - ``ReservationError/Code/notConfirmed`` if the reservation is only held.
    ///   - ``ReservationError/Code/holdExpired(at:)`` or ``ReservationError/Code/alreadyCancelled(at:)`` if the hold
    ///     expired or was cancelled.
    ///   - ``ReservationError/Code/alreadyChanged(to:)`` if another reservation has replaced this one.
    ///   - ``ReservationError/Code/notFound`` if the holder has no reservation with this id.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid.
    public func giveBack(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: key)
        return try await ReservationEdit(service: self, id: id, agent: .buyer(holder)).giveBackAll(key: key)
    }

    func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, by agent: Agent, key: String?
    ) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline(kind.rawValue) { [self] () async throws(ReservationError) in
            let holder: String =
                if let holder = agent.holder { holder } else { try await resolver.existing(id, holder: nil).holder }
            try limits.check(holder: holder, key: key)
            return try await resolver.resolve(kind, id, holder: holder, key: key, actor: agent.actor)
        }
    }

    /// Extends an order's hold, so that it expires `ttl` from now.
    ///
    /// The call acts on the order's present hold, even if the buyer edits the cart meanwhile. It never shortens a hold, and
    /// never extends it beyond its ``Reservation/hardDeadline``. If you repeat the call with the same id and key, it does not
    /// extend the hold again, and it throws if the order is no longer held. Without a key, every call counts `ttl` from the
    /// current time.
    ///
    /// - Parameters:
    ///   - id: any id that the order has had.
    ///   - holder: the buyer who owns the order.
    ///   - ttl: how long the hold lasts from now, from ``ReservationLimits/minimumHold`` to
    ///     ``ReservationLimits/maximumHold``. If it is `nil`, ``Configuration/hold`` applies.
    ///   - key: an optional idempotency key.
    /// - Returns: the order's present hold, with its new ``Reservation/expiresAt``.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/extensionLimit(hardDeadline:)`` if the hold already lasts until its hard deadline.
    ///   - ``ReservationError/Code/holdExpired(at:)``, ``ReservationError/Code/alreadyConfirmed(at:)``,
    ///     ``ReservationError/Code/alreadyCancelled(at:)`` or ``ReservationError/Code/alreadyReturned(at:)`` if the order
    ///     is not held any more.
    ///   - ``ReservationError/Code/notFound`` if the holder has no order with this id.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used with this id and a different `ttl`.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid, or `ttl` is out of range.
    @discardableResult
    public func extend(
        _ id: ReservationID, for holder: String, ttl: Duration? = nil, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await extend(id, for: holder, ttl: ttl, key: key, followsOrder: true)
    }

    /// Extends a hold under the example service's stricter limits. They do not affect the repetition of a request.
    ///
    /// - Parameters:
    ///   - followsOrder: if `false`, the call refuses a reservation that has been replaced.
    ///   - longest: shortens `ttl`.
    ///   - ownRefusal: the error for a request that is new.
    @_spi(ReservationService)
    public func extend(
        _ id: ReservationID, for holder: String, ttl: Duration?, key: String?, followsOrder: Bool,
        atMost longest: Duration? = nil, refusal ownRefusal: ReservationError? = nil
    ) async throws(ReservationError) -> Reservation {
        let (change, flaw) = try limits.build { (limits) throws(ReservationError) in
            try requests.holdExtension(of: id, holder: holder, ttl: ttl, key: key, limits: limits)
        }
        let refusal: ReservationError? = flaw ?? ownRefusal
        let length: Duration = min(change.ttl, longest ?? change.ttl)
        if let refusal, key == nil { throw refusal }
        return try await caller.withDeadline("extend") { () async throws(ReservationError) in
            if let refusal, let request = change.request, try await !self.caller.isKnown(request) { throw refusal }
            return try await self.resolver.extend(
                HoldExtension(id: id, holder: holder, ttl: length, request: change.request), followsOrder: followsOrder)
        }
    }

    /// Reads the current state of a buyer's reservation.
    ///
    /// If the hold was confirmed after it had expired, the call returns the reservation that replaced it. It does not
    /// follow a change, a partial return or an exchange: after those, ``Reservation/replacedBy`` has the new id.
    ///
    /// - Parameters:
    ///   - id: the id of the reservation.
    ///   - holder: the buyer who owns the reservation.
    /// - Returns: the reservation. A hold whose time is up has the state `expired`, even if it has not been swept yet.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/notFound`` if the reservation does not exist or belongs to another holder.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder is invalid.
    public func status(_ id: ReservationID, for holder: String) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await status(id, holder: holder)
    }

    func status(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("status") { () async throws(ReservationError) in
            try await self.resolver.existing(id, holder: holder)
        }
    }

    /// Reads the stock of all buckets of an item, or of a page of them.
    ///
    /// The call reads 10,000 buckets at a time, so the result for a larger item is not a single snapshot. To read in
    /// pages, pass `limit`. If a page is full, call the method again with its last bucket.
    ///
    /// - Parameters:
    ///   - item: the name of the item.
    ///   - last: the last bucket of the previous page, or `nil` for the first page.
    ///   - limit: the maximum number of buckets to return, or `nil` for all. A value below 1 counts as 1.
    /// - Returns: the states of the buckets that follow `last`, sorted by bucket. The array is empty if the item was
    ///   never stocked.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if `item` or `last` is invalid. It can also throw the
    ///   common errors that ``ReservationService`` lists.
    public func availability(
        of item: String, after last: Bucket? = nil, limit: Int? = nil
    ) async throws(ReservationError) -> [BucketState] {
        try limits.check(item: item)
        if let flaw = last?.flaw { throw .invalid("/after", flaw) }
        return try await stock.states(of: item, after: last, limit: limit ?? .max)
    }

    /// Reads the stock of a room type for each night of a stay.
    ///
    /// ```swift
    /// let nights = try await service.availability(of: "double-room", arrival: "2031-12-24", departure: "2031-12-27")
    /// print(nights.map(\.available).min() ?? 0)  // The rooms that are free for the whole stay.
    /// ```
    ///
    /// - Parameters:
    ///   - item: the name of the room type.
    ///   - arrival: the date of the first night, in the ISO 8601 form `yyyy-mm-dd`.
    ///   - departure: the day on which the guest leaves, in the same form. Its night is not part of the stay.
    /// - Returns: one state for each night, in the order of their dates. A night without stock has the capacity 0.
    ///   Nothing is available in a night that is over, or while the item is closed or outside its ``SaleWindow``.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the name or a date is invalid, or the departure is not from 1 to
    ///   1,000 nights after the arrival. It can also throw the common errors that ``ReservationService`` lists.
    public func availability(
        of item: String, arrival: String, departure: String
    ) async throws(ReservationError) -> [BucketState] {
        try limits.check(item: item)
        return try await stock.states(of: Stay(of: item, arrival: arrival, departure: departure), in: item)
    }

    // MARK: For buyers in waiting lines

    /// Requests a hold, and returns a ticket instead of waiting if the cart has a waiting line.
    ///
    /// Use the ``Ticket`` to show buyers their position and to receive the result. If the cart's strategy has no
    /// waiting line, this method behaves like ``reserve(_:for:ttl:key:)``. A request for units that are sold out is
    /// refused at once, without a ticket.
    ///
    /// The call is idempotent: if you repeat it with the same key, a waiting request keeps its place, and a request
    /// that has succeeded returns its reservation, or throws if that order has ended. A request that was refused, skipped
    /// or withdrawn joins the end of the queue.
    ///
    /// - Parameters:
    ///   - lines: the units to hold. Lines for the same bucket are added up.
    ///   - holder: the buyer's id. Use an opaque id, not a name or an address.
    ///   - ttl: how long the hold lasts once it is created. If it is `nil`, ``Configuration/hold`` applies.
    ///   - key: the idempotency key. You also pass it to ``ticket(_:for:)`` and ``withdraw(_:for:)``.
    /// - Returns: ``Submission/queued(_:)`` with a ticket if the request waits, or ``Submission/reserved(_:)`` with the
    ///   reservation if it did not have to wait.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/queueFull(waiting:)`` if the queue is full, or the estimated wait is too long.
    ///   - ``ReservationError/Code/queueLimit(limit:current:)`` if the holder has too many waiting requests.
    ///   - ``ReservationError/Code/lineClosed`` if the waiting line is not running in this process.
    ///   - Any error of ``reserve(_:for:ttl:key:)``, if the request is refused at once. A refusal at the request's turn
    ///     is reported through the ticket.
    public func submit(
        _ lines: [Line], for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Submission {
        switch try await prepare({ (builder) throws(ReservationError) in
            try builder.claim(lines, for: holder, ttl: ttl, key: key)
        }) {
        case .repeated(let reservation): return .reserved(reservation)
        case .new(let claim, let strategy):
            guard let line = strategy.line else { return .reserved(try await reserve(claim, by: strategy)) }
            return try await queue.submit(claim, to: line, by: strategy)
        }
    }

    /// Looks up a request that was put into a waiting line, by this process or any other.
    ///
    /// Each call also records that the buyer is still present. If you poll, do so at least once in every
    /// ``WaitingLine/Configuration/silence``, or the request is skipped at its turn.
    ///
    /// - Parameters:
    ///   - key: the idempotency key with which the request was submitted.
    ///   - holder: the buyer who submitted the request.
    /// - Returns: ``TicketStatus/waiting(_:)`` with the current ticket, or ``TicketStatus/decided(_:)`` with the
    ///   result. If the request was refused, the error is in that result and is not thrown.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/notFound`` if the request was never in a queue, or its result was deleted after
    ///     ``Configuration/requestRetention``.
    ///   - ``ReservationError/Code/lineClosed`` if the request still waits, but in a waiting line that is not in this
    ///     service's configuration.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid.
    public func ticket(_ key: String, for holder: String) async throws(ReservationError) -> TicketStatus {
        try await queue.ticket(key, for: holder)
    }

    /// Removes a request from its waiting line, unless it has already been decided.
    ///
    /// The call is idempotent. It does not cancel a hold that the request has already received: it returns that
    /// reservation, which you can pass to ``cancel(_:for:key:)``.
    ///
    /// - Parameters:
    ///   - key: the idempotency key with which the request was submitted.
    ///   - holder: the buyer who submitted the request.
    /// - Returns: `nil` if this call or an earlier one has withdrawn the request, or the reservation if the request had
    ///   already succeeded.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/notFound`` if the request was never in a queue, or its result was deleted after
    ///     ``Configuration/requestRetention``.
    ///   - ``ReservationError/Code/turnMissed`` if the request was skipped because the buyer was absent.
    ///   - The error with which the request was refused at its turn, such as ``ReservationError/Code/outOfStock(_:)``.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder or the key is invalid.
    @discardableResult
    public func withdraw(_ key: String, for holder: String) async throws(ReservationError) -> Reservation? {
        try await queue.withdraw(key, for: holder)
    }

    // MARK: For operators

    /// Raises or lowers the capacity of a bucket, and creates the bucket if it does not exist.
    ///
    /// The call is idempotent for good: if anybody repeats it with the same key, the stock does not change again. To set
    /// absolute capacities, or many at once, use ``Inventory/set(_:terms:actor:dryRun:)``.
    ///
    /// - Parameters:
    ///   - bucket: the bucket to change.
    ///   - delta: the number of units to add, or a negative number to remove units.
    ///   - actor: who changes the stock, and optionally why. The ledger records this text.
    ///   - key: the idempotency key, which must name the delivery for all time, as `acme-2031-4711` does. Each bucket has
    ///     its own keys, so you can use one key for all buckets of a delivery. Add up the lines of each bucket first.
    /// - Returns: the current state of the bucket.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/capacityBelowCommitments(_:committed:)`` if the capacity would fall below the number
    ///     of held and sold units, or below zero.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used for this bucket with a different `delta`.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if an argument is invalid, or the capacity would exceed
    ///     ``Bucket/maximumCapacity``. The name of a new item or seat is also invalid if it begins or ends with white
    ///     space, or differs from an existing name only by Unicode normalization.
    @discardableResult
    public func restock(
        _ bucket: Bucket, by delta: Int, actor: String, key: String
    ) async throws(ReservationError) -> BucketState {
        let change = try requests.stockChange(of: bucket, by: delta, actor: actor, key: key, of: StockChange.caller)
        let underActorsKey = try requests.stockChange(of: bucket, by: delta, actor: actor, key: key, of: actor)
        return try await inventory.restock(change, orRepeat: underActorsKey)
    }

    /// Replaces a holder's id with a random pseudonym in all reservations and ledger entries, in one transaction.
    ///
    /// The stock counters, the feed and the audit stay intact. References and the reasons that operators gave are not
    /// changed, so keep personal data out of them. If the same id buys again, it starts with fresh limits and
    /// idempotency keys. You can safely repeat the call, which then finds no reservations. See
    /// `docs/reservations/orders.md#erasing-a-buyer` for the traces that remain.
    ///
    /// The store must conform to ``OrderStore``. On PostgreSQL, the call needs the rights of the tables' owner.
    /// ``Configuration/timeout`` does not apply to it.
    ///
    /// - Parameter holder: the id of the buyer to erase.
    /// - Returns: the pseudonym, and the number of reservations that received it.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/holderActive(holds:waiting:)`` if the holder has a live hold or a request in a
    ///     waiting line.
    ///   - ``ReservationError/Code/misconfigured`` if the database user lacks the rights.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the holder is invalid.
    @discardableResult
    public func eraseHolder(_ holder: String) async throws(ReservationError) -> HolderErasure {
        try await HolderEraser(caller: caller).erase(holder)
    }

    /// Reads a page of the ledger, which records every change of a bucket.
    ///
    /// If the call returns `limit` entries, more may follow: call it again with the ``LedgerEntry/sequence`` of the
    /// last one.
    ///
    /// Do not use this method to follow new entries. PostgreSQL numbers an entry when it is written, but shows it only
    /// when its transaction commits. An entry can therefore appear after one with a greater number, and you would miss
    /// it. Follow the ``feed`` instead.
    ///
    /// - Parameters:
    ///   - item: the item whose entries you want, or `nil` for all items.
    ///   - sequence: the number after which the page begins, or 0 for the beginning of the ledger.
    ///   - limit: the maximum number of entries to return. A value below 1 counts as 1.
    /// - Returns: the entries, oldest first.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the item's name is invalid. It can also throw the
    ///   common errors that ``ReservationService`` lists.
    public func ledger(
        ofItem item: String? = nil, after sequence: Int64 = 0, limit: Int
    ) async throws(ReservationError) -> [LedgerEntry] {
        if let item { try limits.check(item: item) }
        return try await caller.query("ledger") { [store] () async throws(StoreError) in
            try await pages(upTo: limit) { (before: LedgerEntry?, count) async throws(StoreError) in
                try await store.ledger(ofItem: item, after: before?.sequence ?? sequence, limit: count)
            }
        }
    }

    /// Checks that the buckets, the reservations and the ledger agree with each other.
    ///
    /// The audit only reports, and repairs nothing. It reads the whole store, and ``Configuration/timeout`` does not
    /// apply to it. On PostgreSQL, do not run it on the primary during a sale, because it slows down reservations of
    /// popular items. See `docs/operating/stores.md`.
    ///
    /// - Returns: the findings. ``AuditReport/isClean`` is `true` if there are none.
    /// - Throws: only the common errors that ``ReservationService`` lists.
    public func audit() async throws(ReservationError) -> AuditReport {
        let grace = caller.configuration.sweepInterval * 3 + .seconds(5)
        return try await caller.query("audit", isLimited: false) { () async throws(StoreError) in
            try await self.store.audit(grace: grace)
        }
    }

    /// Marks the holds whose time is up as expired, and frees their units.
    ///
    /// You rarely need to call this method outside tests. ``run()`` calls it regularly. Without that, reads of the stock
    /// sweep, and a request that finds too few free units first frees the expired holds on its own buckets.
    ///
    /// The sweep works in batches, each in its own transaction, so the batches before an error stay committed.
    /// ``Configuration/timeout`` does not apply to it.
    ///
    /// - Returns: the number of holds that this call has marked as expired.
    /// - Throws: only the common errors that ``ReservationService`` lists.
    @discardableResult
    public func sweep() async throws(ReservationError) -> Int {
        try await Sweeper(caller: caller).sweep()
    }

    /// Runs the sweeper until the task is cancelled or the service group shuts down.
    ///
    /// The sweeper calls ``sweep()`` once in every ``Configuration/sweepInterval``. It also deletes idempotency keys
    /// that are older than ``Configuration/requestRetention``. You can run it in one process or in many.
    ///
    /// An error of the store, such as an outage, does not stop the sweeper: it logs the error and tries again in the
    /// next round.
    public func run() async throws {
        await sweeps.leaving(to: Sweeper(caller: caller).run)
    }
}
