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
        guard max(levels.count, terms.count) <= Self.maximumLevels else {
            throw .invalid("/levels", "At most \(Self.maximumLevels) can be set at once: set them in parts.")
        }
        try service.limits.check(actor: actor)
        try Self.check(levels)
        try Self.check(terms)
        return try await caller.withDeadline("set-stock", isLimited: false) { () async throws(ReservationError) in
            let start = ContinuousClock.now
            let flaw = try await caller.withRetry { () async throws(StoreError) in
                try await service.names.flaw(among: levels.map(\.bucket))
            }
            if let flaw { throw .invalid("/levels/\(flaw.index)", flaw.wording) }
            var retry = caller.makeRetry()
            let outcome = try await retry.call(refusal: \.refusal) { () async throws(StoreError) in
                try await store.setStock(levels, terms: terms, actor: actor, dryRun: dryRun)
            }
            switch outcome {
            case .done(let changes):
                caller.telemetry.done("set-stock", since: start)
                return changes
            case .belowCommitments(let lines):
                guard let line = lines.first else {
                    throw ReservationError(.failed, "The store refused without a cause.")
                }
                throw .belowCommitments(line.bucket, committed: line.quantity, attempts: retry.attempts)
            }
        }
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

    private static func check(_ levels: [StockLevel]) throws(ReservationError) {
        var seen: Set<Bucket> = []
        for (index, level) in levels.enumerated() {
            let (bucket, pointer) = (level.bucket, "/levels/\(index)")
            if let flaw = bucket.flaw { throw .invalid(pointer, flaw) }
            guard (0...bucket.maximumCapacity).contains(level.capacity) else {
                throw .aboveMaximum(bucket, at: pointer)
            }
            guard seen.insert(bucket).inserted else {
                throw .invalid(pointer, "\(bucket) stands twice: leave one out.")
            }
        }
    }

    private static func check(_ terms: [ItemTerms]) throws(ReservationError) {
        var seen: Set<Bucket> = []
        for (index, terms) in terms.enumerated() {
            let (item, pointer) = (Bucket.counted(terms.item), "/terms/\(index)")
            if let flaw = item.flaw { throw .invalid(pointer, flaw) }
            guard seen.insert(item).inserted else { throw .invalid(pointer, "\(item) stands twice: leave one out.") }
            guard (1...item.maximumCapacity).contains(terms.limitPerBuyer ?? 1) else {
                throw .invalid(pointer, "The limit of \(item) can be from 1 to \(item.maximumCapacity).")
            }
            guard terms.attributes.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= 4_096 else {
                throw .invalid(pointer, "The attributes of \(item) can have 4,096 bytes at most.")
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
        let exists = try await caller.query(isClosed ? "close" : "reopen") { () async throws(StoreError) in
            try await store.setClosed(isClosed, item: item, actor: actor)
        }
        guard exists else { throw .unknown(.counted(item), attempts: 1) }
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
