import GRDB
import Reactor
import Reservations

/// The changes of a waiting call, which another call may commit in its own transaction.
protocol PendingWrite: Sendable {
    /// Writes inside that transaction. Returns whether to keep the changes.
    func write(_ db: Database) throws -> Bool
    /// Records that the shared transaction failed with an unknown effect.
    func fail(with error: StoreError)
}

/// A bounded FIFO queue of this process's calls that want to write. Each call has a deadline, and occupies no thread
/// while it waits.
final class WriteQueue: Sendable {
    fileprivate enum WaitOutcome {
        case admitted, finished, full, timedOut, cancelled
    }

    fileprivate struct Waiter {
        let call: BusyWait.Call
        /// `nil` for a call that must commit alone.
        var pendingWrite: (any PendingWrite)?
        let continuation: CheckedContinuation<WaitOutcome, Never>
    }

    /// A call that has left the queue to join another call's transaction. It is still suspended, and must be either
    /// resumed or put back, exactly once.
    struct Follower {
        let pendingWrite: any PendingWrite
        fileprivate let waiter: Waiter

        /// Resumes the call after the shared transaction has ended.
        func resume() { waiter.continuation.resume(returning: .finished) }

        /// Fails the call when it is unknown whether its changes were committed.
        func fail(with error: StoreError) {
            pendingWrite.fail(with: error.after(attempts: waiter.call.attempts))
            resume()
        }
    }

    fileprivate struct State {
        var isTaken = false
        var waiting: [Waiter] = []
    }

    private let maximumWaiters: Int
    private let state = OutlinedMutex(State())

    init(maximumWaiters: Int) {
        self.maximumWaiters = maximumWaiters
    }

    /// The number of waiting calls, for tests.
    var length: Int { state.withLock { $0.waiting.count } }

    /// Returns when it is the call's turn, which ``leave()`` ends, or when another call has committed it.
    ///
    /// - Parameter pendingWrite: `nil` for a call that must commit alone.
    /// - Returns: `true` if it is the call's turn, or `false` if another call has already run its write.
    func enter(_ call: BusyWait.Call, _ pendingWrite: (any PendingWrite)?) async throws(StoreError) -> Bool {
        let isFree = state.withLock { state in
            defer { state.isTaken = true }
            return !state.isTaken
        }
        if isFree { return true }
        switch await wait(call, pendingWrite) {
        case .admitted: return true
        case .finished: return false
        case .full:
            throw StoreError(
                .busy,
                "\(maximumWaiters) calls are already waiting to write to the database: try again, or raise `maximumWaiters`.",
                attempts: 0)
        case .timedOut: throw .tooLate(attempts: call.attempts)
        case .cancelled: throw .cancelled(attempts: call.attempts)
        }
    }

    private func wait(_ call: BusyWait.Call, _ pendingWrite: (any PendingWrite)?) async -> WaitOutcome {
        let alarm = Task {
            try await Task.sleep(until: call.deadline, clock: .continuous)
            self.dismiss(call, .timedOut)
        }
        defer { alarm.cancel() }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waiter = Waiter(call: call, pendingWrite: pendingWrite, continuation: continuation)
                let outcome = state.withLock { $0.append(waiter, maximumWaiters) }
                if let outcome { continuation.resume(returning: outcome) }
            }
        } onCancel: {
            // Set the flag before taking the lock, so that a call that is not queued yet sees it when it enters.
            call.cancel()
            dismiss(call, .cancelled)
        }
    }

    private func dismiss(_ call: BusyWait.Call, _ outcome: WaitOutcome) {
        let waiter = state.withLock { state in
            state.waiting.firstIndex { $0.call === call }.map { state.waiting.remove(at: $0) }
        }
        waiter?.continuation.resume(returning: outcome)
    }

    /// Dequeues the next call if it may join the current transaction.
    func takeFollower() -> Follower? {
        state.withLock { state in
            guard let next = state.waiting.first, let pendingWrite = next.pendingWrite, !next.call.isCancelled else {
                return nil
            }
            state.waiting.removeFirst()
            next.call.countTry()
            return Follower(pendingWrite: pendingWrite, waiter: next)
        }
    }

    /// Returns followers that were not committed to the front of the queue, even if the queue is full.
    ///
    /// - Parameter isAlone: whether each must commit alone from now on, since one of them may be faulty.
    func putBack(_ followers: [Follower], isAlone: Bool) {
        guard !followers.isEmpty else { return }
        let gone = state.withLock { state in
            var back: [Waiter] = []
            var gone: [(Waiter, WaitOutcome)] = []
            for var waiter in followers.map(\.waiter) {
                // A timeout or cancellation could not dismiss the call while it was out of the queue.
                if waiter.call.isCancelled {
                    gone.append((waiter, .cancelled))
                } else if waiter.call.isLate {
                    gone.append((waiter, .timedOut))
                } else {
                    if isAlone { waiter.pendingWrite = nil }
                    back.append(waiter)
                }
            }
            state.waiting.insert(contentsOf: back, at: 0)
            return gone
        }
        for (waiter, outcome) in gone { waiter.continuation.resume(returning: outcome) }
    }

    /// Passes the turn to the next waiting call.
    func leave() {
        let next = state.withLock { state -> Waiter? in
            guard state.waiting.isEmpty else { return state.waiting.removeFirst() }
            state.isTaken = false
            return nil
        }
        next?.continuation.resume(returning: .admitted)
    }
}

extension WriteQueue.State {
    /// Enqueues the call and returns `nil`, or returns the outcome if the call does not have to wait.
    fileprivate mutating func append(_ waiter: WriteQueue.Waiter, _ maximum: Int) -> WriteQueue.WaitOutcome? {
        if waiter.call.isCancelled { return .cancelled }
        // With no call ahead of it, even a call that is past its deadline may try once.
        if !isTaken {
            isTaken = true
            return .admitted
        }
        // The timeout may have fired before the call was queued.
        if waiter.call.isLate { return .timedOut }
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
