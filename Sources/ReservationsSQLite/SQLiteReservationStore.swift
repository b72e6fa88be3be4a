import GRDB
import Logging
import RedisLocks
import Reservations
import ServiceLifecycle

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A store that keeps stock and reservations in a SQLite file, for the processes of one machine.
///
/// ```swift
/// let store = try await SQLiteReservationStore.open("/var/lib/shop/reservations.db")
/// try await store.migrate()
/// let service = try ReservationService(store: store, logger: logger)
/// try await ServiceGroup(services: [store, service], gracefulShutdownSignals: [.sigterm], logger: logger).run()
/// ```
///
/// An application opens the store, migrates it, and passes it to a `ReservationService`, which calls the methods that
/// read and change reservations. The store is itself a service: list it first in your `ServiceGroup`, or call
/// ``close()`` yourself.
///
/// Any number of processes may use the file at the same time, but not over a network file system, where SQLite's locks
/// are unreliable. One transaction writes at a time across all processes, and readers never wait for it. When a method
/// returns, its changes are on the disk (`journal_mode = WAL`, `synchronous = FULL`).
///
/// SQLite has no clock of its own, so the store uses the machine's clock, which all processes share. If you set that
/// clock back, holds last longer by the same amount.
///
/// Under every `ClaimRule`, a claim is one transaction that has the write lock from its start (`BEGIN IMMEDIATE`). So
/// in this store, `Strategy.pessimistic(lockTimeout:)` is the same as `Strategy.atomic` with a shorter wait, and
/// `Strategy.optimistic(attempts:)` has no advantage over either.
///
/// The guarantees also hold against other programs that write to the file. Constraints and triggers refuse an oversell,
/// negative stock, a seat that is sold twice, a reservation that is resolved twice, and any change to the ledger.
/// See `docs/operating/stores.md#sqlite` for backups and limits.
public final class SQLiteReservationStore: ReservationStore, DatedStore, Service {
    /// The timeouts, concurrency limits and clock of a SQLite store.
    ///
    /// ```swift
    /// var configuration = SQLiteReservationStore.Configuration()
    /// configuration.busyTimeout = .seconds(10)
    /// let store = try await SQLiteReservationStore.open("shop.sqlite", configuration: configuration)
    /// ```
    public struct Configuration: Sendable {
        /// How long a call may wait for its turn to write, from 1 millisecond to 1 minute. The default is 5 seconds.
        ///
        /// The time covers the wait for other calls of this process and for the transactions of other processes. After
        /// that, the call fails with `StoreError.Code.busy`. The same limit applies to
        /// ``SQLiteReservationStore/open(_:configuration:)``.
        public var busyTimeout: Duration = .seconds(5)
        /// The maximum number of calls in this process that may wait for their turn to write, from 0 to 10,000. The
        /// default is 1,000.
        ///
        /// Further calls fail at once with `StoreError.Code.busy`.
        public var maximumWaiters = 1_000
        /// The maximum number of calls that may read concurrently, from 1 to 64. The default is 4.
        public var maximumReaders = 4
        /// How long ``SQLiteReservationStore/migrate()`` waits for other writers, from 1 millisecond to 1 day. The
        /// default is 5 minutes.
        public var migrationTimeout: Duration = .seconds(300)
        /// The logger for the warning that names the writer that a migration is waiting for. By default, it goes to
        /// swift-log.
        public var logger: Logger = .warnings(label: "reservations")
        /// The clock that sets the store's timestamps and decides when holds expire. The default is the system's clock.
        ///
        /// The store reads it once for each read or write, so all rows of one write get the same time. The service also reads
        /// it, for a payment's `retryAfter` and a consumer's lag.
        public var now: @Sendable () -> Date = { Date() }
        /// The file's largest size: for tests of what happens when it is full.
        package var maximumPages: Int?

        /// Creates a configuration with the default values.
        public init() {}

        func check() throws(StoreError) {
            guard busyTimeout >= .milliseconds(1), busyTimeout <= .seconds(60) else {
                throw StoreError(.misconfigured, "`busyTimeout` must be from 1 ms to 1 min.")
            }
            guard migrationTimeout >= .milliseconds(1), migrationTimeout <= .seconds(86_400) else {
                throw StoreError(.misconfigured, "`migrationTimeout` must be from 1 ms to 1 day.")
            }
            guard (1...64).contains(maximumReaders) else {
                throw StoreError(.misconfigured, "`maximumReaders` must be from 1 to 64.")
            }
            guard (0...10_000).contains(maximumWaiters) else {
                throw StoreError(.misconfigured, "`maximumWaiters` must be from 0 to 10,000.")
            }
        }
    }

