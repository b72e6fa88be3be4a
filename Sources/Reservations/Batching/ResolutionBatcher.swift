import Synchronization

/// Commits concurrent confirmations of one item together, and cancellations likewise.
///
/// A resolution names no item. So the first two go straight to the store, and the others first share a read of their buckets.
final class ResolutionBatcher: Sendable {
    private typealias Answer = Result<ResolutionOutcome, StoreError>
    private typealias Request = (resolution: Resolution, buckets: [Bucket])

    private static let maximumDirect = 2

    private let store: any BatchingStore
    private let underWay = Atomic(0)
    private let lookups = Batcher<Resolution.Kind, ReservationID, Result<[Bucket], StoreError>>(width: 1)
    private let confirmations = GroupCommit<Request, Answer> { $0.buckets }
    private let cancellations = GroupCommit<Request, Answer> { $0.buckets }

    init(store: any BatchingStore) {
        self.store = store
    }

    var waitingCount: Int { confirmations.waitingCount + cancellations.waitingCount }

    func resolve(_ resolution: Resolution) async throws(StoreError) -> ResolutionOutcome {
        let others = underWay.add(1, ordering: .relaxed).oldValue
        defer { underWay.subtract(1, ordering: .relaxed) }
        let size = store.maximumBatchSize
        guard others >= Self.maximumDirect, resolution.kind != .return, size > 1 else {
            return try await store.resolve(resolution)
        }
        let request = (resolution, try await buckets(of: resolution))
        let commit = resolution.kind == .confirm ? confirmations : cancellations
        let answer = await commit.submit(request, limits: BatchLimits(members: size)) {
            [store] members in
            await members.send(
                one: { (request) async throws(StoreError) in try await store.resolve(request.resolution) },
                many: { (requests) async throws(StoreError) in
                    try await store.resolve(batch: requests.map(\.resolution))
                })
        }
        guard let answer else { throw .cancelledBeforeSending }
        return try answer.get()
    }

    private func buckets(of resolution: Resolution) async throws(StoreError) -> [Bucket] {
        let answer = await lookups.submit(resolution.id, key: resolution.kind) { [store] members in
            await members.read { (ids) async throws(StoreError) in try await store.buckets(of: ids) }
        }
        guard let answer else { throw .cancelledBeforeSending }
        return try answer.get()
    }
}

extension Result: BatchAnswer where Failure == StoreError {
    var error: StoreError? { if case .failure(let error) = self { error } else { nil } }
    var isOutage: Bool { error?.code == .unavailable && error?.attempts == 0 }

    func following(_ earlier: Self?) -> Self { self }
}
