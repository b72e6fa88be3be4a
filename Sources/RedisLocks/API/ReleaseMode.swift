/// The choice of whether `withLock` waits for the servers to confirm the release before it returns.
///
/// ```swift
/// try await locks.withLock("seat:A12", release: .pipelined) { lease in
///     try await save(fence: lease.fencingToken)
/// }
/// ```
public enum ReleaseMode: Sendable, Hashable {
    /// `withLock` returns when the servers have responded to the release. This is the default.
    ///
    /// Once they have confirmed it, the lock is free for the next request from any process. If they report that you no
    /// longer held the lock, `withLock` throws ``LockError/Code/leaseLost(_:)``. If too few of them respond, it only
    /// logs a warning, and the lock may stay taken until it expires.
    ///
    /// The client does not contact the servers when it hands the lease off to the next task of this process. If they
    /// have lost the lock, only a later renewal or release reveals that. If every holder must learn of such a loss,
    /// turn off ``RedisLocks/Configuration/handOff-swift.property``.
    case confirmed
    /// `withLock` returns as soon as the release is written to the connections, which saves one round trip.
    ///
    /// The client reads the responses in the background, for the log and the metrics. This mode has three drawbacks:
    ///
    /// - If the process exits at once, the lock may stay taken until it expires. To prevent that, call
    ///   ``RedisLocks/RedisLocks/shutdown()``, which waits for releases in progress.
    /// - An immediate attempt by another client may find the lock still taken. This client is not affected, because its
    ///   requests follow the release on the same connections.
    /// - If the release reveals that you no longer held the lock, the client logs a warning, and `withLock` does not
    ///   throw. It still throws for a loss that was noticed before the release.
    ///
    /// As with ``confirmed``, a release that too few servers confirm is only logged.
    case pipelined
}
