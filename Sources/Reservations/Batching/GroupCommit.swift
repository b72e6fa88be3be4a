typealias TurnsOfOthers = @Sendable () -> [TurnPolicy?]

/// Commits concurrent writes together. Only writes of the same `Kind` share a batch, because they are handled alike.
final class GroupCommit<Kind: Hashable & Sendable, Request: Sendable, Answer: Attempt & Sendable>: Sendable {
    typealias Work = @Sendable (Kind, [BatchMember<Request>], BatchMode) async -> [Answer]

    private struct QueueKey: Hashable {
        let kind: Kind
        /// The items or the cart that this queue's writes share. It is empty in the queue for mixed items.
        let buckets: [Bucket]
    }

    typealias Reply = GroupedAttempt<Answer>

    private let bucketsOf: @Sendable (Request) -> [Bucket]
    private let turnsOfOthers: TurnsOfOthers
    private let batcher: Batcher<QueueKey, Request, Reply>

    /// - Parameters:
    ///   - buckets: returns the sorted buckets of a request.
    ///   - maximumBuckets: returns how many distinct buckets a batch may have.
    ///   - turnsOfOthers: returns the policies of other writes. While one of them takes turns, these writes do too.
    init(
        store: any BatchingStore, stallTime: Duration, buckets: @escaping @Sendable (Request) -> [Bucket],
        maximumBuckets: @escaping @Sendable (Kind) -> Int? = { _ in nil },
        turnsOfOthers: @escaping TurnsOfOthers = { [] },
        work: @escaping Work
    ) {
        bucketsOf = buckets
        self.turnsOfOthers = turnsOfOthers
        batcher = Batcher(clock: .of(store)) { queue in
            // An item's queue runs several batches at once, so that other carts can overtake those with a blocked
            // bucket.
            BatchLimits(
                places: queue.buckets.isEmpty ? max(store.concurrentBatches, 2) : 3, members: store.maximumBatchSize,
                buckets: maximumBuckets(queue.kind) ?? .max, stallTime: stallTime,
                mayTakeTurns: queue.buckets.isEmpty)
        } broadcast: { reply in
            reply.answer.isOutage ? { _ in Reply(answer: reply.answer) } : nil
        } isSkipped: { reply in
            reply.error?.detail == .leftOut && reply.batch?.didWait == false
        } work: { queue, members, role in
            let cart = buckets(members[0].request)
            let isMixed = members.dropFirst().contains { buckets($0.request) != cart }
            let mode: BatchMode =
                switch role {
                case _ where !queue.buckets.isEmpty: .wait
                // A single call, or a batch of identical carts for one item, delays nobody else if it waits.
                case .only where !isMixed && Self.items(of: cart).count <= 1: .wait
                case .only, .parallel: .skip
                case .turn(let wait): .takeTurn(wait: wait)
                }
            let answers = await CallSpan.share(among: members.compactMap(\.span)) {
                await work(queue.kind, members, mode)
            }
            let batch = BatchSummary(didWait: mode == .wait, isShared: members.count > 1, isMixed: isMixed)
            return answers.map { Reply(answer: $0, batch: batch) }
        }
    }

    var waitingCount: Int { batcher.waitingCount }
    var turns: TurnPolicy { batcher.turns }

    var takesTurns: Bool {
        joinTurns()
        return batcher.takesTurns
    }

    /// Sends a write in one batch.
    ///
    /// - Parameters:
    ///   - mixesItems: whether writes of this kind may share a batch with those for other items.
    ///   - lines: how many lines the request writes, if that is not one for each bucket.
    func submit(_ request: Request, as kind: Kind, grouping: Grouping, mixesItems: Bool = true, lines: Int? = nil) async
        -> Reply
    {
        joinTurns()
        let buckets = bucketsOf(request)
        var queue = QueueKey(kind: kind, buckets: buckets)
        // While a cart has batches that wait, any other batch would find its rows locked.
        if grouping != .sameCart, !batcher.isActive(queue) {
            let isAnyItem = mixesItems && grouping != .sameItems
            queue = QueueKey(kind: kind, buckets: isAnyItem ? [] : Self.items(of: buckets))
        }
        guard var reply = await batcher.submit(request, key: queue, buckets: buckets, lines: lines) else {
            return Reply(.failure(.cancelledBeforeSending), attempts: 0)
        }
        if reply.error != nil { reply.batch?.queueTakesTurns = takesTurns }
        return reply
    }

    /// These writes may be too few to notice the conflicts, but each would lock rows during the turns of the others.
    private func joinTurns() {
        for case let policy? in turnsOfOthers() { batcher.joinTurns(of: policy) }
    }

    private static func items(of buckets: [Bucket]) -> [Bucket] {
        buckets.reduce(into: []) { if $0.last != .counted($1.item) { $0.append(.counted($1.item)) } }
    }
}
