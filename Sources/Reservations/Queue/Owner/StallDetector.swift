/// Finds lines in which requests wait and none is decided.
package struct StallDetector {
    /// How long a line may stand still unreported.
    private let patience: Duration
    /// Up to which number a line was served, and since when it was no further.
    private var seen: [Int: (served: Int64, since: ContinuousClock.Instant)] = [:]

    package init(patience: Duration) {
        self.patience = patience
    }

    /// Whether the first request of any line has waited for `patience`. If not, forgets what was noted before.
    package mutating func isPossible(_ lags: [LineLag]) -> Bool {
        let isPossible = lags.contains { ($0.oldest ?? .zero) >= patience }
        if !isPossible { seen = [:] }
        return isPossible
    }

    /// - Returns: the lines that have not moved for so long; the same again when that time has passed once more.
    package mutating func note(served: [Int64], _ lags: [LineLag], at now: ContinuousClock.Instant) -> [Int] {
        var still: [Int] = []
        for (index, (number, lag)) in zip(served, lags).enumerated() {
            guard let known = seen[index], known.served == number, lag.waiting > 0 else {
                seen[index] = (number, now)
                continue
            }
            guard now - known.since >= patience else { continue }
            still.append(index)
            seen[index] = (number, now)
        }
        return still
    }
}
