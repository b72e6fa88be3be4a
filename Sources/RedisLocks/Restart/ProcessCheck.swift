import Reactor

/// Routes events to a ``ProcessCheckStateMachine``, and performs what it decides.
final class ProcessCheck {
    private static let retryInterval: Duration = .milliseconds(200)

    private(set) var machine: ProcessCheckStateMachine
    /// Called after each reading of the record.
    var onView: () -> Void = {}

    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let timeout: Duration
    private var waiters: [(NodeFailure?) -> Void] = []
    private var retry: TimerID?

    init(_ server: any RestartableServer, rules: PauseRules, timers: any TimerScheduler, timeout: Duration) {
        self.server = server
        self.timers = timers
        self.timeout = timeout
        machine = ProcessCheckStateMachine(rules, at: timers.now)
    }

    /// Whether there is a connection to a process that has been checked.
    var isReady: Bool { machine.isConnected && machine.isCurrent && machine.process == server.process?.id }

    func connected() {
        guard let process = server.process else { return }
        drive(.connected(process, lastResponse: server.lastResponse))
    }

    func handle(_ event: ProcessCheckStateMachine.Event) {
        noticeHandshake()
        drive(event)
    }

    /// Waits for the check of the present process, and for any exchange under way. At `deadline`, it completes without
    /// a failure.
    func wait(until deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        waiters.append(timers.once(by: deadline, or: nil, completion))
        handle(.checkWanted)
    }

    func remember(_ response: NodeResponse, to request: NodeRequest) {
        noticeHandshake()
        if case .reply(let reply) = response { machine.remember(reply, to: request) }
    }

    func close() {
        drive(.disconnected)
        if let retry = retry.take() { timers.cancel(retry) }
    }

    /// A response may come on a connection whose handshake has not been reported yet.
    private func noticeHandshake() {
        if machine.process != server.process?.id { connected() }
    }

    private func drive(_ event: ProcessCheckStateMachine.Event) {
        machine.handle(event, at: timers.now).forEach(perform)
    }

    private func perform(_ action: ProcessCheckStateMachine.Action) {
        let deadline: Instant = timers.now + timeout
        switch action {
        case .exchange(let change): server.exchangeRecord(change, deadline: deadline) { self.handle(.exchanged($0)) }
        case .ask(.isDurable): server.checkDurability(deadline: deadline) { self.handle(.answered($0)) }
        case .ask(.wasFlushed): server.checkFlush(deadline: deadline) { self.handle(.answered($0)) }
        case .restore(let jobs):
            for job in jobs { server.restore(job, deadline: deadline) { self.handle(.restored($0)) } }
        case .publishView: onView()
        case .planRetry: planRetry()
        case .finish(let failure):
            let waiting: [(NodeFailure?) -> Void] = waiters
            waiters = []
            for waiter in waiting { waiter(failure) }
        }
    }

    private func planRetry() {
        guard retry == nil else { return }
        retry = timers.schedule(at: timers.now + Self.retryInterval) { [weak self] in
            self?.retry = nil
            self?.handle(.retryTimerFired)
        }
    }
}
