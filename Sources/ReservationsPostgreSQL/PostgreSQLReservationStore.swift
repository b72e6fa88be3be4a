import Logging
import Reservations

/// Reservations in PostgreSQL 14 or newer.
///
/// ```swift
/// let store = try PostgreSQLReservationStore(url: "postgresql://shop@db.example.com/shop?sslmode=verify-full")
/// try await store.migrate()
/// let service = try ReservationService(store: store, logger: logger)
/// ```
///
/// Every method is one transaction in one round trip: a function in the database, which locks, decides and writes
/// without a network between its steps. So a row is locked only for one statement and its commit. The schema itself
/// refuses overselling, selling a seat twice, resolving twice and changing the ledger, whoever writes.
public final class PostgreSQLReservationStore: ReservationStore {
    /// How the store connects, and how long it waits: each duration from 1 ms to 1 day.
    public struct Configuration: Sendable {
        /// The schema in which the tables are; made by ``PostgreSQLReservationStore/migrate()``. Default `reservations`. Not one
        /// of PostgreSQL's own (`pg_...`, `information_schema`), nor `$user`, which stands for another with each user.
        public var schema = "reservations"
        /// How many connections are kept although nobody needs them. Default 0.
        public var minimumConnections = 0
        /// How many connections there may be: at least 1. Default 10.
        ///
        /// Concurrent claims of one item share a connection, so a crowd needs no more of them. More than a few dozen
        /// make the server slower, not faster. Of five or more, a fifth is kept for those who have a hold already, to confirm,
        /// release or extend it.
        public var maximumConnections = 10
        /// How many calls may wait for a connection at once while all are in use; others fail with `StoreError.Code.busy`. Default
        /// 10,000.
        public var maximumWaiters = 10_000
        /// How long a call may wait for a connection. Default 10 s.
        public var acquireTimeout: Duration = .seconds(10)
        /// How long it may take to connect and log in, unless the URL has a `connect_timeout`. Default 5 s.
        public var connectTimeout: Duration = .seconds(5)
        /// How long a statement may take; then `StoreError.Code.busy`. More than ``lockTimeout``. Default 15 s. It is also the
        /// store's ``PostgreSQLReservationStore/settlingTime``.
        public var statementTimeout: Duration = .seconds(15)
        /// How long a statement may wait for a row; then `StoreError.Code.busy`. A repeated idempotency key waits as long
        /// for the first request with it; then `KeyProblem.inProgress`. Default 2 s.
        public var lockTimeout: Duration = .seconds(2)
        /// When connections are replaced. Default 30 min.
        public var connectionLifetime: Duration = .seconds(1800)
        /// How long ``PostgreSQLReservationStore/audit(grace:)`` may take; then `StoreError.Code.unavailable`. Default 10 min.
        public var auditTimeout: Duration = .seconds(600)
        /// How long ``PostgreSQLReservationStore/migrate()`` waits for other transactions, and how long each of its statements may
        /// take. Default 5 min.
        public var migrationTimeout: Duration = .seconds(300)

        /// Hears what ``PostgreSQLReservationStore/migrate()`` waits for, or finds and cannot mend. Silent by default.
        public var logger = Logger(label: "reservations", factory: { _ in SwiftLogNoOpLogHandler() })

        /// The defaults.
        public init() {}

        var migrationStatementTimeout: Duration { max(migrationTimeout, statementTimeout) }

