import Synchronization

/// Commits concurrent confirmations together, and cancellations and returns likewise.
///
/// A resolution names no item. So the first two go straight to the store, and the others first share a read of their buckets.
final class ResolutionBatcher: Sendable {
    typealias Answer = Result<ResolutionOutcome, StoreError>
    private typealias Request = (resolution: Resolution, buckets: [Bucket])

    private static let maximumDirect = 2

    private let store: any BatchingStore
    private let underWay = Atomic(0)
    private let lookups: Batcher<Resolution.Kind, ReservationID, Result<[Bucket], StoreError>>
    private let commit: GroupCommit<Resolution.Kind, Request, Answer>

    init(store: any BatchingStore, stallTime: Duration, turnsOfOthers: @escaping TurnsOfOthers) {
        self.store = store
        // With two places, one silent connection delays no other look-up.
        lookups = Batcher(clock: .of(store)) { _ in
            BatchLimits(places: 2, stallTime: stallTime)
        } work: { kind, members, _ in
            await members.read { (ids) async throws(StoreError) in try await store.buckets(of: ids, for: kind) }
        }
        commit = GroupCommit(store: store, stallTime: stallTime, buckets: { $0.buckets }, turnsOfOthers: turnsOfOthers)
        { _, members, mode in
            await members.send(
                mode: mode,
                one: { (request) async throws(StoreError) in try await store.resolve(onlyMember: request.resolution) },
                many: { (requests) async throws(StoreError) in
                    try await store.resolve(batch: requests.map(\.resolution), mode: mode)
                })
        }
    }

    var waitingCount: Int { commit.waitingCount }
    var turns: TurnPolicy { commit.turns }

    /// - Parameter buckets: the hold's sorted buckets, if the caller has just read it.
    func resolve(_ resolution: Resolution, buckets: [Bucket]?, grouping: Grouping) async -> GroupedAttempt<Answer> {
        let others = underWay.add(1, ordering: .relaxed).oldValue
        defer { underWay.subtract(1, ordering: .relaxed) }
        // A direct call would lock rows during the turns of others.
        let isDirect = others < Self.maximumDirect && !commit.takesTurns
        guard !isDirect, grouping != .alone else { return await resolveAlone(resolution) }
        if let buckets { return await commit.submit((resolution, buckets), as: resolution.kind, grouping: grouping) }
        switch await lookups.submit(resolution.id, key: resolution.kind) ?? .failure(.cancelledBeforeSending) {
        case .failure(let error):
            return GroupedAttempt(answer: .failure(error))
        case .success(let buckets) where buckets.isEmpty:
            return await resolveAlone(resolution)
        case .success(let buckets):
            return await commit.submit((resolution, buckets), as: resolution.kind, grouping: grouping)
        }
    }

    private func resolveAlone(_ resolution: Resolution) async -> GroupedAttempt<Answer> {
        await .alone { () async throws(StoreError) in try await store.resolve(resolution) }
    }
}
