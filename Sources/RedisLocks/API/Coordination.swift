// The calls for modes, detached locks, leaders and periodic jobs. They keep no state: `LockClient` and `PeriodicJob` do the work.
extension RedisLocks {
    // MARK: Modes

    /// Waits for a lock in the given mode, runs `body` while holding it, and releases it.
    ///
    /// ```swift
    /// try await locks.withLock("printer", as: .fair, onPosition: { print("Number \($0) in the queue") }) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// Use this method for a fair lock, a read lock or a semaphore. Renewal, cancellation and release work as in
    /// ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - onPosition: a closure that receives your position in the server's queue, where 1 means that you are next. It
    ///     is called when you begin to wait there and when the position changes, which the client checks every third of
    ///     the ttl. It is never called after you have received the lease.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: ``LockError/Code/misconfigured`` if the mode is invalid, ``LockError/Code/overloaded`` if the server's
    ///   queue is full, or any other error of `withLock` or `body`.
    public func withLock<Result>(
        _ name: String,
        as mode: LockMode,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        release: ReleaseMode = .confirmed,
        onPosition: (@Sendable (Int) -> Void)? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        var request = try client.request([name], as: mode, ttl: ttl, wait: wait, hasBody: true)
        request.onPosition = onPosition
        return try await LeaseScope(client: client, request: request, mode: release).run(isolation: isolation, body)
    }

