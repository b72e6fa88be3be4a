/// How fast a partition is served, from what its owner announces.
package struct ServiceRate: Sendable {
    /// Moving averages of the time that one request takes, and of how far that is off.
    private var mean = 0.0
    private var deviation = 0.0
    private var samples = 0
    /// How many requests the samples decided, up to ``manyRequests``.
    private var requests = 0
    /// The same average, only for batches under load. A lone request pays for a whole transaction, which says nothing
    /// about a rush.
    private var loaded = 0.0
    private var loadedSamples = 0

    /// The weight of one batch: about the last twenty count.
    private static let weight = 0.1
    /// Samples for an estimate.
    private static let enough = 20
    /// In a rush a batch decides hundreds of requests, so fewer samples must do: these, if they decided so many.
    private static let enoughOfMany = 3
    private static let manyRequests = 100
    /// The longest time, in seconds: sums of longer ones could exceed a `Duration`.
    private static let longest = 1e9
    /// No batch takes longer: the machine has slept meanwhile, or somebody has made it up.
    private static let longestBatch: Duration = .seconds(3_600)

    package init() {}

    package mutating func note(decided: Int, took: Duration, isLoaded: Bool) {
        guard decided > 0, took > .zero, took <= Self.longestBatch else { return }
        let seconds = took / .seconds(1) / Double(decided)
        if isLoaded {
            loaded = loadedSamples == 0 ? seconds : loaded + Self.weight * (seconds - loaded)
            loadedSamples += 1
        }
        if samples == 0 {
            mean = seconds
            deviation = seconds / 2
        } else {
            // The first samples count alike: otherwise an estimate from a few would be that of the first, which is a slow one.
            let weight = max(Self.weight, 1 / Double(samples + 1))
            let error = seconds - mean
            mean += weight * error
            deviation += weight * (abs(error) - deviation)
        }
        samples += 1
        requests = min(requests + min(decided, Self.manyRequests), Self.manyRequests)
    }

    /// How long one request takes when many wait; `nil` until enough is known.
    package var serviceTime: Duration? {
        loadedSamples < Self.enough ? nil : .seconds(loaded)
    }

    /// When the one at this position has its answer: likely, and almost certainly if nothing changes. `nil` until enough is
    /// known.
    package func estimate(position: Int64) -> ClosedRange<Duration>? {
        let isRush = samples >= Self.enoughOfMany && requests >= Self.manyRequests
        guard isRush || samples >= Self.enough else { return nil }
        let likely = min(mean * Double(position), Self.longest)
        // The 90th percentile of a normal distribution, whose standard deviation is 1.25 times its mean deviation.
        let late = (mean + 1.28 * 1.25 * deviation) * Double(position)
        return .seconds(likely)...(.seconds(min(max(likely, late), Self.longest)))
    }
}
