import DequeModule
import Synchronization

/// One thread that waits for sockets and timers, and is the Swift executor of whatever is bound to it.
///
/// An actor pinned to a reactor, its sockets and its timers share the thread, so a command, its write, its read and its
/// reply never change threads. Nothing that runs here may block.
///
/// - Lifetime: the thread starts with the first piece of work and holds the reactor until ``stop()``. Whoever makes a
///   reactor stops it. Work enqueued after that is not lost: a thread is started for as long as it takes.
/// - Threads: ``execute(_:)``, ``enqueue(_:)``, ``stop()`` and ``now`` may be called from anywhere; the rest on the
///   reactor only, which is checked.
/// - "On the reactor" means on the thread that holds the turn: the reactor's own or, while that one sleeps, a caller of
///   ``executeInline(_:)``.
package final class Reactor: SerialExecutor, TaskExecutor, TimerScheduler {
    /// What other threads hand in.
    private struct Inbox {
        var jobs: Deque<ReactorJob> = []
        var hasThread = false
        var isStopping = false
        /// The thread is, or is about to be, inside `poll`: whoever adds a job must wake it.
        var isSleeping = false
        /// A caller has borrowed the turn, and looks for closures here before it gives it back: they need not wake the thread.
        var isServed = false
        var exitWaiters: [CheckedContinuation<Void, Never>] = []
    }

    private let inbox = Mutex(Inbox())
    private let wakeUp: WakeUpPipe
    private let name: String
    /// 0 while there is no thread.
    private let thread = Atomic<UInt>(0)
    private let pollReturns = Atomic<UInt64>(0)
    /// Held by whoever runs the loop; by nobody while the thread sleeps.
    private let turn = ThreadMutex()
    private let isLending = Atomic<Bool>(false)
    private let awaitsAnswers = Atomic<Bool>(false)
    private let callersStay: Bool
    /// Guard: touched by the holder of ``turn`` only.
    nonisolated(unsafe) private let loop: ReactorLoop

    /// - Parameters:
    ///   - name: for debuggers and errors.
    ///   - callerPatience: how long a lone caller of ``executeInline(_:)`` stays for the answer to what it has sent, at
    ///     most; see ``Staying``. Zero, the default, for not at all.
    ///   - nap: for tests, another length for the thread's naps (``Napping``).
    /// - Throws: ``ReactorError`` when no pipe can be had (out of descriptors).
    package init(
        name: String = "redis-locks", callerPatience: Duration = .zero, nap: Duration? = nil
    ) throws(ReactorError) {
        self.name = name
        wakeUp = try WakeUpPipe()
        callersStay = callerPatience > .zero && Platform.waitsForMicroseconds
        loop = ReactorLoop(wakeUp: wakeUp.readEnd, callerPatience: callersStay ? callerPatience : .zero, nap: nap)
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
            loop.addJob(job)
            return
        }
        // The runtime does not retain the executor for this call. As soon as the job is visible, the thread may run it,
        // and release the last task that keeps this reactor alive, before the lines below are through.
        let life = Unmanaged.passRetained(self)
        defer { life.release() }
        let (mustStart, mustWake) = inbox.withLock { inbox in
            inbox.jobs.append(job)
            if inbox.isServed, case .closure = job { return (false, false) }
            defer {
                inbox.hasThread = true
                inbox.isSleeping = false
            }
            return (!inbox.hasThread, inbox.isSleeping)
        }
        if mustStart { startThread() }
        if mustWake { wakeUp.signal() }
    }

    /// Like ``execute(_:)``, but runs `work` on the calling thread, as a turn of its own, while the reactor's thread sleeps and
    /// ``isLendingTurns`` is set: what it sends leaves without waking a thread first. An answer that is there at once may be
    /// delivered on the calling thread, too (``Glancing``).
    ///
    /// Never call it while holding a lock that `work` or the code it resumes might take, nor from a cancellation
    /// handler, which runs under a lock of the runtime.
    package func executeInline(_ work: @escaping @Sendable () -> Void) {
        guard isLending.load(ordering: .relaxed), !isOnReactor, runOnCaller(work) else { return execute(work) }
    }

    /// Whether ``executeInline(_:)`` may run work on its caller's thread: right for a single caller. The work of many
    /// is better gathered into one turn and one write.
    package var isLendingTurns: Bool {
        get { isLending.load(ordering: .relaxed) }
        set { isLending.store(newValue, ordering: .relaxed) }
    }

    /// Whether somebody waits for incoming data: then the reactor's thread watches the sockets. Otherwise, while turns are lent, it may
    /// leave them to callers for some milliseconds (``Napping``).
    package var isAwaited: Bool {
        get { awaitsAnswers.load(ordering: .relaxed) }
        set { awaitsAnswers.store(newValue, ordering: .relaxed) }
    }

    /// Returns whether it could: the thread sleeps, nobody else has borrowed the turn, and nothing waits.
    private func runOnCaller(_ work: @escaping @Sendable () -> Void) -> Bool {
        // As in `add`: the work may let go of the last task that kept this reactor.
        let life = Unmanaged.passRetained(self)
        defer { life.release() }
        guard turn.lockIfAvailable() else { return false }
        guard !loop.isCrowded, beginServing() else {
            turn.unlock()
            return false
        }
        var wakeUps = ActionList()
        asReactor {
            loop.runBorrowedTurn(on: self, with: work)
            var turns = 1
            while goesOnServing(after: turns) {
                loop.runTurn(on: self)
                turns += 1
            }
            loop.fetchAnswer(on: self)
            if loop.callerLeaves(awaiting: isAwaited) { wake() }
            loop.takeWakeUps(for: &wakeUps)
        }
        turn.unlock()
        wakeUps.run()
        return true
    }

    private func beginServing() -> Bool {
        inbox.withLock { inbox in
            inbox.isServed = inbox.isSleeping && inbox.jobs.isEmpty && !inbox.isStopping
            return inbox.isServed
        }
    }

    /// Takes what others have handed in since. `false` when that is nothing, or something for the thread.
    private func goesOnServing(after turns: Int) -> Bool {
        var (goesOn, isLeft) = (false, false)
        let mayGoOn = turns < Self.turnsPerLoan && !loop.isCrowded
        loop.takeJobs { batch in
            inbox.withLock { inbox in
                // Otherwise somebody has woken the thread, which takes it all.
                let hasWork = inbox.isSleeping && !inbox.jobs.isEmpty
                inbox.isServed = hasWork && mayGoOn
                (goesOn, isLeft) = (inbox.isServed, hasWork && !mayGoOn)
                if goesOn { swap(&inbox.jobs, &batch) }
            }
        }
        if isLeft { wake() }
        return goesOn
    }

    /// How many turns a caller may run for others.
    private static let turnsPerLoan = 16

    private func wake() {
        let mustWake = inbox.withLock { inbox in
            defer { inbox.isSleeping = false }
            return inbox.isSleeping
        }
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
        return loop.jobs.isEmpty && loop.endOfTurn.isEmpty && loop.wakeUps.isEmpty && inbox.withLock { $0.jobs.isEmpty }
    }

    /// For tests, in a borrowed turn.
    var isThreadNapping: Bool {
        checkIsolated()
        return loop.napping.isOn
    }

    // MARK: Time, descriptors and the end of a turn

    package var now: Instant { .now }

    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        checkIsolated()
        return loop.schedule(at: deadline, action)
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

    /// Runs `action` once after the jobs of this turn and before the reactor waits: the place to write what they queued.
    package func atEndOfTurn(_ action: @escaping () -> Void) {
        checkIsolated()
        loop.addToEndOfTurn(ReactorAction(run: action))
    }

    /// Runs `action` after the turn, outside the reactor: the place to resume tasks on other threads. All actions of a
    /// turn run in a row, and a task that calls the reactor again at once finds it free.
    package func afterTurn(_ action: @escaping () -> Void) {
        checkIsolated()
        loop.addWakeUp(ReactorAction(run: action))
    }

    /// How often the thread came out of `poll`, since the beginning. Stands still while nothing happens.
    package var wakeUpCount: UInt64 { pollReturns.load(ordering: .relaxed) }

    // MARK: Life

    /// Asks the thread to leave when its work is done. Timers that still wait are fired at once, early: whoever waits for
    /// one is told rather than forgotten.
    package func stop() {
        inbox.withLock { $0.isStopping = true }
        wake()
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
        var wakeUps = ActionList()
        while true {
            let step = takeTurn {
                loop.deliver()
                defer { loop.takeWakeUps(for: &wakeUps) }
                return runTurn()
            }
            wakeUps.run()
            switch step {
            case .leave(let waiters): return waiters
            case .look(let timeout):
                if loop.sleeper.wait(timeout: timeout) { wakeUp.drain() }
            }
            pollReturns.wrappingAdd(1, ordering: .relaxed)
            inbox.withLock { $0.isSleeping = false }
        }
    }

    /// A caller that has borrowed the turn is about to return it, and may need our core: better sleep than spin.
    private func takeTurn<Result>(_ body: () -> Result) -> Result {
        if !turn.lockIfAvailable() {
            // A caller that stays for its answer sees this, and leaves.
            if callersStay { wakeUp.signal() }
            turn.lock()
            if callersStay { wakeUp.drain() }
        }
        defer { turn.unlock() }
        return asReactor(body)
    }

    private func asReactor<Result>(_ body: () -> Result) -> Result {
        thread.store(Platform.currentThread, ordering: .relaxed)
        defer { thread.store(0, ordering: .relaxed) }
        return body()
    }

    private func runTurn() -> NextStep {
        let isStopping = takeJobs()
        loop.runOwnTurn(on: self)
        if isStopping { loop.fireAllTimers() }
        let hasWork = !loop.jobs.isEmpty || !loop.endOfTurn.isEmpty
        return nextStep(hasWork: hasWork)
    }

    /// A function of its own, so that the thread keeps nothing alive that a job captured while it sleeps.
    ///
    /// Returns whether the reactor is to stop.
    private func takeJobs() -> Bool {
        var isStopping = false
        loop.takeJobs { batch in
            isStopping = inbox.withLock { inbox in
                swap(&inbox.jobs, &batch)
                return inbox.isStopping
            }
        }
        return isStopping
    }

    private enum NextStep {
        case leave([CheckedContinuation<Void, Never>])
        /// Nanoseconds; -1 for ever.
        case look(timeout: Int64)
    }

    private func nextStep(hasWork: Bool) -> NextStep {
        let step: NextStep = inbox.withLock { inbox in
            guard inbox.jobs.isEmpty && !hasWork else { return .look(timeout: 0) }
            if inbox.isStopping {
                guard loop.timers.count == 0 else { return .look(timeout: 0) }
                inbox.hasThread = false
                defer { inbox.exitWaiters.removeAll() }
                return .leave(inbox.exitWaiters)
            }
            inbox.isSleeping = true
            return .look(timeout: -1)
        }
        switch step {
        case .leave: return step
        case .look(let timeout): return .look(timeout: loop.fallAsleep(block: timeout != 0, isAwaited: isAwaited))
        }
    }
}
