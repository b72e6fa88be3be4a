/// The result of ``RedisLocks/RedisLocks/initializeNodes(force:)`` for one node.
///
/// ```swift
/// for result in try await locks.initializeNodes() where result.outcome != .initialized {
///     print(result.node, "was not initialized:", result.outcome)
/// }
/// ```
///
/// That method does not throw when it refuses to initialize a node, so check every outcome.
public struct NodeInitialization: Sendable, Hashable {
    /// Whether a node was initialized, and if not, why.
    public enum Outcome: Sendable, Hashable {
        /// The node votes from now on, until it restarts. A durable node votes until it loses its data.
        case initialized
        /// The node was left unchanged, because it or another of the nodes already stores fencing tokens.
        ///
        /// The nodes have therefore been used before, and this one may have lost locks that are still held. `key` is
        /// the Redis key in which the tokens were found, or the waiters if ``NodeInitialization/hasWaiters`` is `true`.
        case refused(key: String)
        /// The node was left unchanged, because the client could not check whether another node has been used before.
        case skipped
        /// The node rejected the request or sent an unexpected response. The string gives the reason.
        ///
        /// Check that the Redis user has the permissions `+scan` and `+hset`.
        case failed(String)
        /// The node could not be reached or did not respond in time. The string gives the reason.
        case unreachable(String)
    }

    /// The node's address, without credentials.
    public let node: String
    /// Whether this node was initialized, and if not, why.
    public let outcome: Outcome
    /// Whether the node was refused because clients are waiting for a lock, although no fencing tokens were found.
    ///
    /// After a loss of data, a waiter may be the only sign that somebody still holds that lock.
    public internal(set) var hasWaiters: Bool = false
    /// How much longer the node grants no locks to those waiters, if that is known.
    public internal(set) var remainingPause: Duration?

    package init(node: String, outcome: Outcome) {
        self.node = node
        self.outcome = outcome
    }
}
