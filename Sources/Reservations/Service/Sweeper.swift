import RedisLocks

/// Ends expired holds, and deletes old idempotency keys.
struct Sweeper: Sendable {
    static let batchSize = 200

    let caller: StoreCaller

    func run() async {
        await withTaskExecutorPreference(caller.clock.executor) {
            try? await cancellingAtGracefulShutdown(sweepRepeatedly)
        }
    }

    private func sweepRepeatedly() async {
        var rounds = 0
        while !Task.isCancelled {
            // The caller logs failures, and the next round tries again.
            _ = try? await sweep(isTraced: false)
            if rounds % 60 == 0 { try? await forgetRequests() }
            rounds += 1
            try? await caller.clock.sleep(for: caller.configuration.sweepInterval)
        }
    }

    func sweep(isTraced: Bool = true) async throws(ReservationError) -> Int {
        try await caller.withDeadline("sweep", isLimited: false, isTraced: isTraced, sweepBatches)
    }

    private func sweepBatches() async throws(ReservationError) -> Int {
        var total = 0
        var limit = Self.batchSize
        while true {
            var batch = limit
            let ended: [Reservation]
            do throws(ReservationError) {
                ended = try await caller.withRetry { () async throws(StoreError) in
                    do throws(StoreError) {
                        batch = limit
                        return try await caller.store.expire(nil, limit: batch)
                    } catch {
                        // A batch of large carts may exceed the statement timeout. Shrink it, because a retry would
                        // select the same oldest holds and fail again.
                        if error.code == .busy { limit = max(limit / 2, 1) }
                        throw error
                    }
                }
            } catch {
                guard error.code == .busy, limit > 1 else { throw error }
                continue
            }
            total += ended.count
            caller.telemetry.expired(ended.count)
            if ended.count < batch || Task.isCancelled { return total }
            // Grow the batch again, because an earlier timeout may only have been caused by a locked row.
            limit = min(limit * 2, Self.batchSize)
        }
    }

    private func forgetRequests() async throws(ReservationError) {
        let age = caller.configuration.requestRetention
        var forgotten: Int
        repeat {
            forgotten = try await caller.query("forget", isTraced: false) { () async throws(StoreError) in
                try await caller.store.forgetRequests(olderThan: age, limit: 1_000)
            }
        } while forgotten == 1_000 && !Task.isCancelled
    }
}
