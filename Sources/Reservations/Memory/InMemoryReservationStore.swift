import Reactor
import RedisLocks
import ServiceLifecycle

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A store that keeps all its data in memory, for tests.
///
/// ```swift
/// let clock = Mutex(Date())
/// let store = InMemoryReservationStore(now: { clock.withLock { $0 } })
/// let service = try ReservationService(store: store)
/// try await service.restock(.counted("shirt"), by: 1, actor: "test", key: "opening")
/// _ = try await service.reserve([Line(.counted("shirt"))], for: "ann", key: "click-1")
///
/// clock.withLock { $0 += 301 }  // The hold has expired.
/// store.inject(.outage)  // Calls fail as `unavailable` until you call `heal()`.
/// ```
///
/// This is the simplest implementation of ``ReservationStore``. Each method runs under one lock, which makes it a
/// transaction. Nothing is written to disk, so the data is lost when the process exits. Use ``inject(_:times:)`` to
/// simulate failures; see `docs/start/testing.md#reservations`.
public final class InMemoryReservationStore: ReservationStore, ClockedStore, DatedStore, Service {
    /// A failure that a test can inject into the store.
    ///
    /// An affected call throws a ``StoreError`` with the code ``StoreError/Code/unavailable``.
    public enum Fault: Sendable, Hashable {
        /// The store is unreachable, so the call fails and changes nothing.
        case outage
        /// The call takes effect, but its response is lost, so it throws an error whose effect is unknown.
        ///
        /// This fault affects only calls that make a requested change, such as a claim, a confirmation or a restock. It
        /// does not affect reads or sweeps.
        case lostAnswer
    }

    /// Names a method, for faults.
    package enum Method: String, Sendable, Hashable, CaseIterable {
        case restock, claim, resolve, extend, expire, read, audit, forget, save
        case enqueue, decide, withdraw, queue

        fileprivate var isRequest: Bool {
            switch self {
            case .restock, .claim, .resolve, .extend, .enqueue, .decide, .withdraw, .save: true
            case .expire, .read, .audit, .forget, .queue: false
            }
        }
    }

    /// Faults around a method, for tests. Both closures may wait, which delays it.
    package struct Faults: Sendable {
        /// Before the transaction: when it answers an error, that is thrown and nothing has happened.
        package var before: @Sendable (Method) async -> StoreError? = { _ in nil }
        /// After the transaction is committed: when it answers an error, that is thrown although it has happened.
        package var after: @Sendable (Method) async -> StoreError? = { _ in nil }

        package init() {}
    }

    private struct State {
        var tables = MemoryTables()
        var isClosed = false
        var faults: Faults?
        var fault: (kind: Fault, times: Int)?

        mutating func takeFault(for method: Method) -> Fault? {
            guard let (kind, times) = fault, kind == .outage || method.isRequest else { return nil }
            fault = times > 1 ? (kind, times - 1) : nil
            return kind
        }
    }

    package let clock: RuntimeClock
    private let now: @Sendable () -> Date
    private let state = OutlinedMutex(State())

    package var date: Date { now() }

    /// Creates an empty store.
    ///
    /// - Parameter now: The store's clock, which is the system clock by default. The store reads it once in each
    ///   transaction, and a service also reads it to advise a wait. It should not run backwards.
    public init(now: @escaping @Sendable () -> Date = { Date() }) {
        self.now = now
        clock = .system
    }

    /// Creates an empty store that runs in the virtual time of a `LockTestBed`, as do its services and their consumers.
    ///
    /// Holds then expire, and calls retry or time out, only while your test advances the clock. See
    /// `docs/start/testing.md#reservations-in-virtual-time`.
    ///
    /// - Parameter locks: A client of the test bed, such as `bed.locks`. Any other client has the real time.
    public init(clockOf locks: RedisLocks) {
        // The timers of a real client end with its shutdown.
        let clock: RuntimeClock = locks.clock.executor == nil ? .system : locks.clock
        self.clock = clock
        now = { Date(timeIntervalSince1970: Double(clock.wallTime) / 1_000) }
    }

    /// Makes the next calls to the store fail, replacing any fault that was injected earlier.
    ///
    /// The service retries some calls by itself, so a fault that affects only a few calls may never reach your code.
    ///
    /// - Parameters:
    ///   - fault: The way in which the calls fail.
    ///   - times: The number of calls that fail; a number below 1 counts as 1. With the default, `nil`, calls fail
    ///     until you call ``heal()``.
    public func inject(_ fault: Fault, times: Int? = nil) {
        state.withLock { $0.fault = (fault, max(times ?? .max, 1)) }
    }