    let connections: Connections
    private let configuration: Configuration

    package var date: Date { configuration.now() }

    private init(_ connections: Connections, _ configuration: Configuration) {
        self.connections = connections
        self.configuration = configuration
    }

    /// Opens the store in a file, and creates the file if it does not exist.
    ///
    /// Call ``migrate()`` before you use the store. When you are done, call ``close()`` or let a `ServiceGroup` call
    /// it.
    ///
    /// - Parameters:
    ///   - path: The path of the database file. Its folder must exist and be writable, because SQLite keeps a `-wal`
    ///     and a `-shm` file next to it. `:memory:` is not supported: use `InMemoryReservationStore` instead.
    ///   - configuration: The timeouts, concurrency limits and clock.
    /// - Returns: The open store.
    /// - Throws: `StoreError.Code.misconfigured` if the path or the configuration is invalid, if the file cannot be
    ///   used, or if SQLite is older than 3.37. The message says what to do. `StoreError.Code.busy` if another
    ///   connection writes to the file for longer than ``Configuration/busyTimeout``. `StoreError.Code.unavailable` if
    ///   the disk is full or fails.
    public static func open(
        _ path: String, configuration: Configuration = Configuration()
    ) async throws(StoreError) -> SQLiteReservationStore {
        try configuration.check()
        try check(path)
        return SQLiteReservationStore(try await Connections.open(path, configuration), configuration)
    }

    private static func check(_ path: String) throws(StoreError) {
        guard !path.isEmpty, path != ":memory:" else {
            throw StoreError(
                .misconfigured,
                "A file is needed: pass its path, or, for a store in memory, use `InMemoryReservationStore`.")
        }
        // SQLite reads a path up to the first of these: it would open another file.
        guard !path.utf8.contains(0) else {
            throw StoreError(.misconfigured, "The path must not contain a zero byte.")
        }
    }

    // MARK: Backups

    /// Writes a consistent snapshot of the whole database to a new file.
    ///
    /// Sales can continue during the backup. The copy includes any tables of your own, and gets the same permissions as
    /// the store's file. It appears at `path` only when it is complete. See `docs/operating/stores.md#backups`.
    ///
    /// - Parameter path: The path of the file to create. The method never overwrites a file.
    /// - Throws: `StoreError.Code.misconfigured` if `path` is invalid or cannot be written, or if it already exists, by
    ///   itself or with the suffix `-wal` or `-journal`. `StoreError.Code.unavailable` if the disk is full or fails.
    ///   `StoreError.Code.closed` if the store has been closed.
    public func backup(to path: String) async throws(StoreError) {
        try Self.check(path)
        try await connections.backup(to: FileIdentity.absolute(path))
    }

    /// Replaces the whole contents of a database with a backup.
    ///
    /// The method checks the backup's integrity, and then copies it in one transaction. You can call it right after a
    /// crash, but not while any process has the store open.
    ///
    /// Everything that was sold since the backup is for sale again. The replaced database is the only record of those
    /// sales, so the method keeps a copy beside it. See `docs/operating/stores.md#backups`.
    ///
    /// - Parameters:
    ///   - path: The path of the database to replace. If the file does not exist, the method creates it.
    ///   - backup: The path of a file that ``backup(to:)`` has written.
    /// - Returns: The path of the copy, such as `shop.sqlite.replaced-1`, or `nil` if there was no database to replace.
    /// - Throws: `StoreError.Code.busy` if a store is open on `path`. `StoreError.Code.misconfigured` if a path is
    ///   invalid, if the backup is missing, damaged or not a reservation store, or if the file at `path` is too damaged
    ///   to be overwritten. In these cases, nothing is changed. `StoreError.Code.unavailable` if the disk is full or
    ///   fails.
    @discardableResult
    public static func restore(_ path: String, from backup: String) async throws(StoreError) -> String? {
        try check(path)
        try check(backup)
        return try await Backup.run { try Backup.restore(path, from: backup) }
    }

    // MARK: ReservationStore

