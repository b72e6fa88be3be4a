import Reactor

/// Repeats the write of a successful run's end, without which the run would be reported as lost.
struct SuccessWriter {
    private static let interval: Duration = .milliseconds(200)
    /// This is short, because a shutdown has to wait for a request that is under way.
    private static let timeout: Duration = .milliseconds(500)

    let service: RedisLocks.JobService
    let end: PeriodicJob.RunEnd
    let lease: Lease
    /// The occurrence for which the lock must be free again.
    let nextRun: Int64

    /// Returns the last error, or `nil` if the end is recorded.
    func repeatFailedWrite() async -> LockError? {
        var error: LockError? = end.writeError
        while error?.isTransient == true, hasTime(after: Self.interval) {
            await service.loop.pause(for: Self.interval)
            guard hasTime(after: .zero), !service.loop.isOver else { break }
            error = await service.keys.write(end.attempt, within: Self.timeout)
        }
        return error
    }

    /// The lease must outlast the write, so that it neither replaces the next holder's record nor is lost.
    private func hasTime(after pause: Duration) -> Bool {
        let clock: RuntimeClock = service.loop.client.clock
        let left: Duration = min(
            lease.remaining - Self.interval, end.time + service.keys.times.ttl - clock.now,
            .milliseconds(nextRun - clock.wallTime))
        return lease.isValid && left > pause + Self.timeout
    }
}
