import Dispatch
import Foundation
import GRDB
import Reactor
import Reservations

/// The connections to one file: one that writes, some that read. All of SQLite runs on their threads.
final class Connections: Sendable {
    private struct State {
        var isClosed = false
        var running = 0
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let pool: DatabasePool
    private let busy: BusyWait
    private let queue: WriteQueue
    private let busyTimeout: Duration
    private let now: @Sendable () -> Date
    private let state = OutlinedMutex(State())
    private let file: FileIdentity

    private init(pool: DatabasePool, busy: BusyWait, _ options: SQLiteReservationStore.Configuration) {
        self.pool = pool
        file = FileIdentity(of: pool.path)
        self.busy = busy
        queue = WriteQueue(maximumWaiters: options.maximumWaiters)
        busyTimeout = options.busyTimeout
        now = options.now
    }

    var path: String { pool.path }

    // MARK: Opening and closing

    /// Opens the file, and creates it if it is missing.
    static func open(_ path: String, _ options: SQLiteReservationStore.Configuration) async throws(StoreError)
        -> Connections
    {
        let busy = BusyWait()
        let result = await onThread { () -> Result<DatabasePool, any Error> in
            Result { try openPool(FileIdentity.absolute(path), options, busy) }
        }
        switch result {
        case .success(let pool): return Connections(pool: pool, busy: busy, options)
        case .failure(let error):
            let failure = StoreError(error)
            guard failure.code == .busy else { throw failure }
            throw StoreError(
                .busy,
                "\(WriteLockHolder.describe(databaseAt: path)) was writing to the database for too long: try again.")
        }
    }

    private static func openPool(
        _ path: String, _ options: SQLiteReservationStore.Configuration, _ busy: BusyWait
    ) throws -> DatabasePool {
        var configuration = GRDB.Configuration()
        configuration.label = "reservations"
        configuration.busyMode = .callback { busy.goesOn(after: $0) }
        configuration.maximumReaderCount = options.maximumReaders
        configuration.prepareDatabase { db in
            try SQLiteVersion.check(try String.fetchOne(db, sql: "SELECT sqlite_version()") ?? "")
            // On macOS, a plain fsync leaves the data in the drive's cache.
            try db.execute(sql: "PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON")
        }
        let deadline = ContinuousClock.now + options.busyTimeout
        // To make a missing `-wal` file, SQLite may have to wait for another process's transaction.
        busy.begin(BusyWait.Call(until: deadline))
        defer { busy.end() }
        while true {
            do {
                let pool = try DatabasePool(path: path, configuration: configuration)
                // Creating the pool sets `synchronous` to NORMAL, with which a power failure loses the last commits.
                try pool.writeWithoutTransaction { db in
                    try db.execute(sql: "PRAGMA synchronous = FULL")
                    if let pages = options.maximumPages { try db.execute(sql: "PRAGMA max_page_count = \(pages)") }
                }
                return pool
            } catch let error as DatabaseError where error.resultCode == .SQLITE_BUSY && .now < deadline {
                // When several processes create the file at once, SQLite fails instead of waiting, to avoid a deadlock.
                // Sleeping is safe here, because no other work shares this thread.
                Thread.sleep(forTimeInterval: .random(in: 0.001...0.02))
            }
        }
    }

