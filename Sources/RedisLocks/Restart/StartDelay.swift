import Reactor
import Synchronization

/// When the delay of a server that has just started ends. The engine learns it, and waiting tasks read it.
final class StartDelay: Sendable {
    private let end = OutlinedMutex<Instant?>(nil)
    private let hasVote = Atomic<Bool>(false)

    /// Only a client's first acquires can be delayed.
    var isOver: Bool { hasVote.load(ordering: .relaxed) }

    func noteVote() {
        if !isOver { hasVote.store(true, ordering: .relaxed) }
    }

    func note(end instant: Instant) { end.withLock { $0 = instant } }

    /// How much of its wait a request that has timed out has lost to the delay; `nil` if nothing.
    func lostWait(of request: LockRequest, at now: Instant) -> Duration? {
        guard request.mayQueue, let end = end.withLock({ $0 }), request.started < end else { return nil }
        let rest: Duration = end + (request.budgetEnd - request.started) - now
        return rest > .zero ? rest : nil
    }
}
