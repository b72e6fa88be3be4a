import Foundation
import GRDB
import Reactor
import Reservations
import Synchronization

/// One call's write, with its progress and result. The connection's thread sets them, and the caller then reads them.
final class Change<Value: Sendable>: PendingWrite {
    /// Decides whether to commit, given the body's result and whether it wrote any rows.
    typealias IsKept = @Sendable (Value, Bool) -> Bool

    private let now: @Sendable () -> Date
    private let body: @Sendable (Tables) throws -> Value
    private let isKept: IsKept
    private let answer = OutlinedMutex<Result<Value, StoreError>?>(nil)
    private let committing = Atomic(false)
    private let done = Atomic(false)

    init(
        now: @escaping @Sendable () -> Date, isKept: @escaping IsKept,
        _ body: @escaping @Sendable (Tables) throws -> Value
    ) {
        self.now = now
        self.isKept = isKept
        self.body = body
    }

    func write(_ db: Database) throws -> Bool {
        let before = db.totalChangesCount
        let value = try body(Tables(db: db, now: now()))
        answer.withLock { $0 = .success(value) }
        return isKept(value, db.totalChangesCount != before)
    }

    func fail(with error: StoreError) { answer.withLock { $0 = .failure(error) } }

    /// Whether the commit has begun: from there on a failure may have had an effect.
    var isCommitting: Bool {
        get { committing.load(ordering: .relaxed) }
        set { committing.store(newValue, ordering: .relaxed) }
    }

    /// Whether the transaction has committed, or has rolled back on purpose.
    var isDone: Bool {
        get { done.load(ordering: .relaxed) }
        set { done.store(newValue, ordering: .relaxed) }
    }

    func result() throws(StoreError) -> Value {
        guard let answer = answer.withLock({ $0 }) else { throw Self.withoutResult }
        return try answer.get()
    }

    static var withoutResult: StoreError { StoreError(.failed, "A transaction ended without a result.") }
}

/// Commits several calls in one transaction (group commit), because a short transaction mostly waits for the disk.
///
/// The call whose turn it is, the leader, lets waiting calls join as followers. Each follower writes in its own
/// savepoint, in queue order, and is resumed after the commit. If a follower fails, only its changes are rolled back,
/// and it returns to the queue to commit alone. If the whole transaction fails without effect, all followers return to
/// the queue.
struct SharedCommit {
    let line: WriteQueue
    let db: Database
    /// The leader's call.
    let call: BusyWait.Call

    /// How long followers may join. This is short, because other processes are waiting for the write lock.
    private static let joinWindow: Duration = .milliseconds(1)

    /// - Parameter takesOthers: whether waiting calls may join.
    func run<Value>(_ change: Change<Value>, takesOthers: Bool) throws {
        var followers = Followers()
        do {
            try commit(change) { if takesOthers { try admit(&followers) } }
            for follower in followers.succeeded { follower.resume() }
            line.putBack(followers.failed, isAlone: true)
        } catch {
            let failure = StoreError(error, isCommitting: change.isCommitting)
            guard failure.effect == .none else {
                for follower in followers.succeeded { follower.fail(with: failure) }
                line.putBack(followers.failed, isAlone: true)
                throw error
            }
            // If the leader was cancelled, no follower caused the failure, so they may share a commit again.
            let isCancelled = call.isCancelled || failure.code == .cancelled
            line.putBack(followers.all, isAlone: !isCancelled)
            guard !followers.all.isEmpty, !isCancelled else { throw error }
            change.isCommitting = false
            try commit(change) {}
        }
    }

    private func commit<Value>(_ change: Change<Value>, with writeFollowers: () throws -> Void) throws {
        try db.inTransaction(.immediate) {
            guard try change.write(db) else { return .rollback }
            try writeFollowers()
            change.isCommitting = true
            return .commit
        }
        change.isDone = true
    }

    /// Runs the writes of waiting calls. Throws if a follower's failure has made SQLite roll back the whole
    /// transaction, because nothing may be committed then. GRDB's `inSavepoint` would hide that, since it throws only
    /// the first error.
    private func admit(_ followers: inout Followers) throws {
        let end = ContinuousClock.now + Self.joinWindow
        while .now < end, let follower = line.takeFollower() {
            followers.all.append(follower)
            try db.execute(sql: "SAVEPOINT follower")
            var isKept = false
            do {
                isKept = try follower.pendingWrite.write(db)
                followers.succeeded.append(follower)
            } catch {
                followers.failed.append(follower)
            }
            if !isKept { try db.execute(sql: "ROLLBACK TO SAVEPOINT follower") }
            try db.execute(sql: "RELEASE SAVEPOINT follower")
        }
    }

    /// The calls that joined the transaction, in queue order.
    private struct Followers {
        var all: [WriteQueue.Follower] = []
        /// The followers whose changes are in the transaction, or that made none.
        var succeeded: [WriteQueue.Follower] = []
        /// The followers that threw an error and were rolled back.
        var failed: [WriteQueue.Follower] = []
    }
}
