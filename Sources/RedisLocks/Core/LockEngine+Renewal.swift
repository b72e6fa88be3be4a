import Reactor

/// Extending leases, and planting them anew on nodes that forgot them.
extension LockEngine {
    func extend(_ lease: LeaseRecord) {
        lease.isExtending = true
        // This renewal also finds the nodes that lack the lease.
        lease.nextPlanting = nil
        let renewal = Renewal(lease, nodes: nodes.count, start: now, in: self)
        let request = NodeRequest.extend(
            names: lease.terms.names, owner: lease.owner, ttl: lease.terms.times.ttl.milliseconds)
        for (index, node) in nodes.enumerated() {
            var limit = renewal.start + lease.terms.times.timeout(at: node)
            if !Mutant.isOn(.lateExtendAccepted), !Mutant.isOn(.lostLeaseResurrected) {
                limit = min(limit, lease.state.deadline)
            }
            ask(node, request, deadline: limit) { renewal.answered($0, tag: index) }
        }
    }

    fileprivate func extendAnswered(_ renewal: Renewal, by index: Int, with response: NodeResponse) {
        let lease = renewal.lease
        if let relay = lease.relayLine?.relay { recall(relay) }
        guard isLive(lease) else { return }
        if Mutant.isOn(.replantsCountInExtend), response == .reply(.notOurs) {
            return plant(lease, at: index) { self.extendAnswered(renewal, by: index, with: .reply(.extended)) }
        }
        renewal.note(response, of: index)
        let action = renewal.machine.answered(
            by: index, with: response, isSteady: isSteady(index, for: lease), at: now)
        switch action {
        case .wait:
            // A node that was slow to say no.
            if renewal.machine.hasSucceeded, response == .reply(.notOurs) { plant(lease, at: index) }
        case .extended(let deadline):
            extended(renewal, to: deadline)
            for index in renewal.machine.missing where isLive(lease) { plant(lease, at: index) }
        case .taken: lose(lease, .taken)
        case .clockStepped: lose(lease, .clockStepped)
        case .failed: renewalFailed(renewal)
        }
    }

    private func extended(_ renewal: Renewal, to deadline: Instant) {
        let lease = renewal.lease
        let lag = max(renewal.start - lease.nextRenewal, .zero)
        lease.isExtending = false
        guard lease.state.extend(to: deadline) else { return lose(lease, .expired) }
        lease.failedExtensions = 0
        lease.hasWarned = false
        lease.lastConfirmed = now
        lease.nextRenewal = renewalInstant(after: now, lease.terms)
        planPlanting(lease)
        if runtime.tellsOfSuccess {
            report(.renewed(names: lease.terms.nameStrings, lag: lag, took: now - renewal.start))
        }
        arm(lease)
    }

    /// The lease stands until its deadline: try again while it does.
    private func renewalFailed(_ renewal: Renewal) {
        let lease = renewal.lease
        lease.isExtending = false
        lease.failedExtensions += 1
        // The less is left, the more often: nodes that are back in time must be asked in time.
        let patience = max((lease.state.deadline - now) / 8, BackOff.shortest)
        lease.nextRenewal =
            now + min(BackOff.delay(failures: lease.failedExtensions, hint: nil, using: &generator), patience)
        report(
            .renewalFailed(
                names: lease.terms.nameStrings, nodes: renewal.failures(labels: labels), times: lease.failedExtensions))
        arm(lease)
    }

    /// A third of the ttl later, a tenth more or less, so that a fleet that started together does not renew together; then
    /// back to the grid of a fiftieth, so that one process's renewals of about the same moment share a turn and a write. Those who
    /// wait for these names wake once for all of them, too, and to wake costs them more than to ask.
    func renewalInstant(after instant: Instant, _ terms: LockTerms) -> Instant {
        let interval = terms.times.renewalInterval.nanoseconds
        let delay = Int64(Double(interval) * .random(in: 0.9...1.1, using: &generator))
        let grid = interval / 50
        return origin + Duration(nanoseconds: (instant.nanoseconds(since: origin) + delay) / grid * grid)
    }

    // MARK: Planting anew

    /// Acquires a held lease again on a node that does not have it: the node restarted, lost it, or did not answer the
    /// acquire. Without this, a lease that outlives its nodes' restarts would lose its majority one by one.
    ///
    /// The node does not count for the extension that found the lease missing: another client may have held the name
    /// there in between. It counts from the next one on. The owner value is used again, which is safe here: later
    /// requests for the lease follow behind this one on the same connection.
    private func plant(_ lease: LeaseRecord, at index: Int, then completion: (() -> Void)? = nil) {
        guard nodes.indices.contains(index), lease.planting.insert(index).inserted else { return }
        let node = nodes[index]
        var request = AcquireRequest(lease.terms, owner: lease.owner, isDurable: node.isDurable)
        request.block = lease.block
        if nodes.count > 1 { request.top = lease.top }
        lease.unanswered[index] = nil
        ask(node, .acquire(request), deadline: now + lease.terms.times.timeout(at: node)) { response in
            self.heard(response, from: index)
            lease.planting.remove(index)
            if response.failure?.effect == .ambiguous { lease.unanswered[index] = .ambiguous }
            if self.isLive(lease), self.renewAfterQuarantine(lease, response.acquireOutcome) { self.arm(lease) }
            guard case .reply(let reply) = response, reply.isGrant else { return }
            guard self.isLive(lease) else {
                // The RELEASE of the lease may have overtaken this request, so it is sent again.
                return self.releaseQuietly(lease, at: index)
            }
            if lease.missing.contains(index) {
                // It never had it, which is no news.
                lease.missing.removeAll { $0 == index }
            } else {
                self.report(.replanted(names: lease.terms.nameStrings, node: self.labels[index]))
            }
            completion?()
        }
    }
}

/// One try at extending a lease. Belongs to the engine.
private final class Renewal {
    private let engine: LockEngine
    let lease: LeaseRecord
    let start: Instant
    var machine: ExtendMachine
    private var extended = NodeSet()
    /// What the other nodes that have answered said.
    private var refusals: PerNode<NodeReport.Outcome>

    init(_ lease: LeaseRecord, nodes: Int, start: Instant, in engine: LockEngine) {
        self.engine = engine
        self.lease = lease
        self.start = start
        machine = ExtendMachine(
            nodes: nodes, terms: lease.terms, start: start, oldDeadline: lease.state.deadline,
            latestDeadline: lease.latestDeadline)
        refusals = PerNode(nodes)
    }

    func answered(_ response: NodeResponse, tag: Int) {
        engine.assumeIsolated(with: self, response, tag: tag) { engine, renewal, response, index in
            engine.heard(response, from: index)
            engine.extendAnswered(renewal, by: index, with: response)
        }
    }

    func note(_ response: NodeResponse, of index: Int) {
        switch response {
        case .reply(.extended): extended.insert(index)
        case .reply: refusals[index] = .heldByOther(remaining: nil)
        case .failure(let failure): refusals[index] = failure.outcome
        }
    }

    /// What the nodes that failed said.
    func failures(labels: [String]) -> [NodeReport] {
        zip(labels, refusals.indices).map { label, index in
            NodeReport(node: label, outcome: extended.contains(index) ? .won : refusals[index] ?? .notNeeded)
        }
    }
}

extension NodeReply {
    var isGrant: Bool {
        switch self {
        case .granted, .passed: true
        default: false
        }
    }
}
