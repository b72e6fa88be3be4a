import Reactor

/// A task's request for names.
package struct LockRequest: Sendable {
    /// Identifies the task while it waits, and while it holds the lease.
    package typealias ID = UInt64

    /// Outlasts the back-off of a failed attempt's release, so that the key it left is not mistaken for a holder.
    private static let waitAfterFailure: Duration = BackOff.nodes.ceiling * 2

    package let id: ID
    var terms: LockTerms
    /// The names that the task already holds, and keeps while it waits for the requested ones.
    let held: [LockName]
    var started: Instant
    /// When the wait is over.
    var budgetEnd: Instant
    /// Set if the request does not wait for a holder, but waits until this instant for servers that fail.
    var outageWaitEnd: Instant?
    /// Whether a body runs under the lease. At shutdown, a body is given time to end.
    let hasBody: Bool
    /// Whether the request prolongs a wait that began at `started` and ended during a pause.
    var isProlonged: Bool = false
    /// Whether the request outlasts a pause of the servers, even if the client's other requests do not.
    var waitsOutPauses: Bool = false
    var claimPolicy: WaiterClaimPolicy = .standard
    /// Called with each new position in the server's queue.
    var onPosition: (@Sendable (Int) -> Void)?
    /// Set if the request takes over a detached lease, instead of waiting for the name.
    package var handle: LockHandle?
    /// Whether that takeover keeps asking while the servers fail.
    package var waitsForServers: Bool = false
    /// When the detached lease expires, if that is known.
    var expiry: Instant?

    var reasonNotToDetach: String? {
        if hasBody { return "its body would go on working without the lock; take the lock with `acquire` instead" }
        if terms.names.count > 1 { return "it covers several names; only a plain lock on one name can be detached" }
        guard terms.kind != .exclusive else { return nil }
        return
            "it was granted through a queue; only a plain lock can be detached, on a name that nobody uses in another mode"
    }

    /// Whether the request may wait in line. Otherwise it must be answered at once.
    var mayQueue: Bool { budgetEnd > started }

    var longestWait: Duration { (outageWaitEnd ?? budgetEnd) - started }

    mutating func waitOnlyForServers() {
        outageWaitEnd = budgetEnd
        budgetEnd = started
    }

    /// Extends the wait of a request that waits only for servers.
    mutating func serversFailed(at now: Instant) {
        if let outageWaitEnd { budgetEnd = min(now + Self.waitAfterFailure, outageWaitEnd) }
    }
}

package enum AcquireResult: Sendable {
    case granted(Grant)
    indirect case failed(LockError)
}
