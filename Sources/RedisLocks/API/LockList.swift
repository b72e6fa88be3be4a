/// The locks that ``RedisLocks/RedisLocks/heldLocks(prefix:limit:)`` has found.
public struct LockList: Sendable, Hashable {
    /// The locks, sorted by name.
    public internal(set) var locks: [HeldLock] = []
    /// Whether the search stopped at a limit, so that more locks may be held. If there are as many ``locks`` as you
    /// allowed, raise that limit. Otherwise, narrow the search with a longer prefix.
    public internal(set) var isTruncated: Bool = false
    /// Why some servers could not be asked. In a Cluster, the locks of those shards are missing.
    public internal(set) var failures: [NodeReport] = []
}

/// A lock that was held when it was read.
public struct HeldLock: Sendable, Hashable {
    /// How a lock is held. New cases may come: always have a `default`.
    public enum Mode: String, Sendable, Hashable {
        /// One holder has a plain or a fair lock.
        case exclusive
        /// Readers hold it together.
        case shared
        /// Its holders have permits of a semaphore.
        case semaphore
        /// Its holder was elected as the leader.
        case leader
    }

    /// The name of the lock.
    public let name: String
    /// How it is held.
    public let mode: Mode
    /// The ``RedisLocks/Configuration/holderName`` of each holder that has one, for up to 100 holders.
    public let holderNames: [String]
    /// How long the servers keep it if nobody renews it.
    public let remaining: Duration
    /// How many wait in its queue on the server. Those who wait for a plain lock without a queue are not counted.
    public let waiting: Int
    /// Whether it is only probably a lock. The value of a holder without a name is 40 hexadecimal digits, which any program
    /// could have stored.
    public let isProbable: Bool
}
