/// Stock in bulk, and the terms of items: ``ReservationService/inventory``. Needs an ``InventoryStore``.
public struct Inventory: Sendable {
    let service: ReservationService

    private var caller: StoreCaller { service.caller }

    /// How many levels, and how many terms, one call may set.
    public static let maximumLevels = 500_000

    /// Sets capacities and terms, all or none. It is idempotent, and what you do not name stays as it is.
    ///
    /// - Parameters:
    ///   - levels: each bucket once. Those that are not there are made.
    ///   - terms: each item once. They replace the item's terms; a closed item stays closed.
    ///   - actor: who does it, and why: for the ledger.
    ///   - dryRun: whether only to tell what would happen.
    /// - Returns: what changed, in the order of the levels. After a lost answer, the repetition finds nothing to change.
    /// - Throws: as ``ReservationService/restock(_:by:actor:key:)``; a flaw points to `/levels/INDEX` or `/terms/INDEX`.
    @discardableResult
    public func set(
        _ levels: [StockLevel] = [], terms: [ItemTerms] = [], actor: String, dryRun: Bool = false
    ) async throws(ReservationError) -> [CapacityChange] {
        let store = try caller.store(as: (any InventoryStore).self)
        let update = StockUpdate(counts: [], levels: levels, terms: terms)
        try service.limits.check(actor: actor)
        try update.check()
        return try await caller.withDeadline("set-stock", isLimited: false) { () async throws(ReservationError) in
            let start = ContinuousClock.now
            try await checkNames(of: update)
            var retry = caller.makeRetry()
            let outcome = try await retry.call(refusal: \.refusal) { () async throws(StoreError) in
                try await store.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
            }
            switch outcome {
            case .done(let changes):
                caller.telemetry.done("set-stock", since: start)
                return changes
            case .belowCommitments(let lines): throw Self.tooLow(lines, attempts: retry.attempts)
            }
        }
    }

    /// Applies a stocktake: each item's capacity becomes its sold units plus its count. It changes everything or nothing.
    ///
    /// - Parameters:
    ///   - counts: the units on the shelf, for at least one item.
    ///   - levels: capacities to set in the same transaction, as in ``set(_:terms:actor:dryRun:)``.
    ///   - terms: terms to set in the same transaction.
    ///   - actor: who has counted, for the ledger.
    ///   - key: the idempotency key, which is never forgotten. If you repeat the call, the counts are skipped: after further
    ///     sales they would invent units. Levels and terms are set every time.
    ///   - dryRun: whether only to report what would happen.
    /// - Throws: ``ReservationError/Code/capacityBelowCommitments(_:committed:)`` if more units are held than were counted;
    ///   ``ReservationError/Code/idempotencyKeyReused`` if the key was used for other counts; otherwise the same as `set`.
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
        let stocktake = Stocktake(
            counts: counts, levels: levels, terms: terms, actor: actor, request: request, isDryRun: dryRun)
        return try await caller.withDeadline("count-stock", isLimited: false) { () async throws(ReservationError) in
            let start = ContinuousClock.now
            try await checkNames(of: update)
            var retry = caller.makeRetry()
            let outcome = try await retry.call(refusal: \.refusal) { () async throws(StoreError) in
                try await store.count(stocktake)
            }
            switch outcome {
            case .done(let result):
                caller.telemetry.done("count-stock", since: start)
                return result
            case .belowCommitments(let lines): throw Self.tooLow(lines, attempts: retry.attempts)
            case .aboveMaximum(let bucket):
                throw .aboveMaximum(bucket, at: update.pointer(to: update.buckets.firstIndex(of: bucket) ?? 0))
            case .key(let problem): throw .keyProblem(problem, attempts: retry.attempts)
            }
        }
    }

    private func checkNames(of update: StockUpdate) async throws(ReservationError) {
        let flaw = try await caller.withRetry { () async throws(StoreError) in
            try await service.names.flaw(among: update.buckets)
        }
        if let flaw { throw .invalid(update.pointer(to: flaw.index), flaw.wording) }
        for item in update.locatedItems.map(\.item) {
            let store = try caller.store(as: (any SeatingStore).self)
            let stored = try await caller.withRetry { () async throws(StoreError) in try await store.seats(ofItem: item)
            }
            try update.checkLocations(of: item, stored: stored)
        }
    }

    private static func tooLow(_ lines: [Line], attempts: Int) -> ReservationError {
        guard let line = lines.first else { return ReservationError(.failed, "The store refused without a cause.") }
        return .belowCommitments(line.bucket, committed: line.quantity, attempts: attempts)
    }

    /// - Parameter earlier: the same change under another caller's key. If the store remembers that key, it is repeated instead.
    func restock(_ change: StockChange, orRepeat earlier: StockChange) async throws(ReservationError) -> BucketState {
        try await caller.withDeadline("restock") { () async throws(ReservationError) in
            let start = ContinuousClock.now
            let bucket = change.bucket
            let flaw = try await caller.withRetry { () async throws(StoreError) in
                try await service.names.flaw(of: bucket)
            }
            if let flaw { throw .invalid("/bucket", flaw) }
            var isRepetition = false
            if earlier.request != change.request, let name = earlier.request?.name {
                isRepetition = try await caller.withRetry { () async throws(StoreError) in
                    try await caller.store.hasRequest(name)
                }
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

    /// Offers an item no more. Its reservations stay, and can still be confirmed, reduced and ended.
    ///
    /// - Throws: ``ReservationError/Code/unknownBucket(_:)`` for an item that was never stocked.
    public func close(_ item: String, actor: String) async throws(ReservationError) {
        try await setClosed(true, item, actor: actor)
    }

    /// Undoes ``close(_:actor:)``.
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

    /// Returns the seats of an item with their stored locations, in no particular order. It needs a ``SeatingStore``.
    public func seats(of item: String) async throws(ReservationError) -> [Seat] {
        try service.limits.check(item: item)
        let store = try caller.store(as: (any SeatingStore).self)
        return try await caller.query("seats") { () async throws(StoreError) in try await store.seats(ofItem: item) }
    }

    /// Returns the sections and rows of an item, as ``ReservationService/reserve(best:for:ttl:key:)`` sees them.
    public func layout(of item: String) async throws(ReservationError) -> SeatLayout {
        SeatLayout(try await seats(of: item))
    }

    /// The items that have terms, or were ever closed, sorted by their bytes.
    public func items() async throws(ReservationError) -> [ItemState] {
        let store = try caller.store(as: (any InventoryStore).self)
        return try await caller.query("items") { () async throws(StoreError) in
            try await pages { (last: ItemState?, count) async throws(StoreError) in
                try await store.itemStates(after: last?.terms.item, limit: count)
            }
        }
    }
}
