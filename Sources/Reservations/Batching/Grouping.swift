/// Which other writes may share a write's transaction. A write that was left out or has failed moves to a smaller
/// group.
enum Grouping: Equatable, Sendable {
    /// Writes for any items share a batch that waits for no row. `skips` counts how often this write was left out.
    case anyItem(skips: Int)
    /// Writes for the same items share a batch that waits for locked rows.
    case sameItems
    /// Writes for the same buckets share a batch. This follows a lock timeout, so that a blocked bucket delays nobody
    /// else.
    case sameCart
    /// The write has its own transaction. This follows an error that any member of a batch may have caused.
    case alone

    /// How often a write is skipped before it waits. A row that another batch had is usually free at the second attempt.
    private static let maximumSkips: Int = 2
    /// The limit is higher while batches take turns. Writes that moved to waiting batches too early would keep the
    /// popular rows locked, and force the other writes to follow them.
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
        if error.refusingFence != nil { return .retry(self) }
        if let batch, error.effect == .none {
            switch error.code {
            case _ where error.detail == .postponed:
                return .regroup(.anyItem(skips: 0))
            case _ where error.detail == .leftOut || error.detail == .unfit:
                if batch.didWait { return .regroup(.alone) }
                let limit =
                    batch.queueTakesTurns && error.detail == .leftOut ? Self.maximumSkipsInTurns : Self.maximumSkips
                guard case .anyItem(let skips) = self, skips + 1 < limit else { return .regroup(.sameItems) }
                return .regroup(.anyItem(skips: skips + 1))
            case .busy:
                // Zero attempts mean that the store had no capacity for the batch. Splitting it would need even more.
                if error.attempts > 0, batch.isMixed, self != .sameCart { return .regroup(.sameCart) }
            case _ where error.isLoginOutage:
                break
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
    /// Whether the next batches of its queue take turns.
    var queueTakesTurns: Bool = false
}
