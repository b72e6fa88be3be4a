import Reactor

/// What a task receives when it has acquired a lock.
package struct Grant: Sendable {
    /// The id of the request, which also identifies the lease when it is released.
    package let id: LockRequest.ID
    package let state: LeaseState
    /// When the lease was granted or handed off.
    let began: Instant
    package let waited: Duration
    package var attempts = 0
    /// How many times the attempt had to ask the nodes again with a greater token.
    package var tokenRounds = 0
    /// Empty unless ``LockRuntime/measuresLatency`` is set.
    package var nodes: [NodeTiming] = []
    /// The previous holder in this process, if the lease was handed off without a request to the nodes.
    package var predecessor: LockRequest.ID?
}

/// One node's outcome and latency in the successful attempt, for metrics.
package struct NodeTiming: Sendable {
    package let report: NodeReport
    package let latency: Duration?
}

package enum ReleaseResult: Sendable, Equatable {
    case released
    /// The lease was already released.
    case notHeld
    /// The lease was lost before the release.
    case lost(LeaseLossReason)
    /// Too few nodes confirmed the release in time. The keys will expire by themselves.
    case unknown([NodeReport])
}

package enum DetachResult: Sendable {
    case detached(LockHandle)
    /// The lease was already released, detached or lost.
    case ended
    /// The lease is still held. The reason completes "The lease cannot be detached, because ...".
    case refused(reason: String)
    /// The lock could not be kept, and was released.
    case failed(LockError)
}

/// How long the nodes would keep the detached lease that was found.
package typealias HandleResult = Result<Duration, LockError>
