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
        /// The name's tickets; `nil` if there are none, if the name is free, and if they could not be read.
        public internal(set) var queue: Queue?
        /// The name of the process that holds it as a plain lock; `nil` if there is none, or if that process has no name.
        public internal(set) var holderName: String?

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

    /// Who has a ticket for a name at one node: see ``LockMode``.
    public struct Queue: Sendable, Hashable {
        /// Up to 100 of those who hold the name, in the order of their tokens.
        public let holders: [Holder]
        /// How many hold it, or have been told that it is their turn.
        public let admitted: Int
        /// How many wait. One that has crashed may count until its ttl has passed.
        public let waiting: Int

        package init(holders: [Holder], admitted: Int, waiting: Int) {
            self.holders = holders.sorted { $0.fencingToken < $1.fencingToken }
            self.admitted = admitted
            self.waiting = waiting
        }
    }

    /// One who holds a name by a ticket.
    public struct Holder: Sendable, Hashable {
        /// The token of its lease.
        public let fencingToken: Int64
        /// How many permits it has: 1, unless it asked a semaphore for more.
        public let permits: Int
        /// How many permits it lets be held together: 1 if it is exclusive, `nil` for a reader.
        public let limit: Int?
        /// What a leader says of itself; `nil` for all others.
        public let metadata: String?
        /// How long the node keeps it without a renewal.
        public let remaining: Duration
        /// The ``RedisLocks/Configuration/holderName`` of its process, if that has one.
        public let name: String?

        /// How it holds the name. A fair lock and a semaphore of one permit are exclusive.
        public var mode: HeldLock.Mode {
            switch limit {
            case nil: .shared
            case 1: metadata == nil ? .exclusive : .leader
            default: .semaphore
            }
        }

        package init(_ ticket: LockTicket, token: Int64, remaining: Duration, name: String? = nil) {
            self.name = name
            fencingToken = token
            permits = Int(ticket.weight)
            limit = ticket.limit == LockTicket.sharedLimit ? nil : Int(ticket.limit)
            metadata = ticket.role == .candidate ? ticket.metadata : nil
            self.remaining = remaining
        }
    }

    /// The last run of a periodic job.
    public struct Run: Sendable, Hashable {
        /// The beginning of its period, or the instant that its scheduler gave, in milliseconds since 1970.
        public let occurrence: Int64
        /// Whether ``RedisLocks/RedisLocks/forgetLastRun(of:wait:)`` has made this occurrence due again.
        public let isForgotten: Bool

        /// Reads what OCCURRENCE or FORGET RUN has stored.
        package init?(record: String) {
            let words = record.split(separator: " ")
            guard words.count == 2, let instant = Int64(words[0]), instant < .max else { return nil }
            isForgotten = words[1] == "forgotten"
            occurrence = isForgotten ? instant + 1 : instant
        }

        /// Of what several nodes remember, the run that suppresses the most.
        static func latest(of runs: [Run]) -> Run? {
            runs.max { ($0.occurrence, $0.isForgotten ? 0 : 1) < ($1.occurrence, $1.isForgotten ? 0 : 1) }
        }
    }

    /// The name.
    public let name: String
    /// The last run that `runOnce` has recorded under this name; `nil` if no node that answered has a record.
    public let lastRun: Run?
    /// The last run under this name that has really started, even if it has failed. Version 0.3.0 and earlier
    /// ones do not record their starts, so beside them it may be missing or outdated.
    public internal(set) var lastAttempt: RunAttempt?
    /// Whether so many nodes refuse to show the name that no majority remains, for example because the Redis user lacks a
    /// permission. Unlike an outage, this lasts until somebody changes a setting.
    public internal(set) var isRefused: Bool = false
    /// One entry for each node, in the order of the configuration.
    public let nodes: [Node]

    package init(name: String, nodes: [Node], lastRun: Run? = nil) {
        self.lastRun = lastRun
        self.name = name
        self.nodes = nodes
    }

    /// Up to 100 of those who hold it by a ticket on a majority of nodes. A plain lock that met no queue has none.
    public var holders: [Holder] {
        let byToken = Dictionary(grouping: nodes.flatMap { $0.queue?.holders ?? [] }, by: \.fencingToken)
        return byToken.filter { Quorum(of: nodes.count).isReached(by: $0.value.count) }.sorted { $0.key < $1.key }.map {
            $0.value[0]
        }
    }

    /// The ``RedisLocks/Configuration/holderName`` of each holder that has one, in any mode, according to a majority of nodes.
    public var holderNames: [String] {
        let plain = nodes.compactMap(\.holderName)
        let agreed = plain.first { name in Quorum(of: nodes.count).isReached(by: plain.count { $0 == name }) }
        return ([agreed] + holders.map(\.name)).compactMap(\.self)
    }

    /// How many tickets wait, at the node that has the most.
    public var queueLength: Int { nodes.compactMap { $0.queue?.waiting }.max() ?? 0 }

    /// Whether a majority of nodes has it held; `nil` when too few could be asked to tell, or too many may have forgotten.
    public var isHeld: Bool? {
        let quorum = Quorum(of: nodes.count)
        let held = nodes.count { if case .held = $0.state { true } else { false } }
        let free = nodes.count { $0.state == .free && $0.quarantine == nil }
        if quorum.isReached(by: held) { return true }
        return quorum.isPrevented(by: free) ? false : nil
    }
}
