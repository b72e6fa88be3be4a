#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif
import GRDB
import Logging
import Reservations

/// Reservations in a SQLite file.
///
/// ```swift
/// let store = try await SQLiteReservationStore.open("/var/lib/shop/reservations.db")
/// try await store.migrate()
/// let service = try ReservationService(store: store, logger: logger)
/// ```
///
/// For one machine: any number of processes may use the file at the same time, but not over a network file system, whose
/// locks SQLite cannot trust. There is one writer at a time, in this process and among all; readers never wait for it.
/// What a method has returned is on the disk (`journal_mode = WAL`, `synchronous = FULL`).
///
/// **Time** is that of the process's clock: SQLite has none of its own. The processes on one machine share its clock; when it
/// is set back, holds last longer by as much.
///
/// All rules of `ClaimRule` are one transaction that has the write lock from its beginning (`BEGIN IMMEDIATE`). So
/// `Strategy.pessimistic(lockTimeout:)` is `Strategy.atomic` with a shorter wait here, and `Strategy.optimistic(attempts:)`
/// gains nothing over them.
///
/// Schema and guarantees hold for whoever else writes to the file: constraints and triggers refuse an oversell, a negative
/// stock, a seat sold twice, a reservation resolved twice and a change of the ledger.
public final class SQLiteReservationStore: ReservationStore {
    /// How the file is used.
    public struct Configuration: Sendable {
        /// How long a call waits for its turn to write, behind other calls of this process and transactions of others; then
        /// `StoreError.Code.busy`. So does ``SQLiteReservationStore/open(_:configuration:)``. From 1 ms to 1 min, default 5 s.
        public var busyTimeout: Duration = .seconds(5)
        /// How many calls of this process may wait for their turn to write at once: 0 ... 10,000. Others fail with
        /// `StoreError.Code.busy` without a wait. Default 1,000.
        public var maximumWaiters = 1_000
        /// How many may read at the same time: 1 ... 64. Default 4.
        public var maximumReaders = 4
        /// How long ``SQLiteReservationStore/migrate()`` waits for other writers. From 1 ms to 1 day, default 5 min.
        public var migrationTimeout: Duration = .seconds(300)
        /// Receives a warning that names the writer for whom a migration waits. Silent by default.
        public var logger = Logger(label: "reservations", factory: { _ in SwiftLogNoOpLogHandler() })
        /// The clock, and so the store's time. It is asked once in each transaction.
        public var now: @Sendable () -> Date = { Date() }
        /// The file's largest size: for tests of what happens when it is full.
        package var maximumPages: Int?

        /// The defaults.
        public init() {}

        func check() throws(StoreError) {
            guard busyTimeout >= .milliseconds(1), busyTimeout <= .seconds(60) else {
                throw StoreError(.misconfigured, "`busyTimeout` must be from 1 ms to 1 min.")
            }
            guard migrationTimeout >= .milliseconds(1), migrationTimeout <= .seconds(86_400) else {
                throw StoreError(.misconfigured, "`migrationTimeout` must be from 1 ms to 1 d.")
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

    private init(_ connections: Connections, _ configuration: Configuration) {
        self.connections = connections
        self.configuration = configuration
    }

    /// Opens the file, or makes it. Its folder must exist and be writable, for SQLite keeps two more files beside it.
    ///
    /// - Throws: `StoreError.Code.misconfigured` for a file that cannot be used, with a sentence that says what to do;
    ///   `StoreError.Code.busy` when somebody else was writing to it for longer than ``Configuration/busyTimeout``.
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
                .misconfigured, "A file is needed; for a store in memory there is `InMemoryReservationStore`.")
        }
        // SQLite reads a path up to the first of these: it would open another file.
        guard !path.utf8.contains(0) else {
            throw StoreError(.misconfigured, "The path has a zero byte, which no file's name can have.")
        }
    }

    // MARK: Backups

    /// Writes the whole database, as it is at one moment, into a new file. Sales may go on meanwhile.
    ///
    /// - Throws: `StoreError.Code.misconfigured` when `path` exists, or cannot be written.
    public func backup(to path: String) async throws(StoreError) {
        try Self.check(path)
        try await connections.backup(to: FileIdentity.absolute(path))
    }

    /// Replaces all that the database at `path` holds by a backup, or makes it. Also right after a crash.
    ///
    /// What was sold since the backup is forgotten, and for sale again.
    ///
    /// - Throws: `StoreError.Code.busy` while a store is open on `path`; `StoreError.Code.misconfigured` for a backup that is
    ///   missing, damaged, or no store. Nothing is changed then.
    public static func restore(_ path: String, from backup: String) async throws(StoreError) {
        try check(path)
        try check(backup)
        try await Backup.run { try Backup.restore(path, from: backup) }
    }

    // MARK: ReservationStore

    /// See `ReservationStore.migrate()`.
    ///
    /// - Throws: `StoreError.Code.misconfigured` for a file with a newer schema, or with one from before the first release,
    ///   or with tables of the same names that are not this library's; `StoreError.Code.busy`, with the writer's process id, after
    ///   ``Configuration/migrationTimeout``.
    public func migrate() async throws(StoreError) {
        try await Migrations.run(on: connections, configuration)
    }

    /// See `ReservationStore.restock(_:)`.
    public func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome {
        try await connections.write { try Rules($0).restock(change) }
    }

