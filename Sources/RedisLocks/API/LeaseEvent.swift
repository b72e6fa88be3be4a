/// A change in the state of a lease, as reported by ``Lease/events``.
///
/// ```swift
/// for await event in lease.events {
///     switch event {
///     case .atRisk(let remaining): print("Stop within \(remaining)")
///     case .lost(let reason): print("The lease was lost: \(reason)")
///     default: break
///     }
/// }
/// ```
///
/// New cases may come, so include a `default` when you switch over this type.
public enum LeaseEvent: Sendable, Hashable {
    /// The lease was renewed, and is now valid until `deadline`.
    case renewed(deadline: ContinuousClock.Instant)
    /// The lease is still valid, but will be lost after `remaining` unless a renewal succeeds.
    ///
    /// You get this event when the time that is left falls to ``RedisLocks/Configuration/earlyWarning``, which is a
    /// third of the ttl by default. Either renewals are late or failing, or the lease is about to reach
    /// ``RedisLocks/Configuration/maximumHold``.
    ///
    /// The warning comes at most once between two renewals. If the lease recovers, a `renewed` event follows.
    case atRisk(remaining: Duration)
    /// The lease was lost. Stop writing, because someone else may hold the lock now.
    ///
    /// This is the last event. It can come without an `atRisk` event before it, for example if the lock was broken.
    case lost(LeaseLossReason)
}
