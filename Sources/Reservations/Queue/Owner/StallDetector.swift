/// Detects stalled partitions, in which requests are waiting but none is decided.
package struct StallDetector {
    /// How long a partition may make no progress before it is reported.
    private let patience: Duration
    /// For each partition, the last number that was served, and the time since which it has not changed.
    private var seen: [Int: (served: Int64, since: ContinuousClock.Instant)] = [:]

    package init(patience: Duration) {
        self.patience = patience
    }

    /// Returns whether a stall is possible, because some request has waited for `patience`. If not, resets the
    /// detector.
    package mutating func isPossible(_ lags: [LineLag]) -> Bool {
        let isPossible = lags.contains { ($0.oldest ?? .zero) >= patience }
        if !isPossible { seen = [:] }
        return isPossible
    }

    /// Returns the partitions that have made no progress for `patience`. A lasting stall is reported again at that
    /// interval.
    package mutating func note(served: [Int64], _ lags: [LineLag], at now: ContinuousClock.Instant) -> [Int] {
        var stalled: [Int] = []
        for (index, (number, lag)) in zip(served, lags).enumerated() {
            guard let known = seen[index], known.served == number, lag.waiting > 0 else {
                seen[index] = (number, now)
                continue
            }
            guard now - known.since >= patience else { continue }
            stalled.append(index)
            seen[index] = (number, now)
        }
        return stalled
    }
}