    /// Removes the fault that ``inject(_:times:)`` set, so that calls succeed again.
    public func heal() {
        state.withLock { $0.fault = nil }
    }

    package func set(_ faults: Faults?) {
        state.withLock { $0.faults = faults }
    }

    /// Gives direct access to the tables, to change them without any rule.
    package func withTables<Result>(_ body: (inout MemoryTables, Date) throws(StoreError) -> sending Result)
        throws(StoreError)
        -> sending Result
    {
        try state.withLock { (state) throws(StoreError) -> sending Result in try body(&state.tables, now()) }
    }

    func transaction<Result: Sendable>(
        _ method: Method, _ body: (inout MemoryTables, Date) throws(StoreError) -> Result
    ) async throws(StoreError) -> Result {
        let (faults, fault) = state.withLock { ($0.faults, $0.takeFault(for: method)) }
        if fault == .outage { throw StoreError(.unavailable, "The store cannot be reached (injected fault).") }
        if let error = await faults?.before(method) { throw error }
        if Task.isCancelled {
            throw StoreError(.cancelled, "The task was cancelled before it called the store.", attempts: 0)
        }
        let result = try state.withLock { state throws(StoreError) -> Result in
            if state.isClosed { throw StoreError(.closed, "The store was closed.", attempts: 0) }
            return try body(&state.tables, now())
        }
        if let error = await faults?.after(method) { throw error }
        if fault == .lostAnswer {
            throw StoreError(.unavailable, "The store's response was lost (injected fault).", effect: .unknown)
        }
        return result
    }

    func withRows<Result: Sendable>(
        _ method: Method, _ body: (any StoreTransaction) throws -> Result
    ) async throws(StoreError) -> Result {
        try await transaction(method) { (tables, now) throws(StoreError) in try tables.transaction(at: now, body) }
    }

    // MARK: ReservationStore

    /// Does nothing, because this store has no schema.
    public func migrate() async throws(StoreError) {}

    /// Increases or reduces a bucket's capacity. See ``ReservationStore/restock(_:)``.
    public func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome {
        try await withRows(.restock) { try Rules($0).restock(change) }
    }

    /// Holds all lines of a cart, or none of them. See ``ReservationStore/claim(_:by:)``.
    public func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await withRows(.claim) { try Rules($0).claim(claim, by: rule) }
    }

    /// Finds the shortages with which each claim would be refused. See ``ReservationStore/shortages(for:)``.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await withRows(.read) { try Rules($0).shortages(for: claims) }
    }

    /// Checks whether a request with this caller and idempotency key is stored. See
    /// ``ReservationStore/hasRequest(_:)``.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        try await withRows(.read) { try $0.request(name) != nil }
    }

    /// Always zero, because no transaction outlives its call. See ``ReservationStore/settlingTime``.
    public var settlingTime: Duration { .zero }

    /// Confirms, cancels or returns a reservation. See ``ReservationStore/resolve(_:)``.
    public func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await withRows(.resolve) { try Rules($0).resolve(resolution) }
    }

    /// Extends a hold, at most to its hard deadline. See ``ReservationStore/extend(_:)``.
    public func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        try await withRows(.extend) { try Rules($0).extend(change) }
    }

    /// Releases the units of holds that are past their expiry. See ``ReservationStore/expire(_:limit:)``.
    public func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        try await withRows(.expire) { try Rules($0).expire(buckets, limit: limit) }
    }

    /// Reads one reservation by its id. See ``ReservationStore/reservation(_:holder:)``.
    public func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        try await withRows(.read) { try $0.reservation(id, holder: holder) }
    }

    /// Reads the current counters of the given buckets. See ``ReservationStore/states(of:)``.
    public func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState] {
        try await transaction(.read) { (tables, _) in buckets.sorted().compactMap { tables.state(of: $0) } }
    }

    /// Reads the buckets just before and after a bucket in sorted order. See
    /// ``ReservationStore/neighbours(of:limit:)``.
    public func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await transaction(.read) { (tables, _) in tables.neighbours(of: bucket, limit: limit) }
    }

    /// Reads one page of an item's buckets. See ``ReservationStore/states(ofItem:after:limit:)``.
    public func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState] {
        try await withRows(.read) { try $0.states(ofItem: item, after: last, limit: limit) }
    }

    /// Reads one page of the names of the items that have buckets. See ``ReservationStore/items(after:limit:)``.
    public func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        try await transaction(.read) { (tables, _) in
            let items = Set(tables.rows.keys.map { Bucket.counted($0.item) }).filter { $0 > .counted(last ?? "") }
            return items.sorted().prefix(max(limit, 0)).map(\.item)
        }
    }

    /// Reads one page of the ledger, oldest first. See ``ReservationStore/ledger(ofItem:after:limit:)``.
    public func ledger(ofItem item: String?, after sequence: Int64, limit: Int) async throws(StoreError)
        -> [LedgerEntry]
    {
        try await transaction(.read) { (tables, _) in
            let entries = tables.ledger.lazy.filter { entry in
                entry.sequence > sequence && item.map { $0.hasSameBytes(as: entry.bucket.item) } ?? true
            }
            return Array(entries.prefix(max(limit, 0)))
        }
    }

    /// Checks that buckets, reservations and the ledger agree. See ``ReservationStore/audit(grace:)``.
    public func audit(grace: Duration) async throws(StoreError) -> AuditReport {
        try await transaction(.audit) { (tables, now) in tables.audit(grace: grace, now: now) }
    }

    /// Deletes old idempotency keys and their results. See ``ReservationStore/forgetRequests(olderThan:limit:)``.
    public func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int {
        try await transaction(.forget) { (tables, now) in
            tables.forgetRequests(olderThan: now.addingTimeInterval(-(age / .seconds(1))), count: limit)
        }
    }

    /// Closes the store, so that later calls throw ``StoreError/Code/closed``. See ``ReservationStore/close()``.
    public func close() async {
        state.withLock { $0.isClosed = true }
    }
}

