import DequeModule

enum ReactorJob {
    case swift(UnownedJob)
    case closure(@Sendable () -> Void)
}

/// What belongs to the reactor's thread: its job queue, timers and descriptors, and the steps of an iteration.
final class ReactorLoop {
    var jobs = Deque<ReactorJob>()
    var beforeEndOfIteration: Deque<ReactorAction> = []
    var endOfIteration: [ReactorAction] = []
    var afterIteration: [ReactorAction] = []
    var timers = TimerHeap()
    let descriptors: PollSet

    /// Jobs run before the sockets are looked at again: long enough to gather commands into one write, short enough
    /// that a flood of jobs cannot starve replies and timers.
    private static let jobsPerIteration = 512
    private static let timersPerIteration = 512

    init(wakeUp: CInt) {
        descriptors = PollSet(wakeUp: wakeUp)
    }

    /// Whether the next iteration has something to run. Timers and descriptors do not count.
    var hasWork: Bool {
        !jobs.isEmpty || !beforeEndOfIteration.isEmpty || !endOfIteration.isEmpty || !afterIteration.isEmpty
    }

    /// Queues what other threads have handed in.
    func append(_ newJobs: Deque<ReactorJob>) {
        // Replacing the empty queue also frees the storage that a burst has left.
        if jobs.isEmpty { jobs = newJobs } else { jobs.append(contentsOf: newJobs) }
    }

    func runJobs(on reactor: Reactor) {
        for _ in 0..<Self.jobsPerIteration {
            switch jobs.popFirst() {
            case .swift(let job):
                job.runSynchronously(
                    isolatedTo: reactor.asUnownedSerialExecutor(),
                    taskExecutor: reactor.asUnownedTaskExecutor()
                )
            case .closure(let work): work()
            case nil: return
            }
        }
    }

    /// What the last two stages add is for the next iteration.
    func endIteration() {
        while let action = beforeEndOfIteration.popFirst() { action.run() }
        let writes = endOfIteration
        let answers = afterIteration
        endOfIteration = []
        afterIteration = []
        for action in writes { action.run() }
        for action in answers { action.run() }
    }

    func fireDueTimers() {
        let now = Instant.now
        for _ in 0..<Self.timersPerIteration {
            guard let action = timers.popDue(at: now) else { return }
            action.run()
        }
    }

    /// Fires what waits now. What the actions schedule is for the next iteration, so that one which always schedules another
    /// cannot keep the jobs that would stop it from running.
    func fireAllTimers() {
        for timer in timers.waiting { timers.cancel(timer)?.run() }
    }

    /// How many nanoseconds the thread may sleep; `nil` for ever.
    func pollTimeout() -> Int64? {
        guard let deadline = timers.nextDeadline() else { return nil }
        let rest = deadline.nanoseconds(since: .now)
        // `poll` does not count the time while the machine sleeps, but a holder whose lease ended meanwhile must hear
        // of it soon. So a long wait is split: each part is an eighth of what is left, and at least a second.
        let second: Int64 = 1_000_000_000
        return rest < second ? max(rest, 0) : min(max(rest / 8, second), 86_400 * second)
    }
}