    /// Creates the store's tables, or brings them up to date, in one transaction.
    ///
    /// Call this method at every start. Any number of processes may call it at once. If the schema is up to date, the
    /// method only reads. Otherwise, it waits for other writers, and logs them to ``Configuration/logger``.
    /// See `docs/operating/stores.md#upgrades`.
    ///
    /// - Throws: `StoreError.Code.misconfigured` if the file has a newer schema that this library cannot use, a schema
    ///   from before the first release, or other tables with names that the store needs. `StoreError.Code.busy` if
    ///   another connection is still writing after ``Configuration/migrationTimeout``. On Linux, the message has the
    ///   writer's process id. `StoreError.Code.unavailable` if the disk is full or fails.
    public func migrate() async throws(StoreError) {
        try await Migrations.run(on: connections, configuration)
    }

    /// Changes a bucket's capacity under the file's write lock. See `ReservationStore.restock(_:)`.
    public func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome {
        try await connections.write { try Rules($0).restock(change) }
    }

    /// Holds all lines of a cart or none of them, and takes the write lock only if a first read finds no reason to
    /// refuse. See `ReservationStore.claim(_:by:)`.
    public func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await attempt(claim, by: rule).outcome
    }

    /// Holds a cart, and counts each try to get the file's write lock as an attempt.
    /// See `ReservationStore.attempt(_:by:)`.
    public func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer {
        // Check without the write lock first: thousands of buyers of a sold-out item must not queue for it.
        if let refusal = try await connections.read({ try Rules($0).refusal(of: claim, by: rule) }) {
            return ClaimAnswer(refusal, attempts: 1)
        }
        let call = connections.call(patience: rule.patience)
        let outcome = try await connections.write(call) { try Rules($0).claim(claim, by: rule) }
        return ClaimAnswer(outcome, attempts: call.attempts)
    }

    /// Checks the stock for all claims in one snapshot, without the write lock. See `ReservationStore.shortages(for:)`.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await connections.read { try Rules($0).shortages(for: claims) }
    }

    /// Returns whether the table of requests has a row for this caller and key. See `ReservationStore.hasRequest(_:)`.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        try await connections.read { try $0.request(name) != nil }
    }

    /// Confirms, cancels or returns a reservation under the file's write lock. See `ReservationStore.resolve(_:)`.
    public func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).resolve(resolution) }
    }

    /// Extends a hold under the file's write lock. See `ReservationStore.extend(_:)`.
    public func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).extend(change) }
    }

    /// Expires overdue holds, and takes the write lock only if there are any. See `ReservationStore.expire(_:limit:)`.
    public func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        // Sweepers find nothing most of the time, and then write nothing.
        if try await connections.read({ try $0.due(buckets, limit: 1).isEmpty }) { return [] }
        return try await connections.write(isShort: false) { try Rules($0).expire(buckets, limit: limit) }
    }

    /// Reads one reservation by its id. See `ReservationStore.reservation(_:holder:)`.
    public func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        try await connections.read { try $0.reservation(id, holder: holder) }
    }

    /// Reads the counters of the given buckets in one snapshot. See `ReservationStore.states(of:)`.
    public func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.states(of: buckets) }
    }

    /// Reads the buckets on both sides of a bucket in one snapshot. See `ReservationStore.neighbours(of:limit:)`.
    public func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.neighbours(of: bucket, limit: limit) }
    }

    /// Reads a page of an item's buckets. See `ReservationStore.states(ofItem:after:limit:)`.
    public func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.states(ofItem: item, after: last, limit: limit) }
    }

    /// Reads a page of the names of the items that have buckets. See `ReservationStore.items(after:limit:)`.
    public func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        try await connections.read { try $0.items(after: last, limit: limit) }
    }

    /// Reads a page of the ledger, whose entries are numbered in the order of their commits.
    /// See `ReservationStore.ledger(ofItem:after:limit:)`.
    public func ledger(ofItem item: String?, after sequence: Int64, limit: Int) async throws(StoreError)
        -> [LedgerEntry]
    {
        try await connections.read { try $0.ledger(ofItem: item, after: sequence, limit: limit) }
    }

    /// Checks buckets, reservations and the ledger in one snapshot, without blocking writers.
    /// See `ReservationStore.audit(grace:)`.
    public func audit(grace: Duration) async throws(StoreError) -> AuditReport {
        try await connections.read { try $0.audit(grace: grace) }
    }

    /// Deletes the records of old requests, in a transaction of its own.
    /// See `ReservationStore.forgetRequests(olderThan:limit:)`.
    public func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int {
        try await connections.write(isShort: false) { try $0.forgetRequests(olderThan: age, limit: limit) }
    }

    /// The time that a transaction may outlast its call, which is always zero because SQLite runs in this process.
    /// See `ReservationStore.settlingTime`.
    public var settlingTime: Duration { .zero }

    /// For tests: how many of this process wait for their turn to write.
    package var waitingWriters: Int { connections.waitingWriters }

    /// Waits for the calls in progress, and then closes the file.
    ///
    /// Unless another process is still using the file, the method first moves all commits from the `-wal` file into the
    /// main file. Later calls throw `StoreError.Code.closed`. If the store runs in a `ServiceGroup`, the group calls
    /// this method when it shuts down.
    public func close() async {
        await connections.close()
    }

    /// For tests: SQL by hand, as though another program wrote to the file.
    package func withDatabase<Value: Sendable>(
        _ body: @escaping @Sendable (Database) throws -> Value
    ) async throws -> Value {
        try await connections.withWriter(body)
    }
}

