/// Estimates how fast a partition is served, from its owner's announcements.
package struct ServiceRate: Sendable {
    /// Moving averages of the seconds per request, and of their absolute deviation.
    private var mean = 0.0
    private var deviation = 0.0
    private var samples = 0
    /// The total number of requests in the samples, capped at ``manyRequests``.
    private var requests = 0
    /// Like `mean`, but only for batches under load. A single request bears the cost of a whole transaction, so it says
    /// nothing about the rate in a rush.
    private var loaded = 0.0
    private var loadedSamples = 0

    /// The weight of a new sample, with which the averages cover roughly the last twenty batches.
    private static let weight = 0.1
    /// The number of samples that an estimate needs.
    private static let minimumSamples = 20
    /// The number of samples that suffices if they cover ``manyRequests``. In a rush, one batch decides hundreds of
    /// requests.
    private static let minimumSamplesInRush = 3
    private static let manyRequests = 100
    /// The cap on an estimate, in seconds. Sums of longer times could overflow a `Duration`.
    private static let longest = 1e9
    /// Longer samples are ignored, because either the machine was suspended or the announcement is forged.
    private static let longestBatch: Duration = .seconds(3_600)

    package init() {}

    package mutating func note(decided: Int, took: Duration, isLoaded: Bool) {
        guard decided > 0, took > .zero, took <= Self.longestBatch else { return }
        let totalSeconds: Double = took / .seconds(1)
        let seconds: Double = totalSeconds / Double(decided)
        if isLoaded {
            loaded = loadedSamples == 0 ? seconds : loaded + Self.weight * (seconds - loaded)
            loadedSamples += 1
        }
        if samples == 0 {
            mean = seconds
            deviation = seconds / 2
        } else {
            // Weight the first samples equally, or the very first batch, which is slow, would dominate early estimates.
            let weight = max(Self.weight, 1 / Double(samples + 1))
            let error = seconds - mean
            mean += weight * error
            deviation += weight * (abs(error) - deviation)
        }
        samples += 1
        requests = min(requests + min(decided, Self.manyRequests), Self.manyRequests)
    }

    /// The time per request under load, or `nil` until there are enough samples.
    package var serviceTime: Duration? {
        loadedSamples < Self.minimumSamples ? nil : .seconds(loaded)
    }

    /// Estimates the wait at a position, from the mean to the 90th percentile at the current rate. Returns `nil` until
    /// there are enough samples.
    package func estimate(position: Int64) -> ClosedRange<Duration>? {
        let isRush = samples >= Self.minimumSamplesInRush && requests >= Self.manyRequests
        guard isRush || samples >= Self.minimumSamples else { return nil }
        let likely = min(mean * Double(position), Self.longest)
        // The 90th percentile of a normal distribution, whose standard deviation is 1.25 times its mean deviation.
        let late = (mean + 1.28 * 1.25 * deviation) * Double(position)
        return .seconds(likely)...(.seconds(min(max(likely, late), Self.longest)))
    }
}
