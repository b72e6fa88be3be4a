import Dispatch
import Foundation
import GRDB
import Reservations
import Synchronization

/// The connections to one file: one that writes, some that read. All of SQLite runs on their threads.
final class Connections: Sendable {
    private struct State {
        var isClosed = false
        var running = 0
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let pool: DatabasePool
    private let busy: BusyWait
    private let line: WriteQueue
    private let busyTimeout: Duration
    private let now: @Sendable () -> Date
    private let state = Mutex(State())
    private let file: FileIdentity

    private init(pool: DatabasePool, busy: BusyWait, _ options: SQLiteReservationStore.Configuration) {
        self.pool = pool
        file = FileIdentity(of: pool.path)
        self.busy = busy
        line = WriteQueue(maximumWaiters: options.maximumWaiters)
        busyTimeout = options.busyTimeout
        now = options.now
    }

    var path: String { pool.path }

    // MARK: Opening and closing

    /// Opens the file, or makes it.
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
                // After the pool has been made, which sets it to NORMAL: with that, a power failure loses the last commits.
                try pool.writeWithoutTransaction { db in
                    try db.execute(sql: "PRAGMA synchronous = FULL")
                    if let pages = options.maximumPages { try db.execute(sql: "PRAGMA max_page_count = \(pages)") }
                }
                return pool
            } catch let error as DatabaseError where error.resultCode == .SQLITE_BUSY && .now < deadline {
                // Several processes that make the same file at the same moment: SQLite does not wait where that could
                // be a deadlock. This thread is nobody else's.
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
            // The last connection to close is a reader, which leaves the `-wal` as it is. A copy of the file alone would lack its
            // commits, and a backup that is copied over the file would get them. So write them into the file, and empty the log.
            // Wait for nobody: if other processes still use it, the last of them does it.
            try? pool.writeWithoutTransaction { db in
                try file.check()
                busy.begin(BusyWait.Call(until: .now))
                defer { busy.end() }
                try db.execute(sql: "PRAGMA wal_checkpoint(TRUNCATE)")
            }
            try? pool.close()
        }
    }

    /// Runs what blocks on a thread of its own.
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

    /// One snapshot, concurrent with everything else.
    func read<Value: Sendable>(_ body: @escaping @Sendable (Tables) throws -> Value) async throws(StoreError) -> Value {
        try enter()
        defer { leave() }
        do {
            return try await pool.read { [now, file] db in
                let value = try body(Tables(db: db, now: now()))
                // What an old file says may have been sold again in the one that took its place.
                try file.check()
                return value
            }
        } catch {
            throw StoreError(error)
        }
    }

    /// One transaction that has the write lock from its beginning, so that nothing it reads can change before it writes.
    ///
    /// When the task is cancelled, a statement under way is interrupted and everything is rolled back; from the commit on,
    /// the answer is that of the transaction.
    ///
    /// - Parameters:
    ///   - isShort: whether it may share one commit, and so one write to the disk, with other calls.
    ///   - isKept: by default, it is committed if it has written a row.
    func write<Value: Sendable>(
        _ call: BusyWait.Call? = nil, isShort: Bool = true, isKept: @escaping Change<Value>.IsKept = { $1 },
        _ body: @escaping @Sendable (Tables) throws -> Value
    ) async throws(StoreError) -> Value {
        let call = call ?? self.call()
        try enter()
        defer { leave() }
        let change = Change(now: now, isKept: isKept, body)
        guard try await line.enter(call, isShort ? change : nil) else { return try change.result() }
        return try await commit(change, of: call, isShort: isShort)
    }

    /// A transaction that begins to wait now.
    ///
    /// - Parameter patience: how long, at most as long as the store waits anyway.
    func call(patience: Duration? = nil) -> BusyWait.Call {
        BusyWait.Call(until: .now + min(patience ?? busyTimeout, busyTimeout))
    }

    /// Runs in the call's turn, and ends it.
    private func commit<Value: Sendable>(
        _ change: Change<Value>, of call: BusyWait.Call, isShort: Bool
    ) async throws(StoreError) -> Value {
        defer { line.leave() }
        do {
            return try await withTaskCancellationHandler {
                try await pool.writeWithoutTransaction { [busy, line, file] db in
                    try file.check()
                    busy.begin(call)
                    defer { busy.end() }
                    try SharedCommit(line: line, db: db, call: call).run(change, takesOthers: isShort)
                    return try change.result()
                }
            } onCancel: {
                call.cancel()
            }
        } catch {
            // Whatever else went wrong, what is committed is the answer.
            if change.isDone, let value = try? change.result() { return value }
            let failure = StoreError(error, isCommitting: change.isCommitting)
            // SQLite reports a cancelled wait as a timeout, and an interrupted transaction as aborted.
            if failure.effect == .none, call.isCancelled { throw .cancelled(attempts: call.attempts) }
            throw failure.after(attempts: call.attempts)
        }
    }

    /// One snapshot, concurrent with everything else.
    func backup(to path: String) async throws(StoreError) {
        try enter()
        defer { leave() }
        try file.check()
        try await Backup.run { [pool] in try Backup.write(pool, to: path) }
    }

    /// For tests: how many of this process wait for their turn to write.
    var waitingWriters: Int { line.length }

    /// For tests: SQL by hand, on the writing connection.
    func withWriter<Value: Sendable>(_ body: @escaping @Sendable (Database) throws -> Value) async throws -> Value {
        try await pool.writeWithoutTransaction { try body($0) }
    }
}
