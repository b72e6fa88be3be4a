/// The calls that set stock in bulk, and manage the terms and seat layouts of items.
///
/// ```swift
/// let seats = (1...500).map { StockLevel(.seat("concert", "A\($0)"), capacity: 1) }
/// try await service.inventory.set(seats, terms: [ItemTerms("concert", limitPerBuyer: 4)], actor: "box office")
/// ```
///
/// Get this value from ``ReservationService/inventory``. The store must conform to ``InventoryStore``, and to
/// ``SeatingStore`` if you use the locations of seats.
public struct Inventory: Sendable {
    let service: ReservationService

    private var caller: StoreCaller { service.caller }

    /// The maximum number of levels, and of terms, that one call can set: 500,000 of each.
    ///
    /// In a stocktake, the limit applies to the counts and the levels together.
    public static let maximumLevels = 500_000

    /// Sets the capacities of buckets and the terms of items, in one transaction.
    ///
    /// The call changes everything or nothing, and leaves the buckets and items that you do not name unchanged. It is
    /// idempotent: if you call it again with the same arguments, nothing changes.
    ///
    /// Buyers of the affected stock wait until the call has finished, and on SQLite all buyers do.
    /// ``ReservationService/Configuration/timeout`` does not apply to it.
    ///
    /// - Parameters:
    ///   - levels: the new capacities, with at most one level for each bucket. Buckets that do not exist are created.
    ///   - terms: the new terms, with at most one entry for each item. They keep the values that they do not give, as
    ///     ``ItemTerms`` explains, and do not reopen a closed item.
    ///   - actor: who changes the stock, and optionally why. The ledger records this text.
    ///   - dryRun: whether to only report what would happen, without changing anything.
    /// - Returns: the buckets that were created or got a different capacity, in the order of `levels`. If the call was
    ///   repeated after a lost response, the array is empty, because the first attempt has made the changes.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/capacityBelowCommitments(_:committed:)`` if a capacity is less than the number of
    ///     held and sold units.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the actor, a level or an item's terms are invalid, a bucket
    ///     or item appears twice, two seats would share a location, an item's first locations leave out a seat on
    ///     sale, terms give no value for an item that has some, or the call exceeds ``maximumLevels``. The names of
    ///     new buckets must follow the rules of ``ReservationService/restock(_:by:actor:key:)``. For an invalid
    ///     element, the flaw's pointer is `/levels/INDEX` or `/terms/INDEX`.
    @discardableResult
    public func set(
        _ levels: [StockLevel] = [], terms: [ItemTerms] = [], actor: String, dryRun: Bool = false
    ) async throws(ReservationError) -> [CapacityChange] {
        let store = try caller.store(as: (any InventoryStore).self)
        let update = StockUpdate(counts: [], levels: levels, terms: terms)
        try service.limits.check(actor: actor)
        try update.check()
        return try await caller.withDeadline("set-stock", isLimited: false) { () async throws(ReservationError) in
            let start = caller.clock.now
            try await checkNames(of: update)
            let (outcome, retry) = try await TermsWriter(caller: caller, store: store, terms: terms).write(
                refusal: \StockLevelOutcome.refusal
            ) {
                (terms) async throws(StoreError) in
                try await store.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
            }
            if retry.wasInDoubt, !dryRun, outcome.refusal != nil {
                throw retry.inconclusive(because: "More units are held or sold now than these capacities allow.")
            }
            switch outcome {
            case .done(let changes):
                caller.telemetry.done("set-stock", since: start)
                return changes
            case .belowCommitments(let lines): throw Self.tooLow(lines, attempts: retry.attempts)
            }
        }
    }

