import Metrics
import Reactor

/// A gauge that stays 1 for a while after a job was failing, because the next run may succeed between two scrapes.
final class RecentFailureGauge: Sendable {
    private struct State {
        var isFailing: Bool = false
        var end: ContinuousClock.Instant?
    }

    private static let memory: Duration = .seconds(300)

    private let gauge: Gauge
    private let clock: RuntimeClock
    private let state: OutlinedMutex<State> = OutlinedMutex(State())

    init(job name: String, clock: RuntimeClock) {
        gauge = LockMetrics.failedRecently(ofJob: name)
        self.clock = clock
    }

    /// `hasSeenLoss` also covers a loss that a success has already followed.
    func update(isFailing: Bool, hasSeenLoss: Bool) {
        state.withLock { state in
            if state.isFailing || hasSeenLoss { state.end = clock.now + Self.memory }
            state.isFailing = isFailing
        }
        refresh()
    }

    /// For a service that ends in a process that lives on.
    func refreshLater() {
        guard let left = refresh() else { return }
        clock.detach {
            try? await self.clock.sleep(for: left)
            self.refresh()
        }
    }

    /// Records the present value, and returns the time after which it changes by itself.
    @discardableResult
    func refresh() -> Duration? {
        state.withLock { state in
            let left: Duration = state.end.map { $0 - clock.now } ?? .zero
            gauge.record(state.isFailing || left > .zero ? 1 : 0)
            return left > .zero ? left : nil
        }
    }
}