extension InMemoryReservationStore: EditBatchingStore {
    package var maximumBatchSize: Int { 256 }
    package var concurrentBatches: Int { 4 }

    package func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        try await withRows(.read) { try Rules($0).preview(claims) }
    }

    package func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]
    {
        try await withRows(.claim) { try Rules($0).claim(batch: batch, by: rule) }.map {
            $0.map { ClaimAnswer($0, attempts: 1) }
        }
    }

    package func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        // Nothing is rolled back here, so one error must not end the batch.
        try await withRows(.resolve) { rows in batch.map { try? Rules(rows).resolve($0) } }
    }

    package func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        try await withRows(.resolve) { try EditRules($0).replace(batch: batch) }
    }

    package func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await withRows(.read) { try $0.buckets(of: ids) }
    }
}

extension InMemoryReservationStore: OrderStore, InventoryStore, SeatingStore {
    /// Replaces a confirmed reservation with one for other units. See ``OrderStore/exchange(_:)``.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await withRows(.resolve) { try EditRules($0).replace(replacement, isExchange: true) }
    }

    /// Reads all seats of an item, with their locations. See ``SeatingStore/seats(ofItem:)``.
    public func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await transaction(.read) { (tables, _) in
            tables.seats(ofItem: item).map { Seat($0.label, location: tables.locations[$0]) }
        }
    }

    /// Reads which seats of an item are free, always as a complete list. See
    /// ``SeatingStore/availability(ofSeats:since:)``.
    public func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await transaction(.read) { (tables, now) in tables.availability(ofSeats: item, now: now) }
    }

    /// Ends a reservation and creates a linked one with other lines. See ``OrderStore/replace(_:)``.
    public func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await withRows(.resolve) { try EditRules($0).replace(replacement) }
    }

    /// Reads the orders of these reservations. See ``OrderStore/orders(of:)``.
    public func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        try await withRows(.read) { try OrderRules($0).orders(of: ids) }
    }

    /// Reads the results of earlier requests. See ``OrderStore/results(of:)``.
    public func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] {
        try await withRows(.read) { try OrderRules($0).results(of: names) }
    }

    /// Reads one page of the reservations that match a query. See ``OrderStore/reservations(matching:after:limit:)``.
    public func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await transaction(.read) { (tables, now) in
            let all = tables.reservations.values.map { $0.seen(at: now) }.filter(query.matches).sorted {
                $0.id.uuid > $1.id.uuid
            }
            return Array(all.drop { found in last.map { found.id.uuid >= $0.uuid } ?? false }.prefix(max(limit, 0)))
        }
    }

    /// Reads one page of the event feed. See ``OrderStore/events(after:limit:)``.
    public func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await transaction(.read) { (tables, now) in tables.events(after: cursor, limit: limit, now: now) }
    }

    /// Replaces a holder with a pseudonym in reservations and the ledger. See ``OrderStore/erase(holder:pseudonym:)``.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await withRows(.resolve) { try Rules($0).erase(holder: holder, pseudonym: pseudonym) }
    }

    /// Sets capacities from a count of the units on hand. See ``InventoryStore/count(_:)``.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        try await withRows(.restock) { try InventoryRules($0).count(stocktake) }
    }

    /// Sets capacities and the terms of items in one transaction. See
    /// ``InventoryStore/setStock(_:terms:actor:dryRun:)``.
    public func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        try await withRows(.restock) { try InventoryRules($0).set(levels, terms: terms, actor: actor, dryRun: dryRun) }
    }

    /// Closes or reopens the sale of an item. See ``InventoryStore/setClosed(_:item:actor:)``.
    public func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await withRows(.restock) { try InventoryRules($0).setClosed(isClosed, item: item, actor: actor) }
    }

    /// Reads one page of the items that have terms or were ever closed. See
    /// ``InventoryStore/itemStates(after:limit:)``.
    public func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await transaction(.read) { (tables, _) in
            tables.items.filter { $0.key > .counted(last ?? "") }.sorted { $0.key < $1.key }.prefix(max(limit, 0))
                .map { ItemState(terms: $0.value.terms, isClosed: $0.value.isClosed) }
        }
    }

    /// Reads the terms of these items. See ``InventoryStore/itemStates(of:)``.
    public func itemStates(of items: [String]) async throws(StoreError) -> [ItemState] {
        try await transaction(.read) { (tables, _) in
            items.compactMap { tables.items[.counted($0)] }.map { ItemState(terms: $0.terms, isClosed: $0.isClosed) }
        }
    }

    /// Reads the totals of these items. See ``InventoryStore/totals(of:)``.
    public func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] {
        let wanted = Set(items.map(Bucket.counted))
        return try await transaction(.read) { (tables, _) in tables.totals(at: date, where: wanted.contains) }
    }

    /// Reads the totals of a range of items. See ``InventoryStore/totals(from:before:limit:)``.
    public func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await transaction(.read) { (tables, _) in
            let all = tables.totals(at: date) { item in
                item >= .counted(first) && end.map { item < .counted($0) } ?? true
            }
            return Array(all.prefix(max(limit, 0)))
        }
    }
}

