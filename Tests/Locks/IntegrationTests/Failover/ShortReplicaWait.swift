import RedisLocks

extension RedisLocks.Configuration {
    /// For tests in which a `WAIT` must find too few replicas. An acquire that must succeed needs a patient wait.
    static func guardedWithShortWait(replicas: Int = 2) -> RedisLocks.Configuration {
        guarded(.on(replicas: replicas)).with { $0.fixedTimers.longestReplicaWait = .seconds(1) }
    }
}
