import Reactor

/// Follows each node's pause or quarantine under the restart guard, and reports every second what is left of it.
final class PauseMonitor {
    private static let interval: Duration = .seconds(1)

    private let timers: any TimerScheduler
    private var report: ((_ node: Int, _ remaining: Duration) -> Void)?
    private var ends: [Int: Instant] = [:]
    private var countdowns: [Int: TimerID] = [:]

    /// - Parameter report: `nil` if nobody listens.
    init(timers: any TimerScheduler, report: ((_ node: Int, _ remaining: Duration) -> Void)?) {
        self.timers = timers
        self.report = report
    }

    func isPausing(_ node: Int) -> Bool { ends[node].map { timers.now < $0 } ?? false }

    /// - Parameter remaining: zero if the node grants locks.
    func note(_ remaining: Duration, at node: Int) {
        guard remaining > .zero || isPausing(node) else { return }
        ends[node] = timers.now + remaining
        if countdowns[node] == nil { countDown(node) }
    }

    func close() {
        report = nil
        countdowns.values.forEach(timers.cancel)
        countdowns = [:]
    }

    private func countDown(_ node: Int) {
        countdowns[node] = nil
        guard let report, let end = ends[node] else { return }
        let now: Instant = timers.now
        report(node, max(end - now, .zero))
        guard now < end else { return }
        countdowns[node] = timers.schedule(at: min(now + Self.interval, end)) { [weak self] in self?.countDown(node) }
    }
}
