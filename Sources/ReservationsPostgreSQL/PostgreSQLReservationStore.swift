import Logging
import RedisLocks
import Reservations
import ServiceLifecycle

/// A store that keeps stock and reservations in PostgreSQL 14 or newer.
///
/// ```swift
/// let store = try PostgreSQLReservationStore(url: "postgresql://shop@db.example.com/shop?sslmode=verify-full")
/// try await store.migrate()
/// let service = try ReservationService(store: store, logger: logger)
/// try await ServiceGroup(services: [store, service], gracefulShutdownSignals: [.sigterm], logger: logger).run()
/// ```
///
/// An application creates the store, migrates it, and passes it to a `ReservationService`, which calls the other
/// methods. The store is itself a service: list it first in your `ServiceGroup`, or call ``close()`` yourself.
///
/// Each change to a reservation is one transaction in one round trip. A function in the database locks the rows,
/// decides and writes, with no network traffic between these steps. So a row stays locked only for one statement and
/// its commit.
///
/// The schema itself refuses to oversell, to sell a seat twice, to resolve a reservation twice or to change the ledger,
/// whichever program writes to it. See `docs/operating/stores.md#postgresql` for rights, poolers and standbys.
public final class PostgreSQLReservationStore: ReservationStore, Service {
    /// The schema, connection pool and timeouts of a PostgreSQL store.
    ///
    /// ```swift
    /// var configuration = PostgreSQLReservationStore.Configuration()
    /// configuration.maximumConnections = 20
    /// let store = try PostgreSQLReservationStore(url: "postgresql://localhost/shop", configuration: configuration)
    /// ```
    ///
    /// Every duration must be from 1 millisecond to 1 day.
    public struct Configuration: Sendable {
        /// The name of the schema that contains the store's tables and functions. The default is `reservations`.
        ///
        /// ``PostgreSQLReservationStore/migrate()`` creates the schema. The name must be 1 to 63 bytes long and contain
        /// no control characters. It must not be one of PostgreSQL's own names (`pg_...` and `information_schema`), or
        /// `$user`, which means a different schema for each user.
        public var schema = "reservations"
        /// The number of connections that stay open even when they are idle, from 0 to ``maximumConnections``. The
        /// default is 0.
        public var minimumConnections = 0
        /// The maximum number of connections in the pool, from 1 to 10,000. The default is 10.
        ///
        /// Concurrent calls share connections, so even a flash sale does not need a larger pool. More than a
        /// few dozen connections make the server slower, not faster. In a pool of five or more, a fifth of the
        /// connections is kept for calls that confirm, cancel, return or extend a reservation. At most three
        /// quarters of the other connections wait for locked rows at the same time.
        public var maximumConnections = 10
        /// The maximum number of calls that may wait for a connection while all are in use, 0 or more. The default is
        /// 10,000.
        ///
        /// Further calls fail at once with `StoreError.Code.busy`.
        public var maximumWaiters = 10_000
        /// How long a call may wait for a connection. The default is 10 seconds.
        ///
        /// After that, the call fails with `StoreError.Code.busy`, or with the reason why the store could not connect.
        /// Until the store has opened its first connection, a call waits for ``connectTimeout`` if that is longer.
        public var acquireTimeout: Duration = .seconds(10)
        /// How long it may take to connect and log in. The default is 5 seconds.
        ///
        /// Each address of the URL's servers gets this time. A positive `connect_timeout` in the URL takes precedence.
        public var connectTimeout: Duration = .seconds(5)
        /// How long a statement may run before it fails with `StoreError.Code.busy`. The default is 15 seconds.
        ///
        /// The value must be greater than ``lockTimeout``. It is also the store's
        /// ``PostgreSQLReservationStore/settlingTime``.
        public var statementTimeout: Duration = .seconds(15)
        /// How long a statement may wait for a locked row before it fails with `StoreError.Code.busy`. The default is
        /// 2 seconds.
        ///
        /// The value must be less than ``statementTimeout``. A request that repeats an idempotency key also waits this
        /// long for the first request with that key, and then gets `KeyProblem.inProgress`.
        public var lockTimeout: Duration = .seconds(2)
        /// The age at which a connection is replaced. The default is 30 minutes.
        public var connectionLifetime: Duration = .seconds(1800)
        /// How long ``PostgreSQLReservationStore/audit(grace:)`` may run before it fails with
        /// `StoreError.Code.unavailable`. The default is 10 minutes.
        public var auditTimeout: Duration = .seconds(600)
        /// How long ``PostgreSQLReservationStore/migrate()`` waits for other transactions, and how long each of its
        /// statements may run. The default is 5 minutes.
        public var migrationTimeout: Duration = .seconds(300)