extension SQLiteReservationStore: EditBatchingStore {
    /// Small, because other processes can write only between two transactions.
    package var maximumBatchSize: Int { 64 }
    /// One writes while the next is prepared. No row is locked by itself, so `mode` changes nothing.
    package var concurrentBatches: Int { 2 }

    package func preview(_ claims: [Claim]) async throws(StoreError) -> [ClaimPreview] {
        try await connections.read { try Rules($0).preview(claims) }
    }

    package func attempt(batch: [Claim], by rule: ClaimRule, mode: BatchMode) async throws(StoreError) -> [ClaimAnswer?]
    {
        let call = connections.call(patience: rule.patience)
        let outcomes = try await connections.write(call, isShort: false) { try Rules($0).claim(batch: batch, by: rule) }
        return outcomes.map { $0.map { ClaimAnswer($0, attempts: call.attempts) } }
    }

    package func resolve(batch: [Resolution], mode: BatchMode) async throws(StoreError) -> [ResolutionOutcome?] {
        try await connections.write(isShort: false) { try batch.map(Rules($0).resolve) }
    }

    package func replace(batch: [EditRequest], mode: BatchMode) async throws(StoreError) -> [Result<
        ResolutionOutcome, StoreError
    >?] {
        try await connections.write(isShort: batch.count == 1) { try EditRules($0).replace(batch: batch) }
    }

    package func buckets(of ids: [ReservationID], for kind: Resolution.Kind) async throws(StoreError) -> [[Bucket]] {
        try await connections.read { try $0.buckets(of: ids) }
    }
}

extension ClaimRule {
    /// How long a claim may wait for its turn to write.
    fileprivate var patience: Duration? {
        if case .pessimistic(let lockTimeout) = self { lockTimeout } else { nil }
    }
}

