import Reactor

/// Brings each new server process up to date before this client relies on it: first the boot record, then the jobs.
final class ProcessCheck {
    private static let retryInterval: Duration = .milliseconds(200)

    let record: BootRecordKeeper
    private(set) var jobs: JobMemory = JobMemory()
    /// Called after each reading of the record.
    var onRecord: () -> Void = {}
    /// Retries stop without a connection, because the next handshake starts a check anyway.
    var isConnected: Bool = true

    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let timeout: Duration
    private let restoresJobs: Bool
    /// The process that has all that `jobs` has.
    private var restored: ServerProcess.ID?
    private var isRestoring: Bool = false
    private var waiters: [(NodeFailure?) -> Void] = []
    private var retry: TimerID?

    init(_ server: any RestartableServer, rules: PauseRules, timers: any TimerScheduler, timeout: Duration) {
        self.server = server
        self.timers = timers
        self.timeout = timeout
        restoresJobs = rules.writes
        record = BootRecordKeeper(server, rules: rules, timers: timers, timeout: timeout)
        record.onExchange = { [weak self] in self?.exchanged($0) }
    }

    /// Whether the process of the record's view has been checked. It may have been replaced since.
    var isComplete: Bool { restored != nil && restored == record.view?.process }
    var isCurrent: Bool { isComplete && record.isCurrent }

    /// Waits for the check of the present process, and for any exchange under way. At `deadline`, it completes without
    /// a failure.
    func wait(until deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        if !record.isCurrent { record.connected() }
        if !record.isExchanging { restoreJobs() }
        guard record.isExchanging || isRestoring else { return completion(nil) }
        waiters.append(timers.once(by: deadline, or: nil, completion))
    }

    /// What an unchecked process says must not replace what we remember.
    func note(_ response: NodeResponse, to request: NodeRequest) {
        guard restoresJobs, isCurrent, case .reply(let reply) = response else { return }
        jobs.note(reply, to: request)
    }

    func close() {
        isConnected = false
        if let retry = retry.take() { timers.cancel(retry) }
    }

    private func exchanged(_ failure: NodeFailure?) {
        // A failed write stops no lock, because the view then enforces the pause.
        guard record.isCurrent else { return finish(failure) }
        onRecord()
        restoreJobs()
        if !isRestoring { finish(nil) }
    }

    private func restoreJobs() {
        guard !isRestoring, !isComplete, let process = record.view?.process else { return }
        let remembered: [RememberedJob] = jobs.all
        guard !remembered.isEmpty else {
            restored = process
            return
        }
        isRestoring = true
        var open: Int = remembered.count
        var outage: NodeFailure?
        for job in remembered {
            server.restore(job, deadline: timers.now + timeout) { [self] failure in
                if failure?.effect != .permanent { outage = outage ?? failure }
                open -= 1
                guard open == 0 else { return }
                isRestoring = false
                if outage == nil { restored = process }
                finish(outage)
            }
        }
    }

    private func finish(_ failure: NodeFailure?) {
        planRetry()
        let waiting: [(NodeFailure?) -> Void] = waiters
        waiters = []
        for waiter in waiting { waiter(failure) }
    }

    /// Other clients depend on what this one knows, even if it asks for no lock itself.
    private func planRetry() {
        let hasUnsharedPause: Bool = record.isBehind && record.view?.record.remainingPause(at: record.now) != nil
        guard retry == nil, isConnected, !isCurrent || hasUnsharedPause else { return }
        retry = timers.schedule(at: timers.now + Self.retryInterval) { [weak self] in
            self?.retry = nil
            if self?.isConnected == true { self?.record.refresh() }
        }
    }
}