        /// A closure that supplies the credentials for each new connection, in place of the password in the URL.
        ///
        /// ```swift
        /// var configuration = PostgreSQLReservationStore.Configuration()
        /// configuration.credentials = { _ in .init(password: try await currentPassword()) }
        /// ```
        ///
        /// The default is `nil`. The closure receives the server's `host:port`. If the URL has several servers, the
        /// store tries them one after the other, and calls the closure for each.
        ///
        /// If the closure throws or takes longer than ``connectTimeout``, the store calls it again after a back-off.
        /// Messages show only the type of the error that it threw.
        public var credentials: RedisLocks.Credentials.Provider?

        /// The logger for the store's warnings. By default, they go to swift-log.
        ///
        /// The warnings name the transactions that a migration waits for, the problems that it finds but cannot fix,
        /// and the reason why a store that has logged in before cannot connect.
        public var logger: Logger = .warnings(label: "reservations")

        /// Creates a configuration with the default values.
        public init() {}

        var migrationStatementTimeout: Duration { max(migrationTimeout, statementTimeout) }

        func check() throws(StoreError) {
            try require(!schema.isEmpty && schema.utf8.count <= 63, "`schema` must be from 1 to 63 bytes long.")
            try require(
                !schema.unicodeScalars.contains { $0.value < 0x20 }, "`schema` must not contain control characters.")
            try require(
                schema != "$user" && schema != "information_schema" && !schema.hasPrefix("pg_"),
                "`schema` is a name that PostgreSQL reserves: choose another one.")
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
                    duration >= .milliseconds(1) && duration <= .seconds(86_400),
                    "`\(name)` must be from 1 ms to 1 day.")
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
            // A program whose first call fails usually exits, and so would never use a longer connect timeout.
            client.firstAcquireTimeout = max(acquireTimeout, client.connectTimeout)
            client.statementTimeout = statementTimeout
            client.lockTimeout = lockTimeout
            client.lifetime = connectionLifetime
            client.credentials = credentials.map(RedisLocks.Credentials.forConnections)
            client.onLoginFailure = { [logger] in
                logger.warning("The store cannot connect", metadata: ["reason": "\($0)"])
            }
            return client
        }
    }

    package let client: PostgreSQLClient
    let configuration: Configuration
    let batches: BatchQueries

    /// Creates a store for the database at a URL.
    ///
    /// The store connects when it is first used, so an unreachable server causes no error here. Call ``migrate()``
    /// before you use the store. When you are done, call ``close()`` or let a `ServiceGroup` call it.
    ///
    /// The URL may have the parameters that locate the server, log in, and control encryption and keepalives, such as
    /// `sslmode`. It may also have `options`, but the store's own settings override those. Other parameters are
    /// refused.
    ///
    /// libpq takes missing values from the environment, such as `PGHOST` and `PGPASSWORD`, but `PGHOSTADDR` and
    /// `PGOPTIONS` are ignored. `PGSERVICE` must not be set, because libpq would read further settings from a service
    /// file.
    ///
    /// - Parameters:
    ///   - url: A libpq connection string, either as a URL or in the `keyword=value` form.
    ///   - configuration: The schema, the size of the connection pool, and the timeouts.
    /// - Throws: `StoreError.Code.misconfigured` if the URL, the environment or the configuration is invalid. The
    ///   message never quotes the URL, which may contain a password. `StoreError.Code.unavailable` if the process has
    ///   reached its limit of open files.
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

    /// How long a statement may keep running on the server after its connection has broken, which is
    /// ``Configuration/statementTimeout``.
    ///
    /// Two cases can take longer. A commit may have to wait for the server's disk or for a standby. And if the server's
    /// machine is paused after it has received a statement but before it has started it, the timeout begins only when
    /// the machine resumes.
    public var settlingTime: Duration { configuration.statementTimeout }

    /// Creates the schema's tables and functions, or brings them up to date.
    ///
    /// Call this method at every start. Any number of processes may call it at once: one of them migrates, and the
    /// others wait for it. If long transactions are in the way, the migration waits for them without delaying sales,
    /// and logs them to ``Configuration/logger``. Afterwards, the method builds any missing indexes for searches while
    /// sales continue. If that fails, it only logs a warning.
    ///
    /// The database user needs the right to create the schema or, if the schema exists, to create tables and functions
    /// in it. Only the owner of the functions can upgrade the schema. For any other user, the method throws until the
    /// owner has migrated.
    ///
    /// A user who only uses the store needs `USAGE` on the schema and rights on its tables, because the functions run
    /// with the caller's rights. See `docs/operating/stores.md#rights` and `docs/operating/stores.md#upgrades`.
    ///
    /// - Throws: `StoreError.Code.busy` if other transactions are still in the way after
    ///   ``Configuration/migrationTimeout``. The message names them, and nothing has been changed.
    ///   `StoreError.Code.misconfigured` if the login is refused, if a right is missing, if the schema's owner has yet to
    ///   migrate it, if a new schema's database is not in UTF8, if this library cannot use the version of the server or of
    ///   the schema, if a sequence is behind its table, or if row-level security hides a table.
    ///   `StoreError.Code.unavailable` if the server is unreachable.
    public func migrate() async throws(StoreError) { try await migrate(isExplicit: false) }

    /// An explicit migration also adopts a schema without rows. It is for the example service.
    @_spi(ReservationService)
    public func migrate(isExplicit: Bool) async throws(StoreError) {
        try await mappingErrors { () async throws(DatabaseError) in
            try await Migration.run(by: client, configuration, isExplicit: isExplicit)
        }
        await SearchIndexes(client: client, configuration: configuration).buildMissing()
    }

    /// Checks that the schema is up to date, without changing anything.
    ///
    /// Call this at every start in place of ``migrate()`` if your own migration tool runs ``migrationScript(schema:)``.
    /// If the indexes for searches are missing, the method only logs a warning.
    ///
    /// - Throws: `StoreError.Code.misconfigured` if the schema is missing, older than this library, or too new for it,
    ///   if the server is older than PostgreSQL 14, if a sequence is behind its table, or if row-level security hides a table.
    ///   The message says what to do. `StoreError.Code.unavailable` if the server is unreachable.
    public func verifySchema() async throws(StoreError) {
        try await mappingErrors { () async throws(DatabaseError) in
            try await client.withTransaction { [configuration] (transaction) async throws(DatabaseError) in
                try await InstalledSchema(transaction: transaction, configuration: configuration).verify()
            }
        }
        if try await SearchIndexes.exist(in: self) { return }
        SearchIndexes(client: client, configuration: configuration)
            .warnOfMissing(
                because: "Call `migrate()` once as the schema's owner, which builds them while sales continue.")
    }

    /// Throws if row-level security hides a table, in a schema of any version. It is for the example service.
    @_spi(ReservationService)
    public func requireVisibleRows() async throws(StoreError) {
        try await checkTables { (tables) async throws(DatabaseError) in try await tables.requireVisibleRows() }
    }

    func checkTables<Answer: Sendable>(_ check: @Sendable (TableChecks) async throws(DatabaseError) -> Answer)
        async throws(StoreError) -> Answer
    {
        try await mappingErrors { () async throws(DatabaseError) in
            try await client.withTransaction { [configuration] (transaction) async throws(DatabaseError) in
                try await check(TableChecks(transaction: transaction, configuration: configuration))
            }
        }
    }

    /// Returns one SQL statement that creates the schema or brings it up to date, for a migration tool of your own.
    ///
    /// The statement is idempotent, and has the same result as ``migrate()``. See
    /// `docs/reservations/own-database.md#your-own-migrations`.
    ///
    /// - Parameter schema: the name of the schema, as in ``Configuration/schema``.
    /// - Returns: the text of the statement.
    /// - Throws: `StoreError.Code.misconfigured` if the name is invalid.
    public static func migrationScript(schema: String = "reservations") throws(StoreError) -> String {
        var configuration = Configuration()
        configuration.schema = schema
        try configuration.check()
        return MigrationScript(schema: schema).text
    }

    /// Waits for the calls in progress, then closes the store's connections and stops its thread.
    ///
    /// Later calls throw `StoreError.Code.closed`. If the store runs in a `ServiceGroup`, the group calls this method
    /// when it shuts down. Otherwise, call it yourself: releasing the last reference to the store frees neither its
    /// thread nor its connections.
    public func close() async {
        await client.close()
    }

    // MARK: Running statements

    /// - Parameter retries: whether to repeat `body` if it has lost its connection and changed nothing.
    func mappingErrors<Answer: Sendable>(
        retries: Bool = true, _ body: () async throws(DatabaseError) -> Answer
    ) async throws(StoreError) -> Answer {
        do throws(DatabaseError) {
            return try await retries ? retryingLostConnection(body) : body()
        } catch {
            throw StoreError(error)
        }
    }

    /// Runs a statement that writes, in one transaction with `others`, and returns its rows.
    ///
    /// - Parameter isUrgent: whether the call has priority for a connection. Use it when a hold could expire meanwhile.
    func write(
        _ sql: String, _ parameters: [String?], followedBy others: [Statement] = [], isUrgent: Bool = false,
        deferringColumns: Int? = nil
    )
        async throws(StoreError) -> Rows
    {
        try await mappingErrors { () async throws(DatabaseError) in
            try await RowWaiter(client: client).write(
                Statement(sql, parameters, deferringColumns: deferringColumns), followedBy: others, isUrgent: isUrgent)
        }
    }

    /// Runs one statement that only reads.
    func read(_ sql: String, _ parameters: [String?]) async throws(StoreError) -> Rows {
        try await mappingErrors { () async throws(DatabaseError) in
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
        let results = try await mappingErrors { () async throws(DatabaseError) in
            try await client.run(statements, mayCommit: false)
        }
        guard let rows = results.last else { throw .unexpectedResult }
        return rows
    }
}

