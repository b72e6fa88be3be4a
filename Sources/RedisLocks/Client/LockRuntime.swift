import Reactor

/// What a lock client stands on: production uses the Reactor for everything, tests replace the clock and the nodes.
package struct LockRuntime: Sendable {
    /// Where the engine and its nodes live.
    package var reactor: Reactor
    /// Whether it is stopped with the client: not where several clients live on it.
    package var endsReactor = true
    /// How requests get to the engine and answers back; must run them on `reactor`.
    package var turns: any TurnScheduler
    /// The clock and timers; must run its actions on `reactor`.
    package var timers: any TimerScheduler
    /// Makes the nodes; called once, on `reactor`.
    package var makeNodes: @Sendable () -> [any LockNode]
    /// Where bodies are cancelled, which runs their cancellation handlers; `nil` for the global pool and a thread of
    /// our own. Never the reactor in production; tests use it, to know when it has happened.
    package var cancellationExecutor: (any TaskExecutor)?
    /// Makes the source of owner values and jitter: the system's, which nobody can predict; in simulations a seeded one.
    package var makeGenerator: @Sendable () -> any RandomNumberGenerator
    /// Milliseconds since 1970, by which periodic jobs name their occurrences.
    package var wallClock: @Sendable () -> Int64 = { Platform.wallClockMilliseconds }
    /// Whether other processes may want the same names, so that this one pauses for them now and then.
    package var hasRivals = true
    /// Whether the nodes are under the failover guard.
    package var hasFailoverGuard = false
    /// Whether grants tell how each node did: for metrics, and for tests.
    package var timesNodes = true
    /// Whether anybody hears of what goes well in the background: renewals, and releases that nobody waits for. There may be
    /// thousands a second, and each would wake a thread.
    package var tellsOfSuccess = true

    package init(
        reactor: Reactor,
        timers: any TimerScheduler,
        cancellationExecutor: (any TaskExecutor)? = nil,
        makeGenerator: @escaping @Sendable () -> any RandomNumberGenerator = { SystemEntropy() },
        makeNodes: @escaping @Sendable () -> [any LockNode]
    ) {
        self.reactor = reactor
        turns = reactor
        self.timers = timers
        self.cancellationExecutor = cancellationExecutor
        self.makeGenerator = makeGenerator
        self.makeNodes = makeNodes
    }
}
