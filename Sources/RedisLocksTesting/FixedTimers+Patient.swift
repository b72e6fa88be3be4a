import RedisLocks

extension FixedTimers {
    /// For our tests on real servers, and the workers that they start. A test that waits for a periodic check sets that
    /// check's interval itself.
    package static var patient: FixedTimers {
        var timers = FixedTimers()
        timers.stallBound = .seconds(12)
        timers.longestReplicaWait = .seconds(15)
        timers.replicaWaitMargin = .seconds(15)
        timers.replicaCheckInterval = .seconds(3_600)
        timers.replicaCheckIntervalWithoutReplicas = .seconds(3_600)
        timers.roleCheckInterval = .seconds(3_600)
        timers.evictionCheckInterval = .seconds(3_600)
        timers.checkTimeout = .seconds(15)
        timers.notificationTimeout = .seconds(15)
        timers.closingTimeout = .seconds(15)
        return timers
    }
}
