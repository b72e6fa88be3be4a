import Reactor

/// A server at a plain address, to which the client writes back the records of jobs that it may have lost.
///
/// ``WriteBackStateMachine`` decides. Only requests for those records wait for the write-back, and locks never do.
package final class WriteBackNode: NodeDecorator {
    package var onEvent: ((NodeEvent) -> Void)?
    package let node: any MasterNode

    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let timeout: Duration
    private let pending: PendingCheck
    private var machine: WriteBackStateMachine = WriteBackStateMachine()

    private var hasJobs: Bool { !machine.jobs.isEmpty }
    private var isReady: Bool { machine.isConnected && machine.isCurrent && machine.process == server.process?.id }

    /// Returns `node` itself if the configuration needs no write-back.
    package static func wrapping(
        _ node: any MasterNode, _ server: any RestartableServer, configuration: RedisLocks.Configuration,
        timers: any TimerScheduler
    ) -> any MasterNode {
        guard configuration.takesLocks, configuration.restartGuard != .unsafeOff else { return node }
        return WriteBackNode(node, server, timeout: configuration.connectTimeout, timers: timers)
    }

    private init(
        _ node: any MasterNode, _ server: any RestartableServer, timeout: Duration, timers: any TimerScheduler
    ) {
        self.node = node
        self.server = server
        self.timeout = timeout
        self.timers = timers
        pending = PendingCheck(timers: timers)
        node.onEvent = { [weak self] in self?.observe($0) }
        // After an empty restart, this client must reach the server before a new one runs a job there.
        server.isUrgent = { [weak self, isUrgent = server.isUrgent] in isUrgent() || self?.hasJobs == true }
    }

    /// A client that remembers jobs reconnects even while it is idle.
    package var isWanted: () -> Bool {
        get { node.isWanted }
        set { node.isWanted = { [weak self] in newValue() || self?.hasJobs == true } }
    }

    package func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        switch request {
        case .ping where hasJobs: ping(by: deadline, completion, check: check(until: deadline))
        case .occurrence, .lastRun, .lastAttempt, .firstStart:
            let send: () -> Void = { self.send(forJob: request, isAsking: isAsking, deadline: deadline, completion) }
            noticeHandshake()
            // A plain URL may lead to a Cluster if the user has chosen a failover guard.
            if isReady || node.isCluster == true { return send() }
            connect(by: deadline, completion, check: check(until: deadline), then: send)
        default: node.send(request, isAsking: isAsking, deadline: deadline, completion: completion)
        }
    }

    private func send(
        forJob request: NodeRequest, isAsking: Bool, deadline: Instant, _ completion: @escaping Completion
    ) {
        node.send(request, isAsking: isAsking, deadline: deadline) { [self] response, reading in
            noticeHandshake()
            if case .reply(let reply) = response { machine.remember(reply, to: request) }
            completion(response, reading)
        }
    }

    package func writeBack(deadline: Instant, completion: @escaping () -> Void) {
        guard hasJobs, !isReady else { return completion() }
        send(.ping, deadline: deadline) { (_: NodeResponse) in completion() }
    }

    package func close(deadline: Instant, completion: @escaping () -> Void) {
        handle(.disconnected)
        pending.cancelRetry()
        node.close(deadline: deadline, completion: completion)
    }

    // MARK: Events and actions

    private func check(until deadline: Instant) -> (@escaping (NodeFailure?) -> Void) -> Void {
        { [self] completion in
            noticeHandshake()
            pending.add(until: deadline, completion: completion)
            handle(.checkWanted)
        }
    }

    private func observe(_ event: NodeEvent) {
        onEvent?(event)
        switch event {
        case .connected: connected()
        case .disconnected, .refused: handle(.disconnected)
        default: break
        }
    }

    private func connected() {
        guard let process = server.process, node.isCluster != true else { return }
        handle(.connected(process.id))
    }

    /// A response may come on a connection whose handshake has not been reported yet.
    private func noticeHandshake() {
        if machine.process != server.process?.id { connected() }
    }

    private func handle(_ event: WriteBackStateMachine.Event) {
        for action in machine.handle(event) {
            switch action {
            case .write(let jobs): write(jobs)
            case .warn(let refusal):
                let risk: String = "refuses the records of jobs that this client remembers, so a job may run twice"
                onEvent?(.gap("\(risk): \(refusal.outcome.phrase)"))
            case .planRetry(let delay):
                pending.planRetry(after: delay) { [weak self] in self?.handle(.retryTimerFired) }
            case .finish(let failure): pending.finish(failure)
            }
        }
    }

    /// The ping lets the guard start its pause first, which thousands of jobs would otherwise delay.
    private func write(_ jobs: [RememberedJob]) {
        node.send(.ping, deadline: timers.now + timeout) { [self] (_: NodeResponse) in
            let deadline: Instant = timers.now + timeout
            for job in jobs { server.restore(job, deadline: deadline) { self.handle(.written($0)) } }
        }
    }
}
