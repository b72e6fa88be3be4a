import Reactor

/// Routes events to a ``ProcessCheckStateMachine``, and performs what it decides.
final class ProcessCheck {
    private(set) var machine: ProcessCheckStateMachine
    /// Called after each reading of the record.
    var onView: () -> Void = {}

    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let timeout: Duration
    private let pending: PendingCheck

    init(_ server: any RestartableServer, rules: PauseRules, timers: any TimerScheduler, timeout: Duration) {
        self.server = server
        self.timers = timers
        self.timeout = timeout
        pending = PendingCheck(timers: timers)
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
        pending.add(until: deadline, completion: completion)
        handle(.checkWanted)
    }

    func close() {
        drive(.disconnected)
        pending.cancelRetry()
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
        case .publishView: onView()
        case .planRetry(let delay): pending.planRetry(after: delay) { [weak self] in self?.handle(.retryTimerFired) }
        case .finish(let failure): pending.finish(failure)
        }
    }
}
