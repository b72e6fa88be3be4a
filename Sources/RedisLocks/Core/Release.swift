import Reactor

/// One release under way: asks every node, asks again where the answer got lost, and ends in bounded time.
///
/// Belongs to the engine.
final class Release {
    private enum Answer {
        case released, notOurs, silent
    }

    private let engine: LockEngine
    private let lease: LeaseRecord
    private let completion: (ReleaseResult) -> Void
    private let majority: Int
    /// A node that is in none of these three was silent.
    @exclusivity(unchecked) private var pending: NodeSet
    @exclusivity(unchecked) private var released = NodeSet()
    @exclusivity(unchecked) private var denied = NodeSet()
    /// A request whose answer was lost may have deleted the key: "nothing to delete" then means released.
    @exclusivity(unchecked) private var ambiguous = NodeSet()
    /// Not asked, since they never got the ACQUIRE and did not answer the last time.
    @exclusivity(unchecked) private var spared = NodeSet()
    @exclusivity(unchecked) private var failures: PerNode<NodeReport.Outcome>
    private var isDone = false

    /// How often a node is asked again.
    private static let retries = 2

    init(
        _ lease: LeaseRecord, nodes: Int, in engine: LockEngine, completion: @escaping (ReleaseResult) -> Void
    ) {
        self.engine = engine
        self.lease = lease
        self.completion = completion
        majority = nodes / 2 + 1
        pending = NodeSet(all: nodes)
        failures = PerNode(nodes)
    }

    private var nodes: Range<Int> { failures.indices }

    func start(at now: Instant, in engine: isolated LockEngine) {
        for index in nodes {
            if Mutant.isOn(.releaseAtMajorityOnly), index >= majority {
                pending.remove(index)
                continue
            }
            guard lease.hasMissed(index) else {
                send(to: index, at: now, retriesLeft: Self.retries, in: engine)
                continue
            }
            // There is nothing to release. A node that is away must not get a RELEASE for each such lock when it is back.
            if let absence = engine.absences[index] {
                pending.remove(index)
                spared.insert(index)
                failures[index] = absence
            } else {
                settle(index, .notOurs, in: engine)
            }
        }
        if nodes.isEmpty { finish(.unknown([]), in: engine) }
    }

    private func send(to index: Int, at now: Instant, retriesLeft: Int, in engine: isolated LockEngine) {
        guard engine.nodes.indices.contains(index) else { return settle(index, .silent, in: engine) }
        let request = NodeRequest.release(names: lease.terms.names, owner: lease.owner)
        let node = engine.nodes[index]
        node.send(request, deadline: now + lease.terms.times.timeout(at: node)) {
            self.answered($0, tag: retriesLeft << 8 | index)
        }
    }

    func answered(_ response: NodeResponse, tag: Int) {
        engine.assumeIsolated(with: self, response, tag: tag) { engine, release, response, tag in
            release.answered(tag & 0xFF, response, retriesLeft: tag >> 8, in: engine)
        }
    }

    private func answered(
        _ index: Int, _ response: NodeResponse, retriesLeft: Int, in engine: isolated LockEngine
    ) {
        switch response {
        case .reply(.released(let count)):
            // The node has answered now, so an earlier failure is no longer reported.
            failures[index] = nil
            lease.released.insert(index)
            let isOurs = count == lease.terms.names.count || ambiguous.contains(index)
            settle(index, isOurs ? .released : .notOurs, in: engine)
        case .failure(let failure):
            failures[index] = failure.outcome
            if failure.effect == .ambiguous { ambiguous.insert(index) }
            if failure.effect == .ambiguous && retriesLeft > 0 && !isDone {
                send(to: index, at: engine.now, retriesLeft: retriesLeft - 1, in: engine)
            } else {
                settle(index, .silent, in: engine)
            }
        default: settle(index, .silent, in: engine)
        }
    }

    private func settle(_ index: Int, _ answer: Answer, in engine: isolated LockEngine) {
        pending.remove(index)
        switch answer {
        case .released: released.insert(index)
        case .notOurs: denied.insert(index)
        // Sends one more, which waits for the connection to come back: so waiters need not wait for the expiry.
        case .silent: engine.releaseQuietly(lease, at: index)
        }
        let tolerable = nodes.count - majority
        if released.count >= majority { return finish(.released, in: engine) }
        if denied.count > tolerable { return finish(.lost(.taken), in: engine) }
        let isOver = pending.isEmpty
        // At once if they may decide it: another node may be silent until the end.
        if isOver || denied.count + spared.count > tolerable, asksSparedNodes(in: engine) { return }
        if isOver {
            let reports = zip(engine.labels, failures).map { NodeReport(node: $0, outcome: $1 ?? .notNeeded) }
            finish(.unknown(reports), in: engine)
        }
    }

    /// Asks the spared nodes after all if the lease may be lost: together with one that says so, they may be a majority.
    private func asksSparedNodes(in engine: isolated LockEngine) -> Bool {
        guard !isDone, !spared.isEmpty, !denied.isEmpty else { return false }
        let asked = nodes.filter(spared.contains)
        spared = NodeSet()
        for index in asked { pending.insert(index) }
        for index in asked { send(to: index, at: engine.now, retriesLeft: 0, in: engine) }
        return true
    }

    private func finish(_ result: ReleaseResult, in engine: isolated LockEngine) {
        guard !isDone else { return }
        isDone = true
        engine.ended(lease, result)
        completion(result)
    }
}
