import Foundation
import GRDB
import Reservations
import Synchronization

/// What one call writes, and how far it came. Written on the connection's thread, read after it.
final class Change<Value: Sendable>: PendingWrite {
    /// Whether to commit, by the answer and by whether rows were written.
    typealias IsKept = @Sendable (Value, Bool) -> Bool

    private let now: @Sendable () -> Date
    private let body: @Sendable (Tables) throws -> Value
    private let isKept: IsKept
    private let answer = Mutex<Result<Value, StoreError>?>(nil)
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

    func isLost(_ error: StoreError) { answer.withLock { $0 = .failure(error) } }

    /// Whether the commit has begun: from there on a failure may have had an effect.
    var isCommitting: Bool {
        get { committing.load(ordering: .relaxed) }
        set { committing.store(newValue, ordering: .relaxed) }
    }

    /// Whether the transaction has ended as it should.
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

/// Commits several calls in one transaction: a short one mostly waits for the disk, and one wait is enough for all.
///
/// The call whose turn it is lets waiting calls join. Each writes in a savepoint of its own, in the order of the line,
/// and is answered after the commit. If one fails, only its changes are rolled back; it returns to the line, and must
/// commit alone. If the whole transaction fails without effect, all that joined return to the line.
struct SharedCommit {
    let line: WriteQueue
    let db: Database
    /// Whose turn it is.
    let call: BusyWait.Call

    /// How long calls may join: other processes wait for a moment in which nobody writes.
    private static let longest: Duration = .milliseconds(1)

    /// - Parameter takesOthers: whether waiting calls may join.
    func run<Value>(_ change: Change<Value>, takesOthers: Bool) throws {
        var others = Others()
        do {
            try commit(change) { if takesOthers { try takeAlong(&others) } }
            for follower in others.aboard { follower.isOver() }
            line.putBack(others.refused, isAlone: true)
        } catch {
            let failure = StoreError(error, isCommitting: change.isCommitting)
            guard failure.effect == .none else {
                for follower in others.aboard { follower.isLost(failure) }
                line.putBack(others.refused, isAlone: true)
                throw error
            }
            // Where this one was cancelled, nothing is wrong with the others.
            let isCancelled = call.isCancelled || failure.code == .cancelled
            line.putBack(others.all, isAlone: !isCancelled)
            guard !others.all.isEmpty, !isCancelled else { throw error }
            change.isCommitting = false
            try commit(change) {}
        }
    }

    private func commit<Value>(_ change: Change<Value>, with others: () throws -> Void) throws {
        try db.inTransaction(.immediate) {
            guard try change.write(db) else { return .rollback }
            try others()
            change.isCommitting = true
            return .commit
        }
        change.isDone = true
    }

    /// Throws when a failed call cannot be rolled back alone, because the database has rolled back everything: then
    /// nothing may be committed. GRDB's `inSavepoint` would hide that, since it throws the first error only.
    private func takeAlong(_ others: inout Others) throws {
        let end = ContinuousClock.now + Self.longest
        while .now < end, let follower = line.takePendingWrite() {
            others.all.append(follower)
            try db.execute(sql: "SAVEPOINT follower")
            var isKept = false
            do {
                isKept = try follower.pendingWrite.write(db)
                others.aboard.append(follower)
            } catch {
                others.refused.append(follower)
            }
            if !isKept { try db.execute(sql: "ROLLBACK TO SAVEPOINT follower") }
            try db.execute(sql: "RELEASE SAVEPOINT follower")
        }
    }

    /// The calls that joined, in the order of the line.
    private struct Others {
        var all: [WriteQueue.Follower] = []
        /// Their changes are in the transaction, or they made none.
        var aboard: [WriteQueue.Follower] = []
        /// They failed, and were rolled back.
        var refused: [WriteQueue.Follower] = []
    }
}
