import Histogram

/// The result of one contender in one round.
struct Sample: Sendable {
    /// Pairs of acquire and release that succeeded.
    var operations = 0
    var seconds = 0.0
    /// Nanoseconds for a pair.
    var latencies = Sample.emptyHistogram
    var errors = 0
    /// The message of the first error.
    var firstError: String?
    /// How many pairs each worker had.
    var byWorker: [Int] = []
    /// The user and system time of this process.
    var clientMicroseconds = 0.0
    /// The counters of all nodes together, or `nil` if others use the servers too.
    var server: ServerDelta?
    /// The number of pairs that `server` covers. These need not be the pairs that were timed.
    var countedOperations = 0

    static var emptyHistogram: Histogram<UInt64> {
        // A minute is longer than any lock here may take.
        Histogram<UInt64>(highestTrackableValue: 60_000_000_000, numberOfSignificantValueDigits: .three)
    }

    var perSecond: Double { seconds > 0 ? Double(operations) / seconds : 0 }

    func microseconds(percentile: Double) -> Double? { latencies.microseconds(percentile: percentile) }

    /// The most pairs of any worker divided by the fewest. 1 is fair.
    var fairness: Double {
        guard let most = byWorker.max(), let fewest = byWorker.min() else { return 1 }
        return Double(most) / Double(max(fewest, 1))
    }

    /// The sample without its timings.
    var untimed: Sample {
        Sample(errors: errors, firstError: firstError, server: server, countedOperations: countedOperations)
    }

    /// Merges the rounds of one contender.
    static func merged(_ samples: [Sample]) -> Sample {
        var result = Sample()
        for sample in samples {
            result.operations += sample.operations
            result.seconds += sample.seconds
            result.latencies.add(sample.latencies)
            result.errors += sample.errors
            result.firstError = result.firstError ?? sample.firstError
            if result.byWorker.isEmpty {
                result.byWorker = sample.byWorker
            } else if !sample.byWorker.isEmpty {
                result.byWorker = zip(result.byWorker, sample.byWorker).map(+)
            }
            result.clientMicroseconds += sample.clientMicroseconds
            result.countedOperations += sample.countedOperations
            if let server = sample.server { result.server = (result.server ?? ServerDelta()).adding(server) }
        }
        return result
    }
}

extension Histogram {
    /// Returns a percentile of nanosecond values in microseconds. Returns `nil` if fewer than ten values lie above it,
    /// because the figure would then be mostly noise.
    func microseconds(percentile: Double) -> Double? {
        let beyond = Double(totalCount) * (100 - percentile) / 100
        return beyond > 9.99 ? Double(valueAtPercentile(percentile)) / 1000 : nil
    }
}
