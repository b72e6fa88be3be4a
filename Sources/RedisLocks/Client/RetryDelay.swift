import Reactor

/// An exponential back-off with full jitter, so that contenders spread out.
package struct RetryDelay: Sendable {
    private let shortest: Duration
    private let longest: Duration

    package init(shortest: Duration = .milliseconds(5), longest: Duration = .milliseconds(200)) {
        self.shortest = shortest
        self.longest = longest
    }

    private func delay(after attempt: Int) -> Duration {
        let ceiling = min(shortest * (1 << min(attempt, 16)), longest)
        let microseconds = max(1, ceiling / .microseconds(1))
        return .microseconds(Int64.random(in: 1...Int64(microseconds)))
    }

    /// Returns `false` when the task was cancelled meanwhile.
    package func wait(after attempt: Int, on clock: RuntimeClock = .system) async -> Bool {
        do {
            try await clock.sleep(for: delay(after: attempt))
            return true
        } catch {
            return false
        }
    }
}
