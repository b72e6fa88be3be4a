import ServiceLifecycle

extension RedisLocks {
    /// Creates a service that runs `body` whenever this process is the leader, and stands again after any trouble.
    ///
    /// ```swift
    /// let indexer = try locks.leaderService("indexer") { lease in try await save(fence: lease.fencingToken) }
    /// try await indexer.run()
    /// ```
    ///
    /// When `body` returns, the process resigns, and stands again after a second. After an error or a lost lease, the
    /// service also logs a warning, and that pause grows up to 30 s. If `body` throws ``StaleFence`` for the lease's own
    /// token, the service first calls ``Lease/raiseTokens(above:)``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock for which the candidates compete.
    ///   - metadata: the text that observers see while this process leads. It can have up to 1,024 bytes of UTF-8.
    ///   - ttl: how long the lock stays taken if this process crashes. If it is `nil`, ``Configuration/ttl`` applies.
    ///   - body: the leader's work, which is cancelled if the lease is lost. A graceful shutdown waits for it, so endless
    ///     work must check `Task.isShuttingDownGracefully`.
    /// - Returns: the service, which you run in a `ServiceGroup` or a task.
    /// - Throws: ``LockError/Code/misconfigured`` if an argument is invalid.
    public func leaderService(
        _ name: String, metadata: String = "", ttl: Duration? = nil,
        _ body: @escaping @Sendable (Lease) async throws -> Void
    ) throws(LockError) -> LeaderService {
        let lock: NamedLock = lock(name, as: .leader(metadata: metadata), ttl: ttl)
        _ = try lock.request(wait: nil, hasBody: true)
        return LeaderService(loop: ServiceLoop(client: client, name: name), lock: lock, body: body)
    }

    /// A service that keeps this process a candidate for leader. See ``RedisLocks/leaderService(_:metadata:ttl:_:)``.
    public struct LeaderService: Service, CustomStringConvertible {
        let loop: ServiceLoop
        let lock: NamedLock
        let body: @Sendable (Lease) async throws -> Void

        /// The name under which a `ServiceGroup` logs this service.
        public var description: String { "LeaderService(\(loop.name))" }

        /// Stands for election until a graceful shutdown, the task's cancellation or the client's shutdown.
        ///
        /// - Throws: ``LockError`` only for a setting that cannot work, such as a missing permission.
        public func run() async throws {
            try await loop.run {
                let request: LockRequest = try lock.request(wait: .upTo(ServiceLoop.longestWait), hasBody: true)
                let hasLed: Bool = try await loop.hold(request) { try await body($0) }
                if hasLed { await loop.pause(for: .seconds(1)) }
            }
        }
    }
}
