import DequeModule
import Reactor
import Synchronization

/// Cancels a lock's body from outside when the lease is lost.
final class TaskCanceller: Sendable {
    /// A task that can be cancelled from another thread while it is known to live.
    ///
    /// Guard: used only inside `task`'s mutex, and only until ``disarm()``, which comes before the end of the scope in which
    /// the reference is valid.
    private struct Target: @unchecked Sendable {
        let task: UnsafeCurrentTask
    }

    private let target: OutlinedMutex<Target?>
    private let isCancelled = Atomic(false)
    /// The executor for the user's cancellation handlers; `nil` for the global pool.
    private let executor: (any TaskExecutor)?

    private init(_ task: UnsafeCurrentTask, on executor: (any TaskExecutor)?) {
        target = OutlinedMutex(Target(task: task))
        self.executor = executor
    }

    /// Runs `body` and cancels the current task, a child made for it, when the lease is lost.
    static func run(_ body: LockBody, under lease: Lease) async throws {
        try await withUnsafeCurrentTask { task in
            let canceller = task.map { TaskCanceller($0, on: lease.handle.client.engine.runtime.cancellationExecutor) }
            lease.state.setCanceller(canceller)
            defer {
                lease.state.setCanceller(nil)
                canceller?.disarm()
            }
            try await body.run(under: lease, on: body.isolation)
        }
    }

    /// Cancels the body on another thread, because the user's cancellation handlers must not run on the reactor.
    func leaseWasLost() {
        if let executor {
            Task(executorPreference: executor) { self.cancel() }
        } else {
            // Use both the pool and our own thread, whichever is first. CPU-bound bodies may occupy the whole pool
            // until they are cancelled, and another body's cancellation handler may block our thread.
            Task.detached { self.cancel() }
            CancellationThread.shared.run { self.cancel() }
        }
    }

    private func cancel() {
        guard !isCancelled.exchange(true, ordering: .relaxed) else { return }
        target.withLock { $0?.task.cancel() }
    }

    private func disarm() {
        target.withLock { $0 = nil }
    }
}

/// A thread that exists only while there are bodies to cancel.
private final class CancellationThread: Sendable {
    static let shared = CancellationThread()

    private struct Fields {
        var work: Deque<@Sendable () -> Void> = []
        var isRunning = false
    }

    private let fields = OutlinedMutex(Fields())

    func run(_ work: @escaping @Sendable () -> Void) {
        let mustStart = fields.withLock { fields in
            fields.work.append(work)
            defer { fields.isRunning = true }
            return !fields.isRunning
        }
        // If the thread cannot be started, the task on the global pool still cancels the body.
        guard mustStart, Platform.startThread(toBlockIn: { self.drain() }) != 0 else { return }
        fields.withLock { $0 = Fields() }
    }

    private func drain() {
        while let work = next() { work() }
    }

    private func next() -> (@Sendable () -> Void)? {
        fields.withLock { fields in
            let next = fields.work.popFirst()
            if next == nil { fields.isRunning = false }
            return next
        }
    }
}
