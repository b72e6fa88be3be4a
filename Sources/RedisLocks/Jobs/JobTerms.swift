/// When a job's occurrences may start, and how often. Times are in ms since 1970, on the client's wall clock.
struct JobTerms: Sendable {
    /// A process that got the lock just before a deadline, or whose clock is behind, may record its start this much later.
    static let grace: Int64 = 5_000
    /// How far an occurrence may be ahead of the server's clock. A greater lead would let one fast clock suppress many runs.
    static let maximumLead: Duration = .seconds(5)

    let timetable: Timetable
    let startingDeadline: Duration
    let guarantee: RunGuarantee

    /// Whether a new job skips an occurrence from before its first start, which a crontab may have run.
    var beginsAtFirstStart: Bool { guarantee == .atMostOnce && timetable.period == nil }

    func deadline(of occurrence: Int64) -> Int64 {
        min(occurrence + startingDeadline.milliseconds, timetable.instant(after: occurrence))
    }

    /// Returns the first occurrence whose deadline has not passed.
    func firstOpen(at now: Int64) -> Int64 {
        // Look back no further than necessary, because a long deadline can span millions of occurrences.
        let limit: Int64 = startingDeadline.milliseconds
        var span: Int64 = 1000
        while span < limit, timetable.instant(after: now - span) > now { span *= 2 }
        var candidate: Int64 = timetable.instant(after: now - min(span, limit))
        while timetable.instant(after: candidate) <= now { candidate = timetable.instant(after: candidate) }
        return candidate
    }

    func account(of occurrence: Int64, _ outcome: JobAccount.Outcome) -> JobAccount {
        JobAccount(
            occurrence: occurrence, outcome: outcome, next: timetable.instant(after: occurrence),
            schedule: timetable.description)
    }

    func hasOtherSchedule(than account: JobAccount) -> Bool {
        account.schedule != JobAccount.unknownSchedule && !hasSchedule(of: account)
    }

    /// Whether a run for this occurrence would repeat the last run of another schedule, which is nearer to it than that
    /// schedule's next run. `.untilDone` prefers a repetition to a loss.
    func isCoveredByOtherSchedule(_ occurrence: Int64, in records: JobRecords) -> Bool {
        guard guarantee == .atMostOnce, let account = records.account, hasOtherSchedule(than: account) else {
            return false
        }
        guard records.isRecorded(account.occurrence), account.next > occurrence else { return false }
        return occurrence - account.occurrence < account.next - occurrence
    }

    /// The next occurrence differs if the account's writer has other rules for the time zone.
    func hasSchedule(of account: JobAccount) -> Bool {
        account.schedule == timetable.description && account.next == timetable.instant(after: account.occurrence)
    }
}
