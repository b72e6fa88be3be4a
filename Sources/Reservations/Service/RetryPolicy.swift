/// Decides what follows a try of a request. It has no clock and does no I/O: ``Retry`` performs its actions.
///
/// After a lost answer the request is in doubt: that attempt may have taken effect, or still may. The store may then say "sold out"
/// to the second attempt while the first is about to take the last unit. So a refusal is final only if it was asked for after
/// all earlier attempts must have ended. A success is always final.
struct RetryPolicy {
    struct Limits {
        /// How often a request is tried while the store is busy.
        var maximumTries: Int
        /// How often a request is tried once it is in doubt, including the try whose answer was lost.
        var maximumRounds: Int
        /// See ``ReservationStore/settlingTime``.
        var settlingTime: Duration = .zero
        /// See ``ReservationService/Configuration/settlingPatience``.
        var maximumSettlingWait: Duration = .zero
    }

    enum Event {
        case succeeded
        case refused(Refusal, askedAt: ContinuousClock.Instant)
        case failed(StoreError, BatchSummary?)
    }

    enum Action: Equatable {
        /// The store's answer is final.
        case finish
        case giveUp
        /// Repeat at once, in the new ``RetryPolicy/grouping``.
        case regroup
        /// Repeat after a random delay that grows with `step`.
        case backOff(step: Int)
        /// Repeat after ending the expired holds of these buckets.
        case expireHolds([Bucket], backOffStep: Int?)
        /// Repeat when all earlier attempts must have ended.
        case settle(until: ContinuousClock.Instant)
    }

    private let limits: Limits
    private let canExpireHolds: Bool
    private var budget: RetryBudget = RetryBudget()
    private var tries: Int = 0
    private var rounds: Int = 0
    /// The group of the next try.
    private(set) var grouping: Grouping = .anyItem(skips: 0)
    private(set) var doubtEndsAt: ContinuousClock.Instant?

    /// - Parameter doubtEndsAt: the time until which an earlier request of the same call may still take effect.
    init(_ limits: Limits, canExpireHolds: Bool, doubtEndsAt: ContinuousClock.Instant? = nil) {
        self.limits = limits
        self.canExpireHolds = canExpireHolds
        self.doubtEndsAt = doubtEndsAt
    }

    mutating func next(after event: Event, at now: ContinuousClock.Instant) -> Action {
        switch event {
        case .succeeded: .finish
        case .refused(let refusal, let start): refused(refusal, askedAt: start, at: now)
        case .failed(let error, let batch): failed(error, in: batch, at: now)
        }
    }

    private mutating func refused(
        _ refusal: Refusal, askedAt start: ContinuousClock.Instant, at now: ContinuousClock.Instant
    ) -> Action {
        if refusal.isStaleFence {
            tries += 1
            if tries < limits.maximumTries { return .backOff(step: tries) }
        }
        if canExpireHolds, budget.allowsRetry(after: refusal, at: now) {
            // After a second refusal, the sweeper or another request is ending the holds, and needs time to commit.
            let step: Int? = budget.refusals > 1 ? budget.refusals : nil
            return .expireHolds(refusal.blockedBuckets, backOffStep: step)
        }
        guard let doubtEndsAt, start < doubtEndsAt else { return .finish }
        rounds += 1
        guard rounds < limits.maximumRounds else { return .giveUp }
        guard max(doubtEndsAt - now, .zero) <= limits.maximumSettlingWait else { return .giveUp }
        return .settle(until: doubtEndsAt)
    }

    private mutating func failed(
        _ error: StoreError, in batch: BatchSummary?, at now: ContinuousClock.Instant
    ) -> Action {
        switch grouping.next(after: error, in: batch) {
        case .regroup(let next):
            grouping = next
            return .regroup
        case .retry(let next):
            grouping = next
        }
        // An error without an effect does not end the doubt about an earlier try.
        if error.effect == .unknown { doubtEndsAt = now + min(max(limits.settlingTime, .zero), .seconds(86_400)) }
        if doubtEndsAt != nil {
            rounds += 1
            guard rounds < limits.maximumRounds else { return .giveUp }
        } else {
            tries += 1
            guard error.isContention, tries < limits.maximumTries else { return .giveUp }
        }
        return .backOff(step: tries + rounds)
    }
}

/// Limits how often a request is retried because expired holds are blocking it.
package struct RetryBudget: Sendable {
    /// Enough for a transaction of the sweeper, which may take some tenths of a second when many holds end at once.
    private static let maximumRefusals = 9
    /// An attempt may take seconds, for instance when it waits for the item's lock in Redis. Buyers should not wait for several
    /// of these, nor make that lock's queue longer for others.
    private static let timeout: Duration = .seconds(5)

    private(set) var refusals = 0
    private var end: ContinuousClock.Instant?

    package init() {}

    /// Call this once for each refusal.
    package mutating func allowsRetry(after refusal: Refusal, at now: ContinuousClock.Instant) -> Bool {
        guard !refusal.blockedBuckets.isEmpty else { return false }
        refusals += 1
        guard let end else {
            end = now + Self.timeout
            return true
        }
        return refusals < Self.maximumRefusals && now < end && refusal.mayBeCovered
    }
}
