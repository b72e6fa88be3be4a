import Reactor

/// How often a subscription is probed: at the usual interval, or at a shorter one while somebody needs that.
package struct ProbeSchedule {
    private let usual: Duration
    private var needs: [(interval: Duration, end: Instant)] = []

    package init(usual: Duration) {
        self.usual = usual
    }

    package mutating func need(_ interval: Duration, until end: Instant, at now: Instant) {
        guard interval < usual, !needs.contains(where: { $0.interval <= interval && $0.end >= end }) else { return }
        needs.removeAll { $0.end <= now || $0.interval >= interval && $0.end <= end }
        needs.append((interval, end))
    }

    package func interval(at now: Instant) -> Duration {
        needs.reduce(usual) { $1.end > now ? min($0, $1.interval) : $0 }
    }
}