    /// Applies a stocktake, which sets each item's capacity to its sold units plus the units that you have counted.
    ///
    /// The call changes everything or nothing, in one transaction. If you repeat it with the same key, it skips the
    /// counts, because applying them after further sales would invent units. It sets the levels and terms every time.
    /// ``ReservationService/Configuration/timeout`` does not apply to it.
    ///
    /// - Parameters:
    ///   - counts: the units on the shelf, for at least one item.
    ///   - levels: capacities to set in the same transaction, as in ``set(_:terms:actor:dryRun:)``.
    ///   - terms: terms to set in the same transaction.
    ///   - actor: who has counted. The ledger records this text.
    ///   - key: the idempotency key. All actors share the keys of stocktakes, and the store never deletes them.
    ///   - dryRun: whether to only report what would happen. A dry run does not use up the key.
    /// - Returns: the changed capacities, the units that are for sale afterwards, and whether the counts were skipped.
    ///   If a response of the store was lost, the list of changes may be empty although the counts were applied.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/capacityBelowCommitments(_:committed:)`` if more units are held than you have
    ///     counted, or a level is less than the number of held and sold units.
    ///   - ``ReservationError/Code/idempotencyKeyReused`` if the key was used for different counts.
    ///   - ``ReservationError/Code/idempotencyInProgress`` if another call with this key is still running.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if `counts` is empty, a count is negative or too large, the key
    ///     is invalid, or for any of the reasons in ``set(_:terms:actor:dryRun:)``. For an invalid count, the flaw's
    ///     pointer is `/counts/INDEX`.
    @discardableResult
    public func count(
        _ counts: [StockCount], levels: [StockLevel] = [], terms: [ItemTerms] = [], actor: String, key: String,
        dryRun: Bool = false
    ) async throws(ReservationError) -> StocktakeResult {
        let store = try caller.store(as: (any InventoryStore).self)
        guard !counts.isEmpty else { throw .invalid("/counts", "A stocktake needs at least one count.") }
        let update = StockUpdate(counts: counts, levels: levels, terms: terms)
        try service.limits.check(actor: actor, key: key)
        try update.check()
        let details = counts.sorted { $0.bucket < $1.bucket }.flatMap { [$0.bucket.item, "\($0.onHand)"] }
        let request = RequestKey(caller: "stocktake", key: key, operation: "count", about: [], details)
        return try await caller.withDeadline("count-stock", isLimited: false) { () async throws(ReservationError) in
            let start = caller.clock.now
            try await checkNames(of: update)
            let wasKnown = try await dryRun ? true : caller.isKnown(request)
            let (outcome, retry) = try await TermsWriter(caller: caller, store: store, terms: terms).write(
                refusal: \StocktakeOutcome.refusal
            ) {
                (terms) async throws(StoreError) in
                try await store.count(
                    Stocktake(
                        counts: counts, levels: levels, terms: terms, actor: actor, request: request, isDryRun: dryRun))
            }
            if retry.wasInDoubt, !dryRun, !levels.isEmpty, case .belowCommitments = outcome {
                throw retry.inconclusive(because: "More units are held or sold now than these capacities allow.")
            }
            switch outcome {
            case .done(let result):
                caller.telemetry.done("count-stock", since: start)
                // If the key was unknown before this call, it was stored by this call's own attempt whose response was
                // lost.
                guard result.isRepetition, retry.wasInDoubt, !wasKnown else { return result }
                return StocktakeResult(isRepetition: false, changes: result.changes, available: result.available)
            case .belowCommitments(let lines): throw Self.tooLow(lines, attempts: retry.attempts)
            case .aboveMaximum(let bucket):
                throw .aboveMaximum(bucket, at: update.pointer(to: update.buckets.firstIndex(of: bucket) ?? 0))
            case .key(let problem): throw .keyProblem(problem, attempts: retry.attempts)
            }
        }
    }

    private func checkNames(of update: StockUpdate) async throws(ReservationError) {
        if let flaw = try await service.names.flaw(among: update.buckets, through: caller) {
            throw .invalid(update.pointer(to: flaw.index), flaw.wording)
        }
        let halls: [(item: String, indices: [Int])] = update.locatedItems
        let seats: [[Seat]] = try await BulkReader(withinCallOf: caller).seats(ofItems: halls.map(\.item))
        let surveyed: Set<Bucket> = update.surveyedItems
        var new: [(item: String, indices: [Int])] = []
        for (hall, stored) in zip(halls, seats) {
            try update.checkLocations(of: hall.item, at: hall.indices, stored: stored)
            if stored.allSatisfy({ $0.location == nil }), !surveyed.contains(.counted(hall.item)) { new.append(hall) }
        }
        guard !new.isEmpty else { return }
        let levels: [Bucket: [StockLevel]] = Dictionary(grouping: update.levels) { .counted($0.bucket.item) }
        for (hall, stored) in zip(new, try await BulkReader(withinCallOf: caller).states(ofItems: new.map(\.item))) {
            try StockUpdate.checkFirstLayout(levels[.counted(hall.item)] ?? [], at: hall.indices[0], stored: stored)
        }
    }

