import Logging
import ServiceLifecycle

/// Reservations of inventory that cannot oversell.
///
/// ```swift
/// let service = try ReservationService(store: store, logger: logger)
/// let hold = try await service.reserve([Line(.seat("concert", "A12"))], for: "buyer-7", key: "click-1")
/// // ... the buyer pays, outside any transaction ...
/// _ = try await service.confirm(hold.id, for: "buyer-7", key: paymentID)
/// ```
///
/// Hold, pay, confirm: nothing is locked while somebody pays, and a hold that is neither confirmed nor cancelled ends by
/// itself. Every call may be cancelled and leaves no half effect; one that was cancelled, or whose answer got lost, may be
/// repeated with the same key, and answers what it did the first time.
///
/// Make one service and share it: its concurrent calls for one item are committed together.
public final class ReservationService: Service, Sendable {
    let caller: StoreCaller
    let resolver: Resolver
    let names: NameValidator
    private let reserver: Reserver
    private let bestSeats: BestSeatReserver
    private let requests: RequestBuilder

    var limits: ReservationLimits { caller.configuration.limits }
    private var store: any ReservationStore { caller.store }
    private var queue: QueueClient { QueueClient(caller: caller, reserver: reserver) }

    /// Makes a service. It does not bring the schema up to date: call ``ReservationStore/migrate()`` for that.
    ///
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` for limits that make no sense, and for a waiting line on another store.
    public init(
        store: any ReservationStore, configuration: Configuration = Configuration(),
        logger: Logger = Logger(label: "reservations", factory: { _ in SwiftLogNoOpLogHandler() })
    ) throws(ReservationError) {
        try configuration.check()
        try configuration.check(store: store)
        let telemetry = Telemetry(logger: logger, observer: configuration.observer)
        caller = StoreCaller(store: store, configuration: configuration, telemetry: telemetry)
        requests = RequestBuilder(configuration: configuration)
        reserver = Reserver(caller: caller)
        bestSeats = BestSeatReserver(caller: caller, reserver: reserver)
        resolver = Resolver(caller: caller, alternatives: reserver.alternatives)
        names = NameValidator(store: store)
    }

    /// For tests: how many callers wait for a read that has not begun.
    package var waitingReaders: Int { reserver.soldOut.waitingCount }
    /// For tests: how many callers wait for a batch that has not begun.
    package var waitingWriters: Int { reserver.waitingCount + resolver.waitingCount }

    /// Changes and finds reservations.
    public var orders: Orders { Orders(service: self) }
    /// Sets stock in bulk, and the terms and layouts of items.
    public var inventory: Inventory { Inventory(service: self) }
    /// Tells what happens to reservations.
    public var feed: EventFeed { EventFeed(service: self) }

    /// Acts on anybody's reservations. Actor and reason have 1 to ``ReservationLimits/textLength`` bytes each, and are kept for ever.
    public func acting(as actor: String, reason: String) -> OperatorActions {
        OperatorActions(service: self, actor: actor, reason: reason)
    }

    // MARK: For buyers

    /// Holds all lines, or none.
    ///
    /// - Parameters:
    ///   - lines: what is wanted. Lines for the same bucket are added up.
    ///   - holder: whose it will be: 1 to ``ReservationLimits/textLength`` bytes. Use an opaque id, not a name or an address:
    ///     it is stored until you call ``eraseHolder(_:)``.
    ///   - ttl: for how long, within the limits; ``Configuration/hold`` by default.
    ///   - key: the idempotency key, 1 to ``ReservationLimits/textLength`` bytes. Make a new one for each purchase,
    ///     before the first call, and keep it until there is an answer. A call that is repeated with the same key
    ///     returns the first reservation; with another key it makes another one. Keys of other calls are
    ///     separate: you may use the same text here and in ``confirm(_:for:key:)``.
    /// - Returns: the reservation as it stands: `held`, unless the key was used before and something has happened since.
    /// - Throws: ``ReservationError``: out of stock, seats taken, too many holds, busy, a key that is used otherwise, or a
    ///   request that makes no sense.
    public func reserve(
        _ lines: [Line], for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Reservation {
        let (claim, strategy) = try requests.claim(lines, for: holder, ttl: ttl, key: key)
        return try await reserve(claim, by: strategy)
    }

    private func reserve(_ claim: Claim, by strategy: Strategy) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("reserve", by: strategy, wait: strategy.longestWait) {
            () async throws(ReservationError) in
            guard let line = strategy.line else { return try await self.reserver.reserve(claim, by: strategy) }
            return try await self.queue.reserve(claim, in: line, by: strategy)
        }
    }

    /// Holds the best free seats of an item that are next to each other. It needs a ``SeatingStore``.
    ///
    /// ```swift
    /// let hold = try await service.reserve(best: BestSeats("gala", count: 4), for: "buyer-7", key: "click-1")
    /// ```
    ///
    /// Of equally good blocks, it prefers one that leaves no single seat. Concurrent callers get different blocks. While other
    /// processes compete for the same seats, a block may be a few rows behind the best.
    ///
    /// - Parameters: as for ``reserve(_:for:ttl:key:)``. A call that is repeated with the same key returns the same seats.
    /// - Throws: as ``reserve(_:for:ttl:key:)``;
    ///   ``ReservationError/Code/noSeatsTogether(item:requested:largestBlock:available:)`` if no such block is free;
    ///   ``ReservationError/Code/busy`` if others were faster too often; ``ReservationError/Code/invalidRequest(_:)`` for an
    ///   unknown section, a hall without a layout, or an item with a waiting line.
    public func reserve(
        best: BestSeats, for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Reservation {
        let (probe, strategy) = try requests.probe(for: best, holder: holder, ttl: ttl, key: key)
        return try await caller.withDeadline("reserve", by: strategy, wait: strategy.longestWait) {
            () async throws(ReservationError) in
            try await self.bestSeats.reserve(best, as: probe, by: strategy)
        }
    }

    /// Sells what is held.
    ///
    /// - Parameters:
    ///   - id: which reservation.
    ///   - holder: whose it is.
    ///   - key: the payment's id. It is kept as ``Reservation/reference``, and a call that is repeated with it gets
    ///     the same answer. A call with another key is refused as a second payment. Without keys, the service cannot
    ///     tell a second payment from a repeated call: both get the same answer.
    /// - Returns: the reservation as it stands: `confirmed`, unless the key was used before and something has happened since.
    /// - Throws: ``ReservationError/Code/alreadyConfirmed(at:)`` when another payment has confirmed it already: refund
    ///   the new one. ``ReservationError/Code/alreadyCancelled(at:)`` and ``ReservationError/Code/alreadyReturned(at:)``:
    ///   refund the payment. ``ReservationError/Code/holdExpired(at:)`` when it is too late: refund the payment. With
    ///   ``Configuration/LateConfirmation/rehold`` the units are taken again if they are still there; if not, it throws
    ///   ``ReservationError/Code/outOfStock(_:)`` or ``ReservationError/Code/seatUnavailable(conflicts:yours:alternatives:)``.
    ///   Refund then, too. A refusal is not remembered. Record the refund first, and never confirm with a refunded payment
    ///   again: if the units are free by then, it sells them.
    public func confirm(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await resolve(.confirm, id, holder: holder, key: key)
    }

    /// Ends a hold that was not confirmed; its units are free again. Repeated, it answers the same.
    ///
    /// - Throws: ``ReservationError/Code/holdExpired(at:)``, ``ReservationError/Code/alreadyConfirmed(at:)`` (then
    ///   ``giveBack(_:for:key:)`` is the way), ``ReservationError/Code/alreadyReturned(at:)``, ``ReservationError/Code/notFound``.
    public func cancel(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await resolve(.cancel, id, holder: holder, key: key)
    }

    /// Takes back what was sold: the units are there for others again. Repeated, it answers the same.
    ///
    /// - Throws: ``ReservationError/Code/notConfirmed`` for what is only held, ``ReservationError/Code/holdExpired(at:)``,
    ///   ``ReservationError/Code/alreadyCancelled(at:)``, ``ReservationError/Code/notFound``.
    public func giveBack(
        _ id: ReservationID, for holder: String, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try await resolve(.return, id, holder: holder, key: key)
    }

    private func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, holder: String, key: String?
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: key)
        return try await caller.withDeadline(kind.rawValue) { () async throws(ReservationError) in
            try await self.resolver.resolve(kind, id, holder: holder, key: key, actor: holder)
        }
    }

    /// Holds on for `ttl` from now (``Configuration/hold`` by default), at most until the reservation's hard deadline. Never
    /// makes a hold shorter.
    ///
    /// - Throws: ``ReservationError/Code/extensionLimit(hardDeadline:)`` when it is held until then already;
    ///   ``ReservationError/Code/holdExpired(at:)`` and the like when it is not held any more; ``ReservationError/Code/notFound``.
    public func extend(
        _ id: ReservationID, for holder: String, ttl: Duration? = nil, key: String? = nil
    ) async throws(ReservationError) -> Reservation {
        let change = try requests.holdExtension(of: id, holder: holder, ttl: ttl, key: key)
        return try await caller.withDeadline("extend") { () async throws(ReservationError) in
            try await self.resolver.run("extend", on: id) { (id) async throws(StoreError) in
                try await self.store.extend(
                    HoldExtension(id: id, holder: holder, ttl: change.ttl, request: change.request))
            }
        }
    }

    /// The current state of a reservation. If a hold was confirmed after it had expired, this is the reservation that
    /// replaced it.
    ///
    /// - Throws: ``ReservationError/Code/notFound``, also for somebody else's.
    public func status(_ id: ReservationID, for holder: String) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: nil)
        return try await status(id, holder: holder)
    }

    func status(_ id: ReservationID, holder: String?) async throws(ReservationError) -> Reservation {
        try await caller.withDeadline("status") { () async throws(ReservationError) in
            try await self.resolver.existing(id, holder: holder)
        }
    }

    /// All buckets of an item, sorted. Empty for an item that was never stocked. Each 10,000 are read at a moment of their own.
    public func allBuckets(of item: String) async throws(ReservationError) -> [BucketState] {
        try await availability(of: item, limit: .max)
    }

    /// One page of ``allBuckets(of:)``: the first `limit` (at least 1) behind `last`. After a full page there may be more: ask
    /// again with its last bucket.
    public func availability(
        of item: String, after last: Bucket? = nil, limit: Int = 1_000
    ) async throws(ReservationError) -> [BucketState] {
        try limits.check(item: item)
        if let flaw = last?.flaw { throw .invalid("/after", flaw) }
        return try await caller.query("availability") { [store] () async throws(StoreError) in
            try await pages(upTo: limit) { (before: BucketState?, count) async throws(StoreError) in
                try await store.states(ofItem: item, after: before?.bucket ?? last, limit: count)
            }
        }
    }

    // MARK: For buyers in waiting lines

    /// Asks for a reservation without waiting for its turn: where the strategy has a line, the answer is a ticket.
    /// What is sold out is refused at once, without one.
    ///
    /// - Parameters: as for ``reserve(_:for:ttl:key:)``; the ticket is found again by the key.
    /// - Throws: as ``reserve(_:for:ttl:key:)``, and ``ReservationError/Code/queueFull(waiting:)`` and
    ///   ``ReservationError/Code/queueLimit(limit:current:)``, and ``ReservationError/Code/lineClosed``.
    public func submit(
        _ lines: [Line], for holder: String, ttl: Duration? = nil, key: String
    ) async throws(ReservationError) -> Submission {
        let (claim, strategy) = try requests.claim(lines, for: holder, ttl: ttl, key: key)
        guard let line = strategy.line else { return .reserved(try await reserve(claim, by: strategy)) }
        return try await queue.submit(claim, to: line, by: strategy)
    }

    /// The state of a ticket. Asking for it shows that the buyer is present: see ``WaitingLine/Configuration/silence``.
    ///
    /// - Throws: ``ReservationError/Code/notFound`` for a request that was never in a line, or whose answer was forgotten;
    ///   ``ReservationError/Code/lineClosed`` for one that still waits, in a line that this service does not have.
    public func ticket(_ key: String, for holder: String) async throws(ReservationError) -> TicketStatus {
        try await queue.ticket(key, for: holder)
    }

    /// Leaves the line, unless the request was decided.
    ///
    /// - Returns: the reservation that was made before; `nil` when the place was given up, now or before.
    /// - Throws: ``ReservationError/Code/notFound``; why there is no reservation, when that was decided before.
    @discardableResult
    public func withdraw(_ key: String, for holder: String) async throws(ReservationError) -> Reservation? {
        try await queue.withdraw(key, for: holder)
    }

    // MARK: For operators

    /// Adds to a bucket's capacity, or takes away from it; makes the bucket if there is none.
    ///
    /// - Parameters:
    ///   - bucket: which one.
    ///   - delta: how many are added; negative to take away.
    ///   - actor: who changes it, and why: for the ledger.
    ///   - key: identifies this change of this bucket by this actor, such as the number of a delivery. A call that is
    ///     repeated with the same key within ``Configuration/requestRetention`` does not change the stock again.
    /// - Returns: the bucket as it stands.
    /// - Throws: ``ReservationError/Code/capacityBelowCommitments(_:committed:)``; ``ReservationError/Code/invalidRequest(_:)`` for
    ///   a new item or seat whose name begins or ends with white space, or differs from an existing one only by Unicode normalization.
    @discardableResult
    public func restock(
        _ bucket: Bucket, by delta: Int, actor: String, key: String
    ) async throws(ReservationError) -> BucketState {
        try await restock(bucket, by: delta, actor: actor, key: key, of: actor)
    }

    /// The same for a key that is not the actor's: where the actor's text says why, too, and may be corrected in a repetition.
    ///
    /// The key is that of `caller`. If the actor has used the key as its own, that counts as well.
    @discardableResult
    public func restock(
        _ bucket: Bucket, by delta: Int, actor: String, key: String, of caller: String
    ) async throws(ReservationError) -> BucketState {
        let change = try requests.stockChange(of: bucket, by: delta, actor: actor, key: key, of: caller)
        let underActorsKey = try requests.stockChange(of: bucket, by: delta, actor: actor, key: key, of: actor)
        return try await inventory.restock(change, orRepeat: underActorsKey)
    }

    /// Replaces a holder by a random pseudonym in all reservations and ledger entries, in one transaction.
    ///
    /// Counters, the feed and the audit stay intact. References and the reasons of operators stay as they are. The holder's
    /// limits and idempotency keys begin anew. This needs an ``OrderStore``, and on PostgreSQL the rights of the tables' owner.
    ///
    /// - Throws: ``ReservationError/Code/holderActive(holds:waiting:)`` while the holder has a live hold or a waiting request;
    ///   ``ReservationError/Code/misconfigured`` if the rights are missing.
    @discardableResult
    public func eraseHolder(_ holder: String) async throws(ReservationError) -> HolderErasure {
        try await HolderEraser(caller: caller).erase(holder)
    }

    /// The ledger, oldest first: the first `limit` (at least 1) entries whose ``LedgerEntry/sequence`` is greater than
    /// `after`. Only fewer than `limit` mean that there are no more.
    ///
    /// To follow the ledger, it is not enough to go on from the last number seen. PostgreSQL gives entries their numbers when
    /// they are written, and shows them when their transactions commit: an entry may appear after one with a greater number.
    /// Follow the ``feed`` instead.
    public func ledger(
        ofItem item: String? = nil, after sequence: Int64 = 0, limit: Int = 1_000
    ) async throws(ReservationError) -> [LedgerEntry] {
        if let item { try limits.check(item: item) }
        return try await caller.query("ledger") { [store] () async throws(StoreError) in
            try await pages(upTo: limit) { (before: LedgerEntry?, count) async throws(StoreError) in
                try await store.ledger(ofItem: item, after: before?.sequence ?? sequence, limit: count)
            }
        }
    }

    /// Checks that all tables agree with each other, and reports. Repairs nothing.
    ///
    /// Reads everything. On PostgreSQL, do not run it on the primary during a sale, for it slows down the claims of hot items:
    /// see `docs/stores.md`.
    public func audit() async throws(ReservationError) -> AuditReport {
        let grace = caller.configuration.sweepInterval * 3 + .seconds(5)
        return try await caller.query("audit", isLimited: false) { () async throws(StoreError) in
            try await self.store.audit(grace: grace)
        }
    }

    /// Ends the holds whose time is up. Returns how many.
    ///
    /// ``run()`` calls this regularly, and a claim that finds too few units first ends the expired holds on its own
    /// buckets.
    @discardableResult
    public func sweep() async throws(ReservationError) -> Int {
        try await Sweeper(caller: caller).sweep()
    }

    /// Ends holds whose time is up and forgets old answers, until the task is cancelled or the service group shuts down.
    ///
    /// A store that is away does not end it: the next round tries again.
    public func run() async throws {
        await Sweeper(caller: caller).run()
    }
}