        func check() throws(StoreError) {
            try require(!schema.isEmpty && schema.utf8.count <= 63, "`schema` must have from 1 to 63 bytes.")
            try require(!schema.unicodeScalars.contains { $0.value < 0x20 }, "`schema` has a control character.")
            try require(
                schema != "$user" && schema != "information_schema" && !schema.hasPrefix("pg_"),
                "`schema` is a name that PostgreSQL keeps for itself.")
            try require((1...10_000).contains(maximumConnections), "`maximumConnections` must be from 1 to 10,000.")
            try require(
                (0...maximumConnections).contains(minimumConnections),
                "`minimumConnections` must be from 0 to `maximumConnections`.")
            try require(maximumWaiters >= 0, "`maximumWaiters` must not be negative.")
            for (name, duration) in [
                ("acquireTimeout", acquireTimeout), ("connectTimeout", connectTimeout),
                ("statementTimeout", statementTimeout), ("lockTimeout", lockTimeout),
                ("connectionLifetime", connectionLifetime), ("auditTimeout", auditTimeout),
                ("migrationTimeout", migrationTimeout),
            ] {
                try require(
                    duration >= .milliseconds(1) && duration <= .seconds(86_400), "`\(name)` must be from 1 ms to 1 d.")
            }
            try require(lockTimeout < statementTimeout, "`lockTimeout` must be shorter than `statementTimeout`.")
        }

        private func require(_ condition: Bool, _ sentence: String) throws(StoreError) {
            guard condition else { throw StoreError(.misconfigured, sentence) }
        }

        func client(_ options: ConnectionOptions) -> ClientConfiguration {
            var client = ClientConfiguration(options: options, schema: schema)
            client.minimumConnections = minimumConnections
            client.maximumConnections = maximumConnections
            client.maximumWaiters = maximumWaiters
            client.acquireTimeout = acquireTimeout
            client.connectTimeout = options.connectTimeout ?? connectTimeout
            client.statementTimeout = statementTimeout
            client.lockTimeout = lockTimeout
            client.lifetime = connectionLifetime
            return client
        }
    }

    package let client: PostgreSQLClient
    let configuration: Configuration
    let batches: BatchQueries

    /// Makes a store. It connects when it is first used.
    ///
    /// - Parameters:
    ///   - url: libpq's URL or `keyword=value` form. Of its parameters those are taken that say where the server is, who
    ///     logs in, and how the connection is encrypted and kept alive (`sslmode` and its kin), and `options`, over which the
    ///     store's own settings win. What it does not say libpq
    ///     takes from the environment (`PGHOST`, `PGPASSWORD`...), though not `PGHOSTADDR` and `PGOPTIONS`; `PGSERVICE`,
    ///     which libpq would follow into a file, must not be set.
    ///   - configuration: see ``Configuration``.
    /// - Throws: `StoreError.Code.misconfigured` for a URL, an environment or a configuration that makes no sense; the sentence does not
    ///   quote the URL.
    public convenience init(url: String, configuration: Configuration = Configuration()) throws(StoreError) {
        try self.init(url: url, configuration: configuration, settings: [:])
    }

    /// - Parameters:
    ///   - settings: further settings of the server, for tests.
    ///   - onNotice: gets the server's notices, on the Reactor, for tests.
    package init(
        url: String, configuration: Configuration, settings: [String: String],
        onNotice: (@Sendable (String) -> Void)? = nil
    ) throws(StoreError) {
        try configuration.check()
        self.configuration = configuration
        do throws(DatabaseError) {
            var client = configuration.client(try ConnectionOptions(url))
            client.settings = settings
            self.client = try PostgreSQLClient(client, onNotice: onNotice)
        } catch {
            throw StoreError(error)
        }
        batches = BatchQueries(client: client)
    }

    /// ``Configuration/statementTimeout``: a statement may run for that long in the server after its connection broke.
    /// A commit that waits for the server's disk or standby may take longer. So may a statement that the server had
    /// received but not begun when its machine was paused: its time begins when the machine goes on.
    public var settlingTime: Duration { configuration.statementTimeout }

    /// Brings the schema's tables and functions up to date. Any number of processes may do it at once: one does, the others wait for it.
    ///
    /// Needs the right to create the schema or, where it exists, tables and functions in it. Whoever merely uses the store
    /// needs `USAGE` on the schema, and on its tables what the functions do: they run with the caller's rights.
    ///
    /// It waits for long transactions without delaying sales, and logs whom it waits for.
    ///
    /// - Throws: `StoreError.Code.busy`, naming the transactions in its way, after ``Configuration/migrationTimeout``.
    public func migrate() async throws(StoreError) {
        try await asking { () async throws(DatabaseError) in
            try await Migration.run(by: client, configuration)
        }
        batches.didMigrate()
        await SearchIndexes(client: client, configuration: configuration).buildMissing()
    }

