import RedisLocks

/// What earlier batches have met while they took their turns, so that later ones do not meet it again.
package struct TurnHistory {
    /// The transaction that had the turn when a wait for it last timed out. It is not waited for again.
    package private(set) var slowTransaction: String = ""
    /// For the id of each bucket that has made a batch start over, the time until which batches lock it first.
    private var obstructions: [Int64: ContinuousClock.Instant] = [:]

    package init() {}

    package func obstructedBuckets(at now: ContinuousClock.Instant) -> [Int64] {
        obstructions.filter { now < $0.value }.keys.sorted()
    }

    /// - Parameter obstacles: the buckets that were locked or had run short when the batch came to lock them.
    package mutating func record(slowTransaction: String, obstacles: [Int64], at now: ContinuousClock.Instant) {
        self.slowTransaction = slowTransaction
        obstructions = obstructions.filter { now < $0.value }
        for bucket in obstacles { obstructions[bucket] = now + BatchTimes.obstruction }
    }
}
