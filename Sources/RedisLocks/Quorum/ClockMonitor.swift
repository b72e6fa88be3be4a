import Reactor

/// Tracks the nodes' clocks, by which the nodes expire keys and from which clients derive tokens.
///
/// A node read its clock at some instant between our request and its answer, so its offset to our clock lies in an
/// interval. Only what the intervals prove counts, so a slow answer widens an interval but never makes a clock look
/// wrong. Offsets are kept from earlier answers, so no request waits for a measurement.
struct ClockMonitor {
    /// The bounds on a node's clock minus ours, in microseconds.
    private struct Offset {
        var low: Int64
        var high: Int64
        /// The node read its clock at some instant from `sent` to `at`.
        var sent: Instant
        var at: Instant
        /// The tightest lower bound, which is the greatest `low` so far minus the possible drift since.
        var best: Int64
    }

    /// A jump of a clock that the measurements prove.
    private struct Step {
        var size: Duration
        var at: Instant
    }

    private let maximumSkew: Duration
    private let driftFactor: Double
    /// How long a clock is distrusted after a jump. This covers the lifetime of any lease granted before the jump.
    private let memory: Duration
    private let quorum: Quorum
    private let origin: Instant
    private var offsets: [Offset?]
    private var steps: [Step?]

    /// Fewer clocks cannot be compared, because if two clocks differ, either may be right.
    private static let fewestNodes = 3

    init(_ quorum: Quorum, maximumSkew: Duration, driftFactor: Double, memory: Duration, origin: Instant) {
        self.quorum = quorum
        self.maximumSkew = maximumSkew
        self.driftFactor = driftFactor
        self.memory = memory
        self.origin = origin
        offsets = Array(repeating: nil, count: quorum.size)
        steps = Array(repeating: nil, count: quorum.size)
    }

    /// Records a reading. Returns the least amount by which the node's clock has jumped against ours since the previous
    /// reading, beyond what drift explains. That is zero if no jump is proven.
    @discardableResult
    mutating func observe(_ reading: ClockReading, of node: Int, at now: Instant) -> Duration {
        let low = reading.server - microseconds(reading.received)
        var new = Offset(
            low: low, high: reading.server - microseconds(reading.sent), sent: reading.sent, at: reading.received,
            best: low)
        guard let old = offsets[node] else {
            offsets[node] = new
            return .zero
        }
        guard new.at >= old.at else { return .zero }
        let drifted = drift(between: old, and: new)
        new.best = min(max(low, old.best - drifted), new.high)
        offsets[node] = new
        let size = Duration.microseconds(max(0, new.low - old.high - drifted, old.low - new.high - drifted))
        if size > .zero {
            let before = steps[node].map { $0.at + memory > new.at ? $0.size : .zero } ?? .zero
            // Date the jump `now`. Answers that arrived together with this reading were handled earlier, so the leases
            // that they confirmed must count as older than the jump.
            steps[node] = Step(size: max(size, before), at: now)
        }
        return size
    }

    /// The median of the nodes' clocks, in microseconds; `nil` until a majority has reported its time. The estimate
    /// errs on the low side, because the nodes may forget a token that is ahead of their clocks.
    func time(at now: Instant) -> Int64? {
        let known = offsets.compactMap { $0.map { least($0, at: now) } }
        return quorum.isReached(by: known.count) ? microseconds(now) + Self.median(known) : nil
    }

    /// The time on the clock that is furthest ahead, in microseconds; `nil` until a node has reported its time.
    func latestTime(at now: Instant) -> Int64? {
        offsets.compactMap { $0?.low }.max().map { microseconds(now) + $0 }
    }

    /// The least offset now. Our clock may have run fast since the last reading, which is hours old in an idle client.
    private func least(_ offset: Offset, at now: Instant) -> Int64 {
        offset.best - Int64(driftFactor * Double(max(now.nanoseconds(since: offset.at), 0) / 1000))
    }

    /// How far the node's clock is certainly off the others' median, if that is too far for its vote to count.
    func skew(of node: Int) -> Duration? {
        // A clock that is near all others is near their median, which spares each answer two sorts.
        let limit = maximumSkew.inMicroseconds
        guard let own = offsets[node],
            offsets.contains(where: { $0.map { max(own.low - $0.high, $0.low - own.high) > limit } ?? false })
        else { return nil }
        let known = offsets.compactMap(\.self)
        guard known.count >= Self.fewestNodes else { return nil }
        // Our own clock drifts, too, so offsets that were measured at another time are widened by the possible drift.
        let low = Self.median(known.map { $0.low - drift(between: $0, and: own) })
        let high = Self.median(known.map { $0.high + drift(between: $0, and: own) })
        let distance = Duration.microseconds(max(0, own.low - high, low - own.high))
        return distance > maximumSkew ? distance : nil
    }

    /// Returns how far the node's clock has jumped within the lifetime of current leases, if that exceeds `drift`, the
    /// requested lease's drift allowance. Such a jump may have made another holder's key expire early.
    ///
    /// Returns `nil` if a majority seems to have jumped, because it is then just as likely that our own clock did.
    func step(of node: Int, beyond drift: Duration, at now: Instant) -> Duration? {
        guard steps[node] != nil, let own = step(of: node, beyond: drift, since: now - memory) else { return nil }
        let jumped = offsets.indices.count { step(of: $0, beyond: drift, since: now - memory) != nil }
        return quorum.isReached(by: jumped) ? nil : own
    }

    /// Returns how far the node's clock, or ours, has jumped since `start`, if that is more than `drift`.
    func step(of node: Int, beyond drift: Duration, since start: Instant) -> Duration? {
        guard offsets.count >= Self.fewestNodes, let step = steps[node] else { return nil }
        return step.at >= start && step.size > drift ? step.size : nil
    }

    /// The most that a clock may have drifted from ours between two readings, in microseconds, wherever in their
    /// intervals the readings were taken.
    private func drift(between first: Offset, and second: Offset) -> Int64 {
        let longest = max(second.at.nanoseconds(since: first.sent), first.at.nanoseconds(since: second.sent)) / 1000
        return Int64((driftFactor * Double(longest)).rounded(.up))
    }

    private func microseconds(_ instant: Instant) -> Int64 {
        instant.nanoseconds(since: origin) / 1000
    }

    /// For an even number of values, returns the lower of the two in the middle.
    private static func median(_ values: [Int64]) -> Int64 {
        values.sorted()[(values.count - 1) / 2]
    }
}

extension Duration {
    /// The duration in whole microseconds, rounded down.
    var inMicroseconds: Int64 {
        nanoseconds / 1000
    }
}
