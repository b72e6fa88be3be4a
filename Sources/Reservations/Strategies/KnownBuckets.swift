import Synchronization

/// Buckets that were found in the store, which keeps them for ever.
///
/// Only they get a lock. In a Redis Cluster its fencing tokens stay for days, so buyers who make up names could fill the server.
final class KnownBuckets: Sendable {
    private let buckets = Mutex<Set<Bucket>>([])
    /// Then it begins anew.
    private static let most = 100_000

    /// Whether the store has them all. It is asked only for new ones.
    func contains(_ wanted: [Bucket], in store: any ReservationStore) async -> Bool {
        let new = buckets.withLock { known in wanted.filter { !known.contains($0) } }
        // If the store cannot tell now, the claim finds out what is wrong with it.
        guard !new.isEmpty, let found = try? await store.states(of: new) else { return true }
        buckets.withLock { known in
            if known.count > Self.most { known = [] }
            known.formUnion(found.map(\.bucket))
        }
        return found.count == new.count
    }
}
