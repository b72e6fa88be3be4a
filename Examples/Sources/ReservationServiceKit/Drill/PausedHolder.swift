import Foundation
import Logging
import RedisLocks
import RedislockKit
import Reservations

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// A process that suspends itself at the worst moment: it holds the lock, has its token, and is about to write.
///
/// It is a separate process because a paused task proves little. In a suspended process, nothing can renew the lease or
/// notice that it has expired. The drill resumes it after another process has written with a greater token. The row
/// then refuses the late write, and the strategy retries with a new token.
package struct PausedHolder: Sendable {
    package let store: String
    package let schema: String?
    package let nodes: NodeSet
    package let item: String
    package let prefix: String
    package static let leaseTime: Duration = .seconds(1)

    package init(store: String, schema: String?, nodes: NodeSet, item: String, prefix: String) {
        self.store = store
        self.schema = schema
        self.nodes = nodes
        self.item = item
        self.prefix = prefix
    }

    package func run() async throws {
        let store = PausingStore(try await StoreChoice.open(store, schema: schema))
        var configuration = nodes.configuration()
        configuration.clientName = "paused-holder"
        try await RedisLocks.with(nodes.lockNodes, configuration: configuration, logger: .silent) { locks in
            var options = Strategy.LockOptions()
            options.ttl = Self.leaseTime
            // This also lengthens the call's time limit, which goes on running while the process is suspended.
            options.wait = .upTo(.seconds(60))
            options.prefix = prefix
            var settings = ReservationService.Configuration()
            settings.strategy = .locked(locks, options: options)
            settings.observer = ShopObserver()
            let service = try ReservationService(store: store, configuration: settings)
            let notes = RequestNotes()
            let holder = "drill-\(UUID().uuidString)"
            let held = try await RequestNotes.$current.withValue(notes) {
                try await outlastingStalls {
                    try await service.reserve([Line(.counted(item))], for: holder, key: "drill")
                }
            }
            try await service.cancel(held.id, for: holder)
            Console.print("HELD \(notes.values.fencingToken ?? 0) \(notes.values.staleFences)")
        }
        await store.store.close()
    }
}

/// A store that suspends the whole process before it writes its first claim.
private final class PausingStore: ReservationStore, Sendable {
    let store: any ReservationStore
    private let hasPaused = Once()

    init(_ store: any ReservationStore) { self.store = store }

    var settlingTime: Duration { store.settlingTime }

    func claim(_ claim: Claim, by rule: ClaimRule) async throws(StoreError) -> ClaimOutcome {
        if case .fenced(let token) = rule, hasPaused.isFirst() {
            Console.print("PAUSED \(token)")
            raise(SIGSTOP)
        }
        // Write from a separate task. The lock client cancels ours when the lease is lost, but this holder must still
        // write.
        let store = store
        let result = await Task { () async -> Result<ClaimOutcome, StoreError> in
            do throws(StoreError) {
                return .success(try await store.claim(claim, by: rule))
            } catch {
                return .failure(error)
            }
        }.value
        return try result.get()
    }

    func shortages(for claims: [Claim]) async throws(StoreError) -> [[Shortage]] {
        try await store.shortages(for: claims)
    }

    func hasRequest(_ name: RequestName) async throws(StoreError) -> Bool { try await store.hasRequest(name) }

    func items(after last: String?, limit: Int) async throws(StoreError) -> [String] {
        try await store.items(after: last, limit: limit)
    }

    func migrate() async throws(StoreError) { try await store.migrate() }

    func restock(_ change: StockChange) async throws(StoreError) -> StockOutcome { try await store.restock(change) }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        try await store.resolve(resolution)
    }

    func extend(_ change: HoldExtension) async throws(StoreError) -> ResolutionOutcome {
        try await store.extend(change)
    }

    func expire(_ buckets: [Bucket]?, limit: Int) async throws(StoreError) -> [Reservation] {
        try await store.expire(buckets, limit: limit)
    }

    func reservation(_ id: ReservationID, holder: String?) async throws(StoreError) -> Reservation? {
        try await store.reservation(id, holder: holder)
    }

    func states(of buckets: [Bucket]) async throws(StoreError) -> [BucketState] {
        try await store.states(of: buckets)
    }

    func neighbours(of bucket: Bucket, limit: Int) async throws(StoreError) -> [BucketState] {
        try await store.neighbours(of: bucket, limit: limit)
    }

    func states(ofItem item: String, after last: Bucket?, limit: Int) async throws(StoreError) -> [BucketState] {
        try await store.states(ofItem: item, after: last, limit: limit)
    }

    func ledger(ofItem item: String?, after sequence: Int64, limit: Int) async throws(StoreError) -> [LedgerEntry] {
        try await store.ledger(ofItem: item, after: sequence, limit: limit)
    }

    func audit(grace: Duration) async throws(StoreError) -> AuditReport { try await store.audit(grace: grace) }

    func forgetRequests(olderThan age: Duration, limit: Int) async throws(StoreError) -> Int {
        try await store.forgetRequests(olderThan: age, limit: limit)
    }

    func close() async { await store.close() }
}