    /// See `ReservationStore.claim(_:by:)`.
    public func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        try await attempt(claim, by: rule).outcome
    }

    /// See `ReservationStore.attempt(_:by:)`. Each time that the file's write lock was asked for counts.
    public func attempt(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimAnswer {
        // Check without the write lock first: thousands of buyers of a sold-out item must not queue for it.
        if let refusal = try await connections.read({ try Rules($0).refusal(of: claim, by: rule) }) {
            return ClaimAnswer(refusal, attempts: 1)
        }
        let call = connections.call(patience: rule.patience)
        let outcome = try await connections.write(call) { try Rules($0).claim(claim, by: rule) }
        return ClaimAnswer(outcome, attempts: call.attempts)
    }

    /// See `ReservationStore.shortages(for:)`.
    public func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await connections.read { try Rules($0).shortages(for: claims) }
    }

    /// See `ReservationStore.hasRequest(_:)`.
    public func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool {
        try await connections.read { try $0.request(name) != nil }
    }

    /// See `ReservationStore.resolve(_:)`.
    public func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).resolve(resolution) }
    }

    /// See `ReservationStore.extend(_:)`.
    public func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).extend(change) }
    }

    /// See `ReservationStore.expire(_:limit:)`.
    public func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        // Sweepers find nothing most of the time, and then write nothing.
        if try await connections.read({ try $0.due(buckets, limit: 1).isEmpty }) { return [] }
        return try await connections.write(isShort: false) { try Rules($0).expire(buckets, limit: limit) }
    }

    /// See `ReservationStore.reservation(_:holder:)`.
    public func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        try await connections.read { try $0.reservation(id, holder: holder) }
    }

    /// See `ReservationStore.states(of:)`.
    public func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.states(of: buckets) }
    }

    /// See `ReservationStore.neighbours(of:limit:)`.
    public func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.neighbours(of: bucket, limit: limit) }
    }

    /// See `ReservationStore.states(ofItem:after:limit:)`.
    public func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState] {
        try await connections.read { try $0.states(ofItem: item, after: last, limit: limit) }
    }

    /// See `ReservationStore.items(after:limit:)`.
    public func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        try await connections.read { try $0.items(after: last, limit: limit) }
    }

    /// See `ReservationStore.ledger(ofItem:after:limit:)`.
    public func ledger(ofItem item: String?, after sequence: Int64, limit: Int) async throws(StoreError)
        -> [LedgerEntry]
    {
        try await connections.read { try $0.ledger(ofItem: item, after: sequence, limit: limit) }
    }

    /// See `ReservationStore.audit(grace:)`.
    public func audit(grace: Duration) async throws(StoreError) -> AuditReport {
        try await connections.read { try $0.audit(grace: grace) }
    }

    /// See `ReservationStore.forgetRequests(olderThan:limit:)`.
    public func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int {
        try await connections.write(isShort: false) { try $0.forgetRequests(olderThan: age, limit: limit) }
    }

    /// None: a transaction is over when its call is.
    public var settlingTime: Duration { .zero }

    /// For tests: how many of this process wait for their turn to write.
    package var waitingWriters: Int { connections.waitingWriters }

    /// See `ReservationStore.close()`.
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

extension SQLiteReservationStore: BatchingStore {
    /// Small, because other processes can write only between two transactions.
    package var maximumBatchSize: Int { 64 }

    package func attempt(batch: [Claim], by rule: ClaimRule) async throws(StoreError) -> [ClaimAnswer?] {
        let call = connections.call(patience: rule.patience)
        let outcomes = try await connections.write(call, isShort: false) { try Rules($0).claim(batch: batch, by: rule) }
        return outcomes.map { $0.map { ClaimAnswer($0, attempts: call.attempts) } }
    }

    package func resolve(batch: [Resolution]) async throws(StoreError) -> [ResolutionOutcome?] {
        try await connections.write(isShort: false) { try batch.map(Rules($0).resolve) }
    }

    package func buckets(of ids: [ReservationID]) async throws(StoreError) -> [[Bucket]] {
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
    /// See `OrderStore.exchange(_:)`.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).replace(replacement, isExchange: true) }
    }

    /// See `SeatingStore.seats(ofItem:)`.
    public func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await connections.read { try SeatQueries(tables: $0).seats(ofItem: item) }
    }

    /// See `SeatingStore.availability(ofSeats:since:)`.
    public func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await connections.read { try SeatQueries(tables: $0).availability(ofSeats: item, since: cursor) }
    }

    /// See `OrderStore.replace(_:)`.
    public func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await connections.write { try Rules($0).replace(replacement) }
    }

    /// See `OrderStore.reservations(matching:after:limit:)`.
    public func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await connections.read {
            try ReservationSearch(tables: $0, query: query, last: last, limit: min(limit, .max / 16)).run()
        }
    }

    /// See `OrderStore.events(after:limit:)`.
    public func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await connections.read { try OrderQueries(tables: $0).events(after: cursor, limit: limit) }
    }

    /// See `OrderStore.erase(holder:pseudonym:)`.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await connections.write(isShort: false) { try Rules($0).erase(holder: holder, pseudonym: pseudonym) }
    }

    /// See `InventoryStore.count(_:)`.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        let count: @Sendable (Tables) throws -> StocktakeOutcome = { try InventoryRules($0).count(stocktake) }
        return try await stocktake.isDryRun ? connections.read(count) : connections.write(nil, isShort: false, count)
    }

    /// See `InventoryStore.setStock(_:terms:actor:dryRun:)`.
    public func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        let set: @Sendable (Tables) throws -> StockLevelOutcome = {
            try InventoryRules($0).set(levels, terms: terms, actor: actor, dryRun: dryRun)
        }
        return try await dryRun ? connections.read(set) : connections.write(nil, isShort: false, set)
    }

    /// See `InventoryStore.setClosed(_:item:actor:)`.
    public func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await connections.write { try InventoryRules($0).setClosed(isClosed, item: item, actor: actor) }
    }

    /// See `InventoryStore.itemStates(after:limit:)`.
    public func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await connections.read { try $0.itemStates(after: last, limit: limit) }
    }
}