    /// Ends it: calls under way are finished, later ones throw `StoreError.Code.closed`. Until it is called, the
    /// store's thread and connections stay, also when nobody has the store any more.
    public func close() async {
        await client.close()
    }

    // MARK: Asking

    func asking<Answer: Sendable>(
        _ body: () async throws(DatabaseError) -> Answer
    ) async throws(StoreError) -> Answer {
        do throws(DatabaseError) {
            return try await body()
        } catch {
            throw StoreError(error)
        }
    }

    /// One statement that writes, as a transaction of its own.
    ///
    /// - Parameter isUrgent: whether it goes first where all connections are busy: for holders, whose time runs out.
    func write(_ sql: String, _ parameters: [String?], isUrgent: Bool = false) async throws(StoreError) -> Rows {
        try await asking { () async throws(DatabaseError) in
            try await client.query(sql, parameters, isUrgent: isUrgent)
        }
    }

    /// One statement that only reads.
    func read(_ sql: String, _ parameters: [String?]) async throws(StoreError) -> Rows {
        try await asking { () async throws(DatabaseError) in
            try await client.query(sql, parameters, mayCommit: false)
        }
    }

    /// Reads a page of a table that grows for years. A plan that was made while the table was small would fetch all further rows
    /// and sort them, so sorting is switched off.
    func readInIndexOrder(_ sql: String, _ parameters: [String?], isPrepared: Bool = true) async throws(StoreError)
        -> Rows
    {
        let statements = [
            Statement("SELECT set_config('enable_sort', 'off', true)"),
            Statement(sql, parameters, isPrepared: isPrepared),
        ]
        let results = try await asking { () async throws(DatabaseError) in
            try await client.run(statements, mayCommit: false)
        }
        guard let rows = results.last else { throw .nonsense }
        return rows
    }
}

extension PostgreSQLReservationStore: OrderStore, InventoryStore, SeatingStore {
    /// See `OrderStore.exchange(_:)`.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await OrderQueries(store: self).replace(replacement, by: "exchange_reservation")
    }

    /// See `SeatingStore.seats(ofItem:)`.
    public func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await SeatQueries(store: self).seats(ofItem: item)
    }

    /// See `SeatingStore.availability(ofSeats:since:)`.
    public func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await SeatQueries(store: self).availability(ofSeats: item, since: cursor)
    }

    /// See `OrderStore.replace(_:)`.
    public func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await OrderQueries(store: self).replace(replacement)
    }

    /// See `OrderStore.reservations(matching:after:limit:)`.
    public func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await ReservationSearch(store: self, query: query, last: last, limit: limit).run()
    }

    /// See `OrderStore.events(after:limit:)`.
    public func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await FeedReader(store: self).events(after: cursor, limit: limit)
    }

    /// See `OrderStore.erase(holder:pseudonym:)`. Only the owner of the tables may call it.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await OrderQueries(store: self).erase(holder: holder, pseudonym: pseudonym)
    }

    /// See `InventoryStore.count(_:)`.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        try await InventoryQueries(store: self).count(stocktake)
    }

    /// See `InventoryStore.setStock(_:terms:actor:dryRun:)`.
    public func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        try await InventoryQueries(store: self).set(levels, terms: terms, actor: actor, dryRun: dryRun)
    }

    /// See `InventoryStore.setClosed(_:item:actor:)`.
    public func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await InventoryQueries(store: self).setClosed(isClosed, item: item, actor: actor)
    }

    /// See `InventoryStore.itemStates(after:limit:)`.
    public func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await InventoryQueries(store: self).items(after: last, limit: limit)
    }
}
