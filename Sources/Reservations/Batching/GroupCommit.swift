/// With whom a write may share its transaction. A write that was left out, or has failed, goes on in a smaller group.
package enum Grouping: Sendable {
    /// With the writes for any items, in a batch that waits for no row.
    case anyItem
    /// The same once more: a row that another process's batch had is usually free by now.
    case anyItemAgain
    /// With the writes for the same items, in a batch that waits.
    case sameItems
    /// With the writes for the same buckets, after a lock timeout: a blocked bucket then delays nobody else.
    case sameCart
    /// After an error that any member may have caused.
    case alone
}

/// Commits concurrent writes together. Those with the same `Kind` work in the same way, and only they share a batch.
final class GroupCommit<Kind: Hashable & Sendable, Request: Sendable, Answer: Attempt & Sendable>: Sendable {
    typealias Work = @Sendable (Kind, [BatchMember<Request>], _ mayWait: Bool) async -> [Answer]

    private struct Lane: Hashable {
        let kind: Kind
        /// The items or the cart of its writes; empty for any items.
        let buckets: [Bucket]
    }

    private struct Reply {
        let answer: Answer
        var didWait: Bool = true
        /// Whether its batch had other members, and whether any of them wanted other buckets.
        var isShared: Bool = false
        var isMixed: Bool = false
    }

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
            return answers.map { Reply(answer: $0, didWait: mayWait, isShared: members.count > 1, isMixed: isMixed) }
        }
    }

    var waitingCount: Int { batcher.waitingCount }

    /// Sends a write in one batch. If others may have caused its error, the error names the group in which to go on.
    func submit(_ request: Request, as kind: Kind, grouping: Grouping) async -> Answer {
        let buckets = bucketsOf(request)
        var lane = Lane(kind: kind, buckets: buckets)
        // While a cart has batches that wait, any other batch would find its rows locked.
        if grouping != .sameCart, !batcher.isActive(lane) {
            let isAnyItem = grouping != .sameItems && store.concurrentBatches > 0
            lane = Lane(kind: kind, buckets: isAnyItem ? [] : Self.items(of: buckets))
        }
        guard let reply = await batcher.submit(request, key: lane, buckets: buckets) else {
            return Answer(.failure(.cancelledBeforeSending), attempts: 0)
        }
        guard let error = reply.answer.error, error.effect == .none else { return reply.answer }
        let next: Grouping? =
            switch error.code {
            case _ where error.detail == .leftOut:
                reply.didWait ? .alone : grouping == .anyItem ? .anyItemAgain : .sameItems
            // Without an attempt there was no room for the batch, and its parts would need more.
            case .busy: error.attempts > 0 && reply.isMixed && grouping != .sameCart ? .sameCart : nil
            case .failed, .refusedByConstraint, .misconfigured: reply.isShared ? .alone : nil
            case .unavailable, .cancelled, .closed: nil
            }
        return next.map { Answer(.failure(error.with(.regroup($0))), attempts: reply.answer.attempts) } ?? reply.answer
    }

    private static func items(of buckets: [Bucket]) -> [Bucket] {
        buckets.reduce(into: []) { if $0.last != .counted($1.item) { $0.append(.counted($1.item)) } }
    }
}
