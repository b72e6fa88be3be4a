/// How long to wait before the next attempt: exponential, with full jitter, so that contenders spread out, and a fleet
/// that lost its server together does not come back together.
///
/// See "Exponential Backoff And Jitter" (AWS Architecture Blog, 2015).
package struct BackOff: Sendable {
    /// For calls that met contention or a short failure.
    package static let calls = BackOff(first: .milliseconds(10), ceiling: .milliseconds(200))

    package let shortest: Duration
    /// The longest delay after the first failure.
    package let first: Duration
    package let ceiling: Duration

    package init(shortest: Duration = .microseconds(1), first: Duration, ceiling: Duration) {
        self.shortest = shortest
        self.first = first
        self.ceiling = ceiling
    }

    /// The longest delay after this many failures in a row.
    package func longest(failures: Int) -> Duration {
        let doublings: Int = min(max(failures - 1, 0), 20)
        return min(first * (1 << doublings), ceiling)
    }

    /// Returns a random delay from ``shortest`` to ``longest(failures:)``, or to `limit` if that is less.
    package func delay(
        failures: Int, limit: Duration? = nil, using generator: inout some RandomNumberGenerator
    ) -> Duration {
        let bound: Duration = min(longest(failures: failures), limit ?? ceiling)
        let least: Int64 = shortest.nanoseconds / 1000
        let most: Int64 = max(least, bound.nanoseconds / 1000)
        return .microseconds(Int64.random(in: least...most, using: &generator))
    }

    /// Returns `false` if the task was cancelled meanwhile.
    package func wait(failures: Int, on clock: RuntimeClock = .system) async -> Bool {
        var generator = SystemEntropy()
        return (try? await clock.sleep(for: delay(failures: failures, using: &generator))) != nil
    }
}