extension SQLiteReservationStore: OrderStore, InventoryStore, SeatingStore {
    /// Exchanges a confirmed reservation for one with other units, under the file's write lock.
    /// See `OrderStore.exchange(_:)`.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try EditRules($0).replace(replacement, isExchange: true) }
    }

    /// Reads all seats of an item with their locations. See `SeatingStore.seats(ofItem:)`.
    public func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await connections.read { try SeatQueries(tables: $0).seats(ofItem: item) }
    }

    /// Reads which seats of an item are free, or which have changed since a cursor.
    /// See `SeatingStore.availability(ofSeats:since:)`.
    public func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await connections.read { try SeatQueries(tables: $0).availability(ofSeats: item, since: cursor) }
    }

    /// Replaces a reservation with a linked one that has other lines, under the file's write lock.
    /// See `OrderStore.replace(_:)`.
    public func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try EditRules($0).replace(replacement) }
    }

    /// Reads the orders of these reservations in one snapshot. See `OrderStore.orders(of:)`.
    public func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        try await connections.read { try OrderRules($0).orders(of: ids) }
    }

    /// Reads the results of earlier requests. See `OrderStore.results(of:)`.
    public func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] {
        try await connections.read { try OrderRules($0).results(of: names) }
    }

    /// Reads a page of the reservations that match a query. See `OrderStore.reservations(matching:after:limit:)`.
    public func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await connections.read {
            try ReservationSearch(tables: $0, query: query, last: last, limit: min(limit, .max / 16)).run()
        }
    }

    /// Reads a page of events from the ledger in one snapshot. See `OrderStore.events(after:limit:)`.
    public func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await connections.read { try OrderQueries(tables: $0).events(after: cursor, limit: limit) }
    }

    /// Replaces a holder with a pseudonym, in a transaction of its own. See `OrderStore.erase(holder:pseudonym:)`.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await connections.write(isShort: false) { try Rules($0).erase(holder: holder, pseudonym: pseudonym) }
    }

    /// Applies a stocktake in a transaction of its own, or only reads in a dry run. See `InventoryStore.count(_:)`.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        let count: @Sendable (Tables) throws -> StocktakeOutcome = { try InventoryRules($0).count(stocktake) }
        return try await stocktake.isDryRun ? connections.read(count) : connections.write(nil, isShort: false, count)
    }

    /// Sets capacities and terms in a transaction of its own, or only reads in a dry run.
    /// See `InventoryStore.setStock(_:terms:actor:dryRun:)`.
    public func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        let set: @Sendable (Tables) throws -> StockLevelOutcome = {
            try InventoryRules($0).set(levels, terms: terms, actor: actor, dryRun: dryRun)
        }
        return try await dryRun ? connections.read(set) : connections.write(nil, isShort: false, set)
    }

    /// Closes an item for sale, or reopens it. See `InventoryStore.setClosed(_:item:actor:)`.
    public func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await connections.write { try InventoryRules($0).setClosed(isClosed, item: item, actor: actor) }
    }

    /// Reads a page of the items that have terms or were ever closed. See `InventoryStore.itemStates(after:limit:)`.
    public func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await connections.read { try $0.itemStates(after: last, limit: limit) }
    }

    /// Reads the terms of these items. See `InventoryStore.itemStates(of:)`.
    public func itemStates(of items: [String]) async throws(StoreError) -> [ItemState] {
        try await connections.read { try $0.itemStates(of: items) }
    }

    /// Reads the totals of these items. See `InventoryStore.totals(of:)`.
    public func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] {
        try await connections.read { try TotalsQueries(tables: $0).totals(of: items) }
    }

    /// Reads the totals of a range of items. See `InventoryStore.totals(from:before:limit:)`.
    public func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await connections.read { try TotalsQueries(tables: $0).totals(from: first, before: end, limit: limit) }
    }

    /// Changes whenever `itemStates` does. It is for the example service, and not part of the library's promised API.
    @_spi(ReservationService)
    public func termsVersion() async throws(StoreError) -> String {
        try await connections.read { String(try $0.number("SELECT version FROM reservation_terms_version", [])) }
    }
}

extension SQLiteReservationStore: PaymentStore, ConsumerStore {
    /// Refuses a payment for an expired hold. See `PaymentStore.refuse(_:)`.
    public func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
        try await connections.write { try Rules($0).refuse(payment) }
    }

    /// Returns whether a payment has been refused. See `PaymentStore.isRefused(_:)`.
    public func isRefused(_ payment: PaymentRefusal) async throws(StoreError) -> Bool {
        try await connections.read { try $0.isRefused(payment.reference, for: payment.id.purchase) }
    }

    /// Returns the cursor of the present. See `ConsumerStore.currentCursor()`.
    public func currentCursor() async throws(StoreError) -> Int64 {
        try await connections.read { Int64(try $0.number("SELECT coalesce(max(sequence), 0) FROM ledger", [])) }
    }

    /// Returns a consumer's position. See `ConsumerStore.position(ofConsumer:)`.
    public func position(ofConsumer name: String) async throws(StoreError) -> ConsumerPosition? {
        try await connections.read { try ConsumerQueries(tables: $0, name: name).position() }
    }

    /// Saves a consumer's position. See `ConsumerStore.save(_:ofConsumer:replacing:requiring:)`.
    public func save(
        _ position: ConsumerPosition, ofConsumer name: String, replacing previous: String?,
        requiring entry: LedgerEntry?
    ) async throws(StoreError) -> Bool {
        try await connections.write {
            try ConsumerQueries(tables: $0, name: name).save(position, replacing: previous, requiring: entry)
        }
    }
}
