/// Decides from a job's records which occurrences have gone wrong, and when to read the records again.
///
/// Redis says what has happened. The auditor's own memory only stands in for a missing account, and keeps one process
/// from repeating a report. Times are in ms since 1970, on the client's wall clock.
struct JobAuditor {
    struct Finding: Equatable {
        enum Kind: Equatable {
            /// This process's body has thrown an error.
            case threw
            /// This process's body has returned after it was cancelled, and may have done all its work.
            case returnedAfterCancellation
            /// The same, during a graceful shutdown.
            case returnedDuringShutdown
            /// The records show a failure, which may be any of those.
            case failed
            /// No end was recorded.
            case unfinished
            /// No run was recorded.
            case missed
            /// No start was recorded, but the records are incomplete.
            case unrecorded
            /// No run could start, because the lock was held at the deadline.
            case blocked(holder: String?)
            /// This process did not see the lock at the deadline, but an earlier run may still be going.
            case behindRun(holder: String?)
            /// The deadline has passed, and the records cannot be read.
            case unknown
        }

        let kind: Kind
        let occurrences: ClosedRange<Int64>
        var count: Int = 1
        /// How far this machine's clock is ahead of the server's, if that is the only reason for the finding.
        var clockLead: Int64?
    }

    struct Review {
        /// What this process has not reported before.
        var findings: [Finding] = []
        /// The account that tells other processes of these reports. Only the holder of the lock may write it.
        var settlement: JobAccount?
        /// Whether the lock is needed, to write that account or to tell a run that is going from one that was cut off.
        var needsLock: Bool = false
        /// Whether the account shows a loss that this process has not read before.
        var showsNewLoss: Bool = false
    }

    /// The latest time during which this process has seen the job's lock held.
    private struct Hold {
        let time: ClosedRange<Int64>
        let holder: String?
    }

    private static let readInterval: Int64 = 30_000
    private static let retryInterval: Int64 = 5_000

    /// Whether an occurrence has gone wrong, and none has succeeded since.
    private(set) var isFailing: Bool = false
    private let terms: JobTerms
    /// When this process's service has started.
    private(set) var started: Int64
    /// This process expects a run for each occurrence after this time.
    private var watched: Int64
    private var reportedRun: Int64?
    private var reportedGap: ClosedRange<Int64>?
    private var lastReadLoss: Int64?
    /// The latest occurrence that the records have shown to this process, or that it has run.
    private var latestKnown: Int64 = 0
    private var hold: Hold?
    private var hasLastReadFailed: Bool = false
    private var lastRead: Int64
    private var nextRead: Int64

    init(_ terms: JobTerms, at now: Int64) {
        self.terms = terms
        started = now
        // A process that has yet to connect has no chance at an occurrence whose deadline is near.
        watched = terms.firstOpen(at: now + JobTerms.grace) - 1
        lastRead = now
        nextRead = now
    }

    mutating func timeUntilRead(at now: Int64) -> Duration {
        if now < lastRead {
            // The clock was set back, so what seemed to be over may still come.
            watched = min(watched, terms.firstOpen(at: now) - 1)
            started = min(started, now)
            reportedGap = nil
            lastRead = now
            nextRead = now
        }
        return .milliseconds(max(nextRead - now, 0))
    }

    /// Tells of a wait for the lock that has failed, or of this process's own run.
    mutating func lockWasHeld(by holder: String?, from start: Int64, until end: Int64) {
        var since: Int64 = min(start, end)
        if let earlier = hold?.time, earlier.upperBound >= since - JobTerms.grace {
            since = min(since, earlier.lowerBound)
        }
        hold = Hold(time: since...end, holder: holder)
    }

    /// Whether an occurrence from before this process's start needs no run. It does not if it is also before the job's
    /// first start, or if the job's previous schedule has had that run.
    func isCovered(_ occurrence: Int64, by records: JobRecords) -> Bool {
        guard occurrence < started else { return false }
        if let firstStart = records.firstStart { return occurrence < firstStart }
        return terms.isCoveredByOtherSchedule(occurrence, in: records)
    }

    func assess(_ records: JobRecords, at now: Int64, isLocked: Bool) -> JobAssessment {
        JobAssessment(records: records, terms: terms, watched: watched, now: now, isLocked: isLocked)
    }

    /// - Parameters:
    ///   - now: the time before the read.
    ///   - isLocked: whether this process has held the job's lock since then.
    ///   - clockLead: how far this machine's clock is ahead of the server's. Other processes trust the account, so it
    ///     gets only what has happened by the server's clock, too.
    mutating func review(_ records: JobRecords, at now: Int64, isLocked: Bool, clockLead: Int64 = 0) -> Review {
        let expected: Int64 = terms.timetable.instant(after: watched)
        if isCovered(expected, by: records) { watched = expected }
        let assessment: JobAssessment = assess(records, at: now, isLocked: isLocked)
        let sharedTime: Int64 = min(now, now - clockLead + JobTerms.grace)
        let settlement: JobAccount? = assess(records, at: sharedTime, isLocked: isLocked).settlement
        let standing: JobAssessment.Standing? = assessment.standing
        hasLastReadFailed = false
        watch(after: assessment)
        isFailing = showsEarlierLoss(assessment)
        var findings: [Finding] = reportRun(in: assessment) + reportGap(in: assessment)
        if clockLead > JobTerms.grace { findings = findings.flatMap { split($0, clockLead: clockLead, at: now) } }
        latestKnown = max(latestKnown, records.latest ?? 0)
        let isUnsettled: Bool = standing == .running || standing == .due || settlement != nil
        planRead(at: now, atLatestAfter: isFailing || isUnsettled ? Self.readInterval : nil)
        return Review(
            findings: findings, settlement: settlement, needsLock: standing == .running || settlement != nil,
            showsNewLoss: noteLoss(in: records.account))
    }

