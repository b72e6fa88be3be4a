import Reactor

/// A single server under the restart guard. It grants no lock for a while if there is evidence that a restart or a
/// promotion may have lost leases, and lets their holders reclaim them in that time.
package final class RestartAwareNode: NodeDecorator {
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
    package let node: any MasterNode

    private let server: any RestartableServer
    private let timers: any TimerScheduler
    private let check: ProcessCheck
    private let replicas: ReplicaWatch?
    /// With `restartGuard = .on`, each acquire also asks for a quarantine, which usually outlasts the pause.
    private let hasQuarantine: Bool
    private var view: ProcessCheckStateMachine.View? { check.machine.view }
    /// The process of the last handshake, and the last one whose pause was reported.
    private var lastProcess: ServerProcess.ID?
    private var reportedPause: ServerProcess.ID?
    /// Until then, a lost connection is replaced quickly, mostly because this client may have leases.
    private var urgentUntil: Instant
    private var permit: Permit?
    private var hasReportedRefusal: Bool = false

    package init(
        _ node: any MasterNode, _ server: any RestartableServer, primary: (any WatchedPrimary)?, rules: PauseRules,
        configuration: RedisLocks.Configuration, timers: any TimerScheduler
    ) {
        self.node = node
        self.server = server
        self.timers = timers
        hasQuarantine = configuration.restartGuard == .on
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
        case .acquire(let request) where !request.names.isEmpty: acquire(request, deadline: deadline, completion)
        case .extend(_, _, let lifetime, _): extend(request, by: lifetime, deadline: deadline, completion)
        case .reclaim(let request): reclaim(request, deadline: deadline, completion)
        case .ping: ping(by: deadline, completion) { self.check.wait(until: deadline, completion: $0) }
        case .inspect: inspect(request, deadline: deadline, completion)
        case .initialize: initialize(request, deadline: deadline, completion)
        // An acquire without names only starts the quarantine.
        case .acquire, .release, .raise, .propose, .align, .look, .readQueue, .readHolder, .readOwner, .account, .scan,
            .breakLock, .findTokens, .checkReplicas, .checkDurability, .occurrence, .lastRun, .lastAttempt, .firstStart:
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
        switch permit.rule {
        // The script for a quarantine also looks for a recorded pause.
        case .recordedPause where hasQuarantine, .off where hasQuarantine: break
        default: request.restartRule = request.ignoresPause && !hasQuarantine ? .off : permit.rule
        }
        node.send(.acquire(request), deadline: deadline) { [self, lifetime = request.ttl] response, reading in
            switch response {
            case .reply(.granted): stayUrgent(for: lifetime)
            case .reply(.quarantined) where permit.process != server.process?.id.hashValue:
                return deferAcquire(until: deadline, completion)
            case .reply(.quarantined) where hasQuarantine: break
            case .reply(.quarantined(let remaining)) where abs(remaining - (remainingPause ?? 0)) > Self.pauseTolerance:
                // Another client has started or lengthened the pause, and the caller's error should say why.
                check.handle(.refreshWanted)
                return check.wait(until: deadline) { _ in completion(response, reading) }
            default: break
            }
            completion(response, reading)
        }
    }

    /// `nil` if the acquire has to wait for one of the checks, or for the delay.
    private func permit(for lifetime: Int64) -> Permit? {
        if let permit, lifetime <= permit.lifetime, timers.now < permit.end { return permit }
        guard check.machine.isComplete, remainingDelay == 0, replicas?.allowsGrant() != false else { return nil }
        check.handle(.leasing(lifetime: lifetime))
        let validity: Duration = remainingPause == nil ? .milliseconds(100) : .zero
        permit = Permit(process: view?.process.hashValue, rule: rule, lifetime: lifetime, end: timers.now + validity)
        return permit
    }

    private var rule: RestartRule {
        if let remainingPause, view?.isStored == false { return .ownPause(remainingPause) }
        return view?.isReadable == true ? .recordedPause : .off
    }

    /// The engine asks again with a new deadline, so that neither a check nor the delay uses up a request's time.
    private func deferAcquire(until deadline: Instant, _ completion: @escaping Completion) {
        let respond: () -> Void = { [self] in completion(.reply(.deferred(remainingDelay)), nil) }
        afterCheck(deadline: deadline, completion) { [replicas] in
            replicas?.wait(until: deadline, completion: respond) ?? respond()
        }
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
        if let recordGap, !hasReportedRefusal {
            hasReportedRefusal = true
            onEvent?(.gap(recordGap))
        }
        let pause: RestartPause? = check.machine.pause(at: timers.now)
        let isNews: Bool = pause != nil && reportedPause != view?.process
        if isNews { reportedPause = view?.process }
        // Only the responses to acquires tell how long a quarantine lasts.
        if isNews || !hasQuarantine { onEvent?(.pauseRead(pause)) }
        if isNews, !hasQuarantine, let pause { onEvent?(.paused(pause)) }
    }

    private var recordGap: String? {
        check.machine.refusal.map { refusal in
            "refuses the restart guard's record, so this client may miss a pause (see "
                + "`docs/operating/redis.md#restricted-servers`): \(refusal.outcome.phrase)"
        }
    }

    // MARK: Other requests

    private func afterCheck(deadline: Instant, _ completion: @escaping Completion, _ next: @escaping () -> Void) {
        connect(by: deadline, completion, check: { self.check.wait(until: deadline, completion: $0) }, then: next)
    }

    private func inspect(_ request: NodeRequest, deadline: Instant, _ completion: @escaping Completion) {
        // Another client may have started or lengthened a pause.
        check.handle(.refreshWanted)
        node.send(request, deadline: deadline) { [self] response, reading in
            guard case .reply(.inspected(var inspection)) = response else { return completion(response, reading) }
            check.wait(until: deadline) { [self] _ in
                inspection.pause = remainingPause.map { .milliseconds($0) }
                if let recordGap { inspection.gaps.append(recordGap) }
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

    package func close(deadline: Instant, completion: @escaping () -> Void) {
        check.close()
        replicas?.stop()
        node.close(deadline: deadline, completion: completion)
    }
}
