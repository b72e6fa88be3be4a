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
    /// The buckets whose batches wait for the writes under way; `nil` for all.
    private var scope: Set<Bucket>? = []

    func holdsBack(_ buckets: [Bucket]) -> Bool { nextStart != nil && scope?.isDisjoint(with: buckets) != true }

    func isInGap(at now: ContinuousClock.Instant) -> Bool { gapEnd.map { now < $0 } ?? false }

    mutating func started(holdingBack buckets: @autoclosure () -> [Bucket]?, at now: ContinuousClock.Instant) {
        guard let slowWriteTime else { return }
        nextStart = now + slowWriteTime * 9 / 8
        scope = buckets().flatMap { scope?.union($0) }
    }

    mutating func finished(after time: Duration, stallTime: Duration, at now: ContinuousClock.Instant) {
        slowWriteTime = time.isSlow(for: stallTime) ? min(time, Self.longestWrite) : nil
        gapEnd = slowWriteTime.map { now + $0 / 8 }
        nextStart = gapEnd
        scope = []
    }
}
