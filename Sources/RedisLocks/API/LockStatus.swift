/// A snapshot of what the nodes know about a lock, which you can read without acquiring the lock.
///
/// ```swift
/// let status = try await locks.status(of: "job:nightly")
/// if status.isHeld == true { print("Held by", status.holderNames) }
/// for node in status.nodes { print(node.node, node.state) }
/// ```
///
/// Use a status for monitoring and diagnosis. The lock may have changed hands by the time you look at it.
public struct LockStatus: Sendable, Hashable {
    /// The status of a lock at one node.
    public struct Node: Sendable, Hashable {
        /// Whether a lock is free or held at one node.
        public enum State: Sendable, Hashable {
            /// Nobody holds the lock at this node.
            case free
            /// Someone holds the lock at this node.
            ///
            /// The lock expires after `remaining` unless it is renewed. If `remaining` is `nil`, it never expires.
            case held(remaining: Duration?)
            /// The client could not read the lock at this node. The string gives the reason.
            case unknown(String)
        }

        /// The node's address, without credentials.
        public let node: String
        /// Whether the lock is free or held at this node.
        public let state: State
        /// The last fencing token that this node has issued for the name, or for a name that shares its token counter.
        ///
        /// The value may be greater than the token of any lease. On a single server, all names share one counter. Under
        /// Redlock, each name uses one of 1,024 counters.
        ///
        /// It is `nil` if the node remembers no token or could not be read. A Redlock node that has restarted also
        /// shows `nil` until it grants a lock again, even if it is durable and has kept its tokens.
        public let fence: Int64?
        /// How much longer this node will not vote, because it may have lost locks in a restart or a failover.
        ///
        /// See ``RedisLocks/Configuration/restartGuard-swift.property``. Under the failover guard, this is the rest of
        /// a new master's pause. It is `nil` if the node votes, if both guards are off, or if the node could not be
        /// read.
        public let quarantine: Duration?
        /// Whether the pause of a new master has not begun, because no client that takes locks has connected to it.
        ///
        /// ``quarantine`` is then only an estimate from this client's settings.
        public internal(set) var isPausePending: Bool = false
        /// What keeps a guard from working at this node, such as a field that the server leaves out of `INFO`.
        public internal(set) var warnings: [String] = []
        /// Why the master may be the wrong one, or `nil` if the Sentinels give no such sign.
        @_spi(Redislock)
        public internal(set) var masterDoubt: String?
        /// The master, its term and its replicas, or `nil` if the failover guard is off or the node could not be read.
        public let replication: Replication?
        /// The lock's queue at this node, or `nil` if the lock is free, has no queue, or its queue could not be read.
        public internal(set) var queue: Queue?
        /// The name of the process that holds the plain lock, or `nil` if there is no such holder or it has no name.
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

    /// The holders and waiters in the queue that one node keeps for a lock.
    ///
    /// Fair locks, shared locks, semaphores and leader elections use such a queue. See ``LockMode``.
    public struct Queue: Sendable, Hashable {
        /// Up to 100 of the lock's holders, in ascending order of their fencing tokens.
        public let holders: [Holder]
        /// The number of requests that hold the lock, or have been told that it is their turn.
        public let admitted: Int
        /// The number of requests that are waiting. A waiter that has crashed may be counted until its ttl has passed.
        public let waiting: Int

        package init(holders: [Holder], admitted: Int, waiting: Int) {
            self.holders = holders.sorted { $0.fencingToken < $1.fencingToken }
            self.admitted = admitted
            self.waiting = waiting
        }
    }

    /// A holder that has acquired a lock through the lock's queue.
    public struct Holder: Sendable, Hashable {
        /// The fencing token of the holder's lease.
        public let fencingToken: Int64
        /// The number of permits that the holder has. It is 1 unless the holder asked a semaphore for more.
        public let permits: Int
        /// The total number of permits that may be held at once, according to this holder's request.
        ///
        /// It is 1 for an exclusive holder, and `nil` for a reader.
        public let limit: Int?
        /// The metadata that a leader has published, or `nil` if the holder is not a leader.
        public let metadata: String?
        /// How much longer the node keeps the holder's lease if it is not renewed.
        public let remaining: Duration
        /// The ``RedisLocks/Configuration/holderName`` of the holder's process, or `nil` if the process has no name.
        public let name: String?