    private static func tooLow(_ lines: [Line], attempts: Int) -> ReservationError {
        guard let line = lines.first else {
            return ReservationError(.failed, "The store refused a capacity as too low, but did not name the bucket.")
        }
        return .belowCommitments(line.bucket, committed: line.quantity, attempts: attempts)
    }

    /// - Parameter earlier: the same change under the actor's key, as 0.10.0 stores it. If the store has that key, it is
    ///   repeated instead.
    func restock(_ change: StockChange, orRepeat earlier: StockChange) async throws(ReservationError) -> BucketState {
        try await caller.withDeadline("restock") { () async throws(ReservationError) in
            let start = caller.clock.now
            let bucket = change.bucket
            let flaw = try await caller.withRetry { () async throws(StoreError) in
                try await service.names.flaw(of: bucket)
            }
            if let flaw { throw .invalid("/bucket", flaw) }
            var isRepetition = false
            if earlier.request != change.request, let request = earlier.request {
                isRepetition = try await caller.isKnown(request)
            }
            var retry = caller.makeRetry()
            let outcome = try await retry.call(refusal: { $0.refusal(for: bucket) }) { () async throws(StoreError) in
                try await caller.store.restock(isRepetition ? earlier : change)
            }
            switch outcome {
            case .done(let state):
                caller.telemetry.done("restock", since: start)
                return state
            case .replayed(let state):
                caller.telemetry.replayed("restock", since: start)
                return state
            case .belowCommitments(let committed):
                throw .belowCommitments(bucket, committed: committed, attempts: retry.attempts)
            case .aboveMaximum: throw .aboveMaximum(bucket, attempts: retry.attempts)
            case .key(let problem): throw .keyProblem(problem, attempts: retry.attempts)
            }
        }
    }

    /// Stops the sale of an item until you reopen it.
    ///
    /// Requests for more units of a closed item throw ``ReservationError/Code/itemClosed(_:)``. Its existing
    /// reservations remain, and you can still confirm, extend, reduce, cancel and return them. The call is idempotent.
    ///
    /// The call waits for the writes that are taking units of the item. Once it has returned, nobody gets any more.
    ///
    /// - Parameters:
    ///   - item: the name of the item.
    ///   - actor: who closes the item. The ledger records this text.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/outcomeUnknown`` if that wait has timed out. The item stays closed, and a repetition
    ///     waits again.
    ///   - ``ReservationError/Code/unknownBucket(_:)`` if the item was never stocked.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the item's name or the actor is invalid.
    public func close(_ item: String, actor: String) async throws(ReservationError) {
        try await setClosed(true, item, actor: actor)
    }

    /// Resumes the sale of an item that was closed with ``close(_:actor:)``.
    ///
    /// The call is idempotent. It does not change the item's terms, so a ``SaleWindow`` still applies.
    ///
    /// - Parameters:
    ///   - item: the name of the item.
    ///   - actor: who reopens the item. The ledger records this text.
    /// - Throws: one of the common errors that ``ReservationService`` lists, or one of these:
    ///   - ``ReservationError/Code/unknownBucket(_:)`` if the item was never stocked.
    ///   - ``ReservationError/Code/invalidRequest(_:)`` if the item's name or the actor is invalid.
    public func reopen(_ item: String, actor: String) async throws(ReservationError) {
        try await setClosed(false, item, actor: actor)
    }

    private func setClosed(_ isClosed: Bool, _ item: String, actor: String) async throws(ReservationError) {
        try service.limits.check(item: item)
        try service.limits.check(actor: actor)
        let store = try caller.store(as: (any InventoryStore).self)
        try await caller.withDeadline(isClosed ? "close" : "reopen") { () async throws(ReservationError) in
            let exists: Bool = try await caller.withRetry { () async throws(StoreError) in
                try await store.setClosed(isClosed, item: item, actor: actor)
            }
            guard exists else { throw .unknown(.counted(item), attempts: 1) }
        }
    }

    /// Reads the seats of an item with their stored locations.
    ///
    /// The store must conform to ``SeatingStore``. To find out which seats are free, use
    /// ``ReservationService/availability(of:after:limit:)``.
    ///
    /// - Parameter item: the name of the item.
    /// - Returns: all seats of the item, in no particular order. The array is empty if the item has no seats.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the item's name is invalid. It can also throw the
    ///   common errors that ``ReservationService`` lists.
    public func seats(of item: String) async throws(ReservationError) -> [Seat] {
        try service.limits.check(item: item)
        let store = try caller.store(as: (any SeatingStore).self)
        return try await caller.query("seats") { () async throws(StoreError) in try await store.seats(ofItem: item) }
    }

