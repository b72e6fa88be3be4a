import Hiredis

/// The timeouts and intervals that are not settings. Tests on real servers lengthen them, so that a stalled machine does
/// not look like a failed server.
package struct FixedTimers: Sendable, Equatable {
    /// How long a connection may leave an abandoned request unanswered before it is replaced.
    package var stallBound: Duration = RedisConfiguration().stallBound

    /// The longest `WAIT` for replicas. It is short, because releases and refusals wait behind it.
    package var longestReplicaWait: Duration = .seconds(1)
    /// `WAIT` may time out late, because an idle server checks its blocked clients only ten times a second.
    package var replicaWaitMargin: Duration = .milliseconds(500)

    /// How often a single server is asked about its replicas.
    package var replicaCheckInterval: Duration = .seconds(1)
    /// A server may get its first replica later, as it does after each restart.
    package var replicaCheckIntervalWithoutReplicas: Duration = .seconds(5)
    /// A replica that has the key answers "held", not READONLY, and a replica in a cluster answers MOVED. While a
    /// server answers so, it is asked for its role this often.
    package var roleCheckInterval: Duration = .seconds(5)
    /// How often a connected server is asked whether it may evict keys.
    package var evictionCheckInterval: Duration = .seconds(5)
    /// For those checks. It is short, because a silent connection is not replaced until its oldest request times out.
    package var checkTimeout: Duration = .milliseconds(500)

    /// For each step that turns notifications on, or verifies that they arrive.
    package var notificationTimeout: Duration = .seconds(2)
    /// For each of a shutdown's last steps: writing back, closing the connections, and logging.
    package var closingTimeout: Duration = .seconds(1)

    package init() {}
}
