import Reactor

/// What a task gets with the names.
package struct Grant: Sendable {
    /// That of its request; the lease is released by it.
    package let id: LockRequest.ID
    package let state: LeaseState
    /// When the names were taken, or passed on.
    let began: Instant
    package let waited: Duration
    package var attempts = 0
    /// How many times several nodes were asked again, for later tokens.
    package var tokenRounds = 0
    /// Empty where nobody wants to know (``LockRuntime/timesNodes``).
    package var nodes: [NodeTiming] = []
    /// The previous holder in this process, if it passed the lease on: then no node was asked.
    package var predecessor: LockRequest.ID?
}

/// How one node did in the attempt that succeeded: for metrics.
package struct NodeTiming: Sendable {
    package let report: NodeReport
    package let latency: Duration?
}

package enum ReleaseResult: Sendable, Equatable {
    case released
    /// It was released before.
    case notHeld
    /// It had been lost before the release.
    case lost(LeaseLossReason)
    /// No answer in time: the names expire by themselves.
    case unknown([NodeReport])
}

package enum DetachResult: Sendable {
    case detached(LockHandle)
    /// It was released, detached or lost before.
    case ended
    /// It is still held. The reason completes "The lease cannot be detached, because ...".
    case refused(reason: String)
    /// The lock could not be kept, and was released.
    case failed(LockError)
}

/// How long the nodes would keep the detached lease that was found.
package typealias HandleResult = Result<Duration, LockError>
