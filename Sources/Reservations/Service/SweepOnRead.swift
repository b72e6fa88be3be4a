import Reactor

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Releases expired holds before a read of the stock, in a process that runs no sweeper.
final class SweepOnRead: Sendable {
    private final class Schedule: Sendable {
        let sweepers: OutlinedMutex<Int> = OutlinedMutex(0)
        /// The time is by the store's clock, which also decides when holds expire.
        let lastSweep: OutlinedMutex<(time: Date, failures: Int)> = OutlinedMutex((.distantPast, 0))

        /// After a failure the pause doubles, up to 32 intervals. Each try makes a read wait, and costs a standby a connection.
        func isDue(for caller: StoreCaller) -> Bool {
            guard sweepers.withLock({ $0 == 0 }) else { return false }
            let (time, failures) = lastSweep.withLock { $0 }
            let pause: Double = caller.configuration.sweepInterval / .seconds(1) * Double(1 << min(failures, 5))
            return abs(caller.storeTime.timeIntervalSince(time)) >= pause
        }
    }

    private let caller: StoreCaller
    private let schedule: Schedule = Schedule()
    /// Concurrent reads share one sweep.
    private let batcher: Batcher<Bool, Void, Void>

    init(caller: StoreCaller) {
        self.caller = caller
        // After this time, a read goes on, and a later one releases the rest.
        let longest: Duration = caller.configuration.fixedTimers.sweepTimeout
        let patience: Duration = caller.configuration.timeout.map { min(longest, $0 / 2) } ?? longest
        batcher = Batcher(clock: caller.clock) { _ in
            BatchLimits(stallTime: patience)
        } work: { [schedule] _, members, _ in
            if schedule.isDue(for: caller) {
                let hasSwept: Bool = await caller.clock.withTimeout(patience) { await Self.sweep(through: caller) }
                schedule.lastSweep.withLock { $0 = (caller.storeTime, hasSwept ? 0 : $0.failures + 1) }
            }
            return members.map { _ in () }
        }
    }

    /// Reads from the store, after a sweep if one is due. Both share the call's deadline.
    func query<Answer: Sendable>(
        _ operation: String, _ read: @escaping @Sendable () async throws(StoreError) -> Answer
    ) async throws(ReservationError) -> Answer {
        try await caller.withDeadline(operation) { [self] () async throws(ReservationError) in
            if schedule.isDue(for: caller) { await batcher.submit((), key: true) }
            return try await caller.withRetry(read)
        }
    }

    /// Reads do not sweep while `sweeper` runs.
    func leaving(to sweeper: () async -> Void) async {
        schedule.sweepers.withLock { $0 += 1 }
        await sweeper()
        schedule.sweepers.withLock { $0 -= 1 }
    }

    /// It stops silently at an error, because a standby or a user who may only read must still serve the read.
    ///
    /// - Returns: whether the store has carried out at least one batch.
    private static func sweep(through caller: StoreCaller) async -> Bool {
        var hasSwept: Bool = false
        while !Task.isCancelled, let ended = try? await caller.store.expire(nil, limit: Sweeper.batchSize) {
            hasSwept = true
            caller.telemetry.expired(ended.count)
            if ended.count < Sweeper.batchSize { break }
        }
        return hasSwept
    }
}
