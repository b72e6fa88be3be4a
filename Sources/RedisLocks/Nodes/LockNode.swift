import Hiredis
import Reactor

/// One vote on who holds a name. Behind it may be one Redis master, several that divide the names among them, or memory.
///
/// A node belongs to the engine's executor: everything here is called there, and completions run there.
package protocol LockNode: AnyObject {
    /// The address, without credentials.
    var label: String { get }

    /// Sends one request. `completion` is called exactly once, never before `send` returns, at `deadline` at the latest.
    ///
    /// Requests for one name are executed in the order in which they were sent, as long as the connection lasts.
    ///
    /// - Parameter completion: also gets the server's clock, if this answer told it: those to acquire, extend, ping and propose do.
    func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse, ClockReading?) -> Void)

    /// The requests that were sent in this turn leave now, before other work: somebody else may want the same.
    func hurry()

    /// Asked when a connection was lost: whether to replace it at once. For as long as leases are held or tasks wait.
    var isWanted: () -> Bool { get set }

    /// What changes at the node that nobody asked for, for the log.
    var onEvent: ((NodeEvent) -> Void)? { get set }

    /// Asks the node to tell of changes, or not to bother any more. It takes effect when `onChange` says so.
    func setWatched(_ isWatched: Bool)

    /// Somebody counts on being told, for a wait of that length: a connection that has gone silent must be found out within it.
    func checkSilence(within wait: Duration, until end: Instant)

    /// How long its answers take; `nil` where that is not known.
    var roundTrip: RoundTrip? { get }

    /// Whether a tracked ACQUIRE, or a look, that is sent now makes the node tell when the name changes.
    func isWatching(_ name: LockName) -> Bool

    /// What the node tells without being asked, while it is watched.
    var onChange: ((NodeChange) -> Void)? { get set }

    /// Whether the server keeps what it acknowledged, whatever happens: `appendfsync always`.
    var isDurable: Bool { get }

    /// What the failover guard last read of the master that has this name, or of any; `nil` without the guard.
    func guardStatus(of name: LockName?) -> GuardStatus?

    /// Lets requests that were sent finish until `deadline`, then closes. `completion` is called exactly once.
    func close(deadline: Instant, completion: @escaping () -> Void)
}

/// A node that is one master at a time, and may be a shard of a Cluster.
package protocol MasterNode: LockNode {
    typealias Completion = (NodeResponse, ClockReading?) -> Void

    /// `nil` before it has said so.
    var isCluster: Bool? { get }

    /// - Parameter isAsking: whether the request follows a Cluster's `ASK`; only for one name's extend, release or break.
    func send(_ request: NodeRequest, isAsking: Bool, deadline: Instant, completion: @escaping Completion)
}

extension MasterNode {
    package func send(_ request: NodeRequest, deadline: Instant, completion: @escaping Completion) {
        send(request, isAsking: false, deadline: deadline, completion: completion)
    }
}

/// What a watched node tells.
package enum NodeChange: Sendable, Equatable {
    /// Something has happened to these keys: deleted, expired, written, renewed, or forgotten by the node's own book-keeping.
    /// Each must be read again to be told of again.
    case changed([[UInt8]])
    /// All keys are gone.
    case emptied
    /// From now on, tracked requests make the node announce changes.
    case began
    /// Names that were read before are not announced any more.
    case ended
    /// The ticket with this owner value is admitted. This and the next are told whether or not the node is watched.
    case admitted([UInt8])
    /// Admissions are announced from now on, or not any more. One may have been missed.
    case channelChanged
}

extension LockNode {
    /// For callers that have no use for the server's clock.
    package func send(_ request: NodeRequest, deadline: Instant, completion: @escaping (NodeResponse) -> Void) {
        send(request, deadline: deadline) { response, _ in completion(response) }
    }
}

/// A node that keeps its connection in any case, and tells nothing of its own accord.
extension LockNode {
    package func hurry() {}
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

/// What happens at a node that nobody asked for.
package enum NodeEvent: Sendable, Equatable {
    case connected
    case disconnected(String)
    case refused(String)
    /// The node serves, but not as well as it might: why.
    case caveat(String)
    /// The node does not tell of changes: who waits asks again and again.
    case watchFailed(String)
    /// It does now, after a failure.
    case watchRecovered
    /// The failover guard has found another term, other replicas, or less of a pause.
    case guardStatus(GuardStatus)
    /// Too few replicas have confirmed a batch of writes of this master.
    case unconfirmed(String?)
}