    /// Returns when all calls have ended and the file is closed.
    func close() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let isIdle = state.withLock { state in
                state.isClosed = true
                if state.running > 0 { state.waiting.append(continuation) }
                return state.running == 0
            }
            if isIdle { continuation.resume() }
        }
        await Self.onThread { [pool, file, busy] in
            // The last connection to close is a reader, which leaves the `-wal` file as it is. A copy of the main file
            // would then lack the log's commits, and a backup copied over it would have them applied. So checkpoint and
            // truncate the log, but do not wait: if other processes still use it, the last one does this.
            try? pool.writeWithoutTransaction { db in
                try file.check()
                busy.begin(BusyWait.Call(until: .now))
                defer { busy.end() }
                try db.execute(sql: "PRAGMA wal_checkpoint(TRUNCATE)")
            }
            try? pool.close()
        }
    }

    /// Runs blocking work outside the cooperative thread pool.
    static func onThread<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(returning: body()) }
        }
    }

    private func enter() throws(StoreError) {
        let isOpen = state.withLock { state in
            if !state.isClosed { state.running += 1 }
            return !state.isClosed
        }
        guard isOpen else { throw StoreError(.closed, "The store was closed.", attempts: 0) }
    }

    private func leave() {
        let waiting = state.withLock { state in
            state.running -= 1
            guard state.running == 0 else { return [] as [CheckedContinuation<Void, Never>] }
            defer { state.waiting = [] }
            return state.waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    // MARK: Transactions

    /// Runs `body` on one snapshot, concurrently with other reads and writes.
    func read<Value: Sendable>(_ body: @escaping @Sendable (Tables) throws -> Value) async throws(StoreError) -> Value {
        try enter()
        defer { leave() }
        do {
            return try await pool.read { [now, file] db in
                let value = try body(Tables(db: db, now: now()))
                // If the file was replaced, this result is stale: its units may have been sold again in the new file.
                try file.check()
                return value
            }
        } catch {
            throw StoreError(error)
        }
    }

    /// Runs `body` in a transaction that takes the write lock first, so that nothing it reads can change before it
    /// writes.
    ///
    /// Cancelling the task interrupts the running statement and rolls back. Once the commit has begun, the caller gets
    /// the transaction's result despite a cancellation.
    ///
    /// - Parameters:
    ///   - isShort: whether the write may share a commit, and so a sync to disk, with other calls.
    ///   - isKept: decides whether to commit. By default, the change is committed if it has written a row.
    func write<Value: Sendable>(
        _ call: BusyWait.Call? = nil, isShort: Bool = true, isKept: @escaping Change<Value>.IsKept = { $1 },
        _ body: @escaping @Sendable (Tables) throws -> Value
    ) async throws(StoreError) -> Value {
        let call = call ?? self.call()
        try enter()
        defer { leave() }
        let change = Change(now: now, isKept: isKept, body)
        guard try await queue.enter(call, isShort ? change : nil) else { return try change.result() }
        return try await commit(change, of: call, isShort: isShort)
    }

    /// Creates a call whose timeout starts now.
    ///
    /// - Parameter patience: how long the call may wait. It is capped at `busyTimeout`, which is also the default.
    func call(patience: Duration? = nil) -> BusyWait.Call {
        BusyWait.Call(until: .now + min(patience ?? busyTimeout, busyTimeout))
    }

    /// Commits the change during the call's turn in the write queue, and then passes the turn on.
    private func commit<Value: Sendable>(
        _ change: Change<Value>, of call: BusyWait.Call, isShort: Bool
    ) async throws(StoreError) -> Value {
        defer { queue.leave() }
        do {
            return try await withTaskCancellationHandler {
                try await pool.writeWithoutTransaction { [busy, queue, file] db in
                    try file.check()
                    busy.begin(call)
                    defer { busy.end() }
                    try SharedCommit(line: queue, db: db, call: call).run(change, takesOthers: isShort)
                    return try change.result()
                }
            } onCancel: {
                call.cancel()
            }
        } catch {
            // If the transaction has completed, return its result despite the error.
            if change.isDone, let value = try? change.result() { return value }
            let failure = StoreError(error, isCommitting: change.isCommitting)
            // SQLite reports a cancelled wait as a timeout, and an interrupted transaction as aborted.
            if failure.effect == .none, call.isCancelled { throw .cancelled(attempts: call.attempts) }
            throw failure.after(attempts: call.attempts)
        }
    }

    /// Copies one snapshot, concurrently with other reads and writes.
    func backup(to path: String) async throws(StoreError) {
        try enter()
        defer { leave() }
        try file.check()
        try await Backup.run { [pool] in try Backup.write(pool, to: path) }
    }

    /// The number of calls in the write queue, for tests.
    var waitingWriters: Int { queue.length }

    /// Lets tests run their own SQL on the writing connection.
    func withWriter<Value: Sendable>(_ body: @escaping @Sendable (Database) throws -> Value) async throws -> Value {
        try await pool.writeWithoutTransaction { try body($0) }
    }
}