    /// One failure proves little, because the run may be going in another process.
    mutating func readFailed(at now: Int64) -> [Finding] {
        planRead(at: now, atLatestAfter: Self.retryInterval)
        defer { hasLastReadFailed = true }
        guard hasLastReadFailed,
            let gap = terms.timetable.occurrences(after: watched, before: terms.firstOpen(at: now - JobTerms.grace))
        else { return [] }
        return report(.unknown, of: gap.range)
    }

    /// Tells of this process's own run. There is no settlement if the occurrence is still due.
    mutating func runEnded(_ occurrence: Int64, failure: Finding.Kind?, at now: Int64) -> Review {
        let hasSucceeded: Bool = failure == nil
        latestKnown = max(latestKnown, occurrence)
        guard hasSucceeded || terms.guarantee == .atMostOnce || now >= terms.deadline(of: occurrence) else {
            watched = min(watched, occurrence - 1)
            return Review()
        }
        watched = max(watched, occurrence)
        isFailing = false
        nextRead = min(nextRead, hasSucceeded ? .max : now + Self.readInterval)
        return Review(
            findings: failure.map { report($0, of: occurrence) } ?? [],
            settlement: terms.account(of: occurrence, hasSucceeded ? .succeeded : .failed))
    }

    private mutating func watch(after assessment: JobAssessment) {
        guard let latest = assessment.records.latest else { return }
        watched = assessment.standing == .due ? min(watched, latest - 1) : max(watched, latest)
    }

    /// Whether a loss has been reported, by any process, and no run has succeeded since.
    private func showsEarlierLoss(_ assessment: JobAssessment) -> Bool {
        if assessment.standing == .succeeded { return false }
        if assessment.records.account?.isFailing == true { return true }
        return reportedRun != nil && reportedRun == assessment.records.latest
    }

    /// An account stays as it is while others run the job without keeping it, and must not raise the alert for ever.
    private mutating func noteLoss(in account: JobAccount?) -> Bool {
        guard let account, account.isFailing, account.occurrence != lastReadLoss else { return false }
        lastReadLoss = account.occurrence
        return true
    }

    private mutating func reportRun(in assessment: JobAssessment) -> [Finding] {
        guard case .lost(let kind) = assessment.standing, let latest = assessment.records.latest else { return [] }
        return report(kind, of: latest)
    }

    private mutating func reportGap(in assessment: JobAssessment) -> [Finding] {
        guard let gap = assessment.gap else { return [] }
        return report(.missed, of: gap).map {
            Finding(
                kind: kind(ofMissed: $0.occurrences.lowerBound, in: assessment), occurrences: $0.occurrences,
                count: $0.count)
        }
    }

    private func kind(ofMissed occurrence: Int64, in assessment: JobAssessment) -> Finding.Kind {
        // Redis has lost records, or has that of a run whose attempt was not written.
        if assessment.records.latest ?? 0 < latestKnown { return .unrecorded }
        if assessment.records.hasRun(since: occurrence) { return .unrecorded }
        if let hold, hold.time.contains(terms.deadline(of: occurrence)) { return .blocked(holder: hold.holder) }
        guard assessment.standing == .running, let run = assessment.records.lastAttempt, run.result == .unfinished
        else { return .missed }
        return .behindRun(holder: run.holderName)
    }

    /// Separates the occurrences that are lost by the server's clock, too, from those that only seem lost.
    private func split(_ finding: Finding, clockLead: Int64, at now: Int64) -> [Finding] {
        let firstOpen: Int64 = terms.firstOpen(at: now - clockLead)
        let hasHadItsRun: Bool = terms.guarantee == .atMostOnce && [.failed, .unfinished].contains(finding.kind)
        guard finding.occurrences.upperBound >= firstOpen, !hasHadItsRun else { return [finding] }
        guard let lost = terms.timetable.occurrences(after: finding.occurrences.lowerBound - 1, before: firstOpen)
        else {
            return [
                Finding(
                    kind: finding.kind, occurrences: finding.occurrences, count: finding.count, clockLead: clockLead)
            ]
        }
        let open: ClosedRange<Int64> = firstOpen...finding.occurrences.upperBound
        return [
            Finding(kind: finding.kind, occurrences: lost.range, count: lost.count),
            Finding(kind: finding.kind, occurrences: open, count: finding.count - lost.count, clockLead: clockLead),
        ]
    }

    private mutating func report(_ kind: Finding.Kind, of occurrence: Int64) -> [Finding] {
        isFailing = true
        defer { reportedRun = occurrence }
        return reportedRun == occurrence ? [] : [Finding(kind: kind, occurrences: occurrence...occurrence)]
    }

    /// Leaves out the beginning of a gap that has grown since its last report.
    private mutating func report(_ kind: Finding.Kind, of gap: ClosedRange<Int64>) -> [Finding] {
        isFailing = true
        var start: Int64 = gap.lowerBound - 1
        if let reportedGap, reportedGap.contains(gap.lowerBound) { start = reportedGap.upperBound }
        guard let new = terms.timetable.occurrences(after: start, before: gap.upperBound + 1) else { return [] }
        reportedGap = gap
        return [Finding(kind: kind, occurrences: new.range, count: new.count)]
    }

    private mutating func planRead(at now: Int64, atLatestAfter interval: Int64?) {
        lastRead = now
        let deadline: Int64 = terms.deadline(of: terms.firstOpen(at: now - JobTerms.grace))
        nextRead = min(deadline + JobTerms.grace, interval.map { now + $0 } ?? .max)
    }
}
