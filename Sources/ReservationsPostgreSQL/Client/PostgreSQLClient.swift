import Reactor
import Synchronization

/// An asynchronous PostgreSQL client with a pool of connections on one reactor.
///
/// The actor runs on the same reactor as its connections, so a call switches threads only once in each direction. The
/// code that creates a client must close it.
package actor PostgreSQLClient {
    package nonisolated let reactor: Reactor
    package nonisolated let configuration: ClientConfiguration
    private nonisolated let ownsReactor: Bool
    private let pool: Pool

    package nonisolated var unownedExecutor: UnownedSerialExecutor { reactor.asUnownedSerialExecutor() }

    /// - Parameters:
    ///   - reactor: where to run; `nil` for a Reactor of its own, which ``close()`` stops.
    ///   - onNotice: gets the server's notices, on the Reactor.
    package init(
        _ configuration: ClientConfiguration, reactor: Reactor? = nil,
        onNotice: (@Sendable (String) -> Void)? = nil
    ) throws(DatabaseError) {
        try self.init(configuration, reactor: reactor, lookup: Resolver.systemLookup, onNotice: onNotice)
    }

    init(
        _ configuration: ClientConfiguration, reactor: Reactor?, lookup: @escaping Resolver.Lookup,
        onNotice: (@Sendable (String) -> Void)? = nil
    ) throws(DatabaseError) {
        self.configuration = configuration
        ownsReactor = reactor == nil
        self.reactor = try Self.resolve(reactor)
        pool = Pool(configuration: configuration, reactor: self.reactor, lookup: lookup, onNotice: onNotice)
    }

    private static func resolve(_ reactor: Reactor?) throws(DatabaseError) -> Reactor {
        if let reactor { return reactor }
        do throws(ReactorError) {
            return try Reactor(name: "postgresql")
        } catch {
            throw DatabaseError(.connectFailed, "The store cannot create its event loop: \(error).")
        }
    }

    // MARK: One round trip

    /// Runs the statements as one transaction in one round trip, unless they have a `BEGIN` and a `COMMIT` of their own.
    ///
    /// - Parameters:
    ///   - mayCommit: whether a lost response leaves the effect unknown. Pass `false` for statements that only read.
    ///   - isUrgent: whether the call has priority over others that wait for a connection.
    ///   - timeout: how long the call may take once it has a connection. The default comes from the configuration.
    package func run(
        _ statements: [Statement], mayCommit: Bool, isUrgent: Bool = false, timeout: Duration? = nil
    ) async throws(DatabaseError) -> [Rows] {
        let timeout = timeout ?? configuration.answerTimeout
        try Self.check(statements)
        return try await perform { pool, call, completion in
            pool.perform(
                statements, mayCommit: mayCommit, isUrgent: isUrgent, timeout: timeout, call, completion)
        }
    }

    /// Runs one statement as a transaction of its own.
    package func query(
        _ sql: String, _ parameters: [String?] = [], mayCommit: Bool = true, isUrgent: Bool = false
    ) async throws(DatabaseError) -> Rows {
        let results = try await run([Statement(sql, parameters)], mayCommit: mayCommit, isUrgent: isUrgent)
        guard let rows = results.last else { throw DatabaseError(.failed, "PostgreSQL returned no result.") }
        return rows
    }

    /// Runs one statement that may wait for rows, and tells whether the pool has allowed that: see ``RowWaiter``.
    func write(
        _ statement: Statement, followedBy others: [Statement] = [], isUrgent: Bool, lockTimeout: Duration?
    ) async -> (result: Result<Rows, DatabaseError>, didWait: Bool) {
        do throws(DatabaseError) {
            try Self.check([statement] + others)
            return try await perform { pool, call, completion in
                pool.perform(
                    [statement] + others, mayCommit: true, isUrgent: isUrgent,
                    rowWait: Pool.RowWait(lockTimeout: lockTimeout),
                    timeout: self.configuration.answerTimeout, call
                ) { result in
                    let missing = DatabaseError(.failed, "PostgreSQL returned no result.")
                    let rows = result.flatMap {
                        $0.dropLast(others.count).last.map(Result.success) ?? .failure(missing)
                    }
                    completion(.success((rows, !call.wasDeniedRowWait)))
                }
            }
        } catch {
            return (.failure(error), true)
        }
    }

    // MARK: Several round trips

    /// Runs `body` between `BEGIN` and `COMMIT` on one connection, and rolls back on an error or cancellation.
    ///
    /// - Parameter timeout: how long each round trip may take; by default as configured.
    package nonisolated func withTransaction<Answer: Sendable>(
        timeout: Duration? = nil, _ body: @Sendable (Transaction) async throws(DatabaseError) -> Answer
    ) async throws(DatabaseError) -> Answer {
        let transaction = Transaction(
            client: self, connection: try await acquire(), timeout: timeout ?? configuration.answerTimeout)
        do throws(DatabaseError) {
            _ = try await transaction.run("BEGIN ISOLATION LEVEL READ COMMITTED")
            let answer = try await body(transaction)
            guard !Task.isCancelled else { throw DatabaseError(.cancelled, "The task was cancelled.") }
            try await transaction.commit()
            await release(transaction.connection)
            return answer
        } catch {
            await rollBack(transaction.connection)
            throw error
        }
    }

    private func acquire() async throws(DatabaseError) -> PoolMachine.ConnectionID {
        try await perform { pool, call, completion in
            pool.acquire(call, completion: completion)
        }
    }

    private func release(_ id: PoolMachine.ConnectionID) {
        pool.release(id)
    }

    /// Runs even if the task was cancelled: the connection returns to the pool clean, or is closed.
    private func rollBack(_ id: PoolMachine.ConnectionID) async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let batch = Batch(
                statements: [Statement("ROLLBACK")], mayCommit: false, deadline: .now + Session.cancelGrace
            ) { _ in continuation.resume() }
            pool.run(batch, on: id, Pool.Call())
        }
        pool.release(id)
    }

    private static func check(_ statements: [Statement]) throws(DatabaseError) {
        guard !statements.contains(where: \.holdsZeroByte) else {
            throw DatabaseError(.failed, "A text with a zero byte cannot be stored.")
        }
    }

    fileprivate func run(
        _ statements: [Statement], on id: PoolMachine.ConnectionID, mayCommit: Bool, timeout: Duration
    ) async throws(DatabaseError) -> [Rows] {
        try Self.check(statements)
        return try await perform { pool, call, completion in
            let deadline = Instant.now + timeout
            pool.run(
                Batch(statements: statements, mayCommit: mayCommit, deadline: deadline, completion: completion), on: id,
                call)
        }
    }

    // MARK: Between callbacks and tasks

    private func perform<Answer: Sendable>(
        _ start: (Pool, Pool.Call, @escaping (Result<Answer, DatabaseError>) -> Void) -> Void
    ) async throws(DatabaseError) -> Answer {
        guard !Task.isCancelled else {
            throw DatabaseError(.cancelled, "The task was cancelled before it sent a statement.")
        }
        let handle = CallHandle(Pool.Call())
        let result: Result<Answer, DatabaseError> = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                start(pool, handle.call) { continuation.resume(returning: $0) }
            }
        } onCancel: {
            // Runs on the Reactor after the call has been started there.
            reactor.execute { self.assumeIsolated { $0.pool.cancel(handle.call) } }
        }
        return try result.get()
    }

    /// Guard: the call's state is accessed only on the reactor.
    private final class CallHandle: @unchecked Sendable {
        let call: Pool.Call

        init(_ call: Pool.Call) {
            self.call = call
        }
    }

    // MARK: Lifecycle

    /// Opens the minimum number of connections before any call needs one.
    package func start() {
        pool.start()
    }

    package struct Counts: Sendable, Hashable {
        /// The number of connections that are open or being opened.
        package let connections: Int
        package let idle: Int
        package let waiters: Int
        /// All connections are in use, and nobody waits.
        package var isBusy: Bool { connections > 0 && idle == 0 && waiters == 0 }
    }

    package var counts: Counts {
        Counts(connections: pool.connectionCount, idle: pool.idleCount, waiters: pool.waiterCount)
    }

    /// How many attempts to connect are waiting for a DNS lookup.
    var lookupCount: Int { pool.lookupCount }

    /// Takes no more work, waits for what is under way, and closes.
    ///
    /// Stops the Reactor if the client made it; must not be awaited by a task that runs on that Reactor.
    package nonisolated func close() async {
        await drain()
        if ownsReactor { await reactor.stopAndWait() }
    }

    private func drain() async {
        await withCheckedContinuation { continuation in
            pool.close { continuation.resume() }
        }
    }
}

