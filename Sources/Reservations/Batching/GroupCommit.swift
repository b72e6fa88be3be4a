/// With whom a write may share its transaction. A write that has failed goes on in a smaller group.
enum Grouping: Comparable {
    /// With the writes whose first bucket is of the same item.
    case byItem
    /// With the writes for the same buckets, after a lock timeout: a blocked bucket then delays nobody else.
    case byCart
    /// After an error that any member may have caused.
    case alone
}

protocol BatchAnswer {
    var error: StoreError? { get }
}

/// Commits concurrent writes together, and splits a batch that has failed without an effect.
struct GroupCommit<Request: Sendable, Answer: BatchAnswer & Sendable>: Sendable {
    typealias Process = @Sendable ([BatchMember<Request>]) async -> [Answer]

    private struct Reply: Sendable {
        let answer: Answer
        /// Whether its batch had other members, and whether any of them wanted other buckets.
        let isShared: Bool
        let isMixed: Bool
    }

    /// Several batches for an item, so that carts without a blocked bucket can pass those with it.
    private let byItem = Batcher<Bucket, Request, Reply>(width: 3)
    private let byCart = Batcher<[Bucket], Request, Reply>(width: 1)
    private let bucketsOf: @Sendable (Request) -> [Bucket]

    /// - Parameter buckets: those of a request, sorted.
    init(buckets: @escaping @Sendable (Request) -> [Bucket]) {
        bucketsOf = buckets
    }

    var waitingCount: Int { byItem.waitingCount + byCart.waitingCount }

    /// - Parameter grouping: pass the same variable when you try the request again.
    /// - Returns: an answer that no other member has caused; `nil` if the task was cancelled before the request was sent.
    func submit(
        _ request: Request, grouping: inout Grouping, limits: BatchLimits, process: @escaping Process
    ) async -> Answer? {
        let buckets = bucketsOf(request)
        let run: Batcher<Bucket, Request, Reply>.Process = { [bucketsOf] members in
            let isMixed = zip(members, members.dropFirst()).contains { bucketsOf($0.request) != bucketsOf($1.request) }
            return await process(members).map { Reply(answer: $0, isShared: members.count > 1, isMixed: isMixed) }
        }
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
            guard let reply, let error = reply.answer.error, error.effect == .none else { return reply?.answer }
            switch error.code {
            case .busy:
                grouping = max(grouping, .byCart)
                if !reply.isMixed { return reply.answer }
            case .failed, .refusedByConstraint, .misconfigured:
                if !reply.isShared { return reply.answer }
                grouping = .alone
            case .unavailable, .cancelled, .closed: return reply.answer
            }
        }
    }
}
