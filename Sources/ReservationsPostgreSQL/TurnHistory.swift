import RedisLocks

/// What earlier batches have met while they took their turns, so that later ones do not meet it again.
package struct TurnHistory {
    /// The transaction that had the turn when a wait for it last timed out. It is not waited for again.
    package private(set) var slowTransaction: String = ""
    /// For the id of each bucket that has made a batch start over, the time until which batches lock it first.
    private var obstructions: [Int64: ContinuousClock.Instant] = [:]
    /// The time until which batches lock all buckets first.
    private var contestedUntil: ContinuousClock.Instant?

    package init() {}

    /// Returns the buckets that a batch must lock first, or `nil` for all.
    package func obstructedBuckets(at now: ContinuousClock.Instant) -> [Int64]? {
        if let contestedUntil, now < contestedUntil { return nil }
        return obstructions.filter { now < $0.value }.keys.sorted()
    }

    /// If a quarter of a batch was left out, others are locking popular rows without the turn, as they do when a rush
    /// begins. Most batches would then have to start over.
    package mutating func record(members: Int, leftOut: Int, at now: ContinuousClock.Instant) {
        if leftOut > 0, leftOut * 4 >= members { contestedUntil = now + BatchTimes.obstruction }
    }

    /// - Parameter obstacles: the buckets that were locked or had run short when the batch came to lock them.
    package mutating func record(slowTransaction: String, obstacles: [Int64], at now: ContinuousClock.Instant) {
        self.slowTransaction = slowTransaction
        obstructions = obstructions.filter { now < $0.value }
        for bucket in obstacles { obstructions[bucket] = now + BatchTimes.obstruction }
    }
}
