// The calls for modes, detached locks, leaders and periodic jobs. They keep no state: `LockClient` and `PeriodicJob` do the work.
extension RedisLocks {
    // MARK: Modes

    /// Waits for `name` in a ``LockMode``, runs `body` under it, and releases it.
    ///
    /// `onPosition` is told the place in the server's queue, 1 for the next, when the wait begins and when the place has changed.
    /// That is checked every third of the ttl. It is not called once `body` has begun.
    ///
    /// See ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)`` for everything else.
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

    /// Runs `body` under `name` if that mode is admitted at once. Otherwise returns `nil`: it passes nobody who waits.
    ///
    /// See ``withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)`` for everything else.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String,
        as mode: LockMode,
        ttl: Duration? = nil,
        release: ReleaseMode = .confirmed,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease) async throws -> Result
    ) async throws -> Result? {
        let request = try client.request([name], as: mode, ttl: ttl, wait: .zero, hasBody: true)
        return try await LeaseScope(client: client, request: request, mode: release, mayBeHeld: true)
            .runIfGranted(isolation: isolation, body)
    }

    /// Waits for `name` in a ``LockMode`` and takes it.
    ///
    /// See ``acquire(_:ttl:wait:)-(String,_,_)``, and ``withLock(_:as:ttl:wait:release:onPosition:isolation:_:)`` for `onPosition`.
    public func acquire(
        _ name: String, as mode: LockMode, ttl: Duration? = nil, wait: Wait? = nil,
        onPosition: (@Sendable (Int) -> Void)? = nil
    ) async throws(LockError) -> Lease {
        var request = try client.request([name], as: mode, ttl: ttl, wait: wait, hasBody: false)
        request.onPosition = onPosition
        return try await client.acquire(request)
    }

    /// Takes `name` if that mode is admitted at once; otherwise `nil`.
    ///
    /// - Throws: as ``acquireIfAvailable(_:ttl:)-(String,_)``.
    public func acquireIfAvailable(
        _ name: String, as mode: LockMode, ttl: Duration? = nil
    ) async throws(LockError) -> Lease? {
        try await client.acquireIfAvailable([name], as: mode, ttl: ttl)
    }

    // MARK: Detached locks

    /// Takes over the lock `name`, which was detached with ``Lease/detach()``. The new lease has a greater fencing token.
    ///
    /// A handle works once, and the call does not wait. To ride out failures of the servers, use
    /// ``acquire(_:resuming:ttl:wait:)``. To give a detached lock more time, resume it and detach it again.
    ///
    /// After a retryable error, you can try the same handle again. But a takeover that fails or is cancelled halfway releases the
    /// lock, and the next one then throws `leaseLost`.
    ///
    /// - Throws: ``LockError/Code/leaseLost(_:)`` if the lock has expired, was broken or was resumed before. Otherwise as
    ///   ``acquire(_:ttl:wait:)-(String,_,_)``.
    public func acquire(_ name: String, resuming handle: LockHandle, ttl: Duration? = nil) async throws(LockError)
        -> Lease
    {
        try await client.acquire(client.request(name, resuming: handle, ttl: ttl, hasBody: false))
    }

    /// Takes over a detached lock as ``acquire(_:resuming:ttl:)`` does, runs `body` under it, and releases it.
    ///
    /// See ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)`` for everything else.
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

    /// Takes over a detached lock as ``acquire(_:resuming:ttl:)`` does, but keeps asking for up to `wait` while the servers fail.
    ///
    /// The call never waits for another holder: a spent handle is refused at once. It also fails at once during a pause that
    /// will outlast the lock. If it gives up, the error says whether the handle may be spent.
    public func acquire(_ name: String, resuming handle: LockHandle, ttl: Duration? = nil, wait: Wait)
        async throws(LockError) -> Lease
    {
        try await client.acquire(client.request(name, resuming: handle, ttl: ttl, wait: wait, hasBody: false))
    }

    /// Takes over a detached lock as ``acquire(_:resuming:ttl:wait:)`` does, runs `body` under it, and releases it.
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

    /// Releases a detached lock. This needs no fencing token, so it also works during a pause and on a server that is out of memory.
    ///
    /// - Parameters:
    ///   - name: The lock's name.
    ///   - handle: The handle that ``Lease/detach(wait:)`` has returned.
    ///   - wait: How long to wait for servers that fail. The default is ``Configuration/wait``. A cancelled task stops
    ///     waiting, but still tries once.
    /// - Throws: ``LockError/Code/leaseLost(_:)`` if the lock has expired or was broken, or if the handle was used before.
    ///   After ``LockError/Code/quorumUnreachable``, the lock is unchanged. After ``LockError/Code/releaseUnconfirmed``, it may
    ///   still be held. In both cases you can try again.
    public func release(_ name: String, handle: LockHandle, wait: Wait? = nil) async throws(LockError) {
        _ = try await find(name, handle, wait: wait, releases: true)
    }

    /// Returns how long the servers will keep a detached lock. This does not spend the handle.
    ///
    /// The parameters and errors are those of ``release(_:handle:wait:)``. The result makes no allowance for the servers' clocks,
    /// so do not use it as a deadline for work.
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

    /// Stands for election under `name`, runs `body` as the leader, and resigns when it ends.
    ///
    /// This is `withLock` in the mode ``LockMode/leader(metadata:)``, and waits for a year by default. The lease's token is the term.
    /// A graceful shutdown does not end that wait. In a service, use ``withLeadershipUnlessShuttingDown(_:metadata:ttl:wait:isolation:_:)``.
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

    /// Does the same as ``withLeadership(_:metadata:ttl:wait:isolation:_:)``, but stops standing by when its `ServiceGroup` shuts
    /// down gracefully. It then returns `nil`, and `body` does not run.
    ///
    /// A `body` that has begun is not cancelled, so a leader can finish its work. If that work has no end of its own, end it with
    /// ServiceLifecycle's `cancelOnGracefulShutdown()` or `Task.isShuttingDownGracefully`.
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

    /// Who leads under `name`; `nil` if nobody does.
    ///
    /// - Throws: ``LockError/Code/quorumUnreachable``, ``LockError/Code/misconfigured``, ``LockError/Code/cancelled``,
    ///   ``LockError/Code/closed``.
    public func leader(of name: String) async throws(LockError) -> Leader? {
        try await client.leader(of: name, .now)
    }

    /// Follows who leads under `name`.
    public func leaders(of name: String) -> LeaderSequence { LeaderSequence(client: client, name: name) }

    // MARK: Periodic jobs

    /// Runs `body` under the lock `name`, unless a caller has done so in this period. It schedules nothing: call it from each
    /// machine's timer.
    ///
    /// - Parameters:
    ///   - name: the job's lock.
    ///   - period: 1 s ... 366 days. Periods begin at its multiples since 1970, UTC, by this machine's clock.
    ///   - offset: shifts the periods. Choose it so that the timers fire in the middle of one: near its edge, a timer that is
    ///     early names the period before.
    ///   - guarantee: what happens after a run that fails.
    ///   - ttl: how long a crashed run blocks others. ``Configuration/maximumHold`` limits how long it may take.
    ///   - wait: for the lock. By default none, and a period with ``RunGuarantee/untilDone``.
    ///   - isolation: the caller's actor, on which `body` runs.
    ///   - body: the job.
    /// - Throws: as `withLockIfAvailable`; ``LockError/Code/misconfigured`` if the period begins more than a period ahead of the
    ///   server's clock.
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

    /// The same for a scheduler that knows for which instant it fires: `occurrence` is that instant, in milliseconds since 1970.
    ///
    /// A day stands for the period of ``runOnce(_:every:offset:guarantee:ttl:wait:isolation:_:)``.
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
