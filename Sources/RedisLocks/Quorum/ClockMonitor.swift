import Reactor

/// What is known about the clocks of the nodes, by which they expire keys, and clients propose tokens.
///
/// A node read its clock at some instant between our request and its answer, so its offset to our clock lies in an
/// interval. Only what the intervals prove counts: a slow answer widens an interval and never accuses anybody. Offsets are
/// kept from earlier answers, so nobody is waited for.
struct ClockMonitor {
    /// Microseconds of a node's clock minus those of ours.
    private struct Offset {
        var low: Int64
        var high: Int64
        /// The node read its clock at some instant from `sent` to `at`.
        var sent: Instant
        var at: Instant
        /// The greatest `low` of all answers so far, less what may have drifted since: the closest to the truth.
        var best: Int64
    }

    /// A jump that was proven.
    private struct Step {
        var size: Duration
        var at: Instant
    }

    private let maximumSkew: Duration
    private let driftFactor: Double
    /// How long a clock that stepped is distrusted: as long as a lease may live that was granted before.
    private let memory: Duration
    private let quorum: Quorum
    private let origin: Instant
    private var offsets: [Offset?]
    private var steps: [Step?]

    /// With fewer nodes there is nobody to compare with: of two clocks that differ, either may be right.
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

    /// Notes an answer. Returns by how much the node's clock has certainly jumped since its answer before, against ours and
    /// beyond what drift explains; zero when it has not.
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
            // Dated now: what arrived together with this reading was dealt with before, so leases that it confirmed are older.
            steps[node] = Step(size: max(size, before), at: now)
        }
        return size
    }

    /// What the nodes' clocks show now, in microseconds: their median, and too little rather than too much, for a token that is ahead
    /// of them may be forgotten. `nil` before a majority has told.
    func time(at now: Instant) -> Int64? {
        let known = offsets.compactMap { $0.map { least($0, at: now) } }
        return quorum.isReached(by: known.count) ? microseconds(now) + Self.median(known) : nil
    }

    /// What the clock shows that is furthest ahead, in microseconds; `nil` before any has told.
    func latestTime(at now: Instant) -> Int64? {
        offsets.compactMap { $0?.low }.max().map { microseconds(now) + $0 }
    }

    /// Our clock may have run ahead since the node's was read: for hours, if nobody wanted a lock.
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
        // Our own clock drifts, too: what was measured at another time has moved since, as much as drift allows.
        let low = Self.median(known.map { $0.low - drift(between: $0, and: own) })
        let high = Self.median(known.map { $0.high + drift(between: $0, and: own) })
        let distance = Duration.microseconds(max(0, own.low - high, low - own.high))
        return distance > maximumSkew ? distance : nil
    }

    /// By how much the node's clock has jumped within the life of leases that may still be out, if that is more than
    /// `drift`, the tolerance of the lease that is asked for: it may have let another holder's key expire early.
    ///
    /// When a majority has jumped it is as likely our own clock that did, and there is no telling: nobody is accused.
    func step(of node: Int, beyond drift: Duration, at now: Instant) -> Duration? {
        guard let own = step(of: node, beyond: drift, since: now - memory) else { return nil }
        let jumped = offsets.indices.count { step(of: $0, beyond: drift, since: now - memory) != nil }
        return quorum.isReached(by: jumped) ? nil : own
    }

    /// By how much the node's clock, or ours, has jumped since then, if that is more than `drift`.
    func step(of node: Int, beyond drift: Duration, since start: Instant) -> Duration? {
        guard offsets.count >= Self.fewestNodes, let step = steps[node] else { return nil }
        return step.at >= start && step.size > drift ? step.size : nil
    }

    /// How many microseconds a clock may have run away from ours between two looks at it, at whatever instants of their
    /// intervals those were.
    private func drift(between first: Offset, and second: Offset) -> Int64 {
        let longest = max(second.at.nanoseconds(since: first.sent), first.at.nanoseconds(since: second.sent)) / 1000
        return Int64((driftFactor * Double(longest)).rounded(.up))
    }

    private func microseconds(_ instant: Instant) -> Int64 {
        instant.nanoseconds(since: origin) / 1000
    }

    /// Of an even number the lower one of the middle.
    private static func median(_ values: [Int64]) -> Int64 {
        values.sorted()[(values.count - 1) / 2]
    }
}

extension Duration {
    /// Rounded down.
    var inMicroseconds: Int64 {
        nanoseconds / 1000
    }
}
