import Reactor

/// Routes events to the ``LeaseStateMachine`` of each lease, performs what it decides, and tells the holder.
final class LeaseDriver {
    private typealias Answer = (inout LeaseStateMachine, NodeResponse, Instant) -> [LeaseStateMachine.Action]

    private final class Lease {
        var machine: LeaseStateMachine
        /// The request that won the lease. A repair sends it again.
        let request: AcquireRequest
        /// The current holder, and the state that it sees.
        var holder: LockRequest
        var shared: LeaseState
        var timer: TimerID?
        var onReleased: (ReleaseResult) -> Void = { _ in }
        var onRepaired: (() -> Void)?

        init(_ machine: LeaseStateMachine, request: AcquireRequest, holder: LockRequest) {
            shared = machine.stateForHolder()
            self.machine = machine
            self.request = request
            self.holder = holder
        }
    }

    /// Called with the id of a holder that has lost its lease.
    var onLoss: (LockRequest.ID) -> Void = { _ in }

    private let context: EngineContext
    private let origin: Instant
    /// The leases by the id of their holder. Even a lost lease stays here until its holder releases it.
    private var leases: [LockRequest.ID: Lease] = [:]
    private var onEmpty: (() -> Void)?
    private var isClosing: Bool = false
    private var pacer: RenewalPacer = RenewalPacer()
    private var nodes: NodeGroup { context.nodes }

    init(_ context: EngineContext) {
        self.context = context
        origin = context.now
    }

    var isEmpty: Bool { leases.isEmpty }
    /// The names of all leases that their holders have not released.
    var names: [LockName] { leases.sorted { $0.key < $1.key }.flatMap(\.value.holder.terms.names) }
    func terms(of id: LockRequest.ID) -> LockTerms? { leases[id]?.holder.terms }

    func held(by id: LockRequest.ID) -> (state: LeaseState, owner: OwnerID)? {
        leases[id].flatMap { $0.machine.isLive(at: context.now) ? ($0.shared, $0.request.owner) : nil }
    }

    /// The oldest live lease on the name.
    func held(on name: LockName) -> (state: LeaseState, owner: OwnerID)? {
        leases.filter { $0.value.request.names.contains(name) }.keys.sorted().compactMap(held).first
    }

    // MARK: Holders

    func add(for holder: LockRequest, wonBy attempt: AttemptDriver, tokens: ClosedRange<Int64>, deadline: Instant)
        -> Grant
    {
        let now = context.now
        let round = attempt.round
        let machine = LeaseStateMachine(
            holder.terms, wonIn: round, tokens: tokens, deadline: deadline, origin: origin, process: nodes.process,
            at: now,
            using: &context.generator)
        let lease = Lease(machine, request: attempt.request, holder: holder)
        leases[holder.id] = lease
        attempt.onLateAnswer = { [wasRepeated = attempt.round.number > 0] response, node in
            self.drive(lease) {
                $0.acquireAnswered(
                    by: node, with: response, wasRepeated: wasRepeated, at: $1, using: &self.context.generator)
            }
        }
        arm(lease)
        var grant = Grant(id: holder.id, state: lease.shared, began: now, waited: now - holder.started)
        grant.tokenRounds = round.tokenRounds
        if context.runtime.measuresLatency { grant.nodes = nodes.timings(round.outcomes, latencies: attempt.latencies) }
        return grant
    }

    func mayHandOff(_ id: LockRequest.ID) -> Bool { leases[id]?.machine.mayHandOff(at: context.now) ?? false }

    /// The next holder gets a state of its own: earlier holders do not affect its events, maximum hold or loss.
    func handOff(from id: LockRequest.ID, to next: LockRequest) -> Grant {
        let lease = take(id)
        let now = context.now
        lease.machine.handOff(at: now)
        lease.shared.end(.released)
        lease.holder = next
        lease.shared = lease.machine.stateForHolder()
        leases[next.id] = lease
        arm(lease)
        return Grant(id: next.id, state: lease.shared, began: now, waited: now - next.started, predecessor: id)
    }

    func discardTokens(of id: LockRequest.ID) -> LockTerms? {
        leases[id]?.machine.discardTokens()
        return held(by: id) == nil ? nil : terms(of: id)
    }

    /// Returns the result if the lease was lost; otherwise `later` gets what the nodes say.
    func release(_ id: LockRequest.ID, later: @escaping (ReleaseResult) -> Void) -> ReleaseResult? {
        let lease = take(id)
        lease.onReleased = later
        drive(lease) { $0.release(absences: nodes.health.absences, at: $1) }
        if leases.isEmpty { onEmpty?() }
        guard case .lost(let reason) = lease.shared.status(at: context.now) else { return nil }
        return .lost(reason)
    }

