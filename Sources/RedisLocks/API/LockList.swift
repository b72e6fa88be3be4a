/// The locks that ``RedisLocks/RedisLocks/heldLocks(prefix:limit:)`` has found.
///
/// ```swift
/// let list = try await locks.heldLocks(prefix: "job:")
/// for lock in list.locks { print(lock.name, lock.holderNames, lock.remaining) }
/// if list.isTruncated || !list.failures.isEmpty { print("The list may be incomplete.") }
/// ```
public struct LockList: Sendable, Hashable {
    /// The locks, sorted by name.
    public internal(set) var locks: [HeldLock] = []
    /// Whether the search stopped at a limit, so that more locks may be held than are listed.
    ///
    /// If the number of ``locks`` equals the `limit` that you passed, raise that limit. Otherwise, narrow the search
    /// with a longer prefix.
    public internal(set) var isTruncated: Bool = false
    /// Up to 16 reports that say why servers could not be read.
    ///
    /// In a Cluster, the locks on those shards are missing from the list.
    public internal(set) var failures: [NodeReport] = []
}

/// An entry of a ``LockList``, which describes a lock that was held when the client read it.
public struct HeldLock: Sendable, Hashable {
    /// The way in which a lock is held.
    ///
    /// New cases may come, so always include a `default` in a `switch`.
    public enum Mode: String, Sendable, Hashable {
        /// One holder has a plain lock, a fair lock, or the only permit of a semaphore.
        case exclusive
        /// One or more readers share the lock.
        case shared
        /// The holders have permits of a semaphore.
        case semaphore
        /// The holder is an elected leader.
        case leader
    }

    /// The name of the lock.
    public let name: String
    /// The way in which the lock is held.
    public let mode: Mode
    /// The ``RedisLocks/Configuration/holderName`` of each holder that has one, for up to 100 holders.
    public let holderNames: [String]
    /// How much longer the servers keep the lock if nobody renews it.
    public let remaining: Duration
    /// The number of requests that wait in the lock's queue on the server, or `nil` if the number is unknown.
    ///
    /// It is unknown for a plain lock without a queue, because its waiters do not register with the server.
    public let waiting: Int?
    /// Whether the key looks like a lock, but could also be another program's data.
    ///
    /// It is `true` for a plain lock whose holder has no name. The value of such a lock is just 40 hexadecimal digits,
    /// which any program could have stored.
    public let isProbable: Bool
}
