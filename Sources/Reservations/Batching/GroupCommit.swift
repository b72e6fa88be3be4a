import Synchronization

/// With whom a write may share its transaction. A write that has failed goes on in a smaller group.
private enum Grouping {
    /// With the writes whose first bucket is of the same item.
    case byItem
    /// With the writes for the same buckets, after a lock timeout: a blocked bucket then delays nobody else.
    case byCart
    /// After an error that any member may have caused.
    case alone
}

protocol BatchAnswer {
    var error: StoreError? { get }
    /// Whether the store or the lock could not even be reached.
    var isOutage: Bool { get }
    /// This answer, with what an earlier try has counted.
    func following(_ earlier: Self?) -> Self
}

/// Commits concurrent writes together, and splits a batch that has failed without an effect.
final class GroupCommit<Request: Sendable, Answer: BatchAnswer & Sendable>: Sendable {
    typealias Process = @Sendable ([BatchMember<Request>]) async -> [Answer]

    private struct Reply: Sendable {
        let answer: Answer
        /// Whether its batch had other members, and whether any of them wanted other buckets.
        let isShared: Bool
        let isMixed: Bool
    }

    /// For how long a cart that was blocked is kept apart from the other carts of its item.
    private static var quarantine: Duration { .seconds(10) }

    /// Several batches for an item, so that carts without a blocked bucket can pass those with it.
    private let byItem = Batcher<Bucket, Request, Reply>(width: 3, stallTime: .milliseconds(500)) { $0.answer.isOutage }
    private let byCart = Batcher<[Bucket], Request, Reply>(width: 1) { $0.answer.isOutage }
    /// When each was last found blocked.
    private let blockedCarts = Mutex<[[Bucket]: ContinuousClock.Instant]>([:])
    private let bucketsOf: @Sendable (Request) -> [Bucket]

    /// - Parameter buckets: those of a request, sorted.
    init(buckets: @escaping @Sendable (Request) -> [Bucket]) {
        bucketsOf = buckets
    }

    var waitingCount: Int { byItem.waitingCount + byCart.waitingCount }

    /// - Returns: an answer that no other member has caused; `nil` if the task was cancelled before the request was sent.
    func submit(_ request: Request, limits: BatchLimits, process: @escaping Process) async -> Answer? {
        let buckets = bucketsOf(request)
        let run: Batcher<Bucket, Request, Reply>.Process = { [bucketsOf] members in
            let isMixed = zip(members, members.dropFirst()).contains { bucketsOf($0.request) != bucketsOf($1.request) }
            let answers: [Answer] = await CallSpan.share(among: members.compactMap(\.span)) { await process(members) }
            return answers.map { Reply(answer: $0, isShared: members.count > 1, isMixed: isMixed) }
        }
        let isBlocked = blockedCarts.withLock { $0[buckets].map { .now - $0 < Self.quarantine } ?? false }
        var grouping: Grouping = isBlocked ? .byCart : .byItem
        var answer: Answer?
        while true {
            let reply: Reply? =
                switch (grouping, buckets.first) {
                case (.byItem, let first?):
                    await byItem.submit(
                        request, key: .counted(first.item), buckets: buckets, limits: limits, process: run)
                case (.byCart, _?):
                    await byCart.submit(request, key: buckets, buckets: buckets, limits: limits, process: run)
                default: await run([BatchMember(request)]).first
                }
            answer = reply?.answer.following(answer)
            guard let reply, let error = reply.answer.error, error.effect == .none else { return answer }
            switch error.code {
            // Without an attempt there was no room for the batch, and its parts would need more.
            case .busy where error.attempts > 0 && reply.isMixed: grouping = .byCart
            case .busy where error.attempts > 0:
                noteBlocked(buckets)
                return answer
            case .failed, .refusedByConstraint, .misconfigured:
                guard reply.isShared else { return answer }
                grouping = .alone
            case .busy, .unavailable, .cancelled, .closed: return answer
            }
        }
    }

    private func noteBlocked(_ buckets: [Bucket]) {
        blockedCarts.withLock { carts in
            let now = ContinuousClock.now
            if carts[buckets] == nil { carts = carts.filter { now - $0.value < Self.quarantine } }
            carts[buckets] = now
        }
    }
}
