// These overloads exist for method references, and for users' protocols that require them. An ordinary call prefers the
// overloads that take any body.
extension RedisLocks {
    /// Waits for a lock, runs a `Sendable` body while holding it, and releases it.
    ///
    /// The body does not inherit the caller's actor. In every other respect, this method behaves like
    /// ``withLock(_:ttl:wait:release:isolation:_:)-(String,_,_,_,_,_)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: the same errors as the form that has an `isolation` parameter.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result {
        try await withLock(name, ttl: ttl, wait: wait, release: release, isolation: nil, body)
    }

    /// Waits for a lock on several names, runs a `Sendable` body while holding all of them, and releases them.
    ///
    /// The body does not inherit the caller's actor. In every other respect, this method behaves like the form of
    /// `withLock` that takes several names and an `isolation` parameter.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - wait: how long to wait for the lock. If it is `nil`, ``Configuration/wait`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns.
    /// - Throws: the same errors as the form that has an `isolation` parameter.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ names: [String], ttl: Duration? = nil, wait: Wait? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result {
        try await withLock(names, ttl: ttl, wait: wait, release: release, isolation: nil, body)
    }

    /// Runs a `Sendable` body under a lock if the lock is free, and returns `nil` otherwise.
    ///
    /// The body does not inherit the caller's actor. In every other respect, this method behaves like
    /// ``withLockIfAvailable(_:ttl:release:isolation:_:)-(String,_,_,_,_)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if the lock is taken and `body` has not run.
    /// - Throws: the same errors as the form that has an `isolation` parameter.
    @_disfavoredOverload @discardableResult
    public func withLockIfAvailable<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(name, ttl: ttl, release: release, isolation: nil, body)
    }

    /// Runs a `Sendable` body under a lock on several names if all of them are free, and returns `nil` otherwise.
    ///
    /// The body does not inherit the caller's actor. In every other respect, this method behaves like the form of
    /// `withLockIfAvailable` that takes several names and an `isolation` parameter.
    ///
    /// - Parameters:
    ///   - names: the names to lock together. Pass at least one, and at most ``Configuration/maximumNamesPerLock``.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - release: whether to wait for the servers to confirm the release. See ``ReleaseMode``.
    ///   - body: the work to do while you hold the lock. It receives the lease.
    /// - Returns: the value that `body` returns, or `nil` if any name is taken and `body` has not run.
    /// - Throws: the same errors as the form that has an `isolation` parameter.
    @_disfavoredOverload @discardableResult
    public func withLockIfAvailable<Result: Sendable>(
        _ names: [String], ttl: Duration? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(names, ttl: ttl, release: release, isolation: nil, body)
    }
}
