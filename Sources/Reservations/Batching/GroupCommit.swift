/// Commits concurrent writes together. Those with the same `Kind` work in the same way, and only they share a batch.
final class GroupCommit<Kind: Hashable & Sendable, Request: Sendable, Answer: Attempt & Sendable>: Sendable {
    typealias Work = @Sendable (Kind, [BatchMember<Request>], _ mayWait: Bool) async -> [Answer]

    private struct Lane: Hashable {
        let kind: Kind
        /// The items or the cart of its writes; empty for any items.
        let buckets: [Bucket]
    }

    typealias Reply = GroupedAttempt<Answer>

    private let store: any BatchingStore
    private let bucketsOf: @Sendable (Request) -> [Bucket]
    private let batcher: Batcher<Lane, Request, Reply>

    /// - Parameters:
    ///   - buckets: those of a request, sorted.
    ///   - maximumBuckets: how many a batch may have.
    init(
        store: any BatchingStore, stallTime: Duration, buckets: @escaping @Sendable (Request) -> [Bucket],
        maximumBuckets: @escaping @Sendable (Kind) -> Int? = { _ in nil }, work: @escaping Work
    ) {
        self.store = store
        bucketsOf = buckets
        batcher = Batcher { lane in
            // Several places for an item, so that carts without a blocked bucket can pass those with it.
            BatchLimits(
                places: lane.buckets.isEmpty ? max(store.concurrentBatches, 2) : 3, members: store.maximumBatchSize,
                buckets: maximumBuckets(lane.kind) ?? .max, stallTime: stallTime)
        } broadcast: { reply in
            reply.answer.isOutage ? { _ in Reply(answer: reply.answer) } : nil
        } work: { lane, members, isOnly in
            let cart = buckets(members[0].request)
            let isMixed = members.dropFirst().contains { buckets($0.request) != cart }
            // A lone call, or the crowd for one popular item, delays nobody else if it waits.
            let mayWait = !lane.buckets.isEmpty || isOnly && !isMixed && Self.items(of: cart).count <= 1
            let answers = await CallSpan.share(among: members.compactMap(\.span)) {
                await work(lane.kind, members, mayWait)
            }
            let batch = BatchSummary(didWait: mayWait, isShared: members.count > 1, isMixed: isMixed)
            return answers.map { Reply(answer: $0, batch: batch) }
        }
    }

    var waitingCount: Int { batcher.waitingCount }

    /// Sends a write in one batch.
    ///
    /// - Parameter mixesItems: whether writes of this kind may share a batch with those for other items.
    func submit(_ request: Request, as kind: Kind, grouping: Grouping, mixesItems: Bool = true) async -> Reply {
        let buckets = bucketsOf(request)
        var lane = Lane(kind: kind, buckets: buckets)
        // While a cart has batches that wait, any other batch would find its rows locked.
        if grouping != .sameCart, !batcher.isActive(lane) {
            let isAnyItem = mixesItems && grouping != .sameItems && store.concurrentBatches > 0
            lane = Lane(kind: kind, buckets: isAnyItem ? [] : Self.items(of: buckets))
        }
        return await batcher.submit(request, key: lane, buckets: buckets)
            ?? Reply(.failure(.cancelledBeforeSending), attempts: 0)
    }

    private static func items(of buckets: [Bucket]) -> [Bucket] {
        buckets.reduce(into: []) { if $0.last != .counted($1.item) { $0.append(.counted($1.item)) } }
    }
}
