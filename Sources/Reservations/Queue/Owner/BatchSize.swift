/// How many requests an owner decides in one transaction, so that it takes about as long as configured.
///
/// A transaction has a fixed cost (a slow disk, a busy machine, other writers) and a cost for each request. Smaller
/// batches save only the second and pay the first more often, so both are estimated from batches of different size.
package struct BatchSize: Sendable {
    /// The next batch's size.
    package private(set) var limit: Int
    private let maximum: Int
    /// Seconds.
    private let time: Double
    private var last: (count: Int, seconds: Double)?
    /// Estimated cost of one more request, in seconds; at first, its share of the transaction.
    private var each: Double?

    package init(maximum: Int, time: Duration) {
        (limit, self.maximum, self.time) = (maximum, maximum, time / .seconds(1))
    }

    /// Learns from a transaction that decided `count`.
    package mutating func note(_ count: Int, took: Duration) {
        let seconds = took / .seconds(1)
        guard count > 0, seconds > 0 else { return }
        let cost = learn(count, seconds) * Double(count)
        if seconds < time / 2 || cost < seconds / 2 || limit == 1 {
            limit = min(maximum, limit * 2)
        } else if seconds > time, count * 2 > limit {
            // Only a batch near the limit says that it is too high.
            halve()
        }
    }

    /// For a transaction that timed out.
    package mutating func halve() { limit = max(1, limit / 2) }

    private mutating func learn(_ count: Int, _ seconds: Double) -> Double {
        defer { last = (count, seconds) }
        let share = seconds / Double(count)
        guard let each else { return keep(share) }
        if let last, abs(count - last.count) * 4 >= max(count, last.count) {
            let more = (seconds - last.seconds) / Double(count - last.count)
            return keep((min(each, share) + min(max(more, 0), share)) / 2)
        }
        // No batch of another size to compare with: approach the share slowly, until the limit shrinks and one is
        // tried.
        return keep(each + (share - each) / 8)
    }

    private mutating func keep(_ value: Double) -> Double {
        each = value
        return value
    }
}
