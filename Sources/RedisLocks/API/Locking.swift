// Each call describes a `NamedLock`, which does the work.
extension RedisLocks {
    // MARK: Running a body

    /// Waits for a lock, runs `body` while holding it, and releases it.
    ///
    /// ```swift
    /// try await locks.withLock("seat:A12", wait: .seconds(2)) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// For a fair lock, a read lock or a semaphore, pass a ``LockMode``, as in `as: .fair`.
    ///
    /// While `body` runs, the client renews the lease every third of the time to live (`ttl`). To limit how long
    /// that goes on, set ``Configuration/maximumHold``.
    ///
    /// If the lease is lost, the method cancels `body`, waits for it to end, and throws. A body that ignores
    /// cancellation keeps working without the lock. So check ``Lease/isValid`` before each side effect, and let your
    /// store check ``Lease/fencingToken``.
    ///
    /// `body` runs in a child task with the caller's isolation, so it can use any state that the caller can. If you
    /// cancel the calling task, `body` is cancelled too, and the lock is released when `body` has ended. A lost lease
    /// cancels only `body`, and not the calling task.
    ///
    /// - Parameters:
    ///   - name: the name of the lock, which is also its key in Redis. It must have 1 to 512 bytes of UTF-8 without
    ///     control characters, and must not end in `:fence` or begin with `redis-locks:`. It may have one hash tag in
    ///     braces, as in `seat:{hall}:A12`.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - onPosition: a closure that receives your position in the server's queue, where 1 means that you are next. It
    ///     is called when you begin to wait there and when the position changes, which the client checks every third of
    ///     the ttl. It is never called after you have received the lease.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: the error that `body` throws, `CancellationError` if the task is cancelled while it waits, or a
    ///   ``LockError`` with one of these codes:
    ///   - ``LockError/Code/waitTimedOut`` if the lock is still taken when the wait ends.
    ///   - ``LockError/Code/quorumUnreachable`` if too few nodes are responding or voting when the wait ends.
    ///   - ``LockError/Code/leaseLost(_:)`` if the lease was lost, even if `body` has returned normally. If `body` has
    ///     also thrown an error of its own, that error is in ``LockError/bodyError``.
    ///   - ``LockError/Code/misconfigured`` if an argument, a setting, a password or a permission is invalid.
    ///   - ``LockError/Code/fencingUnavailable`` if other clients kept getting greater tokens first.
    ///   - ``LockError/Code/reentrant`` if a body asks for its own lock. Locks are not reentrant.
    ///   - ``LockError/Code/overloaded`` if too many tasks are already waiting, or if the server's queue is full.
    ///   - ``LockError/Code/closed`` if the client was shut down.
    public func withLock<Result>(
        _ name: String,
        as mode: LockMode = .exclusive,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        onPosition: (@Sendable (Int) -> Void)? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let scope: LeaseScope = try lock(name, as: mode, ttl: ttl, release: release).scope(
            wait: wait, onPosition: onPosition)
        return try await scope.run(isolation: isolation, body)
    }

    /// Waits for a lock on several names, runs `body` while holding all of them, and releases them.
    ///
    /// ```swift
    /// try await locks.withLock(["account:1", "account:2"]) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// The lease has one fencing token, which is greater than the earlier tokens of each name. In every other respect,
    /// this method behaves like ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``.
    ///
    /// The method takes all names or none, and holds no name while it waits for another. Two callers therefore cannot
    /// deadlock, unless their bodies ask for more locks. See `docs/locks/locks.md#several-names`.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: the same errors as ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``.
    public func withLock<Result>(
        _ names: some Collection<String>,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let scope: LeaseScope = try lock(names, ttl: ttl, release: release).scope(wait: wait)
        return try await scope.run(isolation: isolation, body)
    }

