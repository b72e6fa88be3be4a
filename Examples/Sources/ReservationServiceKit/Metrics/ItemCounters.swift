import RedislockKit
import Reservations

/// This process's counters for each item, which the operator's page shows.
package final class ItemCounters: Sendable {
    package struct Counts: Sendable {
        package var held = 0
        package var refused = 0
        /// Claims that were retried, because of a conflict or a busy row.
        package var retries = 0
        package var staleFences = 0
    }

    private static let maximumItems = 10_000
    /// Bounds `queued`, because requests that are withdrawn, or that another process decides, are never removed from
    /// it.
    private static let maximumQueued = 200_000

    private let items = OutlinedMutex<[String: Counts]>([:])
    /// The item of each request in a waiting line, because verdicts name only the request.
    private let queued = OutlinedMutex<[RequestName: String]>([:])

    package init() {}

    func remember(_ claims: [Claim]) {
        queued.withLock { queued in
            if queued.count >= Self.maximumQueued { queued = [:] }
            for claim in claims {
                guard let request = claim.request else { continue }
                queued[RequestName(caller: request.caller, key: request.key)] = claim.cart.lines.first?.bucket.item
            }
        }
    }

    func count(_ verdicts: [BatchOutcome.Verdict]) {
        for verdict in verdicts {
            guard let item = queued.withLock({ $0.removeValue(forKey: verdict.request) }) else { continue }
            count(item) { if verdict.kind == .held { $0.held += 1 } else { $0.refused += 1 } }
        }
    }

    var all: [String: Counts] { items.withLock { $0 } }

    package func counts(of item: String) -> Counts { items.withLock { $0[item] ?? Counts() } }

    package func count(_ item: String, _ change: (inout Counts) -> Void) {
        items.withLock { items in
            // Bound the table, because buyers can make up item names.
            guard items[item] != nil || items.count < Self.maximumItems else { return }
            change(&items[item, default: Counts()])
        }
    }
}
