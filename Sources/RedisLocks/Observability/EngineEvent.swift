/// What happens on the engine's own account, for logs and metrics.
package enum EngineEvent: Sendable {
    case node(String, NodeEvent)
    /// `lag`: how late the renewal was sent, compared with its plan.
    case renewed(names: [String], lag: Duration, took: Duration)
    /// `times` in a row.
    case renewalFailed(names: [String], nodes: [NodeReport], times: Int)
    case leaseLost(names: [String], reason: LeaseLossReason)
    case leaseAbandoned(names: [String])
    /// What came of a release that nobody waited for.
    case released(_ names: [LockName], ReleaseResult, held: Duration)
    /// A node's clock jumped, or ours did.
    case clockStepped(node: String, by: Duration)
    /// A waiter was told of changes again and again, and found none: it asks more rarely now.
    case toldInVain(names: [String])
    /// A node that had forgotten a lease was given it anew.
    case replanted(names: [String], node: String)
}
