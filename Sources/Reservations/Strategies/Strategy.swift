import RedisLocks

/// The way in which the service handles concurrent requests for the same stock.
///
/// ```swift
/// var configuration = ReservationService.Configuration()
/// configuration.strategy = .locked(locks)
/// configuration.strategies["room"] = .pessimistic(lockTimeout: .milliseconds(500))
/// let service = try ReservationService(store: store, configuration: configuration)
/// ```
///
/// No strategy can oversell, and different strategies can work on the same buckets at the same time. The default,
/// ``Strategy/atomic``, needs only the database. For a comparison, see
/// `docs/reservations/strategies.md#strategies`. To write a strategy of your own, conform to
/// ``ReservationStrategy``.
public struct Strategy: Sendable {
    enum Implementation {
        case builtIn(any BuiltInStrategy)
        case queued(WaitingLine)
        case custom(any ReservationStrategy)
    }

    let implementation: Implementation
    /// The strategy's longest configured wait for a row, a lock or a turn, or `nil` if that is unknown.
    let longestWait: Duration?
    /// Whether claims are so expensive that it pays to check for a shortage with a read before each one.
    let readsFirst: Bool

    /// Wraps a strategy of your own, so that you can use it in the service's configuration.
    ///
    /// - Parameter implementation: Your strategy. It receives each claim separately, without group commit.
    public init(_ implementation: any ReservationStrategy) {
        self.init(.custom(implementation), longestWait: implementation.waitingLine?.configuration.maximumWait)
    }

    private init(_ implementation: Implementation, longestWait: Duration?, readsFirst: Bool = false) {
        self.implementation = implementation
        self.longestWait = longestWait
        self.readsFirst = readsFirst
    }

    /// The implementation, if it takes batches.
    var builtIn: (any BuiltInStrategy)? { if case .builtIn(let strategy) = implementation { strategy } else { nil } }

    var mayNeedRedis: Bool { builtIn == nil || builtIn is LockedStrategy }

    var line: WaitingLine? {
        switch implementation {
        case .builtIn: nil
        case .queued(let line): line
        case .custom(let strategy): strategy.waitingLine
        }
    }

    var maximumBuckets: Int? {
        switch implementation {
        case .builtIn(let strategy): strategy.maximumBuckets
        case .queued: nil
        case .custom(let strategy): strategy.maximumBuckets
        }
    }

    /// The constant name that identifies the strategy in metrics, logs and error messages, such as `atomic`.
    public var name: String {
        switch implementation {
        case .builtIn(let strategy): strategy.name
        case .queued: Self.queuedName
        case .custom(let strategy): strategy.name
        }
    }

    static let queuedName: String = "queued"

    /// The default strategy, which checks and takes the units in one transaction.
    ///
    /// The transaction waits in the database for rows that are locked, for as long as the store's settings allow. After
    /// three tries that find the store busy, the request fails with ``ReservationError/Code/busy``.
    public static var atomic: Strategy { Strategy(.builtIn(RowLockStrategy.atomic), longestWait: .zero) }

    /// Creates a strategy that reads the buckets' versions, and writes only if they have not changed since.
    ///
    /// If another writer was faster, the request goes on with row locks, as under ``atomic``. While the batches of a
    /// busy shop take turns, it skips the read.
    ///
    /// - Parameter attempts: How many times to check the versions before the request takes row locks. The value is
    ///   clamped to the range from 1 to 100, and the default is 1.
    /// - Returns: The strategy named `optimistic`.
    public static func optimistic(attempts: Int = 1) -> Strategy {
        Strategy(.builtIn(OptimisticStrategy(versionChecks: min(max(attempts, 1), 100))), longestWait: .zero)
    }

    /// Creates a strategy that locks the buckets' rows, with a timeout of its own, before it reads and writes them.
    ///
    /// Choose this strategy if the wait for a row needs a different limit than the one in the store's settings. After
    /// three tries that time out, the request fails with ``ReservationError/Code/busy``.
    ///
    /// - Parameter lockTimeout: How long each try waits for a locked row. The value is clamped to the range from 1
    ///   millisecond to 1 day, and the default is 2 seconds.
    /// - Returns: The strategy named `pessimistic`.
    public static func pessimistic(lockTimeout: Duration = .seconds(2)) -> Strategy {
        let lockTimeout = min(max(lockTimeout, .milliseconds(1)), .seconds(86_400))
        let implementation = RowLockStrategy(name: "pessimistic", rule: .pessimistic(lockTimeout: lockTimeout))
        return Strategy(.builtIn(implementation), longestWait: lockTimeout)
    }

