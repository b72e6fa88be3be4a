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
public final class ReservationService: Service, Sendable {
    let store: any ReservationStore
    let configuration: Configuration
    let observer: ReservationObserver
    let reads: SharedReads
    let newNames: NewNames

    var limits: ReservationLimits { configuration.limits }
    var reaper: Reaper { Reaper(store: store, observer: observer) }

    /// Makes a service. It does not bring the schema up to date: call ``ReservationStore/migrate()`` for that.
    ///
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` for limits that make no sense, and for a waiting line on another store.
    public init(
        store: any ReservationStore, configuration: Configuration = Configuration(),
        logger: Logger = Logger(label: "reservations", factory: { _ in SwiftLogNoOpLogHandler() })
    ) throws(ReservationError) {
        try configuration.check()
        try configuration.check(store: store)
        self.store = store
        self.configuration = configuration
        observer = ReservationObserver(logger: logger)
        (reads, newNames) = (SharedReads(store: store), NewNames(store: store))
    }

    /// For tests: how many callers wait for a read that has not begun.
    package var waitingReaders: Int { reads.waitingCount }

    /// Changes and finds reservations.
    public var orders: Orders { Orders(service: self) }
    /// Sets stock in bulk, limits buyers, and closes items.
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
    ///   - holder: whose it will be: 1 to ``ReservationLimits/textLength`` bytes. An opaque id, no name or address: it is kept for
    ///     ever.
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
        try await reserve(try claim(lines, for: holder, ttl: ttl, key: key))
    }

    func reserve(_ claim: Claim) async throws(ReservationError) -> Reservation {
        let strategy = strategy(for: claim.cart)
        return try await call("reserve", by: strategy, wait: strategy.longestWait) {
            () async throws(ReservationError) in
            guard let line = strategy.line else {
                return try await Reserving(claim: claim, strategy: strategy, service: self).run()
            }
            return try await self.reserve(claim, in: line, by: strategy)
        }
    }

    /// Checks a request and makes its claim.
    func claim(
        _ lines: [Line], for holder: String, ttl: Duration?, key: String
    ) throws(ReservationError) -> Claim {
        let cart = try Cart(merging: lines, limits: limits)
        try limits.check(holder: holder, key: key)
        // The `ttl` as asked for, without the default: that may change before the request is repeated.
        let fingerprint = Fingerprint.of("reserve", cart, [Fingerprint.text(of: ttl)])
        let ttl = ttl ?? configuration.hold
        try limits.check(hold: ttl)
        try configuration.checkLines(of: cart)
        let strategy = strategy(for: cart)
        if let most = strategy.implementation.maximumBuckets, cart.lines.count > most {
            throw .tooManyBuckets(cart.lines.count, maximum: most, strategy: strategy.name)
        }
        return Claim(
            id: .make(), holder: holder, cart: cart, ttl: ttl, totalHold: limits.maximumTotalHold,
            maximumLiveHolds: limits.liveHoldsPerHolder,
            request: RequestKey(caller: holder, key: key, operation: "reserve", fingerprint: fingerprint))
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

    func resolve(
        _ kind: Resolution.Kind, _ id: ReservationID, holder: String, key: String?, actor: String? = nil
    ) async throws(ReservationError) -> Reservation {
        try limits.check(holder: holder, key: key)
        let isReheld = kind == .confirm && configuration.lateConfirmation == .rehold
        let request = key.map { RequestKey(caller: holder, key: $0, operation: kind.rawValue, about: [id.purchase]) }
        return try await Resolving(operation: kind.rawValue, service: self).run(id) { (id) async throws(StoreError) in
            try await self.store.resolve(
                Resolution(
                    id: id, holder: holder, kind: kind, replacement: isReheld ? id.replacement : nil,
                    actor: actor ?? holder,
                    request: request))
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
        try limits.check(holder: holder, key: key)
        let request = key.map {
            RequestKey(
                caller: holder, key: $0, operation: "extend", about: [id.purchase], [Fingerprint.text(of: ttl)])
        }
        let ttl = ttl ?? configuration.hold
        try limits.check(hold: ttl)
        return try await Resolving(operation: "extend", service: self).run(id) { (id) async throws(StoreError) in
            try await self.store.extend(HoldExtension(id: id, holder: holder, ttl: ttl, request: request))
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
        let found = try await query("status") { [store] () async throws(StoreError) -> Reservation? in
            guard let found = try await store.reservation(id, holder: holder) else { return nil }
            return try await store.successor(of: found) ?? found
        }
        guard let found else { throw .notFound(attempts: 1) }
        return found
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
        return try await query("availability") { [store] () async throws(StoreError) in
            try await pages(upTo: limit) { (before: BucketState?, count) async throws(StoreError) in
                try await store.states(ofItem: item, after: before?.bucket ?? last, limit: count)
            }
        }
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
        if let flaw = bucket.flaw { throw .invalid("/bucket", flaw) }
        for name in [actor, caller] { try limits.check(actor: name, key: key) }
        guard (-bucket.maximumCapacity...bucket.maximumCapacity).contains(delta) else {
            throw .aboveMaximum(bucket)
        }
        return try await call("restock") { () async throws(ReservationError) in
            try await self.stock(bucket, by: delta, actor: actor, key: key, of: caller)
        }
    }

    private func stock(
        _ bucket: Bucket, by delta: Int, actor: String, key: String, of caller: String
    ) async throws(ReservationError) -> BucketState {
        let start = ContinuousClock.now
        if let flaw = try await asking({ () async throws(StoreError) in try await newNames.flaw(of: bucket) }) {
            throw .invalid("/bucket", flaw)
        }
        let request = { (caller: String) in
            RequestKey(
                caller: caller, key: key, operation: "restock",
                about: [bucket.kind.rawValue, bucket.item, bucket.label, bucket.night], ["\(delta)"])
        }
        if !caller.hasSameBytes(as: actor), let state = try await replay(request(actor), of: bucket) {
            observer.replayed("restock", since: start)
            return state
        }
        let change = StockChange(bucket: bucket, delta: delta, actor: actor, request: request(caller))
        let ask = { () async throws(StoreError) in try await self.store.restock(change) }
        var asked = try await changing(unless: \.isRefusal, ask)
        // Holds whose time is up may still be counted.
        if case .belowCommitments(let committed) = asked.answer, committed > 0 {
            // Ask again even if no hold was ended here: another process may have ended them first.
            _ = await reaper.reap([bucket])
            asked = try await changing(unless: \.isRefusal, ask)
        }
        switch asked.answer {
        case .done(let state):
            observer.done("restock", since: start)
            return state
        case .replayed(let state):
            observer.replayed("restock", since: start)
            return state
        case .belowCommitments(let committed):
            throw .belowCommitments(bucket, committed: committed, attempts: asked.attempts)
        case .aboveMaximum: throw .aboveMaximum(bucket, attempts: asked.attempts)
        case .key(let problem): throw .keyProblem(problem, attempts: asked.attempts)
        }
    }

    /// What a request has done before, if anything. Stores tell that only in answer to a change: this asks for one that none can make.
    private func replay(_ request: RequestKey, of bucket: Bucket) async throws(ReservationError) -> BucketState? {
        let change = StockChange(
            bucket: bucket, delta: -bucket.maximumCapacity - 1, actor: request.caller, request: request)
        switch try await asking({ () async throws(StoreError) in try await self.store.restock(change) }) {
        case .replayed(let state): return state
        case .key(let problem): throw .keyProblem(problem, attempts: 1)
        case .done, .belowCommitments, .aboveMaximum: return nil
        }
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
        return try await query("ledger") { [store] () async throws(StoreError) in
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
        let grace = configuration.sweepInterval * 3 + .seconds(5)
        return try await query("audit", isLimited: false) { () async throws(StoreError) in
            try await self.store.audit(grace: grace)
        }
    }

    /// Ends the holds whose time is up. Returns how many.
    ///
    /// ``run()`` calls this regularly, and a claim that finds too few units first ends the expired holds on its own
    /// buckets.
    @discardableResult
    public func sweep() async throws(ReservationError) -> Int {
        try await call("sweep", isLimited: false, sweepBatches)
    }

    private func sweepBatches() async throws(ReservationError) -> Int {
        var (total, limit) = (0, Self.sweepBatch)
        while true {
            var batch = limit
            let ended: [Reservation]
            do throws(ReservationError) {
                ended = try await asking { () async throws(StoreError) in
                    do throws(StoreError) {
                        batch = limit
                        return try await self.store.expire(nil, limit: batch)
                    } catch {
                        // Large carts may take longer than a statement may. The oldest come first: the same would fail again.
                        if error.code == .busy { limit = max(limit / 2, 1) }
                        throw error
                    }
                }
            } catch {
                guard error.code == .busy, limit > 1 else { throw error }
                continue
            }
            total += ended.count
            observer.expired(ended.count)
            if ended.count < batch || Task.isCancelled { return total }
            // It may only have been a row that somebody had locked.
            limit = min(limit * 2, Self.sweepBatch)
        }
    }

    static let sweepBatch = 200

    func strategy(for cart: Cart) -> Strategy {
        configuration.strategy(for: cart)
    }
}
