import Metrics
import Reactor

/// A gauge that stays 1 for a while after a job was failing, because the next run may succeed between two scrapes.
final class RecentFailureGauge: Sendable {
    private struct State {
        var isFailing: Bool = false
        var end: ContinuousClock.Instant?
    }

    private let memory: Duration
    private let gauge: Gauge
    private let clock: RuntimeClock
    private let state: OutlinedMutex<State> = OutlinedMutex(State())

    init(job name: String, of client: LockClient, memory: Duration = .seconds(300)) {
        gauge = LockMetrics.failedRecently(ofJob: name)
        self.memory = memory
        // A real client's timers fire early at its shutdown, and the gauge must outlast that.
        clock = client.clock.isVirtual ? client.clock : .system
    }

    /// `hasSeenLoss` also covers a loss that a success has already followed.
    func update(isFailing: Bool, hasSeenLoss: Bool) {
        state.withLock { state in
            if state.isFailing || hasSeenLoss { state.end = clock.now + memory }
            state.isFailing = isFailing
        }
        refresh()
    }

    /// Lets the gauge fall in a process that lives on.
    func serviceEnded() {
        update(isFailing: false, hasSeenLoss: false)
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
