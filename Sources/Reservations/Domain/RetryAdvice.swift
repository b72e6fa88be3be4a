import Reactor

/// Suggests how long to wait before a retry. The waits have jitter, so that callers who were refused together do not
/// retry together.
package enum RetryAdvice {
    /// Adds a random jitter of up to 25%.
    package static func jittered(
        _ wait: Duration, using generator: inout some RandomNumberGenerator
    ) -> Duration {
        wait + wait * Double.random(in: 0...0.25, using: &generator)
    }

    package static func jittered(_ wait: Duration) -> Duration {
        var generator = SystemEntropy()
        return jittered(wait, using: &generator)
    }

    /// The wait after contention: one second for each failed attempt, from 1 to 5 seconds, plus jitter.
    static func busy(attempts: Int) -> Duration {
        jittered(.seconds(min(max(attempts, 1), 5)))
    }

    /// The time until every shortfall may have ended, at least 1 second, or `nil` if waiting cannot help.
    static func outOfStock(_ shortages: [Shortage]) -> Duration? {
        let waits = shortages.map(\.shortfall).compactMap { $0.mayBecomeAvailable ? $0.nextReleaseIn : nil }
        guard waits.count == shortages.count, let longest = waits.max() else { return nil }
        return jittered(max(.seconds(1), longest))
    }

    static func inProgress() -> Duration {
        jittered(.seconds(1))
    }
}
