import Synchronization

/// The state that all copies of a ``Lease`` share. If the last copy is dropped without a release, this releases the
/// lock.
final class LeaseHandle: Sendable {
    let grant: Grant
    /// Keeps the client alive for as long as the lease exists.
    let client: LockClient
    private let isReleased = Atomic(false)

    init(_ grant: Grant, of client: LockClient) {
        self.grant = grant
        self.client = client
    }

    deinit {
        guard !isReleased.load(ordering: .relaxed) else { return }
        client.engine.abandon(grant)
        // Keep the client alive until the engine has handled `abandon`. A client that is deinitialized on the reactor's
        // thread would close first, and the dropped lease would not be reported.
        client.engine.runtime.reactor.execute { [client] in withExtendedLifetime(client) {} }
    }

    func detach(wait: Wait?) async -> DetachResult {
        let result = await client.detach(grant, wait: wait)
        if case .detached = result { isReleased.store(true, ordering: .relaxed) }
        return result
    }

    /// Returns `nil` if another call has already released the lease.
    nonisolated(nonsending) func release(_ mode: ReleaseMode) async -> ReleaseResult? {
        if isReleased.exchange(true, ordering: .relaxed) { return nil }
        return await client.release(grant, mode)
    }
}
