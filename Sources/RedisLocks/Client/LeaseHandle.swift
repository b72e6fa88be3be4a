import Synchronization

/// What all copies of a ``Lease`` share. When the last one goes without a release, the names are given back all the same.
final class LeaseHandle: Sendable {
    let grant: Grant
    /// It lives as long as its leases do.
    let client: LockClient
    private let isReleased = Atomic(false)

    init(_ grant: Grant, of client: LockClient) {
        self.grant = grant
        self.client = client
    }

    deinit {
        guard !isReleased.load(ordering: .relaxed) else { return }
        client.engine.abandon(grant)
        // A client that ended on the reactor's thread would close before that has arrived, and nobody would report it.
        client.engine.runtime.reactor.execute { [client] in withExtendedLifetime(client) {} }
    }

    func detach(wait: Wait?) async -> DetachResult {
        let result = await client.detach(grant, wait: wait)
        if case .detached = result { isReleased.store(true, ordering: .relaxed) }
        return result
    }

    /// `nil` if another call has released it.
    func release(_ mode: ReleaseMode) async -> ReleaseResult? {
        if isReleased.exchange(true, ordering: .relaxed) { return nil }
        return await client.release(grant, mode)
    }
}
