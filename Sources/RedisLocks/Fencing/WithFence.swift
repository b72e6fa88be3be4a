extension RedisLocks {
    /// Runs `body` under a lock with the lease's fencing token, and retries with a new lease if your store refuses the
    /// token.
    ///
    /// ```swift
    /// try await locks.withFence("account:7") { token in
    ///     // The statement ends in: ... WHERE id = 7 AND fence <= :token
    ///     let changed = try await accounts.withdraw(5, from: 7, fence: token)
    ///     if changed == 1 { return }
    ///     guard let fence = try await accounts.fence(of: 7) else { throw NoSuchAccount() }
    ///     throw StaleFence(token: token, seen: fence)
    /// }
    /// ```
    ///
    /// A ``StaleFence`` means that this process was paused until its lease had expired, or that the lock servers have
    /// lost their data. The method counts it in the metric `reservations_stale_fences_total`, acquires the lock again,
    /// and runs `body` from the beginning, **including its other effects**, such as a payout. It never bypasses the fence. If the error has ``StaleFence/seen``, the
    /// method passes that token to the servers, so that their next token is greater.
    ///
    /// Once `body` has returned, the method returns its result even if the lease was lost in the meantime, because your
    /// store has checked the token. So `LockError.Code.leaseLost` always means that `body` has thrown, either because
    /// it was cancelled or with an error of its own (`LockError.bodyError`). Whatever it had committed by then remains,
    /// and repeating the call may write it twice.
    ///
    /// If a `withFence` inside `body` gives up, this call throws that ``StaleFence`` without a retry, and raises no
    /// tokens. It retries only if the error's ``StaleFence/token`` is its own token, and not that of the inner call.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, the client's `ttl` applies.
    ///   - wait: how long each attempt waits for the lock. If it is `nil`, the client's `wait` applies.
    ///   - attempts: the maximum number of times to run `body`. A value below 1 counts as 1.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do with the fencing token. It must commit before it returns, and must throw ``StaleFence``
    ///     if the fence has refused its write.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``StaleFence`` if the last attempt was refused as well, or any other error of `withLock` or `body`.
    public func withFence<Result>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 3,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int64) async throws -> Result
    ) async throws -> Result {
        try await withFence([name], ttl: ttl, wait: wait, attempts: attempts, body)
    }

    /// Runs `body` under a lock on several names with one fencing token, and retries if your store refuses the token.
    ///
    /// ```swift
    /// try await locks.withFence(["account:7", "account:8"]) { token in
    ///     // One transaction. It throws StaleFence if a row refuses the token, and NoSuchAccount if one is missing.
    ///     try await accounts.transfer(5, from: 7, to: 8, fence: token)
    /// }
    /// ```
    ///
    /// A retry repeats the whole body, so write all rows in one transaction. The method takes all names or none. In
    /// every other respect, it behaves like the form of `withFence` that takes one name.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, the client's `ttl` applies.
    ///   - wait: how long each attempt waits for the lock. If it is `nil`, the client's `wait` applies.
    ///   - attempts: the maximum number of times to run `body`. A value below 1 counts as 1.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do with the fencing token. If a row refuses the token, it must write nothing, and throw
    ///     ``StaleFence`` with the greatest fence of the rows.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``StaleFence`` if the last attempt was refused as well, or any other error of `withLock` or `body`.
    public func withFence<Result>(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 3,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int64) async throws -> Result
    ) async throws -> Result {
        try await lock(names, ttl: ttl, wait: wait).withFence(attempts: attempts, isolation: isolation, body)
    }

    /// Runs a body that is not isolated to an actor under a lock, and retries if your store refuses the fencing token.
    ///
    /// In every other respect, this method behaves like the form of `withFence` that has an `isolation` parameter.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, the client's `ttl` applies.
    ///   - wait: how long each attempt waits for the lock. If it is `nil`, the client's `wait` applies.
    ///   - attempts: the maximum number of times to run `body`. A value below 1 counts as 1.
    ///   - body: the work to do with the fencing token. It must commit before it returns, and must throw ``StaleFence``
    ///     if the fence has refused its write.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``StaleFence`` if the last attempt was refused as well, or any other error of `withLock` or `body`.
    @_disfavoredOverload
    public func withFence<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 3,
        _ body: @escaping @Sendable (Int64) async throws -> Result
    ) async throws -> Result {
        try await withFence(name, ttl: ttl, wait: wait, attempts: attempts, isolation: nil, body)
    }
}