    /// Calls `completion` once: when all working nodes have the lease, when the lease has ended, or at `end`.
    func repair(_ id: LockRequest.ID, until end: Instant, completion: @escaping () -> Void) {
        guard let lease = leases[id], lease.holder.reasonNotToDetach == nil, lease.onRepaired == nil, context.now < end
        else { return completion() }
        let timer: TimerID = context.runtime.timers.schedule(at: end) { lease.onRepaired.take()?() }
        lease.onRepaired = { [context] in
            context.runtime.timers.cancel(timer)
            // Defer the completion, so that it does not run inside the call that has ended the lease.
            context.runtime.jobs.afterIteration(completion)
        }
        drive(lease) { $0.repairAll(at: $1) }
    }

    /// The lease's request and owner value, if a delayed acquire could write that value to a node a second time.
    func rewritable(_ id: LockRequest.ID) -> (holder: LockRequest, owner: OwnerID)? {
        leases[id].flatMap { $0.machine.repair.mayWriteTwice ? ($0.holder, $0.request.owner) : nil }
    }

    /// Forgets the lease, and leaves its keys on the nodes.
    func detach(_ id: LockRequest.ID) -> DetachResult {
        guard let lease = leases[id], lease.shared.status(at: context.now) == .held else { return .ended }
        if let reason = lease.holder.reasonNotToDetach { return .refused(reason: reason) }
        drive(take(id)) { machine, _ in machine.detach() }
        return .detached(LockHandle(of: lease.request.owner))
    }

    private func take(_ id: LockRequest.ID) -> Lease {
        guard let lease = leases.removeValue(forKey: id) else { preconditionFailure("Request \(id) has no lease.") }
        return lease
    }

    func paceRenewals() { pacer.begin() }

    /// Finds out at once which leases the server still has, and reclaims the others.
    func renewAll() {
        pacer.begin()
        let urgent: [Lease] = leases.values.sorted {
            ($0.machine.deadline, $0.holder.id) < ($1.machine.deadline, $1.holder.id)
        }
        for lease in urgent { drive(lease) { $0.renew(at: $1) } }
    }

    /// Marks all leases as lost. Each keeps its keys until it is released.
    func close() {
        isClosing = true
        for (_, lease) in leases.sorted(by: { $0.key < $1.key }) { lose(lease, .shutdown) }
    }

    func whenEmpty(within limit: Duration, _ completion: @escaping () -> Void) {
        guard !leases.isEmpty else { return completion() }
        let timer = context.runtime.timers.schedule(at: context.now + limit) { self.onEmpty?() }
        onEmpty = {
            self.onEmpty = nil
            self.context.runtime.timers.cancel(timer)
            completion()
        }
    }

    // MARK: Actions

    private func drive(_ lease: Lease, _ event: (inout LeaseStateMachine, Instant) -> [LeaseStateMachine.Action]) {
        let wakeUp = lease.machine.nextWakeUp
        for action in event(&lease.machine, context.now) { perform(action, for: lease) }
        if lease.timer == nil || lease.machine.nextWakeUp != wakeUp { arm(lease) }
        guard lease.onRepaired != nil else { return }
        if lease.machine.repair.isComplete || !lease.machine.isLive(at: context.now) { lease.onRepaired.take()?() }
    }

    private func lose(_ lease: Lease, _ reason: LeaseLossReason) { drive(lease) { machine, _ in machine.lose(reason) } }

    private func arm(_ lease: Lease) {
        context.reset(&lease.timer, to: lease.machine.nextWakeUp) {
            lease.timer = nil
            self.drive(lease) { $0.timerFired(at: $1) }
        }
    }

