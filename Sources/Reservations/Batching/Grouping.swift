/// With whom a write may share its transaction. A write that was left out, or has failed, goes on in a smaller group.
enum Grouping: Equatable, Sendable {
    /// With the writes for any items, in a batch that waits for no row.
    case anyItem(skips: Int)
    /// With the writes for the same items, in a batch that waits.
    case sameItems
    /// With the writes for the same buckets, after a lock timeout: a blocked bucket then delays nobody else.
    case sameCart
    /// After an error that any member may have caused.
    case alone

    /// How often a write is skipped before it waits. A row that another batch had is usually free at the second attempt.
    private static let maximumSkips: Int = 2
    /// Where batches overlap, writes that left them early would keep the popular rows locked, and make the others leave too.
    private static let maximumSkipsInTurns: Int = 8

    enum Next: Equatable {
        /// The batch may be to blame, so the write goes on at once in this group, and has not used up a try.
        case regroup(Grouping)
        /// The failure is the write's own. If it is repeated, it goes in this group.
        case retry(Grouping)
    }

    /// Decides in which group a write of this group continues after an error.
    ///
    /// - Parameter batch: `nil` if the write went to the store without the scheduler.
    func next(after error: StoreError, in batch: BatchSummary?) -> Next {
        if let batch, error.effect == .none {
            switch error.code {
            case _ where error.detail == .leftOut || error.detail == .unfit:
                if batch.didWait { return .regroup(.alone) }
                let limit =
                    batch.laneTakesTurns && error.detail == .leftOut ? Self.maximumSkipsInTurns : Self.maximumSkips
                guard case .anyItem(let skips) = self, skips + 1 < limit else { return .regroup(.sameItems) }
                return .regroup(.anyItem(skips: skips + 1))
            case .busy:
                // Without an attempt there was no room for the batch, and its parts would need more.
                if error.attempts > 0, batch.isMixed, self != .sameCart { return .regroup(.sameCart) }
            case .failed, .refusedByConstraint, .misconfigured:
                if batch.isShared { return .regroup(.alone) }
            case .unavailable, .cancelled, .closed:
                break
            }
        }
        if error.isContention, self != .alone { return .retry(.sameCart) }
        return .retry(self)
    }
}

/// The facts about a batch that decide how its members regroup.
struct BatchSummary: Sendable {
    /// Whether the batch was allowed to wait for rows and locks.
    var didWait: Bool = true
    /// Whether the batch had several members.
    var isShared: Bool = false
    /// Whether its members wanted different buckets.
    var isMixed: Bool = false
    /// Whether the next batches of its lane take turns.
    var laneTakesTurns: Bool = false
}
