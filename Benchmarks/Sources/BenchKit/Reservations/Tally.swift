import Histogram

/// The results of the buyers in one run.
struct Tally: Sendable {
    /// The successful requests, with their latencies.
    var sample = Sample()
    /// The latencies of the requests that were finally refused.
    var refusals = Sample.emptyHistogram
    /// The number of refusals for each error code.
    var refused: [String: Int] = [:]
    /// How long each buyer waited for a hold or for a sold-out answer. Only the sale workloads record this.
    var decisions: [Duration] = []
    /// The number of claim attempts on the store.
    var attempts = 0
    /// Buyers who were dropped because too many were active.
    var dropped = 0
    /// The number of retried requests.
    var repetitions = 0
    /// This is `nil` if the store has no connections to sample.
    var database: DatabaseTime?
    /// Workload-specific counts.
    var figures: [String: Double] = [:]

    mutating func succeeded(after latency: Duration) {
        sample.operations += 1
        sample.latencies.record(Self.nanoseconds(latency))
    }

    mutating func refused(_ code: String, after latency: Duration) {
        refused[code, default: 0] += 1
        refusals.record(Self.nanoseconds(latency))
    }

    /// Merges the tally of a concurrent buyer. The caller sets the seconds and the processor time afterwards.
    mutating func add(_ other: Tally) {
        sample.operations += other.sample.operations
        sample.latencies.add(other.sample.latencies)
        sample.byWorker += other.sample.byWorker
        refusals.add(other.refusals)
        refused.merge(other.refused, uniquingKeysWith: +)
        decisions += other.decisions
        attempts += other.attempts
        dropped += other.dropped
        repetitions += other.repetitions
        figures.merge(other.figures, uniquingKeysWith: +)
    }

    static func nanoseconds(_ latency: Duration) -> UInt64 {
        UInt64(min(max(1, latency / .nanoseconds(1)), 59_000_000_000))
    }
}

extension ResultRow {
    /// Returns the database's time per answered request, including refusals, or `nil` if any run lacks it.
    private static func time(_ tallies: [Tally]) -> DatabaseTime? {
        let times = tallies.compactMap(\.database)
        let answers = tallies.reduce(0) { $0 + $1.sample.operations + $1.refused.values.reduce(0, +) }
        guard answers > 0, times.count == tallies.count else { return nil }
        return DatabaseTime(
            microseconds: times.reduce(0) { $0 + $1.microseconds } / Double(answers),
            waiting: times.reduce(0) { $0 + $1.waiting } / Double(answers))
    }

    /// Sums up the runs of one strategy on one store.
    ///
    /// - Parameters:
    ///   - calls: the baseline's rates in the same rounds with the library's own call, or `nil` if there is none.
    ///   - statements: pgbench's rates with the individual statements.
    static func of(
        _ tallies: [Tally], in workload: String, impl: String, workers: Int, faults: Faults,
        calls: [Double]? = nil, statements: [Double]? = nil
    ) -> ResultRow {
        let samples = tallies.map(\.sample)
        let all = Sample.merged(samples)
        let speeds = samples.map(\.perSecond)
        var row = ResultRow(workload: workload, impl: impl, nodes: 1, workers: workers)
        row.unit = .hold
        row.rounds = tallies.count
        row.opsPerSecond = Spread(speeds)
        row.setLatencies(all)
        if all.operations > 0 {
            row.clientMicrosecondsPerOp = all.clientMicroseconds / Double(all.operations)
            row.extra["longest_us"] = Double(all.latencies.max) / 1000
        }
        var refusals = Sample.emptyHistogram
        for tally in tallies { refusals.add(tally.refusals) }
        row.extra["refused_p99_us"] = refusals.microseconds(percentile: 99)
        row.ratioToRaw = calls.flatMap { Spread.ratio(of: speeds, to: $0) }
        row.ratioToPlain = statements.flatMap { Spread.ratio(of: speeds, to: $0) }
        row.database = time(tallies)
        row.errors = faults.count
        row.firstError = faults.sentence
        row.extra["oversell"] = Double(faults.oversold)
        row.extra["lost"] = Double(faults.lost)
        row.extra["duplicate"] = Double(faults.duplicates)
        row.extra["deadlock"] = Double(faults.deadlocks)
        let attempts = tallies.reduce(0) { $0 + $1.attempts }
        if attempts > 0 { row.extra["tries_per_hold"] = Double(attempts) / Double(max(all.operations, 1)) }
        for tally in tallies {
            for (code, count) in tally.refused { row.extra["refused_\(code)", default: 0] += Double(count) }
        }
        return row
    }
}
