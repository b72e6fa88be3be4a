import GRDB
import Reservations
import Synchronization

/// The changes of a waiting call, which another call may commit in its own transaction.
protocol PendingWrite: Sendable {
    /// Writes inside that transaction. Returns whether to keep the changes.
    func write(_ db: Database) throws -> Bool
    /// Nobody knows what became of the transaction.
    func isLost(_ error: StoreError)
}

/// The line of this process's calls that want to write: first come, first served, with a maximum length, and a deadline
/// for each call. A call that waits here holds no thread.
final class WriteQueue: Sendable {
    fileprivate enum Entry {
        case turn, over, full, late, cancelled
    }

    fileprivate struct Waiter {
        let call: BusyWait.Call
        /// `nil` for a call that must commit alone.
        var pendingWrite: (any PendingWrite)?
        let continuation: CheckedContinuation<Entry, Never>
    }

    /// A call that was taken out of the line to join a transaction. It still waits: answer it, or put it back, once.
    struct Follower {
        let pendingWrite: any PendingWrite
        fileprivate let waiter: Waiter

        /// Its changes are committed, or it made none.
        func isOver() { waiter.continuation.resume(returning: .over) }

        /// Nobody knows whether its changes are committed.
        func isLost(_ error: StoreError) {
            pendingWrite.isLost(error.after(attempts: waiter.call.attempts))
            isOver()
        }
    }

    fileprivate struct State {
        var isTaken = false
        var waiting: [Waiter] = []
    }

    private let maximumWaiters: Int
    private let state = Mutex(State())

    init(maximumWaiters: Int) {
        self.maximumWaiters = maximumWaiters
    }

    /// How many wait, for tests.
    var length: Int { state.withLock { $0.waiting.count } }

    /// Returns when it is the call's turn, which ``leave()`` ends, or when another call has committed it.
    ///
    /// - Parameter pendingWrite: `nil` for a call that must commit alone.
    /// - Returns: whether it is its turn: otherwise all is done.
    func enter(_ call: BusyWait.Call, _ pendingWrite: (any PendingWrite)?) async throws(StoreError) -> Bool {
        let isFree = state.withLock { state in
            defer { state.isTaken = true }
            return !state.isTaken
        }
        if isFree { return true }
        switch await wait(call, pendingWrite) {
        case .turn: return true
        case .over: return false
        case .full:
            throw StoreError(
                .busy,
                "\(maximumWaiters) calls are already waiting to write to the database: try again, or raise `maximumWaiters`.",
                attempts: 0)
        case .late: throw .tooLate(attempts: call.attempts)
        case .cancelled: throw .cancelled(attempts: call.attempts)
        }
    }

    private func wait(_ call: BusyWait.Call, _ pendingWrite: (any PendingWrite)?) async -> Entry {
        let alarm = Task {
            try await Task.sleep(until: call.deadline, clock: .continuous)
            self.dismiss(call, .late)
        }
        defer { alarm.cancel() }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waiter = Waiter(call: call, pendingWrite: pendingWrite, continuation: continuation)
                let entry = state.withLock { $0.append(waiter, maximumWaiters) }
                if let entry { continuation.resume(returning: entry) }
            }
        } onCancel: {
            // Before the lock: a call that is not in the line yet must find this when it enters.
            call.cancel()
            dismiss(call, .cancelled)
        }
    }

    private func dismiss(_ call: BusyWait.Call, _ entry: Entry) {
        let waiter = state.withLock { state in
            state.waiting.firstIndex { $0.call === call }.map { state.waiting.remove(at: $0) }
        }
        waiter?.continuation.resume(returning: entry)
    }

    /// The next call, if it may join the transaction of the one whose turn it is.
    func takePendingWrite() -> Follower? {
        state.withLock { state in
            guard let next = state.waiting.first, let pendingWrite = next.pendingWrite, !next.call.isCancelled else {
                return nil
            }
            state.waiting.removeFirst()
            next.call.countTry()
            return Follower(pendingWrite: pendingWrite, waiter: next)
        }
    }

    /// Calls that were not committed return to the front of the line, however many wait.
    ///
    /// - Parameter isAlone: whether each must commit alone from now on, since one of them may be faulty.
    func putBack(_ followers: [Follower], isAlone: Bool) {
        guard !followers.isEmpty else { return }
        let gone = state.withLock { state in
            var (back, gone): ([Waiter], [(Waiter, Entry)]) = ([], [])
            for var waiter in followers.map(\.waiter) {
                // A timeout or cancellation meanwhile did not find the call.
                if waiter.call.isCancelled {
                    gone.append((waiter, .cancelled))
                } else if waiter.call.isLate {
                    gone.append((waiter, .late))
                } else {
                    if isAlone { waiter.pendingWrite = nil }
                    back.append(waiter)
                }
            }
            state.waiting.insert(contentsOf: back, at: 0)
            return gone
        }
        for (waiter, entry) in gone { waiter.continuation.resume(returning: entry) }
    }

    /// Gives the turn to the next.
    func leave() {
        let next = state.withLock { state -> Waiter? in
            guard state.waiting.isEmpty else { return state.waiting.removeFirst() }
            state.isTaken = false
            return nil
        }
        next?.continuation.resume(returning: .turn)
    }
}

extension WriteQueue.State {
    /// The answer, if it is known at once; `nil` if the call waits.
    fileprivate mutating func append(_ waiter: WriteQueue.Waiter, _ maximum: Int) -> WriteQueue.Entry? {
        if waiter.call.isCancelled { return .cancelled }
        // Even if the call is late: nobody was before it, so it may try once.
        if !isTaken {
            isTaken = true
            return .turn
        }
        // The timeout may have come before the call was in the line.
        if waiter.call.isLate { return .late }
        if waiting.count >= maximum { return .full }
        waiting.append(waiter)
        return nil
    }
}

extension StoreError {
    static func cancelled(attempts: Int) -> StoreError {
        StoreError(.cancelled, "The task was cancelled; nothing was changed.", attempts: attempts)
    }

    fileprivate static func tooLate(attempts: Int) -> StoreError {
        StoreError(
            .busy, "Other calls in this process were writing to the database for too long: try again.",
            attempts: attempts)
    }
}
