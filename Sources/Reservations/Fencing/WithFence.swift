import Metrics
import RedisLocks

extension RedisLocks {
    /// Runs `body` under the lock with its fencing token, and anew with another lease when the row refused the token.
    ///
    /// ```swift
    /// try await locks.withFence("account:7") { token in
    ///     // The statement ends in: ... WHERE id = 7 AND fence <= :token
    ///     let changed = try await accounts.withdraw(5, from: 7, fence: token)
    ///     guard changed == 1 else { throw StaleFence(token: token, seen: try await accounts.fence(of: 7)) }
    /// }
    /// ```
    ///
    /// A ``StaleFence`` means that this process was paused past its lease, or that the lock's servers lost their memory: the
    /// work is dropped, counted as `reservations_stale_fences_total`, and done again from its beginning, never written around
    /// the row. With ``StaleFence/seen`` the servers are told what the row has seen, so that the next token is greater.
    ///
    /// Once the body has returned, its result counts, although the lease may have been lost meanwhile: the row has checked the token.
    /// `LockError.Code.leaseLost` means that the body has thrown, because it was cancelled or for a reason of its own
    /// (`LockError.bodyError`): what it has written by then is there, and to repeat it may write it twice.
    ///
    /// - Parameters:
    ///   - name: the lock's name.
    ///   - ttl: how long a crashed process blocks the name.
    ///   - wait: how long to wait for the lock, each time.
    ///   - attempts: how often the body may be run, at least once.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: reads and writes under the token. It must commit before it returns, and throw ``StaleFence`` when its
    ///     statement changed no row because of the fence.
    /// - Throws: what `withLock` and `body` throw; ``StaleFence`` when the last attempt was refused as well.
    public func withFence<Result>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 3,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int64) async throws -> Result
    ) async throws -> Result {
        var attempt = 1
        while true {
            // What the body has returned, whatever comes of its lease.
            var answer: Result?
            do {
                return try await withLock(name, ttl: ttl, wait: wait) { lease in
                    do {
                        let result = try await body(lease.fencingToken)
                        answer = .some(result)
                        return result
                    } catch let stale as StaleFence {
                        // Were the tokens behind, each further try would be refused as well.
                        if let seen = stale.seen { await self.raiseTokens(of: lease, above: seen) }
                        throw stale
                    }
                }
            } catch {
                if let answer { return answer }
                guard let stale = error as? StaleFence ?? (error as? LockError)?.bodyError as? StaleFence else {
                    throw error
                }
                Counter(label: "reservations_stale_fences_total").increment()
                guard attempt < attempts, await RetryDelay().wait(after: attempt) else { throw stale }
            }
            attempt += 1
        }
    }

    /// The same as the form with `isolation`, for a body that is isolated to no actor.
    @_disfavoredOverload
    public func withFence<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 3,
        _ body: @escaping @Sendable (Int64) async throws -> Result
    ) async throws -> Result {
        try await withFence(name, ttl: ttl, wait: wait, attempts: attempts, isolation: nil, body)
    }
}
