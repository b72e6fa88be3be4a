// The calls for detached locks, leaders and periodic jobs. They keep no state: `LockClient` and `PeriodicJob` do the work.
extension RedisLocks {
    // MARK: Detached locks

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
    /// Each call serves at most one term. To stand again after losing the leadership, for example in an outage of
    /// Redis, use ``leaderService(_:metadata:ttl:_:)``.
    ///
    /// This method is `withLock` in the mode ``LockMode/leader(metadata:)``. The lease's fencing token identifies the
    /// leader's term, and ``Configuration/maximumHold`` does not limit how long the term lasts.
    ///
    /// While Redis is unreachable, a waiting candidate does not throw, but keeps trying until `wait` ends. The leader
    /// keeps its term only if Redis returns in time to confirm its lease before ``Lease/deadline``. Otherwise
    /// the method cancels `body`, waits for it to end, and throws `leaseLost`.
    ///
    /// The graceful shutdown of a `ServiceGroup` does not end a candidate's wait. In a service, use
    /// ``leaderService(_:metadata:ttl:_:)``.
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
    /// try await locks.runOnce("report", every: .seconds(3600)) { lease in
    ///     try await save(fence: lease.fencingToken)
    /// }
    /// ```
    ///
    /// The method does not schedule anything, so call it from a timer on each machine. Each scheduled run is called an
    /// *occurrence*, and is identified by the start of its period. A call in the last 5 s of a period, or in its last
    /// tenth if that is shorter, waits for the next period and belongs to it.
    ///
    /// If you have no scheduler, use ``jobService(_:schedule:guarantee:startingDeadline:ttl:maximumHold:_:)``.
    ///
    /// - Parameters:
    ///   - name: the name of the job's lock. Give each schedule its own name.
    ///   - period: the length of a period, from 1 s to 366 days. Periods are counted from 1970 in UTC, by this
    ///     machine's clock.
    ///   - offset: the time by which the start of each period is shifted. If summer time moves your timers,
    ///     choose it so that they fire in the middle of a period.
    ///   - guarantee: whether another caller repeats a run that has failed.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, the call waits for up to one period with
    ///     ``RunGuarantee/untilDone``. Otherwise it waits for ``Configuration/wait``, unless this occurrence is
    ///     running or done.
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
        try await PeriodicJob(name, period: period, offset: offset, guarantee: guarantee, ttl: ttl, in: client)
            .run(body, wait: wait, isolation: isolation)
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
    ///     ``RunGuarantee/untilDone``. Otherwise it waits for ``Configuration/wait``, unless this occurrence is
    ///     running or done.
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
        try await PeriodicJob(name, instant: occurrence, guarantee: guarantee, ttl: ttl, in: client)
            .run(body, wait: wait, isolation: isolation)
    }
}
