import Reactor

/// The clock and the tasks of batches and strategies.
package enum BatchClock {
    /// Tests bind a client of a test bed here, to run on its virtual time and its executor.
    @TaskLocal package static var source: RedisLocks?

    package static var now: ContinuousClock.Instant { source?.client.now.onContinuousClock ?? .now }
    package static var executor: (any TaskExecutor)? { source?.engine.runtime.reactor }

    package static func sleep(until end: ContinuousClock.Instant) async throws {
        guard let source else { return try await Task.sleep(until: end, clock: .continuous) }
        await source.client.sleep(for: end - now)
        try Task.checkCancellation()
    }

    /// Starts a task that belongs to none of its callers. Its priority is high, because they all wait for it.
    @discardableResult
    package static func detach<Value: Sendable>(_ work: @escaping @Sendable () async -> Value) -> Task<Value, Never> {
        Task.detached(executorPreference: executor, priority: .high) { [source] in
            await $source.withValue(source) { await work() }
        }
    }
}
