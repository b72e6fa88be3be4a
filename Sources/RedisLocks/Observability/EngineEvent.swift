/// An event from the engine's background work, for logs and metrics.
package enum EngineEvent: Sendable {
    case node(String, NodeEvent)
    /// `lag`: how late the renewal was sent, compared with its plan.
    case renewed(names: [String], lag: Duration, took: Duration)
    /// `times` counts the consecutive failures.
    case renewalFailed(names: [String], nodes: [NodeReport], times: Int)
    case leaseLost(names: [String], reason: LeaseLossReason)
    case leaseAbandoned(names: [String])
    /// The holders have not released these names within the grace of a shutdown.
    case leftToExpire(names: [String])
    /// The result of a release that nobody waited for.
    case released(_ names: [LockName], ReleaseResult, held: Duration)
    /// A node's clock jumped, or ours did.
    case clockStepped(node: String, by: Duration)
    /// A waiter was notified repeatedly but found no change, so it now checks less often.
    case toldInVain(names: [String])
    /// A new server process has taken back a lease that it lacked.
    case reclaimed
    /// What is left of a node's pause or quarantine under the restart guard.
    case pauseLeft(node: String, Duration)
    /// A lease was written again to a node that did not have it.
    case replanted(names: [String], node: String)
}
