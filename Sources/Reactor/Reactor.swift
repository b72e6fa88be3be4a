import DequeModule
import Synchronization

/// One thread that waits for sockets and timers, and is the Swift executor of whatever is bound to it.
///
/// An actor pinned to a reactor, its sockets and its timers share the thread, so a command, its write, its read and its
/// reply never change threads. Nothing that runs here may block.
///
/// - An iteration: ready descriptors, due timers, queued jobs, then the actions of ``beforeEndOfIteration(_:)``,
///   ``atEndOfIteration(_:)`` and ``afterIteration(_:)``; then `poll`.
/// - Lifetime: the thread starts with the first piece of work and holds the reactor until ``stop()``. Whoever makes a
///   reactor stops it. Work enqueued after that is not lost: a thread is started for as long as it takes.
/// - Threads: ``execute(_:)``, ``enqueue(_:)``, ``stop()`` and ``now`` may be called from anywhere; the rest on the
///   reactor only, which is checked.
package final class Reactor: SerialExecutor, TaskExecutor, TimerScheduler, JobScheduler {
    /// What other threads hand in.
    private struct Inbox {
        var jobs: Deque<ReactorJob> = []
        var hasThread = false
        var isStopping = false
        /// The thread is, or is about to be, inside `poll`: whoever adds a job must wake it.
        var isSleeping = false
        var exitWaiters: [CheckedContinuation<Void, Never>] = []
    }

    private let inbox = OutlinedMutex(Inbox())
    private let wakeUp: WakeUpPipe
    private let name: String
    /// 0 while there is no thread.
    private let thread = Atomic<UInt>(0)
    private let pollReturns = Atomic<UInt64>(0)
    /// Guard: touched by the reactor's thread only. ``inbox`` orders one thread's end before the next one's start.
    nonisolated(unsafe) private let loop: ReactorLoop

    /// - Parameter name: for debuggers and errors.
    /// - Throws: ``ReactorError`` when no pipe can be had (out of descriptors).
    package init(name: String = "redis-locks") throws(ReactorError) {
        self.name = name
        wakeUp = try WakeUpPipe()
        loop = ReactorLoop(wakeUp: wakeUp.readEnd)
    }

    // MARK: Work

    package func enqueue(_ job: consuming ExecutorJob) {
        add(.swift(UnownedJob(job)))
    }

    /// Runs `work` on the reactor, soon, in the order of the calls of one thread.
    package func execute(_ work: @escaping @Sendable () -> Void) {
        add(.closure(work))
    }

    private func add(_ job: ReactorJob) {
        if isOnReactor {
            loop.jobs.append(job)
            return
        }
        // The runtime does not retain the executor for this call. As soon as the job is visible, the thread may run it,
        // and release the last task that keeps this reactor alive, before the lines below are through.
        let life = Unmanaged.passRetained(self)
        defer { life.release() }
        let (mustStart, mustWake) = inbox.withLock { inbox in
            inbox.jobs.append(job)
            defer {
                inbox.hasThread = true
                inbox.isSleeping = false
            }
            return (!inbox.hasThread, inbox.isSleeping)
        }
        if mustStart { startThread() }
        if mustWake { wakeUp.signal() }
    }

    /// Whether the caller runs on this reactor.
    package var isOnReactor: Bool {
        thread.load(ordering: .relaxed) == Platform.currentThread
    }

    package func checkIsolated() {
        precondition(isOnReactor, "This code belongs to the reactor \"\(name)\", but was called on another thread.")
    }

    package func isIsolatingCurrentContext() -> Bool? {
        isOnReactor
    }

    /// Whether nothing is queued besides the work that asks: then tests may advance their clock.
    ///
    /// Timers and descriptors do not count.
    package var isQuiet: Bool {
        checkIsolated()
        return !loop.hasWork && inbox.withLock { $0.jobs.isEmpty }
    }

    // MARK: Time, descriptors and the end of an iteration

    package var now: Instant { .now }

    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        checkIsolated()
        return loop.timers.schedule(at: deadline, action)
    }

    package func cancel(_ timer: TimerID) {
        checkIsolated()
        let action = loop.timers.cancel(timer)
        withExtendedLifetime(action) {}
    }

    /// Starts to watch a descriptor, for nothing yet. The caller keeps the descriptor open until ``unwatch(_:)``.
    package func watch(_ descriptor: CInt, handler: any ReadinessHandler) -> Watch {
        checkIsolated()
        return loop.descriptors.add(descriptor, handler: handler)
    }

    package func setInterest(_ interest: Readiness, of watch: Watch) {
        checkIsolated()
        loop.descriptors.setInterest(interest, of: watch)
    }

    package func unwatch(_ watch: Watch) {
        checkIsolated()
        let handler = loop.descriptors.remove(watch)
        withExtendedLifetime(handler) {}
    }

    /// Runs `action` once after the jobs of this iteration. What it submits to a connection is still written in this iteration.
    package func beforeEndOfIteration(_ action: @escaping () -> Void) {
        checkIsolated()
        loop.beforeEndOfIteration.append(ReactorAction(run: action))
    }

    /// Runs `action` once after the jobs of this iteration and before the reactor waits: the place to write what they queued.
    package func atEndOfIteration(_ action: @escaping () -> Void) {
        checkIsolated()
        loop.endOfIteration.append(ReactorAction(run: action))
    }

    package func afterIteration(_ action: @escaping () -> Void) {
        checkIsolated()
        loop.afterIteration.append(ReactorAction(run: action))
    }

    /// How often the thread came out of `poll`, since the beginning. Stands still while nothing happens.
    package var wakeUpCount: UInt64 { pollReturns.load(ordering: .relaxed) }

    // MARK: Life

    /// Asks the thread to leave when its work is done. Timers that still wait are fired at once, early: whoever waits for
    /// one is told rather than forgotten.
    package func stop() {
        let mustWake = inbox.withLock { inbox in
            inbox.isStopping = true
            defer { inbox.isSleeping = false }
            return inbox.isSleeping
        }
        if mustWake { wakeUp.signal() }
    }

    /// Like ``stop()``, and waits until the thread has left. An actor that is pinned to the reactor cannot await it.
    package func stopAndWait() async {
        stop()
        // A caller may prefer the reactor as its executor. Resuming it there would start a new thread while the old one
        // ends, so this waits on the global pool.
        await withTaskExecutorPreference(globalConcurrentExecutor) {
            await withCheckedContinuation { continuation in
                let isGone = inbox.withLock { inbox in
                    if inbox.hasThread { inbox.exitWaiters.append(continuation) }
                    return !inbox.hasThread
                }
                if isGone { continuation.resume() }
            }
        }
    }

    // MARK: The thread

    private func startThread() {
        let status = Platform.startNeededThread { [self] in
            Platform.nameCurrentThread(name)
            Platform.blockSIGPIPE()
            let waiters = run()
            return { for waiter in waiters { waiter.resume() } }
        }
        // Tasks already depend on this executor; without a thread none of them could ever be told.
        precondition(status == 0, "No thread for the reactor \"\(name)\" (errno \(status)).")
    }

    /// Returns when there is nothing left to do after ``stop()``, with those who wait for that.
    private func run() -> [CheckedContinuation<Void, Never>] {
        thread.store(Platform.currentThread, ordering: .relaxed)
        while true {
            runIteration()
            switch nextStep() {
            case .exit(let waiters): return waiters
            case .poll: poll(timeout: 0)
            case .sleep: poll(timeout: loop.pollTimeout())
            }
        }
    }

    private func runIteration() {
        // Sockets come before timers, or a reply that has arrived in time could time out.
        loop.descriptors.deliverEvents()
        loop.fireDueTimers()
        let isStopping = inbox.withLock { inbox in
            loop.append(inbox.jobs)
            inbox.jobs = []
            return inbox.isStopping
        }
        loop.runJobs(on: self)
        loop.endIteration()
        if isStopping { loop.fireAllTimers() }
    }

    private enum NextStep {
        /// There is more to run: look at the descriptors without waiting.
        case poll
        case sleep
        case exit([CheckedContinuation<Void, Never>])
    }

    /// Decides under the lock, so that whoever adds a job knows whether to wake the thread or to start one.
    private func nextStep() -> NextStep {
        inbox.withLock { inbox in
            guard inbox.jobs.isEmpty, !loop.hasWork else { return .poll }
            guard inbox.isStopping else {
                inbox.isSleeping = true
                return .sleep
            }
            guard loop.timers.count == 0 else { return .poll }
            thread.store(0, ordering: .relaxed)
            inbox.hasThread = false
            defer { inbox.exitWaiters.removeAll() }
            return .exit(inbox.exitWaiters)
        }
    }

    private func poll(timeout: Int64?) {
        if loop.descriptors.wait(timeout: timeout) { wakeUp.drain() }
        pollReturns.wrappingAdd(1, ordering: .relaxed)
        inbox.withLock { $0.isSleeping = false }
    }
}
