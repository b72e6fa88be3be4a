/// The time of a client or a service, and the executor of the tasks that wait for it. A test bed supplies a virtual one.
package final class RuntimeClock: Sendable {
    package static let system: RuntimeClock = RuntimeClock()

    /// `nil` in real time. A virtual clock waits only for the tasks on its executor before it advances.
    package let executor: (any TaskExecutor)?
    /// `nil` for the timers of Swift's runtime.
    private let source: (timers: any TimerScheduler, reactor: Reactor)?
    private let readWallTime: @Sendable () -> Int64

    private init() {
        executor = nil
        source = nil
        readWallTime = { Platform.wallClockMilliseconds }
    }

    /// `timers` must run its actions on `reactor`.
    package init(
        timers: any TimerScheduler, on reactor: Reactor, executor: (any TaskExecutor)?,
        wallTime: @escaping @Sendable () -> Int64
    ) {
        self.executor = executor
        source = (timers, reactor)
        readWallTime = wallTime
    }

    package var isVirtual: Bool { executor != nil }
    package var now: ContinuousClock.Instant { source?.timers.now.onContinuousClock ?? .now }
    /// Milliseconds since 1970.
    package var wallTime: Int64 { readWallTime() }

    package func sleep(for duration: Duration) async throws {
        try await sleep(until: now + duration)
    }

    /// Returns early if a real client shuts down.
    ///
    /// - Throws: `CancellationError` if the task is cancelled, or if its test bed is destroyed meanwhile.
    package func sleep(until end: ContinuousClock.Instant) async throws {
        guard let (timers, reactor) = source else { return try await Task.sleep(until: end, clock: .continuous) }
        let (alarm, ring) = AsyncStream<Void>.makeStream()
        let timer: OutlinedMutex<TimerID?> = OutlinedMutex(nil)
        // Round up, or a caller that waits for a fraction of a nanosecond would spin.
        let due: Instant = Instant(end + .nanoseconds(1) - Duration(attoseconds: 1))
        reactor.execute { [bell = Bell(ring)] in
            timer.withLock { $0 = timers.schedule(at: due) { bell.ring() } }
        }
        for await _ in alarm { return try Task.checkCancellation() }
        if Task.isCancelled { reactor.execute { timer.withLock { $0.map(timers.cancel) } } }
        throw CancellationError()
    }

    /// Cancels `operation` once `limit` has passed. Only the operation knows what it has done by then, so its result counts.
    package func withTimeout<Value: Sendable>(_ limit: Duration, _ operation: @escaping @Sendable () async -> Value)
        async -> Value
    {
        await withTaskGroup(of: Value?.self) { group in
            group.addTask { await operation() }
            group.addTask { [end = now + limit] in
                try? await self.sleep(until: end)
                return nil
            }
            while let ended = await group.next() {
                group.cancelAll()
                if let value = ended { return value }
            }
            preconditionFailure("An operation has ended without a result.")
        }
    }

    /// Starts a task that belongs to none of its callers. Its priority is high, because they all wait for it.
    @discardableResult
    package func detach<Value: Sendable>(_ work: @escaping @Sendable () async -> Value) -> Task<Value, Never> {
        Task.detached(executorPreference: executor, priority: .high, operation: work)
    }
}

/// Wakes a sleeping task, also if its timer is dropped.
private final class Bell: Sendable {
    private let continuation: AsyncStream<Void>.Continuation

    init(_ continuation: AsyncStream<Void>.Continuation) { self.continuation = continuation }

    func ring() { continuation.yield() }

    deinit { continuation.finish() }
}