extension PostgreSQLReservationStore: OrderStore, InventoryStore, SeatingStore {
    /// Exchanges a confirmed reservation for one with other units, in one statement. See `OrderStore.exchange(_:)`.
    public func exchange(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await OrderQueries(store: self).replace(replacement, isExchange: true)
    }

    /// Reads all seats of an item with their locations. See `SeatingStore.seats(ofItem:)`.
    public func seats(ofItem item: String) async throws(StoreError) -> [Seat] {
        try await seats(ofItems: [item], after: nil, limit: .max).map(\.seat)
    }

    /// Reads which seats of an item are free, or which have changed since a cursor.
    /// See `SeatingStore.availability(ofSeats:since:)`.
    public func availability(ofSeats item: String, since cursor: Int64?) async throws(StoreError) -> SeatAvailability {
        try await SeatQueries(store: self).availability(ofSeats: item, since: cursor)
    }

    /// Replaces a reservation with a linked one that has other lines, in one statement. See `OrderStore.replace(_:)`.
    public func replace(_ replacement: Replacement) async throws(StoreError) -> ResolutionOutcome {
        try await OrderQueries(store: self).replace(replacement, isExchange: false)
    }

    /// Reads the orders of these reservations, in one statement. See `OrderStore.orders(of:)`.
    public func orders(of ids: [ReservationID]) async throws(StoreError) -> [ReservationID: Order] {
        try await OrderQueries(store: self).orders(of: ids)
    }