        /// The way in which the holder has the lock. A fair lock and a semaphore with one permit count as exclusive.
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

    /// The record of a periodic job's last run.
    public struct Run: Sendable, Hashable {
        /// The time for which the run was scheduled, in milliseconds since 1970.
        ///
        /// This is the start of the run's period, or the instant that your scheduler passed to `runOnce`.
        public let occurrence: Int64
        /// Whether ``RedisLocks/RedisLocks/forgetLastRun(of:wait:)`` has made this occurrence due again.
        public let isForgotten: Bool

        /// The text that the server has. It differs between a run and its repetition, which are equal nevertheless.
        let record: String

        /// Whether both records mark the same occurrence in the same way.
        public static func == (left: Run, right: Run) -> Bool {
            (left.occurrence, left.isForgotten) == (right.occurrence, right.isForgotten)
        }

        /// Hashes the occurrence.
        public func hash(into hasher: inout Hasher) { hasher.combine(occurrence) }

        /// Parses the record that the OCCURRENCE or FORGET RUN script has stored.
        package init?(record: String) {
            let words = record.split(separator: " ")
            guard words.count == 2, let instant = Int64(words[0]), instant < .max else { return nil }
            self.record = record
            isForgotten = words[1] == "forgotten"
            occurrence = isForgotten ? instant + 1 : instant
        }

        /// Among the records of several nodes, returns the one that marks the most occurrences as done.
        static func latest(of runs: [Run]) -> Run? {
            runs.max { ($0.occurrence, $0.isForgotten ? 0 : 1) < ($1.occurrence, $1.isForgotten ? 0 : 1) }
        }
    }

    /// The name of the lock.
    public let name: String
    /// The last run that `runOnce` has recorded under this name, or `nil` if no node that responded has a record.
    public let lastRun: Run?
    /// The last run under this name that actually started, even if it then failed.
    ///
    /// It is `nil` if no start has been recorded since ``lastRun`` was.
    public internal(set) var lastAttempt: RunAttempt?
    /// Whether so many nodes refused to show the lock that no majority could be read.
    ///
    /// That happens, for example, if the Redis user lacks a permission. Unlike an outage, it lasts until someone
    /// changes a setting.
    public internal(set) var isRefused: Bool = false
    /// The lock's status at each node, in the order in which you listed the nodes.
    public let nodes: [Node]

    package init(name: String, nodes: [Node], lastRun: Run? = nil) {
        self.lastRun = lastRun
        self.name = name
        self.nodes = nodes
    }

    /// The holders that a majority of the nodes lists in the lock's queue, in ascending order of their fencing tokens.
    ///
    /// Each node lists up to 100 holders. The array is empty for a plain lock that did not have to join a queue. To see
    /// who holds such a lock, use ``holderNames``.
    public var holders: [Holder] {
        let byToken = Dictionary(grouping: nodes.flatMap { $0.queue?.holders ?? [] }, by: \.fencingToken)
        return byToken.filter { Quorum(of: nodes.count).isReached(by: $0.value.count) }.sorted { $0.key < $1.key }.map {
            $0.value[0]
        }
    }

    /// The ``RedisLocks/Configuration/holderName`` of each holder that has one, according to a majority of the nodes.
    ///
    /// It covers plain locks as well as the queued modes.
    public var holderNames: [String] {
        let plain = nodes.compactMap(\.holderName)
        let agreed = plain.first { name in Quorum(of: nodes.count).isReached(by: plain.count { $0 == name }) }
        return ([agreed] + holders.map(\.name)).compactMap(\.self)
    }

    /// The number of requests that wait in the lock's queue, at the node where that queue is longest.
    public var queueLength: Int { nodes.compactMap { $0.queue?.waiting }.max() ?? 0 }

    /// Whether the lock is held on a majority of the nodes.
    ///
    /// It is `nil` if the client cannot tell, because too few nodes could be read or too many may have lost their data.
    public var isHeld: Bool? {
        let quorum = Quorum(of: nodes.count)
        let held = nodes.count { if case .held = $0.state { true } else { false } }
        let free = nodes.count { $0.state == .free && $0.quarantine == nil }
        if quorum.isReached(by: held) { return true }
        return quorum.isPrevented(by: free) ? false : nil
    }
}
