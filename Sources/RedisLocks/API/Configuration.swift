extension RedisLocks {
    /// How locks behave. Every default is sound with every other; a combination that is not is refused by
    /// ``RedisLocks/init(_:configuration:logger:)`` with a sentence that says what to change.
    public struct Configuration: Sendable {
        /// How long a lease lasts without renewal: 100 ms ... ``maximumTTL``. Default 10 s.
        ///
        /// The client renews a lease every third of this time. So the ttl limits how long a crashed holder blocks
        /// others. How long a body may run is limited by ``maximumHold``, 1 h by default.
        public var ttl: Duration = .seconds(10)

        /// The greatest ttl that any process of the fleet uses, at most 1 day; a larger one is refused. Default 60 s. One
        /// value for the whole fleet: it sizes how long a node that lost its memory does not vote, see
        /// ``restartGuard-swift.property``.
        public var maximumTTL: Duration = .seconds(60)

        /// How long an acquire waits by default. Default 30 s.
        public var wait: Wait = .upTo(.seconds(30))

        /// Whether a call goes on waiting when its wait ends during a pause whose end is known. Default `false`.
        ///
        /// Such a pause is that of a new master under the failover guard, or a quarantine. The call then waits for the rest of the
        /// pause and for its own wait again, for at most ten pauses. A call with a wait of zero still tries only once.
        public var waitsOutPauses: Bool = false

        /// Called at most once by each call that waits out a pause, with the error that describes the pause. Default `nil`.
        ///
        /// If the servers pause when the wait begins, it is called at once. That costs a call one more attempt if the lock is
        /// taken. It runs in the waiting task, and only if ``waitsOutPauses`` is set.
        public var onPause: (@Sendable (LockError) -> Void)?

        /// How long others are still kept out after a lease has run out, so that its holder can stop: 0 or more. Default 0.
        ///
        /// The key on the server outlives the lease by this much, so a crashed holder also blocks others this much longer. The
        /// ttl and the grace together are cut to ``maximumTTL``. A lock that was broken has no grace.
        public var expiryGrace: Duration = .zero

        /// A name that others see while this client holds a lock, such as a host and a process id: at most 256 bytes of UTF-8.
        /// Default `nil`, and an empty name is none.
        ///
        /// It is stored in the lock's value, and costs no further request. ``RedisLocks/status(of:)``,
        /// ``RedisLocks/heldLocks(prefix:limit:)`` and ``LockError/holderName`` show it.
        public var holderName: String?

        /// How far a node's clock may run away from ours within a ttl, as a part of it: 0 ... 0.1. Default 0.01.
        ///
        /// 2 ms are added for the millisecond grain of Redis' expiry. chrony slews by up to 8.3 %: limit its `maxslewrate`
        /// (`docs/redis.md`).
        public var driftFactor: Double = 0.01

        /// A lease with less validity than this is not handed out: more than 0, less than ttl - drift.
        /// `nil`, the default, is half of the ttl.
        public var minimumValidity: Duration?

        /// How long one request to one node may take: less than ``minimumValidity`` and than a third of the ttl.
        ///
        /// `nil`, the default, is a twentieth of the ttl, at least 50 ms, at most 1 s and at most a quarter of the ttl. A node that is
        /// further away gets three times its measured round trip, as far as the lease can then still be renewed: 0.31 of the ttl by
        /// default. Where a majority takes longer than that, or than a time that is set here, nobody is asked for the lock.
        public var nodeTimeout: Duration?

        /// The longest that a lease is held, renewals included: ttl ... 1 year. `nil` means no limit. Default 1 h.
        ///
        /// After this time the lease is lost (``LeaseLossReason/maximumHold``), and a `withLock` body is cancelled. So
        /// work that hangs does not block others for ever. Raise the limit for work that takes longer.
        public var maximumHold: Duration? = .seconds(3600)

        /// A holder is warned when this much of its lease remains: from 0 to 0.63 of the ttl, less the drift, for a renewal must
        /// come before the warning. `nil`, the default, is a third of the ttl, which is reached when no renewal has succeeded for
        /// about two thirds of it.
        public var earlyWarning: Duration?

        /// Whether a node that may have forgotten what it granted abstains until all of it has expired. Default
        /// ``RestartGuard-swift.enum/automatic``.
        public var restartGuard: RestartGuard = .automatic

        /// When a node abstains because it may have forgotten locks that are still held.
        ///
        /// A small record on each node (`redis-locks:boot`: the server's run_id and a time) tells a restart, an emptied or
        /// replaced server, and a clock that fell behind. Such a node does not vote for
        /// ``maximumTTL`` x (1 + ``driftFactor``) + 2 s; then all that it may have granted has expired. This is the "delayed
        /// restart" that the Redis documentation of distributed locks asks for. The whole fleet must agree on it.
        public enum RestartGuard: Sendable, Hashable {
            /// On with several nodes, off with one: a lone node that abstains would stop everything.
            case automatic
            /// On, also with one node.
            case on
            /// Off. A node that restarts without its data may grant what somebody holds; and with several nodes even with the
            /// same token, if it votes again within a second plus the difference of the nodes' clocks.
            case unsafeOff
        }

        /// Whether locks stay exclusive when a replica replaces its master. Default ``FailoverGuard-swift.struct/automatic``: on
        /// for Sentinel and Cluster, with two replicas.
        public var failoverGuard: FailoverGuard = .automatic

        /// With three nodes or more: a node whose clock is further than this from the median of the nodes' clocks does not
        /// vote. Under the failover guard: how far the clocks of a master and its replicas may differ; keys outlive their leases
        /// by this much. 10 ms ... 1 s. Default 1 s, which is what the guards allow for.
        ///
        /// Clocks are compared by the times in earlier answers; no decision waits for a comparison.
        public var maximumClockSkew: Duration = .seconds(1)

        /// How far ahead of the nodes' clocks a token that a store has seen may be, for tokens to be raised past it: 0 ... 100 years.
        /// Default 7 days.
        ///
        /// A raise is for good, and moves the tokens of other names, too. So a greater one is taken for a damaged row: it is logged, and
        /// that row goes on refusing writes. See `docs/fencing.md`.
        public var maximumTokenLead: Duration = .seconds(7 * 86_400)

        /// How many tasks of this process may wait for locks at the same time: 1 ... 1,000,000. Default 10,000.
        public var maximumWaiters = 10_000

        /// Whether processes that wait for a plain lock take turns, with the oldest waiter first. Default `true`.
        ///
        /// A refused waiter leaves a claim on the name, and younger waiters leave the name to it for 10 ms plus two round trips
        /// after a release. With `false`, this client neither leaves nor respects claims, and competes for every release. That
        /// favours processes near the server. See `docs/locks.md#waiting`.
        public var usesClaims: Bool = true

        /// How a lease is passed on to the next waiting task of this process when it is released, instead of being given back and
        /// taken again. See `docs/locks.md#hand-off`.
        public var handOff = HandOff()

        /// The bounds within which a lease is passed on inside a process, so that other processes get their turn.
        ///
        /// A lease is passed on only while at least its ``minimumValidity`` is left. Where no task of the process waits, and another
        /// process has had the name lately, a turn ends after a millisecond already, unless ``maximumCount`` is 0.
        public struct HandOff: Sendable, Hashable {
            /// How often in a row: 0 ... 31. 0 turns it off. Default 31.
            public var maximumCount = 31
            /// For how long, from when this process acquired the lock: 0 ... 1 h. Default 100 ms. With 0 nothing is
            /// passed on, but the process still pauses to let others in; ``maximumCount`` 0 ends that, too.
            public var maximumTime: Duration = .milliseconds(100)

            /// The defaults.
            public init() {}

            /// Each task acquires for itself.
            public static var off: HandOff {
                var off = HandOff()
                off.maximumCount = 0
                return off
            }
        }

        /// Has no effect: a task never blocks its thread while it waits for an answer. Must be 0 ... 1 ms. Default 0.
        @available(*, deprecated, message: "It has no effect: a task never blocks its thread.")
        public var maximumBlocking: Duration {
            get { storedMaximumBlocking }
            set { storedMaximumBlocking = newValue }
        }

        /// Lets the value be checked without a deprecation warning.
        private(set) var storedMaximumBlocking: Duration = .zero

        /// Whether plain locks that tasks take or release at the same moment share one script call. Default `true`.
        ///
        /// No request waits for others, and a Cluster gets no batches. **Set this to `false` behind a proxy that shards.** The client
        /// checks on each connection that one server has all keys, but that check cannot find every such proxy: see `docs/redis.md`.
        public var batchesRequests: Bool = true

        /// Called with a sentence when `runOnce` skips an occurrence although the job's record does not show that it has run, as when
        /// two schedules share a name. The logger gets a warning in any case. Default `nil`.
        public var onUnexplainedSkip: (@Sendable (String) -> Void)?

        /// Set this to `false` for a client that only reads statuses, lists and leaders. Its Redis user then needs no permission to
        /// write, and a request for a lock throws ``LockError/Code/misconfigured``. Default `true`.
        public var takesLocks: Bool = true

        /// How many names one lock may cover: 1 ... 128. Default 16.
        public var maximumNamesPerLock = 16

        /// How long a connection attempt may take, name resolution and log-in included: 10 ms ... 60 s. Default 2 s.
        public var connectTimeout: Duration = .seconds(2)

        /// How long ``RedisLocks/shutdown()`` waits for cancelled bodies to end: 0 ... 1 h. Default 5 s.
        public var shutdownGrace: Duration = .seconds(5)

        /// What the server lists in `CLIENT LIST`. No spaces. Default `redis-locks`.
        public var clientName = "redis-locks"

        /// For passwords that change, such as a cloud's tokens: asked for each new connection, in place of the URL's password. Default `nil`.
        ///
        /// It must answer within ``connectTimeout``, so keep a token until it is about to expire. If it throws or is late, the client
        /// asks again after a back-off. Of its error only the type is shown.
        public var credentials: Credentials.Provider?

        /// Allows a password to be sent without encryption to a host that is not this machine. Default `false`.
        public var unsafeAllowPlaintextPasswords = false

        /// Accepts a server with a memory limit that may evict keys. Locks *and* fencing tokens then vanish silently, and
        /// two holders get the same token. Default `false`: such a server is refused.
        public var unsafeAllowEviction = false

        /// The defaults.
        public init() {}
    }
}
