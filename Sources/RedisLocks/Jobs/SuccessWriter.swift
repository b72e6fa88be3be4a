import Reactor

/// Repeats the write of a successful run's end, without which the run would be reported as lost.
struct SuccessWriter {
    private static let interval: Duration = .milliseconds(200)
    /// This is short, because a shutdown has to wait for a request that is under way.
    private static let timeout: Duration = .milliseconds(500)

    private let attempt: RunAttempt
    private let store: JobRecordStore
    private let lease: Lease
    private let nextRun: Int64?
    private let clock: RuntimeClock
    private let end: ContinuousClock.Instant

    /// Create it when the body has returned. `nextRun` is the occurrence for which the lock must be free again.
    init(
        _ attempt: RunAttempt, to store: JobRecordStore, under lease: Lease, before nextRun: Int64?, clock: RuntimeClock
    ) {
        self.attempt = attempt
        self.store = store
        self.lease = lease
        self.nextRun = nextRun
        self.clock = clock
        end = clock.now + store.times.ttl
    }

    /// Returns the last error, or `nil` if the end is recorded.
    func repeatWrite(after firstError: LockError?) async -> LockError? {
        var error: LockError? = firstError
        while error?.isTransient == true, hasTime(after: Self.interval) {
            try? await cancellingAtGracefulShutdown { [clock] in try await clock.sleep(for: Self.interval) }
            guard hasTime(after: .zero), !store.client.isCallerStopping else { break }
            error = await store.write(attempt, under: lease, within: Self.timeout)
        }
        return error
    }

    /// The lease must outlast the write, so that it neither replaces the next holder's record nor is lost.
    private func hasTime(after pause: Duration) -> Bool {
        var left: Duration = min(lease.remaining - Self.interval, end - clock.now)
        if let nextRun { left = min(left, .milliseconds(nextRun - store.client.clock.wallTime)) }
        return lease.isValid && left > pause + Self.timeout
    }
}
