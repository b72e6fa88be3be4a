/// The results of a load test. The counts that ``isClean`` checks must be 0.
package struct RushResult: Sendable {
    /// Units that were sold or held beyond the stock.
    package var oversell = 0
    /// Reservations that buyers were told of, and that were missing or in another state afterwards.
    package var lost = 0
    /// Two reservations for one request, or reservations that nobody was told of.
    package var duplicates = 0
    /// The number of findings of the audit, or `nil` without the operator's token.
    package var findings: Int?
    /// Holds that remained long after their expiry.
    package var stuck = 0
    /// Requests that never got a definite response, despite retries.
    package var unanswered = 0
    /// The units by which the ledger does not add up, given that every hold ends as sold, released or expired. The
    /// ledger is read only with the operator's token.
    package var unaccounted = 0
    /// The ledger's totals for this load test, or `nil` without the operator's token.
    package var book: RushLedger?

    /// Holds that remained at the end, because their buyers left them to expire.
    package var stillHeld = 0
    package var strategy = ""
    package var offered = 0
    package var confirmed = 0
    package var cancelled = 0
    package var leftToExpire = 0
    /// Holds that expired before their buyers could confirm or cancel them.
    package var overtaken = 0
    package var soldOut = 0
    /// Other refusals, by their code.
    package var gaveUp: [String: Int] = [:]
    package var retries = 0
    /// Buyers who ran out of patience without a response, and got one in the final retry.
    package var answeredLate = 0
    /// Requests that were sent twice during the load.
    package var sentTwice = 0
    /// Requests that were sent twice, and got the same reservation both times.
    package var repeated = 0
    /// Requests that were repeated after the load, and got the same reservation.
    package var confirmedByRepetition = 0
    package var droppedByGenerator = 0
    package var capacity = 0
    package var available = 0
    package var accepted = Latencies()
    package var rejected = Latencies()
    /// The time from the first buyer's arrival until the last response.
    package var duration: Duration = .zero

    package init() {}

    package var isClean: Bool {
        [oversell, lost, duplicates, stuck, unanswered, unaccounted, findings ?? 0].allSatisfy { $0 == 0 }
    }

    /// The number of buyers with an outcome, which includes every buyer who was not dropped.
    package var ended: Int {
        confirmed + cancelled + leftToExpire + overtaken + soldOut + gaveUp.values.reduce(0, +) + unanswered
    }

    /// Checks that every hold has exactly one outcome, and that the ledger matches what the buyers were told. The
    /// ledger may have more holds if some buyers got no response.
    ///
    /// - Parameter told: How many buyers were told of a hold.
    package mutating func compare(with ledger: RushLedger, told: Int) {
        book = ledger
        unaccounted = abs(ledger.held - ledger.confirmed - ledger.cancelled - ledger.expired - stillHeld)
        unaccounted += max(0, abs(ledger.cancelled - cancelled) - unanswered)
        lost += max(0, told - ledger.held)
        duplicates += max(0, ledger.held - told - unanswered)
    }
}

/// The totals of an item's ledger for one load test, in units.
package struct RushLedger: Sendable, Equatable {
    package var held = 0
    package var confirmed = 0
    package var cancelled = 0
    package var expired = 0

    package init(held: Int = 0, confirmed: Int = 0, cancelled: Int = 0, expired: Int = 0) {
        (self.held, self.confirmed, self.cancelled, self.expired) = (held, confirmed, cancelled, expired)
    }
}

/// Latencies in milliseconds. Each is measured from the buyer's scheduled arrival, even if the request was sent later.
package struct Latencies: Sendable {
    private var values: [Double] = []

    package init() {}

    package mutating func add(_ duration: Duration) { values.append(duration / .milliseconds(1)) }

    package var count: Int { values.count }

    package func percentile(_ percent: Double) -> Double? {
        guard !values.isEmpty else { return nil }
        let sorted = values.sorted()
        return sorted[min(sorted.count - 1, Int((percent / 100 * Double(sorted.count)).rounded(.up)) - 1)]
    }
}
