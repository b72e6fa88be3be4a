import Synchronization

/// Refuses a request for a hold while earlier ones have been waiting for too long, so that those who are admitted are answered
/// quickly. A limit on their number cannot do that: how many are too many depends on how fast the store is at this moment.
///
/// It refuses only for the items that have such a request, so a blocked item does not close the shop.
package final class Backlog: Sendable {
    /// Fewer overdue requests are no crowd: they wait for something else, such as a failover.
    package static let smallestCrowd = 64

    /// When the requests under way came, in that order.
    private struct Arrivals {
        var all: [ContinuousClock.Instant] = []
        var byItem: [String: [ContinuousClock.Instant]] = [:]
    }

    private let maximumWait: Duration
    private let arrivals = Mutex(Arrivals())

    package init(maximumWait: Duration) {
        self.maximumWait = maximumWait
    }

    /// Runs `body`, or throws a problem.
    ///
    /// - Parameter item: that of the request's first line.
    package func admit<Result>(
        _ item: String, at now: ContinuousClock.Instant = .now, _ body: () async throws -> Result
    ) async throws -> Result {
        guard enter(item, at: now) else { throw Problem.overloaded }
        defer { leave(item, since: now) }
        return try await body()
    }

    private func enter(_ item: String, at now: ContinuousClock.Instant) -> Bool {
        let overdue = now - maximumWait
        return arrivals.withLock { arrivals in
            let isCrowdOverdue =
                arrivals.all.count >= Self.smallestCrowd && arrivals.all[Self.smallestCrowd - 1] < overdue
            if isCrowdOverdue, let oldest = arrivals.byItem[item]?.first, oldest < overdue { return false }
            arrivals.all.append(now)
            arrivals.byItem[item, default: []].append(now)
            return true
        }
    }

    private func leave(_ item: String, since arrival: ContinuousClock.Instant) {
        arrivals.withLock { arrivals in
            if let index = arrivals.all.firstIndex(of: arrival) { arrivals.all.remove(at: index) }
            if let index = arrivals.byItem[item]?.firstIndex(of: arrival) { arrivals.byItem[item]?.remove(at: index) }
            if arrivals.byItem[item]?.isEmpty == true { arrivals.byItem[item] = nil }
        }
    }
}
