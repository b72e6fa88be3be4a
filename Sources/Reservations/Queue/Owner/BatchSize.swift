/// Adapts the number of requests that an owner decides in one transaction to the configured `batchTime`.
///
/// A transaction has a fixed cost (a slow disk, a busy machine, other writers) and a cost for each request. Smaller
/// batches save only the second and pay the first more often, so both are estimated from batches of different size.
package struct BatchSize: Sendable {
    /// The next batch's size.
    package private(set) var limit: Int
    private let maximum: Int
    /// The target duration of a transaction, in seconds.
    private let time: Double
    private var last: (count: Int, seconds: Double)?
    /// The estimated cost of one more request, in seconds. It starts as the first batch's average time per request.
    private var marginalCost: Double?

    package init(maximum: Int, time: Duration) {
        limit = maximum
        self.maximum = maximum
        self.time = time / .seconds(1)
    }

    /// Adjusts the limit after a transaction that decided `count` requests.
    package mutating func note(_ count: Int, took: Duration) {
        let seconds = took / .seconds(1)
        guard count > 0, seconds > 0 else { return }
        let cost = learn(count, seconds) * Double(count)
        if seconds < time / 2 || cost < seconds / 2 || limit == 1 {
            limit = min(maximum, limit * 2)
        } else if seconds > time, count * 2 > limit {
            // A slow batch shows that the limit is too high only if its size was near the limit.
            halve()
        }
    }

    /// Halves the limit, for example after a transaction has timed out.
    package mutating func halve() { limit = max(1, limit / 2) }

    private mutating func learn(_ count: Int, _ seconds: Double) -> Double {
        defer { last = (count, seconds) }
        let share = seconds / Double(count)
        guard let marginalCost else { return keep(share) }
        if let last, abs(count - last.count) * 4 >= max(count, last.count) {
            let more = (seconds - last.seconds) / Double(count - last.count)
            return keep((min(marginalCost, share) + min(max(more, 0), share)) / 2)
        }
        // There is no batch of a different size to compare with. Move the estimate slowly towards the average time per
        // request, until the limit shrinks and a smaller batch is tried.
        return keep(marginalCost + (share - marginalCost) / 8)
    }

    private mutating func keep(_ value: Double) -> Double {
        marginalCost = value
        return value
    }
}
