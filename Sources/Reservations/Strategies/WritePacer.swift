/// Makes a process whose writes are slow take its leases all at once, and leave a gap before the next ones.
///
/// Otherwise it would always hold one popular name or another, and each batch of a healthy process would wait for one
/// more slow write.
struct WritePacer {
    private static let longestWrite: Duration = .seconds(2)

    /// How long the latest write took, or `nil` if it was not slow.
    private(set) var slowWriteTime: Duration?
    /// No lease is requested before this time.
    private(set) var nextStart: ContinuousClock.Instant?
    private var gapEnd: ContinuousClock.Instant?

    func isInGap(at now: ContinuousClock.Instant) -> Bool { gapEnd.map { now < $0 } ?? false }

    mutating func started(at now: ContinuousClock.Instant) {
        nextStart = slowWriteTime.map { now + $0 * 9 / 8 }
    }

    mutating func finished(after time: Duration, stallTime: Duration, at now: ContinuousClock.Instant) {
        slowWriteTime = time.isSlow(for: stallTime) ? min(time, Self.longestWrite) : nil
        gapEnd = slowWriteTime.map { now + $0 / 8 }
        nextStart = gapEnd
    }
}