    private func perform(_ action: LeaseStateMachine.Action, for lease: Lease) {
        let terms = lease.holder.terms
        let owner = lease.request.owner
        switch action {
        case .warn(let remaining): lease.shared.warn(remaining: remaining)
        case .renew(let renewal, let deadline): renew(lease, as: renewal, by: deadline)
        case .reclaim(let renewal, let deadline):
            sendRenewal(reclaim(lease, ttl: lease.request.ttl), to: 0, for: lease, by: deadline) {
                let process: Int? = self.nodes.process
                return $0.reclaimAnswered(
                    renewal: renewal, with: $1, process: process, at: $2, using: &self.context.generator)
            }
        case .reclaimed: context.report(.reclaimed)
        case .reclaimForRelease:
            send(reclaim(lease, ttl: 0), to: 0, for: lease) { machine, reply, _ in
                machine.reclaimForReleaseAnswered(with: reply)
            }
        case .extended(let deadline, let lag, let took):
            // The holder, on another thread, may just have seen the lease expire.
            guard lease.shared.extend(to: deadline) else { return lose(lease, .expired) }
            guard context.runtime.tellsOfSuccess else { return }
            context.report(.renewed(names: terms.nameStrings, lag: lag, took: took))
        case .renewalFailed(let outcomes, let times):
            let reports = nodes.reports(outcomes)
            lease.shared.renewalFailed(reports)
            context.report(.renewalFailed(names: terms.nameStrings, nodes: reports, times: times))
        case .repair(let node):
            guard lease.machine.isLive(at: context.now) else { return }
            var request = lease.request
            request.isTracked = false
            request.claim = nil
            request.handle = nil
            request.kind.ticket?.prepareRepair()
            send(.acquire(request), to: node, for: lease) {
                $0.repairAnswered(by: node, with: $1, at: $2, using: &self.context.generator)
            }
        case .repaired(let node): context.report(.replanted(names: terms.nameStrings, node: nodes.labels[node]))
        case .lost(let reason):
            lease.shared.end(.lost(reason))
            context.report(.leaseLost(names: terms.nameStrings, reason: reason))
            onLoss(lease.holder.id)
        case .invalidate: lease.shared.end(.released)
        case .release(let node):
            let request = NodeRequest.release(names: terms.names, owner: owner, kind: terms.kind)
            send(request, to: node, for: lease) { [nodes] machine, reply, _ in
                machine.releaseAnswered(by: node, with: reply, process: nodes.process)
            }
        case .releaseInBackground(let node, let mayGrantLater):
            context.releases.release(terms, owner: owner, at: node, mayGrantLater: mayGrantLater, isAwaited: isClosing)
        case .released(.released): lease.onReleased(.released)
        case .released(.unknown(let outcomes)): lease.onReleased(.unknown(nodes.reports(outcomes)))
        case .released(.taken):
            context.report(.leaseLost(names: terms.nameStrings, reason: .taken))
            lease.onReleased(.lost(.taken))
        }
    }

    private func renew(_ lease: Lease, as renewal: Int, by deadline: Instant) {
        guard pacer.admit(lease.holder.id, deadline: deadline) else {
            // If the lease expires before its turn, its error says what has failed the others.
            if let absence = nodes.health.absences[0] { lease.shared.renewalFailed(nodes.reports([absence])) }
            return lease.machine.postponeRenewal()
        }
        let terms = lease.holder.terms
        let request = lease.request
        let extend = NodeRequest.extend(names: terms.names, owner: request.owner, ttl: request.ttl, kind: terms.kind)
        for node in nodes.quorum.nodes {
            sendRenewal(extend, to: node, for: lease, by: deadline) { [context] machine, response, now in
                // Where the clocks came apart by more than the lease allows for, its deadline has nothing to rest on.
                let step = context.nodes.clocks.step(of: node, beyond: terms.times.drift, since: machine.lastConfirmed)
                return machine.extendAnswered(
                    renewal: renewal, by: node, with: response, isSteady: step == nil, process: context.nodes.process,
                    at: now,
                    using: &context.generator)
            }
        }
    }

    private func reclaim(_ lease: Lease, ttl: Int64) -> NodeRequest {
        let terms: LockTerms = lease.holder.terms
        return .reclaim(
            ReclaimRequest(
                names: terms.names, owner: lease.request.owner, kind: terms.kind, token: lease.machine.token, ttl: ttl))
    }

    // MARK: Requests

    private func sendRenewal(
        _ request: NodeRequest, to node: Int, for lease: Lease, by limit: Instant, answered: @escaping Answer
    ) {
        pacer.sent()
        nodes.send(request, to: node, deadline: min(deadline(at: node, for: lease), limit)) { [self] response in
            pacer.answered(isRenewed: response == .reply(.extended))
            drive(lease) { answered(&$0, response, $1) }
            while let id = pacer.next() {
                if let next = leases[id] { drive(next) { $0.resumeRenewal(at: $1) } }
            }
        }
    }

    private func send(_ request: NodeRequest, to node: Int, for lease: Lease, answered: @escaping Answer) {
        nodes.send(request, to: node, deadline: deadline(at: node, for: lease)) { response in
            self.drive(lease) { answered(&$0, response, $1) }
        }
    }

    private func deadline(at node: Int, for lease: Lease) -> Instant {
        context.now + nodes.timeout(at: node, lease.holder.terms.times)
    }
}