    /// Reads the results of earlier requests, in one statement. See `OrderStore.results(of:)`.
    public func results(of names: [RequestName]) async throws(StoreError) -> [RequestResult] {
        try await OrderQueries(store: self).results(of: names)
    }

    /// Reads a page of the reservations that match a query. See `OrderStore.reservations(matching:after:limit:)`.
    public func reservations(
        matching query: ReservationQuery, after last: ReservationID?, limit: Int
    ) async throws(StoreError) -> [Reservation] {
        try await ReservationSearch(store: self, query: query, last: last, limit: limit).run()
    }

    /// Reads a page of events from the ledger, and stops at a gap that an open transaction may still fill.
    /// See `OrderStore.events(after:limit:)`.
    ///
    /// The method works only on the primary, because a standby cannot see which transactions are still writing.
    public func events(after cursor: Int64, limit: Int) async throws(StoreError) -> EventPage {
        try await FeedReader(store: self).events(after: cursor, limit: limit)
    }

    /// Replaces a holder with a pseudonym, in one transaction. See `OrderStore.erase(holder:pseudonym:)`.
    ///
    /// Only the database user who owns the tables may call this method.
    public func erase(holder: String, pseudonym: String) async throws(StoreError) -> ErasureOutcome {
        try await OrderQueries(store: self).erase(holder: holder, pseudonym: pseudonym)
    }

