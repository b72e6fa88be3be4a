import RedislockKit

/// Refuses a request for a hold while earlier ones have been waiting for too long, so that admitted requests are
/// answered quickly. A fixed limit cannot do that, because the right number depends on the store's current speed.
///
/// Only items with an overdue request are affected, so one blocked item does not close the shop.
package final class Backlog: Sendable {
    /// Fewer overdue requests than this do not indicate overload. They are waiting for something else, such as a
    /// failover.
    package static let smallestCrowd = 64

    /// The arrival times of the requests in progress, in order.
    private struct Arrivals {
        var all: [ContinuousClock.Instant] = []
        var byItem: [String: [ContinuousClock.Instant]] = [:]
    }

    private let maximumWait: Duration
    private let arrivals = OutlinedMutex(Arrivals())

    package init(maximumWait: Duration) {
        self.maximumWait = maximumWait
    }

    /// Runs `body`, or throws `Problem.overloaded`.
    ///
    /// - Parameter item: The item of the request's first line.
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
