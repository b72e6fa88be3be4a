import Reactor

/// What a waiter has heard from the nodes, late answers too: the error that it gets when its time is over.
struct WaitDiagnosis {
    /// What a waiter has heard, and since when its present attempt has been asking.
    typealias Progress = (diagnosis: WaitDiagnosis, asked: Instant?)

    /// Why its last attempt failed; `nil` before the first has.
    private(set) var refusal: AcquireRound.Refusal?
    private let quorum: Quorum
    /// What each node said last.
    private var outcomes: [Int: NodeReport.Outcome] = [:]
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

    /// The one that most nodes name: a minority may have been taken by another waiter.
    private var holderName: String? {
        let names = holderNames.values.sorted()
        return names.max { left, right in names.count { $0 == left } < names.count { $0 == right } }
    }

    mutating func refused(_ refusal: AcquireRound.Refusal, outcomes decisive: [NodeReport.Outcome?]) {
        // An attempt may be decided before the last of those has answered that make it hopeless.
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
        let (names, waited) = (request.terms.nameStrings, now - request.started)
        switch refusal {
        case .unreachable: return .unreachable(request, reports, of: nodes, waited: waited)
        case .late: return .late(names, reports)
        case .tooFar(let roundTrip): return .tooFar(request.terms, reports, roundTrip: roundTrip)
        case .fencingUnavailable: return .noFencing(names, reports)
        case .misconfigured: return .refusedByNodes(reports, names: names)
        // Then the holder is not the obstacle.
        case .contended where quorum.isPrevented(by: reports.count { !$0.outcome.canVote }):
            return .unreachable(request, reports, of: nodes, waited: waited)
        case .contended: return .stillHeld(names, reports, waited: waited, heldHere: false, by: holderName)
        }
    }

    /// The error for a waiter that never asked. Those who are first in line ask for all behind them, and know whether
    /// the lock or the nodes are the problem: `heads` has what they heard, and since when they have been asking.
    static func error(
        for request: LockRequest, behind heads: [Progress], nodes: NodeGroup,
        at now: Instant
    ) -> LockError {
        let (names, waited, timeout) = (
            request.terms.nameStrings, now - request.started, request.terms.times.nodeTimeout
        )
        for case .tooFar(let roundTrip)? in heads.map(\.diagnosis.refusal) {
            return .tooFar(request.terms, [], roundTrip: roundTrip)
        }
        for (head, asked) in heads {
            if head.refusal == .unreachable {
                let reports = nodes.reports(head.quorum.nodes.map { head.outcomes[$0] })
                return .unreachable(request, reports, of: nodes, waited: waited)
            }
            // The first in line has more time, and may not have been refused yet. To connect takes time as well: before
            // the first answer, silence says something only when it has lasted as long as a request may.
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