    /// Creates a strategy that takes a distributed lock on all buckets of a cart, and writes under its fencing token.
    ///
    /// Choose this strategy for an item whose flash sale would otherwise take all of your few database connections. It
    /// is slower than ``atomic``, but a request occupies no connection while it waits for the lock.
    ///
    /// If a process is paused past its lease and another one writes in the
    /// meantime, the store refuses the stale token, and the strategy retries under a new lease.
    ///
    /// A cart may have as many buckets as `RedisLocks.Configuration.maximumNamesPerLock` allows (16 by default). A
    /// larger cart is refused with ``ReservationError/Code/invalidRequest(_:)``.
    ///
    /// An edit or an exchange locks the buckets from which it takes further units, and has the same limit for those.
    ///
    /// - Parameters:
    ///   - locks: The client that takes the locks on Redis.
    ///   - options: The lease's duration, the time to wait for the lock, and what to do if Redis is unreachable.
    /// - Returns: The strategy named `locked`.
    public static func locked(_ locks: RedisLocks, options: LockOptions = LockOptions()) -> Strategy {
        let implementation = LockedStrategy(locks: locks, options: options)
        return Strategy(.builtIn(implementation), longestWait: options.wait.budget, readsFirst: true)
    }

    /// The settings for the distributed lock that ``locked(_:options:)`` takes.
    public struct LockOptions: Sendable {
        /// What happens to a request if the lock cannot be acquired because Redis is unreachable.
        ///
        /// This choice does not apply if another holder has the lock, or if the lock client rejects a name or a
        /// setting. In those cases the request always fails.
        public enum Unavailability: Sendable, Hashable {
            /// The request fails with ``ReservationError/Code/unavailable``, and the error says when to retry.
            case failClosed
            /// The request goes to the store without the lock, as it would under ``Strategy/atomic``.
            ///
            /// This cannot oversell, because the lock only provides efficiency and ordering. The first requests of an
            /// outage wait for ``Strategy/LockOptions/wait``. Once one of them has found Redis unreachable, no
            /// request waits. The strategy probes Redis every second, and takes locks again when that succeeds. Until then,
            /// the log warns at most every 10 s. In a Cluster, one unreachable shard makes all items fall back.
            case fallback
        }

        /// The duration of the lock's lease, which is how long a crashed process can block the buckets.
        ///
        /// The default is 5 seconds.
        public var ttl: Duration = .seconds(5)
        /// How long a request waits for the lock. The default is up to 5 seconds.
        ///
        /// If another holder still has the lock after that time, the request fails with ``ReservationError/Code/busy``.
        /// The time does not include what the request has waited as a member of a batch. A cart that has waited for a
        /// blocked bucket gets this time once more for its other buckets.
        public var wait: Wait = .upTo(.seconds(5))
        /// What happens to a request if Redis is unreachable. The default is ``Unavailability/failClosed``.
        public var whenUnavailable: Unavailability = .failClosed
        /// The prefix of each bucket's lock name. The default is `rsv:`, so the lock for `shirt` is `rsv:shirt`.
        public var prefix = "rsv:"

        /// Creates options with the default values.
        public init() {}
    }
}

extension Strategy {
    /// Creates a strategy that queues requests in a waiting line and decides them in order of arrival.
    ///
    /// Choose this strategy if buyers must be served in order and should see their position. See
    /// `docs/reservations/waiting-lines.md`.
    ///
    /// - Parameter line: The ``WaitingLine`` for the requests. It must use the same store as the service, and you must
    ///   run it alongside the service.
    /// - Returns: The strategy named `queued`.
    public static func queued(_ line: WaitingLine) -> Strategy {
        Strategy(.queued(line), longestWait: line.configuration.maximumWait)
    }
}
