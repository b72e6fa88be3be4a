import Reactor
import RedisLocks

#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Gives one hint if a call waits for a long real time while the virtual clock stands still.
///
/// Guard: all of its state is used on the test bed's reactor only.
package final class StandstillWatchdog: WaitObserver, @unchecked Sendable {
    private struct Wait {
        let name: LockName
        /// In real time.
        let start: Instant
    }

    private let time: ManualTime
    private var patience: Duration = .seconds(10)
    private var output: @Sendable (String) -> Void = { text in _ = write(STDERR_FILENO, text, text.utf8.count) }
    private var waits: [Int: Wait] = [:]
    private var waitCount: Int = 0
    /// The virtual time at the last look, and the real time since which the clock has shown it.
    private var standstill: (reading: Instant, start: Instant)
    private var timer: TimerID?
    private var hasHinted: Bool = false

    private var reactor: Reactor { time.reactor }

    init(_ time: ManualTime) {
        self.time = time
        standstill = (time.now, .now)
    }

    /// For tests of the hint itself.
    package func redirect(after patience: Duration, to output: @escaping @Sendable (String) -> Void) {
        reactor.execute {
            self.patience = patience
            self.output = output
        }
    }

    package func waitBegan(for name: LockName) -> () -> Void {
        waitCount += 1
        waits[waitCount] = Wait(name: name, start: .now)
        if timer == nil, !hasHinted {
            readClock()
            planLook()
        }
        return { [id = waitCount] in self.waitEnded(id) }
    }

    private func waitEnded(_ id: Int) {
        waits[id] = nil
        if waits.isEmpty, let timer = timer.take() { reactor.cancel(timer) }
    }

    private func planLook() {
        let due: Instant = .now + patience / 10
        timer = reactor.schedule(at: due) {
            self.timer = nil
            // A reactor that stops fires its timers early.
            if self.reactor.now >= due { self.look() }
        }
    }

    private func readClock() {
        if time.now != standstill.reading { standstill = (time.now, .now) }
    }

    private func look() {
        readClock()
        guard let oldest = waits.values.min(by: { $0.start < $1.start }) else { return }
        guard .now - max(oldest.start, standstill.start) >= patience else { return planLook() }
        hasHinted = true
        output(
            "LockTestBed: a call for the lock \"\(oldest.name.string)\" has waited for \(patience) of real time, and the "
                + "test bed's clock has not moved. If the call needs time to pass, wrap it in `advanceUntilDone`. Outside "
                + "tests, use a Redis server. See docs/start/testing.md#time.\n")
    }
}
