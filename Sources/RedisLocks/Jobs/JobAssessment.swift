/// What a job's records show at one time. Times are in ms since 1970.
struct JobAssessment {
    enum Standing: Equatable {
        case succeeded
        case reported
        /// A run may be going.
        case running
        /// Nothing runs, but a run may start until the deadline.
        case due
        case lost(JobAuditor.Finding.Kind)
    }

    let records: JobRecords
    let terms: JobTerms
    /// The process expects a run for each occurrence after this time.
    let watched: Int64
    let now: Int64
    /// Whether the process has held the job's lock since `now`.
    let isLocked: Bool

    /// No run can start any more for a deadline up to this time.
    private var closed: Int64 { isLocked ? now : now - JobTerms.grace }

    /// What has become of the latest occurrence in the records; `nil` if they have none.
    var standing: Standing? {
        guard let latest = records.latest else { return nil }
        let outcome: JobAccount.Outcome? = records.account?.occurrence == latest ? records.account?.outcome : nil
        let result: RunAttempt.Result? = records.lastAttempt?.occurrence == latest ? records.lastAttempt?.result : nil
        // A repetition by hand appears only in the last attempt.
        if outcome == .succeeded || result == .succeeded { return .succeeded }
        if outcome == .failed { return .reported }
        let mayStart: Bool = closed < terms.deadline(of: latest) && (result == nil || terms.guarantee == .untilDone)
        if mayStart { return result == .unfinished && !isLocked ? .running : .due }
        if result == .failed { return .lost(.failed) }
        guard isLocked else { return .running }
        guard result == nil else { return .lost(.unfinished) }
        // A run goes ahead even if its attempt cannot be written, but with `.atMostOnce` only after its record.
        let mayHaveRun: Bool = terms.guarantee == .untilDone || records.hasRun(since: latest)
        return .lost(mayHaveRun ? .unrecorded : .missed)
    }

    /// The later occurrences that have had no run. Once a gap is certain, its newest occurrences join it, so that it
    /// stays one message.
    var gap: ClosedRange<Int64>? {
        let missed = terms.timetable.occurrences(after: startOfGap, before: terms.firstOpen(at: now))
        guard let range = missed?.range else { return nil }
        return terms.deadline(of: range.lowerBound) <= closed ? range : nil
    }

    /// The account that tells other processes what has happened; `nil` if the stored one does.
    var settlement: JobAccount? {
        if let gap { return terms.account(of: gap.upperBound, .failed) }
        switch standing {
        // The attempt of a repetition by hand may expire long before the account does.
        case .succeeded where records.account?.outcome != .succeeded: return currentAccount(as: .succeeded)
        case .lost: return currentAccount(as: .failed) ?? records.latest.map(Self.foreignFailure)
        default: return nil
        }
    }

    private func currentAccount(as outcome: JobAccount.Outcome) -> JobAccount? {
        guard var account = records.account, records.isAccountCurrent else { return nil }
        account.outcome = outcome
        return account
    }

    /// The occurrence may belong to another schedule, and must not begin a gap of this one.
    private static func foreignFailure(of occurrence: Int64) -> JobAccount {
        JobAccount(occurrence: occurrence, outcome: .failed, next: 0, schedule: JobAccount.unknownSchedule)
    }

    /// Only a current account of the same schedule shows what was due before this process started.
    private var startOfGap: Int64 {
        let latest: Int64 = records.latest ?? 0
        if let account = records.account, records.isAccountCurrent, terms.hasSchedule(of: account) { return latest }
        return standing == .due ? latest : max(watched, latest)
    }
}