/// One connection between `BEGIN` and `COMMIT`.
package struct Transaction: Sendable {
    fileprivate let client: PostgreSQLClient
    fileprivate let connection: PoolMachine.ConnectionID
    fileprivate let timeout: Duration

    /// Runs one statement.
    package func run(_ sql: String, _ parameters: [String?] = []) async throws(DatabaseError) -> Rows {
        let results = try await client.run(
            [Statement(sql, parameters)], on: connection, mayCommit: false, timeout: timeout)
        guard let rows = results.last else { throw DatabaseError(.failed, "PostgreSQL returned no result.") }
        return rows
    }

    /// Runs several statements in one round trip.
    package func run(_ statements: [Statement]) async throws(DatabaseError) -> [Rows] {
        try await client.run(statements, on: connection, mayCommit: false, timeout: timeout)
    }

    /// Fetches a query's rows in pages that fit into a socket's buffer. If this process freezes, the server is then idle
    /// and ends the transaction after its timeout. No timeout applies while it is blocked in sending.
    func fetch(_ sql: String, _ parameters: [String?], pageSize: Int) async throws(DatabaseError) -> Rows {
        let next: Statement = Statement("FETCH \(pageSize) FROM pages", isPrepared: false)
        var page: Rows = try await run([Statement("DECLARE pages NO SCROLL CURSOR FOR " + sql, parameters), next])[1]
        var values: [String?] = page.values
        while page.count == pageSize {
            page = try await run([next])[0]
            values += page.values
        }
        _ = try await run("CLOSE pages")
        return Rows(columnCount: page.columnCount, values: values, affected: 0)
    }

    /// Like ``fetch(_:_:pageSize:)``, for rows whose size varies widely. It runs the query twice, so that must only read.
    func fetch(query: String, _ parameters: [String?]) async throws(DatabaseError) -> Rows {
        let widest: Rows = try await run("SELECT max(octet_length(t::text)) FROM (\(query)) t", parameters)
        let bytesPerPage: Int = 64_000
        let framingPerRow: Int = 40
        let bytesPerRow: Int = (widest[0, 0].flatMap { Int($0) } ?? 0) + framingPerRow
        // Even 25 of the widest rows, which are terms of 4 KB, fit into a socket.
        return try await fetch(query, parameters, pageSize: max(bytesPerPage / bytesPerRow, 25))
    }

    /// A connection that breaks from here on leaves the effect unknown.
    fileprivate func commit() async throws(DatabaseError) {
        let results = try await client.run([Statement("COMMIT")], on: connection, mayCommit: true, timeout: timeout)
        // In a failed transaction, `COMMIT` rolls back without reporting an error.
        guard results.last?.isRollback == false else {
            throw DatabaseError(.failed, "The transaction was rolled back, because one of its statements had failed.")
        }
    }
}
