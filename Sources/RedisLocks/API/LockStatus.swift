/// What the nodes know about a name, without taking it.
public struct LockStatus: Sendable, Hashable {
    /// What one node knows.
    public struct Node: Sendable, Hashable {
        /// The state of a name at one node.
        public enum State: Sendable, Hashable {
            /// Nobody holds it.
            case free
            /// Somebody holds it for at most `remaining` more; `nil` when the key never expires.
            case held(remaining: Duration?)
            /// The node could not be asked: why.
            case unknown(String)
        }

        /// The node's address, without credentials.
        public let node: String
        /// Whether it is held there.
        public let state: State
        /// The last fencing token that this node has given out for the name, or for one that shares tokens with it: possibly more than
        /// any lease has had. All names of a lone node share tokens, and with several nodes a thousandth of them do.
        ///
        /// `nil` when none is remembered. One of several nodes that has restarted also shows `nil` until it grants a lock again, even if
        /// it is durable and has kept its tokens.
        public let fence: Int64?
        /// How long this node does not vote yet, because it restarted, was emptied or is new; `nil` when it votes, when the
        /// restart guard is off, and when it could not be asked. See ``RedisLocks/Configuration/restartGuard-swift.property``.
        /// Under the failover guard: what is left of a new master's pause.
        public let quarantine: Duration?
        /// The master, its term and its replicas; `nil` without the failover guard, and when it could not be asked.
        public let replication: Replication?

        package init(
            node: String, state: State, fence: Int64?, quarantine: Duration? = nil, replication: Replication? = nil
        ) {
            self.replication = replication
            self.node = node
            self.state = state
            self.fence = fence
            self.quarantine = quarantine
        }
    }

    /// The name.
    public let name: String
    /// One entry for each node, in the order of the configuration.
    public let nodes: [Node]

    package init(name: String, nodes: [Node]) {
        self.name = name
        self.nodes = nodes
    }

    /// Whether a majority of nodes has it held; `nil` when too few could be asked to tell, or too many may have forgotten.
    public var isHeld: Bool? {
        let quorum = Quorum(of: nodes.count)
        let held = nodes.count { if case .held = $0.state { true } else { false } }
        let free = nodes.count { $0.state == .free && $0.quarantine == nil }
        if quorum.isReached(by: held) { return true }
        return quorum.isPrevented(by: free) ? false : nil
    }
}
