import Reactor

/// Nodes that abstain because they may have forgotten what they granted.
extension LockEngine {
    /// Starts the quarantine at those of these nodes that need one, and returns when all have answered. Otherwise the
    /// quarantine would start with the next request for a lock, and that request would have to wait.
    func beginQuarantine(at indices: [Int], lasting guardTime: Duration) async {
        guard !isClosing, !indices.isEmpty else { return }
        let limit = now + settings.connectTimeout
        var unanswered = indices.count
        await withCheckedContinuation { continuation in
            let answered = {
                unanswered -= 1
                if unanswered == 0 { continuation.resume() }
            }
            for node in indices.map({ nodes[$0] }) {
                let boot = LockName(key: Array(LockName.bootKey.utf8))
                node.send(.inspect(boot, tokens: nil), deadline: limit) { response in
                    guard response.inspection?.needsNewRecord ?? false else { return answered() }
                    self.askToVote(node, guardTime: guardTime, deadline: limit, then: answered)
                }
            }
        }
    }

    /// An ACQUIRE without names takes no lock: it only renews the node's boot record, or begins its lanes.
    func askToVote(
        _ node: any LockNode, guardTime: Duration, deadline: Instant, then completion: @escaping () -> Void = {}
    ) {
        let request = AcquireRequest(
            names: [], owner: OwnerID(using: &generator), ttl: 1, top: 1, guardTime: guardTime.milliseconds,
            isDurable: node.isDurable)
        ask(node, .acquire(request), deadline: deadline) { _ in completion() }
    }

    /// If a node is in quarantine, plans a renewal for its end, which writes the lease to the node. Operators may then
    /// restart the next node, and the lease must still have a majority.
    ///
    /// - Returns: whether a renewal was planned. The caller must then arm the lease's timer.
    @discardableResult
    func renewAfterQuarantine(_ lease: LeaseRecord, _ outcome: NodeReport.Outcome?) -> Bool {
        guard case .quarantined(let remaining) = outcome else { return false }
        // All leases of all processes wait for the same instant.
        let spread = Duration.milliseconds(Int64.random(in: 1...100, using: &generator))
        lease.nextRenewal = min(lease.nextRenewal, now + remaining + spread)
        return true
    }
}

extension NodeResponse {
    var inspection: Inspection? {
        if case .reply(.inspected(let inspection)) = self { inspection } else { nil }
    }
}

extension Inspection {
    /// Whether the next ACQUIRE starts a quarantine: the node has no boot record of this server process, or the record
    /// is newer than the node's clock.
    var needsNewRecord: Bool { since.map { $0 > now } ?? true }
}
