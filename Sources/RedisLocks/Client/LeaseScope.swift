/// Runs a body under a lock: acquires, cancels the body if the lease is lost, and releases.
///
/// The scope is not isolated. Only the body needs the caller's actor, so a busy actor does not delay the release.
struct LeaseScope {
    let client: LockClient
    let request: LockRequest
    let mode: ReleaseMode
    /// Whether to skip the body, instead of throwing, if somebody else holds the lock.
    var mayBeHeld = false
    /// Set if the caller has waited for the lock itself.
    var granted: Lease?

    func run<Result>(isolation: isolated (any Actor)?, _ body: LockBody.Closure<Result>) async throws -> Result {
        guard let result = try await runIfGranted(isolation: isolation, body) else {
            preconditionFailure("A lock was held, and its body has not run.")
        }
        return result
    }

    func runIfGranted<Result>(isolation: isolated (any Actor)?, _ body: LockBody.Closure<Result>) async throws
        -> Result?
    {
        var result: Result?
        try await lend(isolation: isolation) { lease in
            // Capturing the actor keeps this closure, and so the body, on it.
            _ = isolation
            result = try await body(lease)
        }
        return result
    }

    /// Swift 6.2 crashes if `withoutActuallyEscaping` gets a `nonisolated(nonsending)` closure, so it gets a plain one.
    @inline(__always)
    private func lend(isolation: isolated (any Actor)?, _ closure: LockBody.PlainClosure) async throws {
        try await withoutActuallyEscaping(closure) { closure in
            let body = LockBody(closure, isolation: isolation)
            defer { body.forget() }
            try await run(body)
        }
    }

    private func run(_ body: LockBody) async throws {
        let lease: Lease
        do {
            lease = if let granted { granted } else { try await client.acquire(request) }
        } catch {
            if mayBeHeld, error.code == .waitTimedOut { return }
            throw error.asUntyped
        }
        var bodyError: (any Error)?
        do {
            // Run the body in a child task, so that a loss cancels the body and not its caller.
            try await withThrowingDiscardingTaskGroup { group in
                group.addTaskOnThisThread {
                    try await HeldLocks.$held.withValue(HeldLocks.adding(lease)) {
                        try await TaskCanceller.run(body, under: lease)
                    }
                }
            }
        } catch {
            bodyError = error
        }
        // A body may have released the lease itself; there is nothing left to do then.
        if case .lost(let reason) = await lease.handle.release(mode) {
            throw LockError.lostLease(lease, reason, bodyError: bodyError.flatMap { unlessDueToLoss($0, of: lease) })
        }
        if let bodyError { throw markAsThrownByBody(bodyError) }
    }

    @inline(never)  // Keeps the async frames of a waiting task small.
    private func markAsThrownByBody(_ error: any Error) -> any Error { (error as? LockError)?.thrownByBody ?? error }

    /// A loss cancels the body, and the body may also notice the loss itself. Neither counts as the body's own error.
    private func unlessDueToLoss(_ error: any Error, of lease: Lease) -> (any Error)? {
        if error is CancellationError { return nil }
        guard let lockError = error as? LockError else { return error }
        let isLoss = lockError.isLeaseLost && lockError.names == lease.names
        return isLoss || lockError.code == .cancelled ? nil : error
    }
}

extension ThrowingDiscardingTaskGroup {
    /// Starts the task at once on the parent's thread if the runtime supports that, which avoids waking another thread.
    fileprivate mutating func addTaskOnThisThread(_ body: sending @escaping @isolated(any) () async throws -> Void) {
        if #available(macOS 26, iOS 26, watchOS 26, tvOS 26, visionOS 26, *) {
            return addImmediateTask(operation: body)
        }
        addTask(operation: body)
    }
}

extension LockError {
    /// The error for an API with untyped throws, where Swift's convention for cancellation is `CancellationError`.
    var asUntyped: any Error { code == .cancelled ? CancellationError() : self }
}
