import Reactor

/// The dependencies of a lock client. Production uses the reactor for everything; tests replace the clock and the
/// nodes.
package struct LockRuntime: Sendable {
    /// The reactor on which the engine and its nodes run.
    package var reactor: Reactor
    /// Whether the reactor stops with the client. This is `false` if several clients share it.
    package var endsReactor = true
    /// Schedules requests to the engine and their answers. It must run them on `reactor`.
    package var jobs: any JobScheduler
    /// The clock and timers; must run its actions on `reactor`.
    package var timers: any TimerScheduler
    /// Makes the nodes; called once, on `reactor`.
    package var makeNodes: @Sendable () -> [any LockNode]
    /// The executor that cancels bodies, and so runs their cancellation handlers; `nil` for the global pool and a
    /// thread of our own. Only tests may use the reactor here, which lets them know when a cancellation has happened.
    package var cancellationExecutor: (any TaskExecutor)?
    /// Makes the random generator for owner values and jitter. It is unpredictable, except in seeded simulations.
    package var makeGenerator: @Sendable () -> any RandomNumberGenerator
    /// Milliseconds since 1970, by which periodic jobs name their occurrences.
    package var wallClock: @Sendable () -> Int64 = { Platform.wallClockMilliseconds }
    /// Whether other processes may want the same names, so that this one pauses for them now and then.
    package var hasRivals = true
    /// Whether the nodes are under the failover guard.
    package var hasFailoverGuard = false
    var initAdvice: InitAdvice = InitAdvice()
    /// Whether a grant includes each node's outcome and latency, for metrics and tests.
    package var measuresLatency = true
    /// Whether successful renewals and pipelined releases are reported. There may be thousands a second, and each
    /// report would wake a thread.
    package var tellsOfSuccess = true
    /// Only a test bed has one.
    package var waitObserver: (any WaitObserver)?

    package init(
        reactor: Reactor,
        timers: any TimerScheduler,
        cancellationExecutor: (any TaskExecutor)? = nil,
        makeGenerator: @escaping @Sendable () -> any RandomNumberGenerator = { SystemEntropy() },
        makeNodes: @escaping @Sendable () -> [any LockNode]
    ) {
        self.reactor = reactor
        jobs = reactor
        self.timers = timers
        self.cancellationExecutor = cancellationExecutor
        self.makeGenerator = makeGenerator
        self.makeNodes = makeNodes
    }
}
