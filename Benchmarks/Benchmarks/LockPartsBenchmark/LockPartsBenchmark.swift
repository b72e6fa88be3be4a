import Benchmark
import CCounters
import LockParts

/// Measures each part of the library in isolation: its time for information, and its allocations as in
/// `Thresholds/counters.json`.
let benchmarks: @Sendable () -> Void = {
    let allocations = BenchmarkMetric.custom("Allocations", polarity: .prefersSmaller, useScalingFactor: true)
    Benchmark.defaultConfiguration = .init(
        metrics: [.wallClock, .throughput, allocations], scalingFactor: .kilo, maxDuration: .seconds(2),
        maxIterations: 1000)
    for part in Part.all {
        Benchmark(part.name) { benchmark in
            let run = part.make()
            run(1000)
            benchmark.startMeasurement()
            let before = counters_now().allocations
            run(benchmark.scaledIterations.count)
            let after = counters_now().allocations
            benchmark.stopMeasurement()
            benchmark.measurement(allocations, Int(after - before))
        }
    }
}