    /// Applies a stocktake in one transaction. See `InventoryStore.count(_:)`.
    public func count(_ stocktake: Stocktake) async throws(StoreError) -> StocktakeOutcome {
        try await InventoryQueries(store: self).count(stocktake)
    }

    /// Sets capacities and terms in one transaction. See `InventoryStore.setStock(_:terms:actor:dryRun:)`.
    public func setStock(
        _ levels: [StockLevel], terms: [ItemTerms], actor: String, dryRun: Bool
    ) async throws(StoreError) -> StockLevelOutcome {
        try await InventoryQueries(store: self).set(levels, terms: terms, actor: actor, dryRun: dryRun)
    }

    /// Closes an item for sale, or reopens it. See `InventoryStore.setClosed(_:item:actor:)`.
    public func setClosed(_ isClosed: Bool, item: String, actor: String) async throws(StoreError) -> Bool {
        try await InventoryQueries(store: self).setClosed(isClosed, item: item, actor: actor)
    }

    /// Reads a page of the items that have terms or were ever closed. See `InventoryStore.itemStates(after:limit:)`.
    public func itemStates(after last: String?, limit: Int) async throws(StoreError) -> [ItemState] {
        try await InventoryQueries(store: self).items(after: last, limit: limit)
    }

    /// Reads the terms of these items. See `InventoryStore.itemStates(of:)`.
    public func itemStates(of items: [String]) async throws(StoreError) -> [ItemState] {
        try await InventoryQueries(store: self).items(named: items)
    }

    /// Reads the totals of these items. See `InventoryStore.totals(of:)`.
    public func totals(of items: [String]) async throws(StoreError) -> [ItemTotals] {
        try await TotalsQueries(store: self).totals(of: items)
    }

    /// Reads the totals of a range of items. See `InventoryStore.totals(from:before:limit:)`.
    public func totals(from first: String, before end: String?, limit: Int) async throws(StoreError) -> [ItemTotals] {
        try await TotalsQueries(store: self).totals(from: first, before: end, limit: limit)
    }

    /// Changes whenever `itemStates` does. It is for the example service, and not part of the library's promised API.
    @_spi(ReservationService)
    public func termsVersion() async throws(StoreError) -> String {
        try await read("SELECT string_agg(version::text, ' ' ORDER BY kind) FROM reservation_terms_version", [])[0, 0]
            ?? ""
    }
}

extension PostgreSQLReservationStore: BulkReadingStore {
    package func seats(ofItems items: [String], after last: Bucket?, limit: Int) async throws(StoreError) -> [ItemSeat]
    {
        try await SeatQueries(store: self).seats(ofItems: items, after: last, limit: limit)
    }
}

extension PostgreSQLReservationStore: PaymentStore, ConsumerStore {
    /// Refuses a payment for an expired hold. See `PaymentStore.refuse(_:)`.
    public func refuse(_ payment: PaymentRefusal) async throws(StoreError) -> PaymentRefusal.Outcome {
        try await OrderQueries(store: self).refuse(payment)
    }

    /// Returns whether a payment has been refused. See `PaymentStore.isRefused(_:)`.
    public func isRefused(_ payment: PaymentRefusal) async throws(StoreError) -> Bool {
        try await OrderQueries(store: self).isRefused(payment)
    }

    /// Returns the cursor of the present. See `ConsumerStore.currentCursor()`.
    public func currentCursor() async throws(StoreError) -> Int64 {
        try await FeedReader(store: self).currentCursor()
    }

    /// Returns a consumer's position. See `ConsumerStore.position(ofConsumer:)`.
    public func position(ofConsumer name: String) async throws(StoreError) -> ConsumerPosition? {
        try await ConsumerQueries(store: self, name: name).position()
    }

    /// Saves a consumer's position. See `ConsumerStore.save(_:ofConsumer:replacing:requiring:)`.
    public func save(
        _ position: ConsumerPosition, ofConsumer name: String, replacing previous: String?,
        requiring entry: LedgerEntry?
    ) async throws(StoreError) -> Bool {
        try await ConsumerQueries(store: self, name: name).save(position, replacing: previous, requiring: entry)
    }
}
