import Metrics
import Reactor

extension RedisLocks {
    /// Returns a lock as a value with its own settings, without acquiring it.
    ///
    /// ```swift
    /// let importLock = locks.lock("import", ttl: .seconds(30), maximumHold: .seconds(6 * 3600))
    /// try await importLock.withLock { lease in try await save(fence: lease.fencingToken) }
    /// ```
    ///
    /// For each setting that is `nil`, the client's ``Configuration`` applies. An invalid argument makes each use of the
    /// lock throw ``LockError/Code/misconfigured``.
    ///
    /// - Parameters:
    ///   - name: the name of the lock.
    ///   - mode: the way in which you hold the name.
    ///   - ttl: how long the lock stays taken if this process crashes.
    ///   - wait: how long to wait for the lock.
    ///   - maximumHold: the longest time for which each holder can keep the lock, from the ttl to 366 days.
    ///   - release: whether a call with a body waits for the response to its release.
    /// - Returns: a value that any number of tasks can share.
    public func lock(
        _ name: String, as mode: LockMode = .exclusive, ttl: Duration? = nil, wait: Wait? = nil,
        maximumHold: Duration? = nil, release: ReleaseMode = .confirmed
    ) -> NamedLock {
        NamedLock(
            names: [name], client: client, mode: mode, ttl: ttl, wait: wait, maximumHold: maximumHold, release: release)
    }

    /// Returns a plain lock on several names as a value, which takes all of them or none.
    ///
    /// In every other respect, this method behaves like ``lock(_:as:ttl:wait:maximumHold:release:)``.
    public func lock(
        _ names: some Collection<String>, ttl: Duration? = nil, wait: Wait? = nil, maximumHold: Duration? = nil,
        release: ReleaseMode = .confirmed
    ) -> NamedLock {
        NamedLock(
            names: Array(names), client: client, mode: .exclusive, ttl: ttl, wait: wait, maximumHold: maximumHold,
            release: release)
    }

    /// A lock with its own names, mode and settings. See ``RedisLocks/lock(_:as:ttl:wait:maximumHold:release:)``.
    ///
    /// Its methods behave and fail like the client's methods of the same names. A `wait` that you pass to a method
    /// replaces the lock's own.
    public struct NamedLock: Sendable {
        /// The names that this lock covers.
        public let names: [String]
        let client: LockClient
        let mode: LockMode
        let ttl: Duration?
        let wait: Wait?
        let maximumHold: Duration?
        let release: ReleaseMode
        /// Set if the lock takes over a detached lease, instead of waiting for the name.
        var handle: LockHandle?

        /// Waits for the lock, runs `body` under it, and releases it.
        public func withLock<Result>(
            wait: Wait? = nil, isolation: isolated (any Actor)? = #isolation,
            _ body: nonisolated(nonsending) (Lease) async throws -> Result
        ) async throws -> Result {
            try await scope(wait: wait).run(isolation: isolation, body)
        }

        /// Runs `body` under the lock, or returns `nil` if somebody else holds it. By default, it tries only once.
        @discardableResult
        public func withLockIfAvailable<Result>(
            wait: Wait = .zero, isolation: isolated (any Actor)? = #isolation,
            _ body: nonisolated(nonsending) (Lease) async throws -> Result
        ) async throws -> Result? {
            try await scope(wait: wait, mayBeHeld: true).runIfGranted(isolation: isolation, body)
        }

        /// Waits for the lock, and returns a lease that you must release.
        public func acquire(wait: Wait? = nil) async throws(LockError) -> Lease {
            try await client.acquire(request(wait: wait, hasBody: false))
        }

        /// Returns a lease that you must release, or `nil` if somebody else holds the lock. By default, it tries only once.
        public func acquireIfAvailable(wait: Wait = .zero) async throws(LockError) -> Lease? {
            do {
                return try await acquire(wait: wait)
            } catch {
                guard error.code == .waitTimedOut else { throw error }
                return nil
            }
        }

        /// Runs `body` with the lock's fencing token, and raises the tokens if it throws ``StaleFence``.
        ///
        /// With `attempts` above 1, a refused `body` runs again under a new lease, with all its effects.
        public func withFence<Result>(
            wait: Wait? = nil, attempts: Int = 1, isolation: isolated (any Actor)? = #isolation,
            _ body: nonisolated(nonsending) (Int64) async throws -> Result
        ) async throws -> Result {
            var attempt: Int = 1
            while true {
                // The body's result counts even if its lease is lost afterwards.
                var answer: Result?
                var token: Int64 = 0
                do {
                    return try await withLock(wait: wait) { lease in
                        token = lease.fencingToken
                        do {
                            let result: Result = try await body(token)
                            answer = .some(result)
                            return result
                        } catch let stale as StaleFence where !stale.passesThroughCall(with: token) {
                            // If the servers' tokens are behind the fence, every further attempt would be refused, too.
                            if let seen = stale.seen { await lease.raiseTokens(above: seen) }
                            throw stale
                        }
                    }
                } catch {
                    if let answer { return answer }
                    guard var stale = error as? StaleFence ?? (error as? LockError)?.bodyError as? StaleFence else {
                        throw error
                    }
                    if stale.passesThroughCall(with: token) { throw stale }
                    stale.lastAttemptToken = token
                    Counter(label: "reservations_stale_fences_total").increment()
                    guard attempt < attempts, await BackOff.calls.wait(failures: attempt) else { throw stale }
                }
                attempt += 1
            }
        }

        func resuming(_ handle: LockHandle) -> NamedLock {
            var lock = self
            lock.handle = handle
            return lock
        }

        @inline(never)  // Keeps the async frames of a waiting task small.
        func scope(wait: Wait?, mayBeHeld: Bool = false, onPosition: (@Sendable (Int) -> Void)? = nil) throws(LockError)
            -> LeaseScope
        {
            LeaseScope(
                client: client, request: try request(wait: wait, hasBody: true, onPosition: onPosition), mode: release,
                mayBeHeld: mayBeHeld)
        }

        func request(wait: Wait?, hasBody: Bool, onPosition: (@Sendable (Int) -> Void)? = nil) throws(LockError)
            -> LockRequest
        {
            if let handle {
                return try client.request(names[0], resuming: handle, ttl: ttl, wait: wait, hasBody: hasBody)
            }
            var request: LockRequest = try requestForNames(wait: wait ?? self.wait, hasBody: hasBody)
            request.onPosition = onPosition
            return request
        }

        private func requestForNames(wait: Wait?, hasBody: Bool) throws(LockError) -> LockRequest {
            guard let maximumHold else {
                return try client.request(names, as: mode, ttl: ttl, wait: wait, hasBody: hasBody)
            }
            // The ttl must be checked against this lock's maximum hold, and not against the client's.
            var request: LockRequest = try client.request(names, as: mode, ttl: nil, wait: wait, hasBody: hasBody)
            var configuration: Configuration = client.configuration
            configuration.maximumHold = maximumHold
            request.terms = try configuration.terms(names: request.terms.names, ttl: ttl, nodes: client.quorum.size)
                .with(kind: request.terms.kind)
            return request
        }
    }
}
