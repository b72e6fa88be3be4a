/// Decides from a job's records which occurrences have gone wrong, and when to read the records again.
///
/// Redis says what has happened. The auditor's own memory only stands in for a missing account, and keeps one process
/// from repeating a report. Times are in ms since 1970, on the client's wall clock.
struct JobAuditor {
    struct Finding: Equatable {
        enum Kind {
            case failed
            /// No end was recorded.
            case unfinished
            /// No run was recorded.
            case missed
            /// The deadline has passed, and the records cannot be read.
            case unknown
        }

        let kind: Kind
        let occurrences: ClosedRange<Int64>
        var count: Int = 1
    }

    struct Review {
        /// What this process has not reported before.
        var findings: [Finding] = []
        /// The account that tells other processes of these reports. Only the holder of the lock may write it.
        var settlement: JobAccount?
        /// Whether the lock is needed, to write that account or to tell a run that is going from one that was cut off.
        var needsLock: Bool = false
    }

    private enum Standing: Equatable {
        case succeeded
        case reported
        /// A run may be going.
        case running
        /// Nothing runs, but a run may start until the deadline.
        case due
        case lost(Finding.Kind)
    }

    private static let readInterval: Int64 = 30_000
    private static let retryInterval: Int64 = 5_000
    /// A process that got the lock just before a deadline, or whose clock is behind, may record its start this much later.
    private static let grace: Int64 = 5_000

    /// Whether an occurrence has gone wrong, and none has succeeded since.
    private(set) var isFailing: Bool = false
    private let terms: JobTerms
    /// This process expects a run for each occurrence after this time.
    private var watched: Int64
    private var reportedRun: Int64?
    private var reportedGap: ClosedRange<Int64>?
    private var hasLastReadFailed: Bool = false
    private var lastRead: Int64
    private var nextRead: Int64

    init(_ terms: JobTerms, at now: Int64) {
        self.terms = terms
        // A process that has yet to connect has no chance at an occurrence whose deadline is near.
        watched = terms.firstOpen(at: now + Self.grace) - 1
        lastRead = now
        nextRead = now
    }

    mutating func timeUntilRead(at now: Int64) -> Duration {
        if now < lastRead {
            // The clock was set back, so what seemed to be over may still come.
            watched = min(watched, terms.firstOpen(at: now) - 1)
            reportedGap = nil
            lastRead = now
            nextRead = now
        }
        return .milliseconds(max(nextRead - now, 0))
    }

    /// `now` is the time before the read. `isLocked` says whether this process has held the job's lock since then.
    mutating func review(_ records: JobRecords, at now: Int64, isLocked: Bool) -> Review {
        var review: Review = Review()
        var isPending: Bool = false
        let closed: Int64 = isLocked ? now : now - Self.grace
        hasLastReadFailed = false
        isFailing = records.account?.isFailing ?? false
        if let latest = records.latest {
            let standing: Standing = standing(of: latest, in: records, at: closed, isLocked: isLocked)
            watched = standing == .due ? min(watched, latest - 1) : max(watched, latest)
            switch standing {
            case .succeeded:
                isFailing = false
                // The attempt of a repetition by hand may expire long before the account does.
                if records.account?.outcome != .succeeded, records.isAccountCurrent {
                    isPending = true
                    review.settlement = records.account
                    review.settlement?.outcome = .succeeded
                }
            case .reported: break
            case .running, .due:
                isPending = true
                isFailing = isFailing || reportedRun == latest
                review.needsLock = standing == .running
            case .lost(let kind):
                review.findings = report(kind, of: latest)
                // The occurrence may belong to another schedule, and must not begin a gap of this one.
                let foreign: JobAccount = JobAccount(
                    occurrence: latest, outcome: .failed, next: 0, schedule: JobAccount.unknownSchedule)
                review.settlement = records.isAccountCurrent ? records.account : foreign
                review.settlement?.outcome = .failed
            }
        }
        // Once a gap is certain, its newest occurrences join it, so that it stays one message.
        if let gap = terms.timetable.occurrences(after: startOfGap(in: records), before: terms.firstOpen(at: now)),
            terms.deadline(of: gap.range.lowerBound) <= closed
        {
            review.findings += report(.missed, of: gap.range)
            review.settlement = terms.account(of: gap.range.upperBound, .failed)
        }
        review.needsLock = review.needsLock || review.settlement != nil
        planRead(at: now, atLatestAfter: isFailing || isPending ? Self.readInterval : nil)
        return review
    }

    /// One failure proves little, because the run may be going in another process.
    mutating func readFailed(at now: Int64) -> [Finding] {
        planRead(at: now, atLatestAfter: Self.retryInterval)
        defer { hasLastReadFailed = true }
        guard hasLastReadFailed,
            let gap = terms.timetable.occurrences(after: watched, before: terms.firstOpen(at: now - Self.grace))
        else { return [] }
        return report(.unknown, of: gap.range)
    }

    /// Tells of this process's own run. There is no settlement if the occurrence is still due.
    mutating func runEnded(_ occurrence: Int64, hasSucceeded: Bool, at now: Int64) -> Review {
        guard hasSucceeded || terms.guarantee == .atMostOnce || now >= terms.deadline(of: occurrence) else {
            watched = min(watched, occurrence - 1)
            return Review()
        }
        watched = max(watched, occurrence)
        isFailing = false
        nextRead = min(nextRead, hasSucceeded ? .max : now + Self.readInterval)
        return Review(
            findings: hasSucceeded ? [] : report(.failed, of: occurrence),
            settlement: terms.account(of: occurrence, hasSucceeded ? .succeeded : .failed))
    }

    private func standing(of latest: Int64, in records: JobRecords, at now: Int64, isLocked: Bool) -> Standing {
        let outcome: JobAccount.Outcome? = records.account?.occurrence == latest ? records.account?.outcome : nil
        let result: RunAttempt.Result? = records.lastAttempt?.occurrence == latest ? records.lastAttempt?.result : nil
        // A repetition by hand appears only in the last attempt.
        if outcome == .succeeded || result == .succeeded { return .succeeded }
        if outcome == .failed { return .reported }
        let mayStart: Bool = now < terms.deadline(of: latest) && (result == nil || terms.guarantee == .untilDone)
        if mayStart { return result == .unfinished && !isLocked ? .running : .due }
        if result == .failed { return .lost(.failed) }
        guard isLocked else { return .running }
        return .lost(result == nil ? .missed : .unfinished)
    }

    /// Only a current account of the same schedule shows what was due before this process started.
    private func startOfGap(in records: JobRecords) -> Int64 {
        guard let account = records.account, records.isAccountCurrent, terms.hasSchedule(of: account) else {
            return max(watched, records.latest ?? 0)
        }
        return account.occurrence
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
        let deadline: Int64 = terms.deadline(of: terms.firstOpen(at: now - Self.grace))
        nextRead = min(deadline + Self.grace, interval.map { now + $0 } ?? .max)
    }
}
