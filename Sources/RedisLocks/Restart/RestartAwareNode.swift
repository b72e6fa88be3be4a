import Hiredis
import Reactor

/// A single server under the automatic restart guard. It grants no lock for a while if there is evidence that a restart
/// or a promotion may have lost leases, and lets their holders reclaim them in that time.
package final class RestartAwareNode: MasterNode {
    /// What an acquire needs from the record. It is kept for a moment, because working it out costs 3 % of a lock.
    private struct Permit {
        let process: Int?
        let rule: RestartRule
        /// The longest lifetime of a lease for which it holds.
        let lifetime: Int64
        let end: Instant
    }

    /// A smaller difference between the server's pause and ours may be due to a slow response. In ms.
    private static let pauseTolerance: Int64 = 500

    package var onEvent: ((NodeEvent) -> Void)?

    let node: any MasterNode
    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let check: ProcessCheck
    private let replicas: ReplicaWatch?
    private var view: ProcessCheckStateMachine.View? { check.machine.view }
    /// The process of the last handshake, and the last one whose pause was reported.
    private var lastProcess: ServerProcess.ID?
    private var reportedPause: ServerProcess.ID?
    /// Until then, a lost connection is replaced quickly, mostly because this client may have leases.
    private var urgentUntil: Instant
    private var permit: Permit?

    package init(
        _ node: any MasterNode, _ server: any RestartableServer, primary: (any WatchedPrimary)?, rules: PauseRules,
        configuration: RedisLocks.Configuration, timers: any TimerScheduler
    ) {
        self.node = node
        self.server = server
        self.timers = timers
        urgentUntil = timers.now
        check = ProcessCheck(server, rules: rules, timers: timers, timeout: configuration.connectTimeout)
        replicas = primary.map { ReplicaWatch($0, fixedTimers: configuration.fixedTimers, timers: timers) }
        check.onView = { [weak self] in self?.viewChanged() }
        node.onEvent = { [weak self] in self?.observe($0) }
        server.isUrgent = { [weak self] in self.map { $0.timers.now < $0.urgentUntil } ?? false }
    }

    package func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion) {
        // A plain URL may lead to a Cluster if the user has turned the failover guard off.
        guard node.isCluster != true else {
            return node.send(request, isAsking: isAsking, deadline: deadline, completion: completion)
        }
        switch request {
        case .acquire(let request): acquire(request, deadline: deadline, completion)
        case .extend(_, _, let lifetime, _): extend(request, by: lifetime, deadline: deadline, completion)
        case .reclaim(let request): reclaim(request, deadline: deadline, completion)
        case .ping: ping(deadline: deadline, completion)
        case .occurrence, .lastRun, .lastAttempt: send(forJob: request, deadline: deadline, completion)
        case .inspect: inspect(request, deadline: deadline, completion)
        case .initialize: initialize(request, deadline: deadline, completion)
        case .release, .raise, .propose, .align, .look, .readQueue, .readHolder, .readOwner, .account, .scan,
            .breakLock, .findTokens, .checkReplicas:
            node.send(request, deadline: deadline, completion: completion)
        }
    }

    // MARK: Leases

    private func acquire(_ request: AcquireRequest, deadline: Instant, _ completion: @escaping Completion) {
        // Such a lock can be had as soon as the server is back.
        if request.ignoresPause { stayUrgent(for: request.ttl) }
        guard let permit = permit(for: request.ttl) else { return deferAcquire(until: deadline, completion) }
        var request: AcquireRequest = request
        request.checkedProcess = permit.process
        request.restartRule = request.ignoresPause ? .off : permit.rule
        node.send(.acquire(request), deadline: deadline) { [self, lifetime = request.ttl] response, reading in
            switch response {
            case .reply(.granted): stayUrgent(for: lifetime)
            case .reply(.quarantined) where permit.process != server.process?.id.hashValue:
                return deferAcquire(until: deadline, completion)
            case .reply(.quarantined(let remaining)) where abs(remaining - (remainingPause ?? 0)) > Self.pauseTolerance:
                // Another client has started or lengthened the pause, and the caller's error should say why.
                check.handle(.refreshWanted)
                return check.wait(until: deadline) { _ in completion(response, reading) }
            default: break
            }
            completion(response, reading)
        }
    }

    /// `nil` if the acquire has to wait for the check or the delay.
    private func permit(for lifetime: Int64) -> Permit? {
        if let permit, lifetime <= permit.lifetime, timers.now < permit.end { return permit }
        guard check.machine.isComplete, remainingDelay == 0 else { return nil }
        check.handle(.leasing(lifetime: lifetime))
        let ownPause: RestartRule? = remainingPause.map(RestartRule.ownPause)
        permit = Permit(
            process: view?.process.hashValue, rule: view?.isStored == true ? .recordedPause : ownPause ?? .off,
            lifetime: lifetime, end: timers.now + (ownPause == nil ? .milliseconds(100) : .zero))
        return permit
    }

    /// The engine asks again with a new deadline, so that neither the check nor the delay uses up a request's time.
    private func deferAcquire(until deadline: Instant, _ completion: @escaping Completion) {
        afterCheck(deadline: deadline, completion) { [self] in completion(.reply(.deferred(remainingDelay)), nil) }
    }

    private func extend(
        _ request: NodeRequest, by lifetime: Int64, deadline: Instant, _ completion: @escaping Completion
    ) {
        check.handle(.leasing(lifetime: lifetime))
        send(request, keepingFor: lifetime, deadline: deadline, completion)
    }

    /// Waits until the server has this client's pause, without which it would refuse.
    private func reclaim(_ request: ReclaimRequest, deadline: Instant, _ completion: @escaping Completion) {
        let send: () -> Void = { [self] in
            var request: ReclaimRequest = request
            request.process = view?.record.process.text ?? ""
            self.send(.reclaim(request), keepingFor: request.ttl, deadline: deadline) { response, reading in
                // A user who may not read the record cannot reclaim anything.
                completion(response.failure?.effect == .permanent ? .reply(.notOurs) : response, reading)
            }
        }
        if check.isReady, view?.isStored == true { return send() }
        afterCheck(deadline: deadline, completion) { [self] in
            guard let obstacle = obstacleToReclaim else { return send() }
            completion(.failure(NodeFailure(.notApplied, obstacle)), nil)
        }
    }

    private var obstacleToReclaim: NodeOutcome? {
        guard check.isReady else { return .timedOut }
        return check.machine.hasUnsharedPause(at: timers.now) ? .refused("has not stored its pause yet") : nil
    }

    private func send(
        _ request: NodeRequest, keepingFor lifetime: Int64, deadline: Instant, _ completion: @escaping Completion
    ) {
        node.send(request, deadline: deadline) { [self] response, reading in
            if response == .reply(.extended) { stayUrgent(for: lifetime) }
            completion(response, reading)
        }
    }

    private func stayUrgent(for lifetime: Int64) {
        urgentUntil = max(urgentUntil, timers.now + .milliseconds(lifetime))
    }

    private var remainingPause: Int64? { check.machine.remainingPause(at: timers.now) }

    private var remainingDelay: Int64 {
        let left: Int64 = (view?.record.opens ?? 0) - check.machine.serverTime(of: timers.now)
        return (1...PauseRules.delay).contains(left) ? left : 0
    }

    private func viewChanged() {
        permit = nil
        // A test bed reports no first connection.
        if lastProcess == nil { reportProcess() }
        let pause: RestartPause? = check.machine.pause(at: timers.now)
        onEvent?(.pauseRead(pause))
        guard let pause, reportedPause != view?.process else { return }
        reportedPause = view?.process
        onEvent?(.paused(pause))
    }

    // MARK: Other requests

    private func ping(deadline: Instant, _ completion: @escaping Completion) {
        node.send(.ping, deadline: deadline) { [self] response, reading in
            guard response.failure == nil, node.isCluster != true else { return completion(response, reading) }
            // A failure of the check is left for the first acquire to report.
            check.wait(until: deadline) { _ in completion(response, reading) }
        }
    }

    /// Connects, and waits for the check. `completion` gets a failure instead, which has had no effect.
    private func afterCheck(deadline: Instant, _ completion: @escaping Completion, _ next: @escaping () -> Void) {
        let finish: (NodeFailure?) -> Void = { failure in
            guard let failure else { return next() }
            let effect: NodeFailure.Effect = failure.effect == .permanent ? .permanent : .notApplied
            completion(.failure(NodeFailure(effect, failure.outcome)), nil)
        }
        node.send(.ping, deadline: deadline) { [self] (response: NodeResponse) in
            guard response.failure == nil, node.isCluster != true else { return finish(response.failure) }
            check.wait(until: deadline, completion: finish)
        }
    }

    private func send(forJob request: NodeRequest, deadline: Instant, _ completion: @escaping Completion) {
        let send: () -> Void = { [self] in
            node.send(request, deadline: deadline) { [self] response, reading in
                check.remember(response, to: request)
                completion(response, reading)
            }
        }
        if check.isReady { send() } else { afterCheck(deadline: deadline, completion, send) }
    }

    private func inspect(_ request: NodeRequest, deadline: Instant, _ completion: @escaping Completion) {
        // Another client may have started or lengthened a pause.
        check.handle(.refreshWanted)
        node.send(request, deadline: deadline) { [self] response, reading in
            guard case .reply(.inspected(var inspection)) = response else { return completion(response, reading) }
            check.wait(until: deadline) { [self] _ in
                inspection.pause = remainingPause.map { .milliseconds($0) }
                completion(.reply(.inspected(inspection)), reading)
            }
        }
    }

    private func initialize(_ request: NodeRequest, deadline: Instant, _ completion: @escaping Completion) {
        node.send(request, deadline: deadline) { [self] response, reading in
            guard response == .reply(.initialized), node.isCluster != true else { return completion(response, reading) }
            check.handle(.initialized)
            check.wait(until: deadline) { completion($0.map(NodeResponse.failure) ?? response, reading) }
        }
    }

    // MARK: Connections

    private func observe(_ event: NodeEvent) {
        onEvent?(event)
        switch event {
        case .connected where node.isCluster != true: connected()
        case .disconnected, .refused:
            check.handle(.disconnected)
            replicas?.stop()
        default: break
        }
    }

    private func connected() {
        check.connected()
        replicas?.start()
        reportProcess()
    }

    private func reportProcess() {
        guard let process = server.process?.id, process != lastProcess || process.runID.isEmpty else { return }
        lastProcess = process
        onEvent?(.reachedProcess(process.hashValue))
    }

    package func writeBack(deadline: Instant, completion: @escaping () -> Void) {
        guard !check.machine.jobs.isEmpty, !check.isReady else { return completion() }
        ping(deadline: deadline) { _, _ in completion() }
    }

    package func close(deadline: Instant, completion: @escaping () -> Void) {
        check.close()
        replicas?.stop()
        node.close(deadline: deadline, completion: completion)
    }

    // MARK: Forwarding to the node

    package var label: String { node.label }
    package var isDurable: Bool { node.isDurable }
    package var isCluster: Bool? { node.isCluster }
    package var roundTrip: RoundTrip? { node.roundTrip }

    /// A client that remembers jobs reconnects even while it is idle, because a new process may need their records.
    package var isWanted: () -> Bool {
        get { node.isWanted }
        set { node.isWanted = { [weak check] in newValue() || check?.machine.jobs.isEmpty == false } }
    }

    package var onChange: ((NodeChange) -> Void)? {
        get { node.onChange }
        set { node.onChange = newValue }
    }

    package func hurry() { node.hurry() }
    package func setWatched(_ isWatched: Bool) { node.setWatched(isWatched) }
    package func isWatching(_ name: LockName) -> Bool { node.isWatching(name) }
    package func checkSilence(within wait: Duration, until end: Instant) { node.checkSilence(within: wait, until: end) }
}
