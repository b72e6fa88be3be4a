import Reactor

/// A cache of the buckets that exist in the store. It cannot become stale, because buckets are never deleted.
///
/// Only existing buckets get a lock. A Redis Cluster keeps each lock's fencing token for days, so buyers who send
/// arbitrary names could otherwise fill the server.
final class KnownBuckets: Sendable {
    private let buckets = OutlinedMutex<Set<Bucket>>([])
    /// The cache is emptied when it exceeds this size.
    private static let maximumCount = 100_000

    /// Whether all these buckets exist. The store is asked only about those that are not cached.
    func contains(_ wanted: [Bucket], in store: any ReservationStore) async -> Bool {
        let new = buckets.withLock { known in wanted.filter { !known.contains($0) } }
        // If the read fails, let the claim proceed and report the store's error itself.
        guard !new.isEmpty, let found = try? await store.states(of: new) else { return true }
        buckets.withLock { known in
            if known.count > Self.maximumCount { known = [] }
            known.formUnion(found.map(\.bucket))
        }
        return found.count == new.count
    }
}
