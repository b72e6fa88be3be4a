import ServiceLifecycle

/// A wait for a lock that ends when the task's service shuts down gracefully.
struct Standby {
    let client: LockClient
    let request: LockRequest

    /// Returns `nil` if the shutdown has begun.
    func acquire() async throws -> Lease? {
        guard !Task.isShuttingDownGracefully else { return nil }
        let lease: Lease
        do {
            lease = try await cancellingAtGracefulShutdown { [client, request] in try await client.acquire(request) }
        } catch let error as LockError {
            // The same shutdown may have closed the client.
            if Task.isShuttingDownGracefully, !Task.isCancelled { return nil }
            throw error.asUntyped
        }
        guard Task.isShuttingDownGracefully else { return lease }
        _ = await lease.handle.release(.confirmed)
        return nil
    }
}