extension InMemoryReservationStore: PaymentStore, ConsumerStore {
    /// Refuses a payment for an expired hold. See ``PaymentStore/refuse(_:)``.
    public func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
        try await withRows(.resolve) { try Rules($0).refuse(payment) }
    }

    /// Returns whether a payment has been refused. See ``PaymentStore/isRefused(_:)``.
    public func isRefused(_ payment: PaymentRefusal) async throws(StoreError) -> Bool {
        try await withRows(.read) { try $0.isRefused(payment.reference, for: payment.id.purchase) }
    }

    /// Returns the cursor of the present. See ``ConsumerStore/currentCursor()``.
    public func currentCursor() async throws(StoreError) -> Int64 {
        try await transaction(.read) { (tables, _) in tables.ledger.last?.sequence ?? 0 }
    }

    /// Returns a consumer's position. See ``ConsumerStore/position(ofConsumer:)``.
    public func position(ofConsumer name: String) async throws(StoreError) -> ConsumerPosition? {
        try await transaction(.read) { (tables, _) in tables.consumers[Array(name.utf8)] }
    }

    /// Saves a consumer's position. See ``ConsumerStore/save(_:ofConsumer:replacing:requiring:)``.
    public func save(
        _ position: ConsumerPosition, ofConsumer name: String, replacing previous: String?,
        requiring entry: LedgerEntry?
    ) async throws(StoreError) -> Bool {
        try await transaction(.save) { (tables, _) in
            let stored: ConsumerPosition? = tables.consumers[Array(name.utf8)]
            guard stored?.bookmark == previous, stored?.token ?? 0 <= position.token else { return false }
            if let entry, !entry.isSame(as: tables.ledger.last { $0.sequence == entry.sequence }) { return false }
            tables.consumers[Array(name.utf8)] = position
            return true
        }
    }
}
