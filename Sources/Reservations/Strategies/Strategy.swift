import RedisLocks

/// One of the strategies that come with the module, or one of your own.
public struct Strategy: Sendable {
    /// What it does.
    public let implementation: any ReservationStrategy
    /// How long it was told to wait for one thing; `nil` if that is not known.
    let longestWait: Duration?
    /// Whether a claim costs so much that it pays to look for a shortage before each.
    let readsFirst: Bool
    /// The implementation, if it takes batches.
    let batching: (any BatchingStrategy)?

    /// A strategy of your own.
    public init(_ implementation: any ReservationStrategy) {
        self.init(implementation, longestWait: implementation.waitingLine?.configuration.maximumWait)
    }

    private init(_ implementation: any ReservationStrategy, longestWait: Duration?, readsFirst: Bool = false) {
        self.implementation = implementation
        self.longestWait = longestWait
        self.readsFirst = readsFirst
        batching = implementation as? any BatchingStrategy
    }

    var line: WaitingLine? { implementation.waitingLine }

    /// Its constant name.
    public var name: String { implementation.name }

    /// Checks and takes the units in one transaction, which waits for the rows in the database: the default.
    public static var atomic: Strategy { Strategy(AtomicStrategy(), longestWait: .zero) }

    /// Reads versions, and writes only where nothing has changed since. Claims of this process for one bucket take turns.
    ///
    /// - Parameter attempts: how often it is tried when others are faster: 1 ... 100.
    public static func optimistic(attempts: Int = 8) -> Strategy {
        Strategy(OptimisticStrategy(maximumAttempts: min(max(attempts, 1), 100)), longestWait: .zero)
    }

    /// Locks the rows, reads, decides, writes.
    ///
    /// - Parameter lockTimeout: how long to wait for a row, 1 ms ... 1 d; then ``ReservationError/Code/busy``.
    public static func pessimistic(lockTimeout: Duration = .seconds(2)) -> Strategy {
        let lockTimeout = min(max(lockTimeout, .milliseconds(1)), .seconds(86_400))
        return Strategy(PessimisticStrategy(lockTimeout: lockTimeout), longestWait: lockTimeout)
    }

    /// Takes the distributed locks of all buckets, then writes under their fencing token.
    ///
    /// A cart may have as many buckets as `RedisLocks.Configuration.maximumNamesPerLock` allows (16 by default); larger ones
    /// are refused with ``ReservationError/Code/invalidRequest(_:)``.
    ///
    /// - Parameters:
    ///   - locks: the lock client.
    ///   - options: how long to hold and to wait, and what to do without Redis.
    public static func locked(_ locks: RedisLocks, options: LockOptions = LockOptions()) -> Strategy {
        Strategy(LockedStrategy(locks: locks, options: options), longestWait: options.wait.budget, readsFirst: true)
    }

    /// How ``locked(_:options:)`` uses the lock.
    public struct LockOptions: Sendable {
        /// What to do when the lock cannot be had because Redis is away. A lock that somebody else has, or a name or a setting
        /// that Redis locks refuse, is no such case: the claim fails whatever stands here.
        public enum Unavailability: Sendable, Hashable {
            /// The claim fails with ``ReservationError/Code/unavailable`` and advice when to try again.
            case failClosed
            /// The claim goes to the store with ``Strategy/atomic``. Still no oversell: the lock was for efficiency and
            /// order. The first claims wait for ``Strategy/LockOptions/wait``. Once one of them has found Redis away,
            /// only one claim at a time tries the lock, and the others do not wait.
            case fallback
        }

        /// How long a crashed process blocks the buckets. Default 5 s.
        public var ttl: Duration = .seconds(5)
        /// How long to wait for the locks. Default 5 s.
        public var wait: Wait = .upTo(.seconds(5))
        /// What to do without Redis. Default ``Unavailability/failClosed``.
        public var whenUnavailable: Unavailability = .failClosed
        /// Put before the name of each bucket's lock. Default `rsv:`.
        public var prefix = "rsv:"

        /// The defaults.
        public init() {}
    }
}

extension Strategy {
    /// Lets requests wait for their turn in a line; see ``WaitingLine``, which must run beside the service and have the same
    /// store.
    public static func queued(_ line: WaitingLine) -> Strategy {
        Strategy(QueuedStrategy(line: line))
    }
}
