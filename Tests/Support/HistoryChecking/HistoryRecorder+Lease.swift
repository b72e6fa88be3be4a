import RedisLocks

extension HistoryRecorder {
    /// Records the grant of a real client's lease. Call it as soon as the acquire returns.
    package func granted(_ id: Int, _ lease: Lease, leaseInvoked: Int64? = nil) {
        granted(id, token: lease.fencingToken, deadline: lease.deadline, leaseInvoked: leaseInvoked)
    }

    /// Records a lease's renewals and its loss until the lease ends or the task is cancelled. Run it concurrently with
    /// the work under the lease.
    ///
    /// The last deadline is read from the lease, even if events were missed. If a process dies before it records a
    /// renewal, the earlier deadline remains. That only shortens the interval, so it cannot cause a false violation.
    package func observe(_ lease: Lease, as id: Int) async {
        let events = lease.events
        // Covers renewals between the grant and the subscription to the events.
        renewed(id, deadline: lease.deadline)
        for await event in events {
            switch event {
            case .renewed: renewed(id, deadline: lease.deadline)
            case .lost: lost(id)
            case .atRisk: break
            }
        }
        renewed(id, deadline: lease.deadline)
    }

    /// Acquires, runs `body`, and releases, recording all of it.
    ///
    /// - Returns: the result of `body`, or `nil` if `acquire` returns `nil`.
    /// - Throws: errors from `acquire` and `body`. A failed release is recorded as unconfirmed, and not thrown.
    package func withLease<Result: Sendable>(
        client: String, names: [String],
        acquire: () async throws -> Lease?,
        body: (_ lease: Lease, _ operation: Int) async throws -> Result
    ) async throws -> Result? {
        let id = begin(client: client, names: names)
        let lease: Lease
        do {
            guard let granted = try await acquire() else {
                refused(id)
                return nil
            }
            lease = granted
        } catch {
            unknown(id)
            throw error
        }
        granted(id, lease)
        async let observation: Void = observe(lease, as: id)
        let result: Swift.Result<Result, any Error>
        do {
            result = .success(try await body(lease, id))
        } catch {
            result = .failure(error)
        }
        releaseInvoked(id)
        do {
            try await lease.release()
            releaseReturned(id)
        } catch {
            // The lease expires by itself, and its deadline is already recorded.
        }
        await observation
        // If the task is cancelled, the observation ends early but renewals continue.
        renewed(id, deadline: lease.deadline)
        return try result.get()
    }
}
