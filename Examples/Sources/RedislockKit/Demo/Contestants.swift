import RedisLocks

extension DemoStage {
    /// A task that repeatedly takes the lock, and increments the number each time.
    func contestant(_ name: String) async throws {
        let locks = try makeClient()
        while !isOver.isSet, !Task.isCancelled {
            do {
                try await round(name, locks)
                try await pause(hold.lowerBound / 2...hold.upperBound)
            } catch is CancellationError {
                break
            } catch let error as LockError where error.code.leaseLossReason != nil {
                narrator.lostLease(name, "lost its lease and gives up this round")
            } catch {
                narrator.say(name, "\(error)")
                try? await pause(hold)
            }
        }
        await locks.shutdown()
    }

    private func round(_ name: String, _ locks: RedisLocks) async throws {
        narrator.waits(name)
        defer { narrator.waitsNoMore(name) }
        let start = ContinuousClock.now
        try await locks.withLock(key) { lease in
            let number = ledger.open(token: lease.fencingToken)
            narrator.holds(name, token: lease.fencingToken, waited: ContinuousClock.now - start)
            try await pause(hold)
            if ledger.write(number + 1, token: lease.fencingToken) {
                narrator.wrote(name, number + 1)
            } else {
                narrator.wasRefused(name, token: lease.fencingToken, last: ledger.tokens.last ?? 0)
            }
        }
    }

    /// A holder whose lock an operator breaks.
    func brokenHolder(_ name: String) async throws {
        try await withClient { try await holdUntilBroken(name, $0) }
    }

    private func holdUntilBroken(_ name: String, _ locks: RedisLocks) async throws {
        narrator.waits(name)
        defer { narrator.waitsNoMore(name) }
        let start = ContinuousClock.now
        let lease = try await locks.acquire(key)
        _ = ledger.open(token: lease.fencingToken)
        narrator.holds(name, token: lease.fencingToken, waited: ContinuousClock.now - start)
        let broken = ContinuousClock.now
        try await locks.breakLock(key)
        narrator.say("operator", "breaks the lock (redislock break); \(name) will notice at its next renewal")
        if let reason = await lease.lost() {
            let delay = ContinuousClock.now - broken
            narrator.lostLease(name, "loses its lease after \(delay.forPeople) and does not write: \(reason)")
        }
        // The loss is already known. The release only tells the client that the lease is no longer needed.
        try? await lease.release()
    }
}
