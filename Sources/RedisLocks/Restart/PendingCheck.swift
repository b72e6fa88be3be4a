import Reactor

/// The callers that wait for a check of a server, and the timer that starts that check again.
final class PendingCheck {
    private let timers: any TimerScheduler
    private var waiters: [(NodeFailure?) -> Void] = []
    private var retry: (timer: TimerID, time: Instant)?

    init(timers: any TimerScheduler) {
        self.timers = timers
    }

    /// At `deadline`, this completes without a failure.
    func add(until deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        waiters.append(timers.once(by: deadline, or: nil, completion))
    }

    func finish(_ failure: NodeFailure?) {
        let waiting: [(NodeFailure?) -> Void] = waiters
        waiters = []
        for waiter in waiting { waiter(failure) }
    }

    /// Of two plans, the earlier one counts.
    func planRetry(after delay: Duration, _ action: @escaping () -> Void) {
        let time: Instant = timers.now + delay
        if let retry, retry.time <= time { return }
        cancelRetry()
        let timer: TimerID = timers.schedule(at: time) { [weak self] in
            self?.retry = nil
            action()
        }
        retry = (timer, time)
    }

    func cancelRetry() {
        if let retry = retry.take() { timers.cancel(retry.timer) }
    }
}
