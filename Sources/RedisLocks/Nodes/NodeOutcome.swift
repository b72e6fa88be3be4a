import Hiredis

/// What happened at one node. It has the cases of ``NodeReport/Outcome``, whose failures carry only text.
package enum NodeOutcome: Sendable, Hashable {
    /// The failures that get their own treatment or advice.
    package enum Cause: Sendable {
        case loginOutage
        /// The master does not report its replication id.
        case hiddenTerm
        case infoRefusedInScript
        case surplusReplicas

        init?(_ error: RedisError) {
            guard error.isLoginOutage else { return nil }
            self = .loginOutage
        }
    }

    case won
    case heldByOther(remaining: Duration?)
    case quarantined(remaining: Duration)
    case unreplicated(confirmed: Int, needed: Int)
    case clockSkewed(by: Duration)
    case refused(String, Cause? = nil)
    case timedOut
    case unreachable(String, Cause? = nil)
    case notNeeded

    var cause: Cause? {
        switch self {
        case .refused(_, let cause), .unreachable(_, let cause): cause
        default: nil
        }
    }

    var reported: NodeReport.Outcome {
        switch self {
        case .won: .won
        case .heldByOther(let remaining): .heldByOther(remaining: remaining)
        case .quarantined(let remaining): .quarantined(remaining: remaining)
        case .unreplicated(let confirmed, let needed): .unreplicated(confirmed: confirmed, needed: needed)
        case .clockSkewed(let skew): .clockSkewed(by: skew)
        case .refused(let reason, _): .refused(reason)
        case .timedOut: .timedOut
        case .unreachable(let reason, _): .unreachable(reason)
        case .notNeeded: .notNeeded
        }
    }

    /// The outcome without the node's name.
    var phrase: String { String(NodeReport(self, at: "").description.dropFirst(2)) }
}
