import Hiredis
import Reactor

/// A party with one vote on who holds a name: a Redis master, a Cluster, or an in-memory server.
///
/// A node belongs to the engine's executor: everything here is called there, and completions run there.
package protocol LockNode: AnyObject {
    /// The address, without credentials.
    var label: String { get }

    /// Sends one request. `completion` is called exactly once, never before `send` returns, at `deadline` at the latest.
    ///
    /// Requests for one name are executed in the order in which they were sent, as long as the connection lasts.
    ///
    /// - Parameter completion: also gets the server's clock if the reply includes it, as the replies to acquire,
    ///   extend, ping and propose do.
    func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void)

    /// Writes this iteration's requests now, before other work, because another client may be racing for the same lock.
    func hurry()

    /// Whether a lost connection should be replaced at once, which is so while leases are held or tasks wait.
    var isWanted: () -> Bool { get set }

    /// Reports changes in the node's state, for the log.
    var onEvent: ((NodeEvent) -> Void)? { get set }

    /// Turns change notifications on or off. `onChange` reports when that takes effect.
    func setWatched(_ isWatched: Bool)

    /// Makes the node detect a silent connection within `wait`, because a waiter relies on notifications until `end`.
    func checkSilence(within wait: Duration, until end: Instant)

    /// How long the node's replies take; `nil` if unknown.
    var roundTrip: RoundTrip? { get }

    /// Whether a tracked ACQUIRE or a `look` that is sent now registers the name for a change notification.
    func isWatching(_ name: LockName) -> Bool

    /// Receives the node's notifications while it is watched.
    var onChange: ((NodeChange) -> Void)? { get set }

    /// Whether the server keeps what it acknowledged, whatever happens: `appendfsync always`.
    var isDurable: Bool { get }

    /// The failover guard's last status of the master that serves `name`, or of any master; `nil` without the guard.
    func guardStatus(of name: LockName?) -> GuardStatus?

    /// Gives a server that has restarted what only this client may still know. It comes before ``close(deadline:completion:)``.
    func writeBack(deadline: Instant, completion: @escaping () -> Void)

    /// Lets requests that were sent finish until `deadline`, then closes. `completion` is called exactly once.
    func close(deadline: Instant, completion: @escaping () -> Void)
}

/// A node that is one master at a time, and may be a shard of a Cluster.
package protocol MasterNode: LockNode {
    typealias Completion = (NodeResponse, ClockReading?) -> Void

    /// Whether the server is part of a Cluster; `nil` before the first handshake.
    var isCluster: Bool? { get }

    /// - Parameter isAsking: whether the request follows a Cluster's `ASK`; only for one name's extend, release or break.
    func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion)
}

extension MasterNode {
    package func send(_ request: NodeRequest, deadline: Instant, completion: @escaping Completion) {
        send(request, isAsking: false, deadline: deadline, completion: completion)
    }
}

/// A notification from a watched node.
package enum NodeChange: Sendable, Equatable {
    /// These keys were deleted, written or renewed, have expired, or were dropped from the server's tracking table. A
    /// key must be read again to get another notification.
    case changed([[UInt8]])
    /// All keys are gone.
    case emptied
    /// From now on, tracked requests make the node announce changes.
    case began
    /// Names that were read before are not announced any more.
    case ended
    /// The ticket with this owner value is admitted. This case and the next also come from a node that is not watched.
    case admitted([UInt8])
    /// The node has started or stopped announcing admissions, so an admission may have been missed.
    case channelChanged
}

extension LockNode {
    /// For callers that have no use for the server's clock.
    package func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse) -> Void) {
        send(request, deadline: deadline) { response, _ in completion(response) }
    }
}

/// Defaults for a node that is always connected and sends no notifications.
extension LockNode {
    package func hurry() {}
    package func writeBack(deadline: Instant, completion: @escaping () -> Void) { completion() }
    package func guardStatus(of name: LockName?) -> GuardStatus? { nil }
    package var isWanted: () -> Bool {
        get { { true } }
        set {}
    }
    package func setWatched(_ isWatched: Bool) {}
    package func checkSilence(within wait: Duration, until end: Instant) {}
    package var roundTrip: RoundTrip? { nil }
    package func isWatching(_ name: LockName) -> Bool { false }
    package var onChange: ((NodeChange) -> Void)? {
        get { nil }
        set {}
    }
}

/// A change in a node's state, which is reported independently of any request.
package enum NodeEvent: Sendable, Equatable {
    case connected
    case disconnected(String)
    /// The first attempt to connect has failed since the node was last reached.
    case unreachable(String)
    case refused(String)
    /// A login has failed that has worked before.
    case loginFailed(String)
    /// The node is usable, with the limitation that the text describes.
    case caveat(String)
    /// The node is used although it keeps a guard from working, as the text describes.
    case gap(String)
    /// A connected server has begun to allow eviction, so it is asked for no new locks.
    case evicts(String)
    /// The node sends no change notifications, so waiters poll.
    case watchFailed(String)
    /// The node sends notifications again after a failure.
    case watchRecovered
    /// The client follows a slot map that has none of the servers that it knew.
    case movedToOtherCluster(String)
    /// The failover guard has found a different term, a different number of replicas, or a shorter remaining pause.
    case guardStatus(GuardStatus)
    /// Too few replicas have confirmed a batch of writes of this master.
    case unconfirmed(String?)
    /// The restart guard has found a server process pausing for the first time.
    case paused(RestartPause)
    /// That guard has read the boot record, which has this pause or none.
    case pauseRead(RestartPause?)
    /// The new connection leads to another server process, or to one that does not say which it is. This is the hash
    /// of its ``ServerProcess/ID``.
    case reachedProcess(Int)
}