    /// Reads the sections and rows of an item, for example to draw a seat map.
    ///
    /// ``ReservationService/reserve(best:for:ttl:key:)`` chooses seats by the same layout. The layout does not say
    /// which seats are free. The store must conform to ``SeatingStore``.
    ///
    /// - Parameter item: the name of the item.
    /// - Returns: the layout, which is empty if the item has no seats.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the item's name is invalid. It can also throw the
    ///   common errors that ``ReservationService`` lists.
    public func layout(of item: String) async throws(ReservationError) -> SeatLayout {
        SeatLayout(try await seats(of: item))
    }

    /// Reads the items that have terms or have ever been closed.
    ///
    /// Items that only have stock are not included.
    ///
    /// - Returns: the terms of each item and whether it is closed, sorted by the bytes of the items' names.
    /// - Throws: only the common errors that ``ReservationService`` lists.
    public func items() async throws(ReservationError) -> [ItemState] {
        let store = try caller.store(as: (any InventoryStore).self)
        return try await caller.query("items") { () async throws(StoreError) in
            try await pages { (last: ItemState?, count) async throws(StoreError) in
                try await store.itemStates(after: last?.terms.item, limit: count)
            }
        }
    }

    /// Reads the capacity, the held and sold units, the window and the closed flag of up to 1,000 items in one call.
    ///
    /// - Parameter items: the names of the items.
    /// - Returns: the totals, sorted by the bytes of the items' names. Items that were never stocked are left out.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if a name is invalid, or there are more than 1,000. It
    ///   can also throw the common errors that ``ReservationService`` lists.
    public func totals(of items: [String]) async throws(ReservationError) -> [ItemTotals] {
        guard items.count <= Self.maximumTotals else {
            throw .invalid("/items", "You can read the totals of at most 1,000 items in one call.")
        }
        for (index, item) in items.enumerated() {
            if let flaw = Bucket.counted(item).flaw { throw .invalid("/items/\(index)", flaw) }
        }
        let names = Set(items.map(Bucket.counted)).map(\.item)
        return try await totals { (store) async throws(StoreError) in try await store.totals(of: names) }
    }

    /// Reads a page of the totals of the items whose names begin with a prefix.
    ///
    /// Names are compared by their bytes. To read the next page, pass the last name of this page as `after`.
    ///
    /// - Parameters:
    ///   - prefix: the text with which the names begin. It is not a pattern, and may be empty.
    ///   - after: only whole names after this text are read.
    ///   - before: only whole names before this text are read.
    ///   - limit: the maximum number of items to return, from 1 to 1,000.
    /// - Returns: the totals, sorted by name. A page with fewer than `limit` items is the last one.
    /// - Throws: ``ReservationError/Code/invalidRequest(_:)`` if the limit is invalid, or a text could not be part of a
    ///   name. It can also throw the common errors that ``ReservationService`` lists.
    public func totals(prefix: String, after: String? = nil, before: String? = nil, limit: Int)
        async throws(ReservationError) -> [ItemTotals]
    {
        guard (1...Self.maximumTotals).contains(limit) else {
            throw .invalid("/limit", "The limit must be from 1 to 1,000.")
        }
        for case (let pointer, let text?) in [("/prefix", prefix), ("/after", after), ("/before", before)]
        where !text.isEmpty {
            if let flaw = Bucket.counted(text).flaw { throw .invalid(pointer, flaw) }
        }
        let range = ItemRange(prefix: prefix, after: after, before: before)
        return try await totals { (store) async throws(StoreError) in
            try await store.totals(from: range.first, before: range.end, limit: limit)
        }
    }

    private static let maximumTotals: Int = 1000

    private func totals(by read: @escaping @Sendable (any InventoryStore) async throws(StoreError) -> [ItemTotals])
        async throws(ReservationError) -> [ItemTotals]
    {
        let store = try caller.store(as: (any InventoryStore).self)
        let totals = try await service.sweeps.query("totals") { () async throws(StoreError) in try await read(store) }
        return (caller.configuration.allowsPastNights ? totals.map { $0.excluding(0) } : totals).sorted {
            $0.item.utf8.lexicographicallyPrecedes($1.item.utf8)
        }
    }
}
