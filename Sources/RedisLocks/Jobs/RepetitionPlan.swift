/// Decides from a job's records what a repetition by hand may run and write. Times are in ms since 1970.
struct RepetitionPlan {
    enum Decision: Equatable {
        /// Run the body, and record the run as this guarantee does.
        case run(RunGuarantee)
        case succeeded
        /// The records are of that later occurrence, and show nothing of this one.
        case superseded(by: Int64)
        /// The job has no record at all, so nothing shows whether the occurrence has run.
        case unknownJob
        case inFuture
        case notScheduled
    }

    let occurrence: Int64
    let records: JobRecords
    let terms: JobTerms
    let serverTime: Int64
    var isForced: Bool = false

    var decision: Decision {
        guard occurrence <= serverTime else { return .inFuture }
        guard isScheduled || isNamed else { return .notScheduled }
        guard !records.isEmpty || isForced else { return .unknownJob }
        if records.hasSucceeded(occurrence) { return .succeeded }
        let recorded: [Int64] = [records.lastRun?.occurrence, records.lastAttempt?.occurrence].compactMap(\.self)
        if let latest = recorded.max(), latest > occurrence { return .superseded(by: latest) }
        // If the record came after the body, a service whose clock is behind could repeat a call that was killed.
        return .run(serverTime < terms.deadline(of: occurrence) ? terms.guarantee : .atMostOnce)
    }

    /// The account to write before the body; `nil` if the stored one already covers this occurrence.
    var openingAccount: JobAccount? {
        guard isScheduled, occurrence > records.account?.occurrence ?? -1 else { return nil }
        let isFailing: Bool = records.account?.isFailing == true || !unreportedLosses.isEmpty
        return terms.account(of: occurrence, isFailing ? .recovering : .running)
    }

    /// The earlier losses that no process has reported yet. The records of this occurrence will replace theirs.
    var unreportedLosses: [JobAuditor.Finding] {
        let start: Int64 = min(serverTime, terms.deadline(of: occurrence) - 1)
        var auditor = JobAuditor(terms, at: start)
        return auditor.review(records, at: start, isLocked: true).findings.filter {
            $0.occurrences.upperBound < occurrence
        }
    }

    /// Whether a service may have recorded this occurrence without hearing so. It would ask again, and then start its run.
    var hasPendingStart: Bool {
        guard serverTime < terms.deadline(of: occurrence) + JobTerms.grace else { return false }
        return records.lastRun?.occurrence == occurrence && records.lastAttempt?.occurrence != occurrence
    }

    /// The account to write after a success; `nil` if the stored one is of a later occurrence, whose alert must stay.
    var closingAccount: JobAccount? {
        guard var account = openingAccount ?? records.account, account.occurrence == occurrence else { return nil }
        account.outcome = .succeeded
        return account
    }

    private var isScheduled: Bool { occurrence >= 0 && terms.timetable.instant(after: occurrence - 1) == occurrence }

    /// The records may be those of an earlier schedule.
    private var isNamed: Bool {
        [records.lastRun?.occurrence, records.lastAttempt?.occurrence, records.account?.occurrence].contains(occurrence)
    }
}
