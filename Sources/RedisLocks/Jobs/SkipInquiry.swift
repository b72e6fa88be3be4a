import Reactor

/// Finds out what has become of an occurrence, for a call of `runOnce` that does not have the job's lock.
struct SkipInquiry: Sendable {
    private static let backOff: BackOff = BackOff(first: .milliseconds(20), ceiling: .seconds(1))

    let store: JobRecordStore
    /// In ms since 1970.
    let occurrence: Int64
    /// `nil` if the caller has named the occurrence.
    let period: Duration?

    func skip(_ records: JobRecords?, afterWaiting wait: Duration?) -> SkippedRun {
        SkippedRun(
            name: store.name.string, occurrence: occurrence, period: period, wait: wait, records: records,
            isNamedByCaller: period == nil)
    }

    func read(afterWaiting wait: Duration) async -> SkippedRun {
        let first: SkippedRun = skip(try? await store.read(), afterWaiting: wait)
        guard let attempt = first.unfinishedAttempt, await store.hasLostLock(attempt) else { return first }
        // The run may have ended in the meantime.
        var second: SkippedRun = skip(try? await store.read(), afterWaiting: wait)
        second.isAttemptCutOff = second.unfinishedAttempt == attempt
        return second
    }

    /// Waits for the lock. Returns `nil` if the wait ends, or as soon as another caller has begun the occurrence.
    func acquireWhileDue(_ request: LockRequest) async throws -> Lease? {
        try await withThrowingTaskGroup(of: Lease?.self) { group in
            group.addTask {
                do throws(LockError) {
                    return try await store.client.acquire(request)
                } catch {
                    guard error.code == .waitTimedOut || error.code == .cancelled else { throw error }
                    return nil
                }
            }
            group.addTask {
                await waitWhileDue()
                return nil
            }
            // A lease may be granted just as the other task ends.
            var granted: Lease?
            for try await lease in group {
                group.cancelAll()
                granted = granted ?? lease
            }
            if granted == nil { try Task.checkCancellation() }
            return granted
        }
    }

    private func waitWhileDue() async {
        var reads: Int = 0
        repeat {
            reads += 1
            try? await store.client.clock.sleep(for: Self.backOff.longest(failures: reads))
            if Task.isCancelled { return }
        } while await read(afterWaiting: .zero).isDue
    }
}