    /// Runs `body` under a lock if the lock is available in the given mode at once, and returns `nil` otherwise.
    ///
    /// The call never overtakes a waiter in the server's queue. In every other respect, this method behaves like
    /// ``withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if the lock is not available and `body` has not run.
    /// - Throws: the errors of ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``, except that an unavailable
    ///   lock does not cause ``LockError/Code/waitTimedOut``.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String,
        as mode: LockMode,
        ttl: Duration? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(name, as: mode, ttl: ttl, wait: .zero, release: release, body)
    }

    /// Waits for a lock in the given mode, and returns a lease that you release yourself.
    ///
    /// ```swift
    /// let lease = try await locks.acquire("gpu", as: .permits(2, of: 8))
    /// print("Holding two permits with token \(lease.fencingToken)")
    /// try await lease.release()
    /// ```
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - onPosition: a closure that receives your position in the server's queue, where 1 means that you are next. It
    ///     is called when you begin to wait there and when the position changes, which the client checks every third of
    ///     the ttl. It is never called after you have received the lease.
    /// - Returns: the lease on the lock. Keep it until your work is done, and then release it.
    /// - Throws: ``LockError/Code/misconfigured`` if the mode is invalid, ``LockError/Code/overloaded`` if the server's
    ///   queue is full, or any other error of ``acquire(_:ttl:wait:)-(String,_,_)``.
    public func acquire(
        _ name: String, as mode: LockMode, ttl: Duration? = nil, wait: Wait? = nil,
        onPosition: (@Sendable (Int) -> Void)? = nil
    ) async throws(LockError) -> Lease {
        var request = try client.request([name], as: mode, ttl: ttl, wait: wait, hasBody: false)
        request.onPosition = onPosition
        return try await client.acquire(request)
    }

    /// Acquires a lock if it is available in the given mode at once, and returns `nil` otherwise.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    /// - Returns: the lease, or `nil` if the call would have to wait for a holder or behind a waiter.
    /// - Throws: ``LockError/Code/misconfigured`` if the mode is invalid, or any other error of
    ///   ``acquireIfAvailable(_:ttl:)-(String,_)``.
    public func acquireIfAvailable(
        _ name: String, as mode: LockMode, ttl: Duration? = nil
    ) async throws(LockError) -> Lease? {
        try await client.acquireIfAvailable([name], as: mode, ttl: ttl)
    }

    /// Waits for a lock and runs `body` under it, or returns `nil` if somebody else holds it for the whole wait.
    ///
    /// ```swift
    /// let report = try await locks.withLockIfAvailable("job:import", wait: .seconds(5)) { _ in "done" }
    /// print(report ?? "The job is running elsewhere")
    /// ```
    ///
    /// If the servers are failing when the wait ends, the method throws, because nobody may be doing the work. The lock
    /// also counts as held while an earlier task of this process waits for it, even as one of several names.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if the lock stayed taken and `body` has not run.
    /// - Throws: the errors of ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)``, except that a taken lock
    ///   does not cause ``LockError/Code/waitTimedOut``.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String,
        as mode: LockMode = .exclusive,
        ttl: Duration? = nil,
        wait: Wait,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        let request: LockRequest = try client.request([name], as: mode, ttl: ttl, wait: wait, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release, mayBeHeld: true)
            .runIfGranted(isolation: isolation, body)
    }

    /// Waits for a lock and returns its lease, or returns `nil` if somebody else holds it for the whole wait.
    ///
    /// ```swift
    /// if let lease = try await locks.acquireIfAvailable("job:import", wait: .seconds(5)) {
    ///     try await save(fence: lease.fencingToken)
    ///     try await lease.release()
    /// }
    /// ```
    ///
    /// ``withLockIfAvailable(_:as:ttl:wait:release:isolation:_:)`` explains when a lock counts as held.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the ``LockMode`` in which to hold the lock. The default is the plain lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock, or for servers that fail.
    /// - Returns: the lease, or `nil` if the lock stayed taken.
    /// - Throws: ``LockError/Code/quorumUnreachable`` if the servers are failing when the wait ends, or any other error
    ///   of ``acquire(_:as:ttl:wait:onPosition:)`` except ``LockError/Code/waitTimedOut``.
    public func acquireIfAvailable(
        _ name: String, as mode: LockMode = .exclusive, ttl: Duration? = nil, wait: Wait
    ) async throws(LockError) -> Lease? {
        try await client.acquireIfAvailable([name], as: mode, ttl: ttl, wait: wait)
    }

    // MARK: Detached locks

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
    /// This method makes one attempt. To keep trying while the servers fail, use ``acquire(_:resuming:ttl:wait:)``.
    /// After a retryable error, you can try the same handle again. But a call that fails or is cancelled halfway
    /// releases the lock, and the next call then throws `leaseLost`.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    /// - Returns: a new lease, whose fencing token is greater than that of the detached lease.
    /// - Throws: ``LockError/Code/leaseLost(_:)`` if the lock has expired or was broken, or if the handle was already
    ///   used. It can also throw any error of ``acquire(_:ttl:wait:)-(String,_,_)`` except
    ///   ``LockError/Code/waitTimedOut``.
    public func acquire(_ name: String, resuming handle: LockHandle, ttl: Duration? = nil) async throws(LockError)
        -> Lease
    {
        try await client.acquire(client.request(name, resuming: handle, ttl: ttl, hasBody: false))
    }

    /// Resumes a detached lock, runs `body` while holding it, and releases it.
    ///
    /// The method makes one attempt to resume the lock, as ``acquire(_:resuming:ttl:)`` does. It then runs `body` as
    /// ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)`` does.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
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
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let request = try client.request(name, resuming: handle, ttl: ttl, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release).run(isolation: isolation, body)
    }

    /// Resumes a detached lock, and keeps trying for up to `wait` while the servers fail.
    ///
    /// The method never waits for another holder, so it refuses a handle that was already used at once. It also fails
    /// at once if the servers are in a pause that will outlast the lock. If it gives up, the error's message says
    /// whether the attempt may have used up the handle.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to keep trying while the servers fail.
    /// - Returns: a new lease, whose fencing token is greater than that of the detached lease.
    /// - Throws: ``LockError/Code/quorumUnreachable`` if the servers do not recover in time, or any other error of
    ///   ``acquire(_:resuming:ttl:)``.
    public func acquire(_ name: String, resuming handle: LockHandle, ttl: Duration? = nil, wait: Wait)
        async throws(LockError) -> Lease
    {
        try await client.acquire(client.request(name, resuming: handle, ttl: ttl, wait: wait, hasBody: false))
    }

    /// Resumes a detached lock, waiting for servers that fail, then runs `body` and releases the lock.
    ///
    /// ```swift
    /// try await locks.withLock("order:7", resuming: handle, wait: .seconds(30)) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// The method resumes the lock as ``acquire(_:resuming:ttl:wait:)`` does. It then runs `body` as
    /// ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)`` does.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to keep trying while the servers fail.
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
        wait: Wait,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        let request: LockRequest = try client.request(name, resuming: handle, ttl: ttl, wait: wait, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release).run(isolation: isolation, body)
    }

    /// Releases a detached lock without resuming it.
    ///
    /// ```swift
    /// try await locks.release("order:7", handle: handle)
    /// ```
    ///
    /// A release needs no new fencing token, so it also works during a new master's pause, and on a server that is out
    /// of memory. If the task is cancelled, the method stops waiting for the servers, but still tries once.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - wait: how long to keep trying while the servers fail. If it is `nil`, ``Configuration/wait`` applies.
    /// - Throws: a ``LockError`` with one of these codes:
    ///   - ``LockError/Code/leaseLost(_:)`` if the lock has expired or was broken, or if the handle was already used.
    ///   - ``LockError/Code/quorumUnreachable`` if too few nodes respond. The lock is unchanged, and you can try again.
    ///   - ``LockError/Code/releaseUnconfirmed`` if too few nodes confirm the release. The lock may still be held, and
    ///     you can try again.
    ///   - ``LockError/Code/misconfigured``, ``LockError/Code/reentrant`` or ``LockError/Code/closed``, for the same
    ///     reasons as `withLock`.
    public func release(_ name: String, handle: LockHandle, wait: Wait? = nil) async throws(LockError) {
        _ = try await find(name, handle, wait: wait, releases: true)
    }

    /// Returns how much longer the servers will keep a detached lock, without using up its handle.
    ///
    /// The result does not allow for the drift of the servers' clocks, so do not use it as a deadline for work.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - handle: the handle that ``Lease/detach()`` or ``Lease/detach(wait:)`` returned.
    ///   - wait: how long to keep trying while the servers fail. If it is `nil`, ``Configuration/wait`` applies.
    /// - Returns: the shortest remaining time among the nodes that have reported the lock.
    /// - Throws: ``LockError/Code/cancelled`` if the task is cancelled, or any error of ``release(_:handle:wait:)``
    ///   except ``LockError/Code/releaseUnconfirmed``.
    public func remainingTime(of name: String, handle: LockHandle, wait: Wait? = nil) async throws(LockError)
        -> Duration
    {
        try await find(name, handle, wait: wait, releases: false)
    }

    private func find(_ name: String, _ handle: LockHandle, wait: Wait?, releases: Bool) async throws(LockError)
        -> Duration
    {
        let wait: Wait = wait ?? client.configuration.wait
        return try await client.find(
            client.request(name, resuming: handle, ttl: nil, wait: wait, hasBody: false), releases: releases)
    }

    // MARK: Leaders

    /// Stands for election, runs `body` once this caller is the leader, and resigns when `body` ends.
    ///
    /// ```swift
    /// try await locks.withLeadership("indexer", metadata: "10.0.0.7:8080") { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// Each call serves at most one term. To stand again after losing the leadership, for example in a restart of
    /// Redis, use ``leaderService(_:metadata:ttl:_:)``.
    ///
    /// This method is `withLock` in the mode ``LockMode/leader(metadata:)``. The lease's fencing token identifies the
    /// leader's term, and ``Configuration/maximumHold`` does not limit how long the term lasts.
    ///
    /// While Redis is unreachable, a waiting candidate does not throw, but keeps trying until `wait` ends. The leader
    /// keeps its term only if Redis returns with its data in time for a renewal before ``Lease/deadline``. Otherwise
    /// the method cancels `body`, waits for it to end, and throws `leaseLost`.
    ///
    /// The graceful shutdown of a `ServiceGroup` does not end a candidate's wait. In a service, use
    /// ``withLeadershipUnlessShuttingDown(_:metadata:ttl:wait:isolation:_:)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock for which the candidates compete.
    ///   - metadata: the text that observers see while this candidate leads, such as its address. It can have up to
    ///     1,024 bytes of UTF-8.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait to become the leader. The default is 366 days.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the leader's work. It must stop when it is cancelled. To resign, return from it.
    /// - Returns: the value that `body` returns.
    /// - Throws: the error that `body` throws, `CancellationError` if the task is cancelled while it waits, or a
    ///   ``LockError``. Of the codes that the method itself throws, only `leaseLost` means that `body` has run:
    ///   - ``LockError/Code/leaseLost(_:)`` if the leadership was lost, whether `body` has then returned or thrown. The
    ///     reason is `expired` if no renewal succeeded in time, `taken` if Redis lost the lock or someone broke it,
    ///     `clockStepped` if clocks jumped under Redlock, and `shutdown` if the client was shut down. If `body` has
    ///     thrown an error of its own, that error is in ``LockError/bodyError``.
    ///   - ``LockError/Code/waitTimedOut`` if another candidate is still leading or ahead in the queue when `wait`
    ///     ends.
    ///   - ``LockError/Code/quorumUnreachable`` or ``LockError/Code/fencingUnavailable`` if `wait` ends while too few
    ///     nodes are voting, or while other clients keep getting greater tokens first.
    ///   - ``LockError/Code/overloaded``, without waiting, if too many tasks are already waiting.
    ///   - ``LockError/Code/misconfigured``, as soon as an argument, a setting, a password or a permission proves
    ///     invalid. A client that has logged in before keeps waiting while its login is refused.
    ///   - ``LockError/Code/reentrant`` if you call the method inside a body that holds the same name.
    ///   - ``LockError/Code/closed`` if the client is shut down before this candidate is elected.
    public func withLeadership<Result>(
        _ name: String,
        metadata: String = "",
        ttl: Duration? = nil,
        wait: Wait = .seconds(366 * 86_400),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result {
        try await withLock(name, as: .leader(metadata: metadata), ttl: ttl, wait: wait, isolation: isolation, body)
    }

    /// Stands for election and runs `body` as the leader, unless the task's `ServiceGroup` begins to shut down first.
    ///
    /// At a graceful shutdown, a waiting candidate returns `nil`. In every other respect, this method behaves like
    /// ``withLeadership(_:metadata:ttl:wait:isolation:_:)``.
    ///
    /// A graceful shutdown does not cancel a `body` that has begun, so the leader can finish its work. If that work
    /// never ends by itself, stop it with ServiceLifecycle's `Task.isShuttingDownGracefully` or
    /// `cancelOnGracefulShutdown()`.
    ///
    /// - Parameters:
    ///   - name: the name of the lock for which the candidates compete.
    ///   - metadata: the text that observers see while this candidate leads, such as its address. It can have up to
    ///     1,024 bytes of UTF-8.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait to become the leader. The default is 366 days.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the leader's work. It must stop when it is cancelled. To resign, return from it.
    /// - Returns: the value that `body` returns, or `nil` if the shutdown began first and `body` has not run.
    /// - Throws: the same errors as ``withLeadership(_:metadata:ttl:wait:isolation:_:)``.
    @discardableResult
    public func withLeadershipUnlessShuttingDown<Result>(
        _ name: String,
        metadata: String = "",
        ttl: Duration? = nil,
        wait: Wait = .seconds(366 * 86_400),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        let request = try client.request([name], as: .leader(metadata: metadata), ttl: ttl, wait: wait, hasBody: true)
        guard let lease = try await Standby(client: client, request: request).acquire() else { return nil }
        return try await LeaseScope(client: client, request: request, mode: .confirmed, granted: lease)
            .run(isolation: isolation, body)
    }

    /// Returns the current leader of an election.
    ///
    /// ```swift
    /// let leader = try await locks.leader(of: "indexer")
    /// print(leader?.metadata ?? "Nobody leads")
    /// ```
    ///
    /// - Parameter name: the name of the lock for which the candidates compete.
    /// - Returns: the leader that a majority of the nodes reports, or `nil` if there is none.
    /// - Throws: ``LockError/Code/quorumUnreachable`` if too few nodes respond, ``LockError/Code/misconfigured`` if the
    ///   name is invalid or the servers refuse the request, ``LockError/Code/cancelled`` if the task is cancelled, or
    ///   ``LockError/Code/closed`` if the client was shut down.
    public func leader(of name: String) async throws(LockError) -> Leader? {
        try await client.leader(of: name, .now)
    }

    /// Returns a sequence that reports the current leader of an election, and then each change of leader.
    ///
    /// ```swift
    /// for try await leader in locks.leaders(of: "indexer") {
    ///     print(leader?.metadata ?? "Nobody leads")
    /// }
    /// ```
    ///
    /// - Parameter name: the name of the lock for which the candidates compete.
    /// - Returns: a ``LeaderSequence``, which contacts the servers only when you iterate over it.
    public func leaders(of name: String) -> LeaderSequence { LeaderSequence(client: client, name: name) }

    // MARK: Periodic jobs

    /// Runs a periodic job under a lock, unless some caller has already run it in the current period.
    ///
    /// ```swift
    /// // Each period begins at 15:00 UTC, so a timer that fires at 03:00 is in the middle of one.
    /// try await locks.runOnce("report", every: .seconds(86_400), offset: .seconds(15 * 3600)) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// The method does not schedule anything, so call it from a timer on each machine. Each scheduled run is called an
    /// *occurrence*, and is identified by the start of its period. ``Configuration/maximumHold`` limits how long a run
    /// may take. If you have no scheduler, use ``jobService(_:schedule:guarantee:startingDeadline:ttl:maximumHold:_:)``.
    ///
    /// - Parameters:
    ///   - name: the name of the job's lock. Give each schedule its own name.
    ///   - period: the length of a period, from 1 s to 366 days. Periods are counted from 1970 in UTC, by this
    ///     machine's clock.
    ///   - offset: the time by which the start of each period is shifted. Choose it so that your timers fire in the
    ///     middle of a period. Near a boundary, a timer that fires early would fall into the previous period.
    ///   - guarantee: whether another caller repeats a run that has failed.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, the call waits for up to one period with
    ///     ``RunGuarantee/untilDone``. Otherwise it waits for servers that fail, as a lock with
    ///     ``Configuration/wait`` does, but not for a holder. Only after such a failure does it give a holder up to 2 s.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the job. It receives the lease.
    /// - Returns: a ``RunOutcome`` with the value that `body` returns, or with the reason why `body` has not run.
    /// - Throws: ``LockError/Code/misconfigured`` if `period` is out of range, or if the current period begins more
    ///   than one period ahead of the server's clock. It can also throw any error of `withLockIfAvailable` or `body`.
    @discardableResult
    public func runOnce<Result>(
        _ name: String,
        every period: Duration,
        offset: Duration = .zero,
        guarantee: RunGuarantee = .atMostOnce,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> RunOutcome<Result> {
        try await PeriodicJob(name, period: period, offset: offset, in: client)
            .run(body, guarantee, ttl: ttl, wait: wait, isolation: isolation)
    }

    /// Runs one occurrence of a job under a lock, unless that occurrence or a later one is already recorded.
    ///
    /// ```swift
    /// let scheduled: Int64 = 1_767_225_600_000  // 1 January 2026, 00:00 UTC
    /// try await locks.runOnce("invoices", occurrence: scheduled) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// Use this method if your scheduler tells you the time for which a run was scheduled. In every other respect, this
    /// method behaves like ``runOnce(_:every:offset:guarantee:ttl:wait:isolation:_:)`` with a period of one day.
    ///
    /// - Parameters:
    ///   - name: the name of the job's lock. Give each schedule its own name.
    ///   - occurrence: the scheduled time of the run, in milliseconds since 1970. All machines must pass the same value
    ///     for the same run.
    ///   - guarantee: whether another caller repeats a run that has failed.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, the call waits for up to one day with
    ///     ``RunGuarantee/untilDone``. Otherwise it waits for servers that fail, as a lock with
    ///     ``Configuration/wait`` does, but not for a holder. Only after such a failure does it give a holder up to 2 s.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the job. It receives the lease.
    /// - Returns: a ``RunOutcome`` with the value that `body` returns, or with the reason why `body` has not run.
    /// - Throws: ``LockError/Code/misconfigured`` if `occurrence` is negative, or more than one day ahead of the
    ///   server's clock. It can also throw any error of `withLockIfAvailable` or `body`.
    @discardableResult
    public func runOnce<Result>(
        _ name: String,
        occurrence: Int64,
        guarantee: RunGuarantee = .atMostOnce,
        ttl: Duration? = nil,
        wait: Wait? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> RunOutcome<Result> {
        try await PeriodicJob(name, instant: occurrence, in: client)
            .run(body, guarantee, ttl: ttl, wait: wait, isolation: isolation)
    }
}
