// For references to these methods, and for users' protocols that name them. A call prefers the forms that take any body.
extension RedisLocks {
    /// The same as the form with `isolation`, for a body that is isolated to no actor.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, wait: Wait? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result {
        try await withLock(name, ttl: ttl, wait: wait, release: release, isolation: nil, body)
    }

    /// The same as the form with `isolation`, for a body that is isolated to no actor.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ names: [String], ttl: Duration? = nil, wait: Wait? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result {
        try await withLock(names, ttl: ttl, wait: wait, release: release, isolation: nil, body)
    }

    /// The same as the form with `isolation`, for a body that is isolated to no actor.
    @_disfavoredOverload @discardableResult
    public func withLockIfAvailable<Result: Sendable>(
        _ name: String, ttl: Duration? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(name, ttl: ttl, release: release, isolation: nil, body)
    }

    /// The same as the form with `isolation`, for a body that is isolated to no actor.
    @_disfavoredOverload @discardableResult
    public func withLockIfAvailable<Result: Sendable>(
        _ names: [String], ttl: Duration? = nil, release: ReleaseMode = .confirmed,
        _ body: @escaping @Sendable (Lease) async throws -> Result
    ) async throws -> Result? {
        try await withLockIfAvailable(names, ttl: ttl, release: release, isolation: nil, body)
    }
}
