import Foundation
import Reactor
import Synchronization

/// Lets the writing connection wait for another process's transaction: in short sleeps, until the call's deadline or
/// its cancellation. SQLite's own wait cannot be cancelled.
final class BusyWait: Sendable {
    /// A write that may have to wait, first in this process's write queue and then for other processes. One deadline
    /// covers both waits.
    final class Call: Sendable {
        let deadline: ContinuousClock.Instant
        private let isCancelledFlag = Atomic(false)
        private let tries = Atomic(0)

        init(until deadline: ContinuousClock.Instant) {
            self.deadline = deadline
        }

        func cancel() { isCancelledFlag.store(true, ordering: .relaxed) }

        var isCancelled: Bool { isCancelledFlag.load(ordering: .relaxed) }
        var isLate: Bool { ContinuousClock.now >= deadline }

        func countTry() { tries.add(1, ordering: .relaxed) }

        /// How many times the call has tried to take the file's write lock.
        var attempts: Int { tries.load(ordering: .relaxed) }
    }

    private let current = OutlinedMutex<Call?>(nil)

    /// Applies this call's deadline and cancellation to the connection's waits, until ``end()``.
    func begin(_ call: Call) {
        call.countTry()
        current.withLock { $0 = call }
    }

    func end() {
        current.withLock { $0 = nil }
    }

    /// The busy handler, which returns whether to retry. SQLite calls it on the connection's thread, and counts `tries`
    /// from 0.
    func goesOn(after tries: Int) -> Bool {
        let current = current.withLock { $0 }
        guard tries < Self.maximumTries else { return false }
        if let current, current.isCancelled || current.isLate { return false }
        // Jitter keeps waiting processes from retrying together. The first sleeps are short, as most transactions are.
        Thread.sleep(forTimeInterval: .random(in: 0.0002...min(0.02, 0.001 * Double(tries + 1))))
        current?.countTry()
        return true
    }

    /// Bounds the wait even if there is no current call with a deadline.
    private static let maximumTries = 20_000
}
