import Reactor

/// Collects the nodes' answers to a waiter, including late ones, to choose its error when the wait ends.
struct WaitDiagnosis {
    /// A waiter's diagnosis, and the start of its current attempt.
    typealias Progress = (diagnosis: WaitDiagnosis, asked: Instant?)

    /// Why the waiter's last attempt failed; `nil` if none has failed yet.
    private(set) var refusal: AcquireRound.Refusal?
    private let quorum: Quorum
    /// What each node said last.
    private var outcomes: [Int: NodeOutcome] = [:]
    /// The holder that each node named last.
    private var holderNames: [Int: String] = [:]
    /// The nodes that will refuse until somebody changes a setting.
    private var refusing: NodeSet = []

    init(_ quorum: Quorum) { self.quorum = quorum }

    mutating func answered(by node: Int, with vote: NodeResponse) {
        if vote.failure?.effect == .permanent { refusing.insert(node) } else { refusing.remove(node) }
        outcomes[node] = vote.acquireOutcome
        if vote.holderName != nil || !holderNames.isEmpty { holderNames[node] = vote.holderName }
    }

    /// The holder that most nodes report. Another waiter may have taken a minority of them.
    private var holderName: String? {
        let names = holderNames.values.sorted()
        return names.max { left, right in names.count { $0 == left } < names.count { $0 == right } }
    }

    mutating func refused(_ refusal: AcquireRound.Refusal, outcomes decisive: [NodeOutcome?]) {
        // Count late answers, too, because an attempt may be decided before all permanent refusals have arrived.
        self.refusal = quorum.isPrevented(by: refusing.count) ? .misconfigured : refusal
        for case (let node, let outcome?) in decisive.enumerated() { outcomes[node] = outcome }
    }

    mutating func outOfReach(_ distance: NodeGroup.Distance) {
        refusal = .tooFar(roundTrip: distance.roundTrip)
        for node in distance.nodes { outcomes[node] = .timedOut }
    }

    /// The error for a waiter that has asked; `nil` for one that has only stood in line.
    func error(for request: LockRequest, nodes: NodeGroup, at now: Instant) -> LockError? {
        guard let refusal else { return nil }
        let absences = nodes.health.absences
        let reports = nodes.reports(quorum.nodes.map { outcomes[$0] ?? absences[$0] })
        let names = request.terms.nameStrings
        let waited = now - request.started
        switch refusal {
        case .unreachable: return .unreachable(request, reports, of: nodes, waited: waited)
        case .late: return .late(names, reports)
        case .tooFar(let roundTrip): return .tooFar(request.terms, reports, roundTrip: roundTrip)
        case .fencingUnavailable: return .noFencing(names, reports)
        case .misconfigured: return .refusedByNodes(reports, names: names, under: request.terms.names[0].prefix)
        // If too few nodes can vote, the holder is not the obstacle.
        case .contended where quorum.isPrevented(by: reports.count { !$0.outcome.canVote }):
            return .unreachable(request, reports, of: nodes, waited: waited)
        case .contended: return .stillHeld(names, reports, waited: waited, heldHere: false, by: holderName)
        }
    }

    /// The error for a waiter that never made an attempt. `heads` is the progress of the waiters that are first in
    /// line. They ask on behalf of all behind them, and so know whether the lock or the nodes are the problem.
    static func error(
        for request: LockRequest, behind heads: [Progress], nodes: NodeGroup,
        at now: Instant
    ) -> LockError {
        let names = request.terms.nameStrings
        let waited = now - request.started
        let timeout = request.terms.times.nodeTimeout
        for case .tooFar(let roundTrip)? in heads.map(\.diagnosis.refusal) {
            return .tooFar(request.terms, [], roundTrip: roundTrip)
        }
        for (head, asked) in heads {
            if head.refusal == .unreachable {
                let reports = nodes.reports(head.quorum.nodes.map { head.outcomes[$0] })
                return .unreachable(request, reports, of: nodes, waited: waited)
            }
            // The first waiter has a longer wait, and may not have been refused yet. While the client is still
            // connecting, silence indicates an outage only after it has lasted for a request's timeout.
            let isCutOff =
                nodes.state == .ready
                ? nodes.quorum.isPrevented(by: nodes.health.silentCount(since: (asked ?? now) - timeout))
                : waited >= timeout
            if isCutOff {
                return .unreachable(request, nodes.reports(nodes.health.absences), of: nodes, waited: waited)
            }
        }
        return .stillHeld(names, [], waited: waited, heldHere: true)
    }
}

extension NodeReport.Outcome {
    fileprivate var canVote: Bool {
        switch self {
        case .won, .heldByOther, .notNeeded: true
        case .quarantined, .clockSkewed, .refused, .timedOut, .unreachable, .unreplicated: false
        }
    }
}
