/// The times of batches, turns, rounds and pacing. They depend on each other, so all are derived from ``stall``.
package enum BatchTimes {
    /// After this time, a batch gives up its place and its lease. A healthy one takes a small fraction of it.
    package static let stall: Duration = .milliseconds(500)
    /// A process counts as slow a little before its batches stall, so that it adapts before they are overtaken.
    package static let slowFraction: Double = 0.6
    /// A longer write is a freeze, and says nothing about the next one.
    package static let slowestWrite: Duration = stall * 4
    /// The repetition of an overtaken write keeps its lease this many times as long, so that a slow write ends at all.
    package static let stallGrowth: Int = 4
    /// The writes of a slow process vary, so they stall only at this multiple of the previous one.
    package static let slowWriteMargin: Double = 1.5
    /// After a slow write, other processes get this fraction of its time, which is enough for a few healthy writes.
    package static let gapFraction: Double = 0.125

    /// The shortest first round covers a few healthy writes. The longest outlasts a stalled one, which is not blocked.
    static let firstRounds: ClosedRange<Duration> = stall / 5...stall * 1.2
    /// This outlasts most slow writes, and bounds how long a set keeps free names from others.
    static let longestRound: Duration = slowestWrite * 0.8

    /// A batch that waits for its turn stalls at this multiple of that wait, which leaves it time to write.
    package static let turnStallMargin: Double = 1.25
    /// The shortest wait fits into the stall time, and the longest covers the slowest write.
    package static let turnWaits: ClosedRange<Duration> = stall / turnStallMargin...slowestWrite
    /// In Redis, the wait for the turn is this much longer, so that even the shortest one outlasts a stalled holder.
    package static let redisTurnMargin: Double = firstRounds.upperBound / turnWaits.lowerBound
    /// Finding out that batches still conflict wastes up to one stall time, so they take turns for several.
    package static let turnPeriod: Duration = stall * 6
    /// In a slow process, it wastes a slow write.
    package static let slowTurnPeriod: Duration = slowestWrite * 5
    /// While the conflicts continue, each period is this many times as long as the one before.
    package static let turnPeriodGrowth: Int = 4
    /// After a rush, batches are back to running side by side within this time.
    package static let longestTurnPeriod: Duration = turnPeriod * 16
    /// A call may wait for others for this fraction of the latest batch's time, which its caller hardly notices.
    package static let lingerFraction: Double = 0.1
    /// If batches are so quick that the wait would be shorter, calls start at once.
    package static let lingers: ClosedRange<Duration> = .milliseconds(2) ... .milliseconds(20)
    /// A bucket that has made a batch start over is locked first for this long, which covers many batches.
    package static let obstruction: Duration = stall * 2
}
