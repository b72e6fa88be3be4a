import Reactor

/// What is known about the clocks of the nodes, by which they expire keys, and clients propose tokens.
///
/// A node read its clock at some instant between our request and its answer, so its offset to our clock lies in an
/// interval. Only what the intervals prove counts: a slow answer widens an interval and never accuses anybody. Offsets are
/// kept from earlier answers, so nobody is waited for.
package struct ClockWatch: ~Copyable {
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
    private let majority: Int
    private let origin: Instant
    private var offsets: [Offset?]
    private var steps: [Step?]

    /// With fewer nodes there is nobody to compare with: of two clocks that differ, either may be right.
    package static let fewestNodes = 3

    static func canCompare(_ nodes: Int) -> Bool { nodes >= fewestNodes }

    /// Of a lone node's clock only a jump is told to the log: a look now and then is enough for that.
    func isWorthALook(at reading: ClockReading, of node: Int) -> Bool {
        guard offsets.count == 1, let last = offsets[node] else { return true }
        return reading.received >= last.at + .seconds(1)
    }

    package init(
        nodes: Int, maximumSkew: Duration, driftFactor: Double, memory: Duration, origin: Instant
    ) {
        self.maximumSkew = maximumSkew
        self.driftFactor = driftFactor
        self.memory = memory
        self.origin = origin
        majority = nodes / 2 + 1
        offsets = Array(repeating: nil, count: nodes)
        steps = Array(repeating: nil, count: nodes)
    }

    /// Notes an answer. Returns by how much the node's clock has certainly jumped since its answer before, against ours and
    /// beyond what drift explains; zero when it has not.
    @discardableResult
    package mutating func observe(_ reading: ClockReading, of node: Int) -> Duration {
        let low = reading.server - microseconds(reading.received)
        var new = Offset(
            low: low, high: reading.server - microseconds(reading.sent), sent: reading.sent,
            at: reading.received, best: low)
        guard let old = offsets[node] else {
            note(new, of: node)
            return .zero
        }
        guard new.at >= old.at else { return .zero }
        let drifted = drift(between: old, and: new)
        new.best = min(max(low, old.best - drifted), new.high)
        note(new, of: node)
        let size = Duration.microseconds(max(0, new.low - old.high - drifted, old.low - new.high - drifted))
        if size > .zero {
            let before = steps[node].map { $0.at + memory > new.at ? $0.size : .zero } ?? .zero
            steps[node] = Step(size: max(size, before), at: new.at)
        }
        return size
    }

    /// The last jump was found out at that instant. What arrived together with the reading that proved it was dealt with before, so leases
    /// that were confirmed by it are older than the jump.
    package mutating func noteStep(of node: Int, at now: Instant) {
        steps[node]?.at = now
    }

    /// Moves the list out while it changes: so the compiler can prove that no two accesses overlap.
    private mutating func note(_ offset: Offset, of node: Int) {
        var changing: [Offset?] = []
        swap(&changing, &offsets)
        changing[node] = offset
        swap(&changing, &offsets)
    }

    /// What the nodes' clocks show now, in microseconds: their median, and too little rather than too much, for a token that is ahead
    /// of them may be forgotten. `nil` before a majority has told.
    func time(at now: Instant) -> Int64? {
        let known = offsets.count { $0 != nil }
        guard known >= majority else { return nil }
        // Asked for with each lock: to sort them would take memory.
        for case let offset? in offsets {
            let candidate = least(offset, at: now)
            let less = offsets.count { $0.map { least($0, at: now) < candidate } ?? false }
            let equal = offsets.count { $0.map { least($0, at: now) == candidate } ?? false }
            if (less..<less + equal).contains((known - 1) / 2) { return microseconds(now) + candidate }
        }
        return nil
    }

    /// Our clock may have run ahead since the node's was read: for hours, if nobody wanted a lock.
    private func least(_ offset: Offset, at now: Instant) -> Int64 {
        if Mutant.isOn(.driftSinceReadingIgnored) { return offset.best }
        return offset.best - Int64(driftFactor * Double(max(now.nanoseconds(since: offset.at), 0) / 1000))
    }

    /// How far the node's clock is certainly off the others' median, if that is too far for its vote to count.
    package func skew(of node: Int) -> Duration? {
        guard offsets.count >= Self.fewestNodes, let own = offsets[node], mayBeOff(own) else { return nil }
        let known = offsets.compactMap(\.self)
        guard known.count >= Self.fewestNodes else { return nil }
        // Our own clock drifts, too: what was measured at another time has moved since, as much as drift allows.
        let low = Self.median(known.map { $0.low - drift(between: $0, and: own) })
        let high = Self.median(known.map { $0.high + drift(between: $0, and: own) })
        let distance = Duration.microseconds(max(0, own.low - high, low - own.high))
        return distance > maximumSkew ? distance : nil
    }

    /// Whether it is far from any other one, and so perhaps from the median. Mostly it is not, which is found out without memory.
    private func mayBeOff(_ own: Offset) -> Bool {
        let limit = maximumSkew.inMicroseconds
        for case let other? in offsets {
            let drifted = drift(between: other, and: own)
            if own.low - other.high - drifted > limit || other.low - drifted - own.high > limit { return true }
        }
        return false
    }

    /// By how much the node's clock has jumped within the life of leases that may still be out, if that is more than
    /// `drift`, the tolerance of the lease that is asked for: it may have let another holder's key expire early.
    ///
    /// When a majority has jumped it is as likely our own clock that did, and there is no telling: nobody is accused.
    package func step(of node: Int, beyond drift: Duration, at now: Instant) -> Duration? {
        guard let own = step(of: node, beyond: drift, since: now - memory) else { return nil }
        let jumped = offsets.indices.count { step(of: $0, beyond: drift, since: now - memory) != nil }
        return jumped < majority ? own : nil
    }

    /// By how much the node's clock, or ours, has jumped since then, if that is more than `drift`.
    package func step(of node: Int, beyond drift: Duration, since start: Instant) -> Duration? {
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
