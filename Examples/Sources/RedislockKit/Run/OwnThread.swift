import Dispatch

/// A dedicated thread for all the tasks that supervise the command of `redislock run`.
///
/// Swift's thread pool starts threads on demand. If the command has exhausted the process limit of its user or
/// container, no thread can be started, and any thread that wakes a task blocks until one can. That could stall the
/// renewal of the lease, or the termination of that very command.
package final class OwnThread: TaskExecutor {
    private struct Sleeper {
        let end: DispatchTime
        let continuation: CheckedContinuation<Void, Never>
    }

    private struct State {
        var jobs: [UnownedJob] = []
        var sleepers: [Sleeper] = []
    }

    package static let shared = OwnThread()
    private let state = OutlinedMutex(State())
    private let wakeUp = DispatchSemaphore(value: 0)

    private init() {
        let error = Thread.start { while true { self.turn() } }
        precondition(error == 0, "no thread can be started")
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        state.withLock { $0.jobs.append(job) }
        wakeUp.signal()
    }

    /// Replaces `Task.sleep`, which needs a thread of the pool to wake up. Cancellation does not end this sleep.
    func sleep(for duration: Duration) async {
        let end = DispatchTime.now() + .milliseconds(Int(duration.wholeMilliseconds))
        await withCheckedContinuation { continuation in
            state.withLock { $0.sleepers.append(Sleeper(end: end, continuation: continuation)) }
            wakeUp.signal()
        }
    }

    private func turn() {
        let next = state.withLock { $0.sleepers.map(\.end).min() }
        _ = wakeUp.wait(timeout: next ?? .distantFuture)
        let now = DispatchTime.now()
        let (jobs, rested) = state.withLock { state in
            let rested = state.sleepers.filter { $0.end <= now }
            state.sleepers.removeAll { $0.end <= now }
            defer { state.jobs = [] }
            return (state.jobs, rested)
        }
        for sleeper in rested { sleeper.continuation.resume() }
        for job in jobs { job.runSynchronously(on: asUnownedTaskExecutor()) }
    }
}