    /// Runs `body` under a lock if the lock is free, and returns `nil` otherwise.
    ///
    /// ```swift
    /// let report = try await locks.withLockIfAvailable("job:nightly") { _ in "done" }
    /// print(report ?? "The job is running elsewhere")
    /// ```
    ///
    /// Without a `wait`, the method waits only for the nodes' responses. If the servers are failing when the wait ends,
    /// it throws, because nobody may be doing the work.
    ///
    /// The lock also counts as taken while an earlier task of this process holds it or waits for it, even as one of
    /// several names. The call never overtakes a waiter in the server's queue.
    ///
    /// Under Redlock, callers that ask at the same instant can split the vote. They then try again, as
    /// ``Wait/upTo(_:)`` describes, but it is possible that none of them gets the lock.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail. By default, the call makes one attempt.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if the lock is taken and `body` has not run.
    /// - Throws: the errors of ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``, except that a taken
    ///   lock does not cause ``LockError/Code/waitTimedOut``.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String,
        as mode: LockMode = .exclusive,
        ttl: Duration? = nil,
        wait: Wait = .zero,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        try await lock(name, as: mode, ttl: ttl, release: release)
            .withLockIfAvailable(wait: wait, isolation: isolation, body)
    }

    /// Runs `body` under a lock on several names if all of them are free, and returns `nil` otherwise.
    ///
    /// In every other respect, this method behaves like
    /// ``withLockIfAvailable(_:as:ttl:wait:release:isolation:_:)``.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail. By default, the call makes one attempt.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if any name is taken and `body` has not run.
    /// - Throws: the errors of ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``, except that a taken
    ///   lock does not cause ``LockError/Code/waitTimedOut``.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ names: some Collection<String>,
        ttl: Duration? = nil,
        wait: Wait = .zero,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        try await lock(names, ttl: ttl, release: release).withLockIfAvailable(wait: wait, isolation: isolation, body)
    }

    // MARK: Acquiring a lease

    /// Waits for a lock, and returns a lease that you release yourself.
    ///
    /// ```swift
    /// let lease = try await locks.acquire("seat:A12", wait: .seconds(2))
    /// try await save(fence: lease.fencingToken)
    /// try await lease.release()
    /// ```
    ///
    /// Where your work fits in a closure, prefer ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``,
    /// which releases the lock for you and cancels the work if the lease is lost. With `acquire`, you must watch
    /// ``Lease/events`` or check ``Lease/isValid`` yourself.
    ///
    /// The client renews the lease until you release it, or until ``Configuration/maximumHold`` if you have set that.
    ///
    /// If you drop your last reference to a lease without releasing it, for example because your work throws, the
    /// client releases it in the background and logs a warning. Calling `release()` after your work
    /// keeps the lease alive until then.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - onPosition: a closure that receives your position in the server's queue, where 1 means that you are next. It
    ///     is called when you begin to wait there and when the position changes, which the client checks every third of
    ///     the ttl. It is never called after you have received the lease.
    /// - Returns: the lease on the lock.
    /// - Throws: ``LockError/Code/cancelled`` if the task is cancelled while it waits. It also throws
    ///   ``LockError/Code/waitTimedOut``, ``LockError/Code/quorumUnreachable``, ``LockError/Code/misconfigured``,
    ///   ``LockError/Code/fencingUnavailable``, ``LockError/Code/reentrant``, ``LockError/Code/overloaded`` or
    ///   ``LockError/Code/closed``, for the same reasons as `withLock`.
    public func acquire(
        _ name: String, as mode: LockMode = .exclusive, ttl: Duration? = nil, wait: Wait? = nil,
        onPosition: (@Sendable (Int) -> Void)? = nil
    ) async throws(LockError) -> Lease {
        try await client.acquire(request(name, as: mode, ttl: ttl, wait: wait, onPosition: onPosition))
    }

    @inline(never)  // Keeps the async frames of a waiting task small.
    private func request(
        _ name: String, as mode: LockMode, ttl: Duration?, wait: Wait?, onPosition: (@Sendable (Int) -> Void)?
    ) throws(LockError) -> LockRequest {
        try lock(name, as: mode, ttl: ttl).request(wait: wait, hasBody: false, onPosition: onPosition)
    }

    /// Waits for a lock on several names, and acquires all of them or none.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    /// - Returns: one lease that covers all names. Keep it until your work is done, and then release it.
    /// - Throws: the same errors as ``acquire(_:as:ttl:wait:onPosition:)``.
    public func acquire(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait? = nil
    ) async throws(LockError) -> Lease {
        try await lock(names, ttl: ttl).acquire(wait: wait)
    }

    /// Acquires a lock if it is free, and returns `nil` otherwise.
    ///
    /// ```swift
    /// if let lease = try await locks.acquireIfAvailable("job:nightly") {
    ///     try await save(fence: lease.fencingToken)
    ///     try await lease.release()
    /// }
    /// ```
    ///
    /// ``withLockIfAvailable(_:as:ttl:wait:release:isolation:_:)`` explains when a lock counts as taken.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail. By default, the call makes one attempt.
    /// - Returns: the lease, or `nil` if the lock is taken.
    /// - Throws: any error of ``acquire(_:as:ttl:wait:onPosition:)`` except ``LockError/Code/waitTimedOut``.
    public func acquireIfAvailable(
        _ name: String, as mode: LockMode = .exclusive, ttl: Duration? = nil, wait: Wait = .zero
    ) async throws(LockError) -> Lease? {
        try await lock(name, as: mode, ttl: ttl).acquireIfAvailable(wait: wait)
    }

    /// Acquires a lock on several names if all of them are free, and returns `nil` otherwise.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail. By default, the call makes one attempt.
    /// - Returns: one lease that covers all names, or `nil` if any name is taken.
    /// - Throws: any error of ``acquire(_:as:ttl:wait:onPosition:)`` except ``LockError/Code/waitTimedOut``.
    public func acquireIfAvailable(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait = .zero
    ) async throws(LockError) -> Lease? {
        try await lock(names, ttl: ttl).acquireIfAvailable(wait: wait)
    }

    // MARK: Writing under a fence

    /// Runs `body` under a lock with the lease's fencing token, and raises the tokens if your store refuses it.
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
    /// lost their data. The method counts it in the metric `reservations_stale_fences_total`, and throws it. If the error
    /// has ``StaleFence/seen``, the method passes that token to the servers, so that the next call gets a greater one.
    ///
    /// If `body` is one transaction without other effects, pass `attempts: 3`. After a refusal, the method then acquires
    /// the lock again, and runs `body` from the beginning.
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
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, the client's `ttl` applies.
    ///   - wait: how long each attempt waits for the lock. If it is `nil`, the client's `wait` applies.
    ///   - attempts: the maximum number of times to run `body`, with all its effects. A value below 1 counts as 1.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do with the fencing token. It must commit before it returns, and must throw ``StaleFence``
    ///     if the fence has refused its write.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``StaleFence`` if the last attempt was refused, or any other error of `withLock` or `body`.
    public func withFence<Result>(
        _ name: String, as mode: LockMode = .exclusive, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 1,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int64) async throws -> Result
    ) async throws -> Result {
        try await lock(name, as: mode, ttl: ttl).withFence(wait: wait, attempts: attempts, isolation: isolation, body)
    }

    /// Runs `body` under a lock on several names with one fencing token, which your store may refuse.
    ///
    /// ```swift
    /// try await locks.withFence(["account:7", "account:8"]) { token in
    ///     // One transaction. It throws StaleFence if a row refuses the token, and NoSuchAccount if one is missing.
    ///     try await accounts.transfer(5, from: 7, to: 8, fence: token)
    /// }
    /// ```
    ///
    /// Write all rows in one transaction, so that a refusal changes none. The method takes all names or none. In
    /// every other respect, it behaves like the form of `withFence` that takes one name.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, the client's `ttl` applies.
    ///   - wait: how long each attempt waits for the lock. If it is `nil`, the client's `wait` applies.
    ///   - attempts: the maximum number of times to run `body`, with all its effects. A value below 1 counts as 1.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do with the fencing token. If a row refuses the token, it must write nothing, and throw
    ///     ``StaleFence`` with the greatest fence of the rows.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``StaleFence`` if the last attempt was refused, or any other error of `withLock` or `body`.
    public func withFence<Result>(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait? = nil, attempts: Int = 1,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int64) async throws -> Result
    ) async throws -> Result {
        try await lock(names, ttl: ttl).withFence(wait: wait, attempts: attempts, isolation: isolation, body)
    }

    // MARK: Resuming a detached lock

    /// Resumes a lock that was detached with ``Lease/detach()``, and returns a new lease on it.
    ///
    /// ```swift
    /// let lease = try await locks.acquire("order:7", resuming: handle)
    /// try await save(fence: lease.fencingToken)
    /// try await lease.release()
    /// ```
    ///
    /// A handle works only once. To give a detached lock more time, resume it and detach it again, which gives you a
    /// new handle. The new `ttl` replaces the lock's remaining time, even if it is shorter. If you then detach it,
    /// the client logs a warning.
    ///
    /// Without a `wait`, the method makes one attempt. After a retryable error, you can try the same handle again. But a
    /// call that fails or is cancelled halfway releases the lock, and the next call then throws `leaseLost`.
    ///
    /// With a `wait`, the method keeps trying while the servers fail. It never waits for another holder, so it refuses a
    /// handle that was already used at once. It also fails at once if the servers are in a pause that will outlast the
    /// lock. If it gives up, the error's message says whether the attempt may have used up the handle.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to keep trying while the servers fail. If it is `nil`, the call makes one attempt.
    /// - Returns: a new lease, whose fencing token is greater than that of the detached lease.
    /// - Throws: ``LockError/Code/leaseLost(_:)`` if the lock has expired or was broken, or if the handle was already
    ///   used. It can also throw any error of ``acquire(_:as:ttl:wait:onPosition:)`` except
    ///   ``LockError/Code/waitTimedOut``.
    public func acquire(
        _ name: String, resuming handle: LockHandle, ttl: Duration? = nil, wait: Wait? = nil
    ) async throws(LockError) -> Lease {
        try await lock(name, ttl: ttl).resuming(handle).acquire(wait: wait)
    }

    /// Resumes a detached lock, runs `body` while holding it, and releases it.
    ///
    /// The method resumes the lock as ``acquire(_:resuming:ttl:wait:)`` does. It then runs `body` as
    /// ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)`` does.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to keep trying while the servers fail. If it is `nil`, the call makes one attempt.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``LockError/Code/leaseLost(_:)`` if the lock has expired or was broken, or if the handle was already
    ///   used. In those cases, `body` does not run. The method can also throw any error of `body`, and any error of
    ///   `withLock` except ``LockError/Code/waitTimedOut``. That includes `leaseLost` for a loss while `body` runs.
    public func withLock<Result>(
        _ name: String,
        resuming handle: LockHandle,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        try await lock(name, ttl: ttl, release: release).resuming(handle)
            .withLock(wait: wait, isolation: isolation, body)
    }
}
