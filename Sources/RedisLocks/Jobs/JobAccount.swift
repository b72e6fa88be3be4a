/// What has become of a scheduled job's latest occurrence. It is for reports, and decides about a run only after a
/// change of the schedule.
package struct JobAccount: Sendable, Equatable {
    package enum Outcome: String, Sendable {
        /// A run was about to start, and has recorded no end.
        case running
        /// The same, after an occurrence that has not succeeded.
        case recovering
        case succeeded
        /// The occurrence has not succeeded, and a process has reported that.
        case failed
    }

    /// Stands for the schedule of a run that kept no account.
    static let unknownSchedule: String = "unknown"

    /// In ms since 1970.
    let occurrence: Int64
    var outcome: Outcome
    /// The following occurrence, by the writer's schedule.
    let next: Int64
    /// The writer's fencing token, which orders the accounts of several nodes.
    var token: Int64 = 0
    let schedule: String

    var isFailing: Bool { outcome == .failed || outcome == .recovering }
    private var hasEnded: Bool { outcome == .failed || outcome == .succeeded }

    /// The schedule comes last, because it contains spaces.
    package var record: String { "\(occurrence) \(outcome.rawValue) \(next) \(token) \(schedule)" }

    static func latest(of accounts: [JobAccount]) -> JobAccount? {
        accounts.max { ($0.token, $0.hasEnded ? 1 : 0) < ($1.token, $1.hasEnded ? 1 : 0) }
    }
}

extension JobAccount {
    package init?(record: [UInt8]) {
        let words: [String] = record.split(separator: UInt8(ascii: " "), maxSplits: 4)
            .map { String(decoding: $0, as: UTF8.self) }
        guard words.count == 5, let occurrence = Int64(words[0]), let outcome = Outcome(rawValue: words[1]),
            let next = Int64(words[2]), let token = Int64(words[3])
        else { return nil }
        self.init(occurrence: occurrence, outcome: outcome, next: next, token: token, schedule: words[4])
    }
}

/// All that Redis knows about a job.
struct JobRecords {
    let account: JobAccount?
    let lastRun: LockStatus.Run?
    let lastAttempt: RunAttempt?
    /// The earliest start of the job's service. It is read only if it can decide about a run.
    var firstStart: Int64?

    init(accounts: [JobAccount], runs: [LockStatus.Run], attempts: [RunAttempt]) {
        // Arithmetic on the time in a damaged key could overflow.
        account = JobAccount.latest(of: accounts.filter { Timetable.times.contains($0.occurrence) })
        lastRun = LockStatus.Run.latest(of: runs)
        lastAttempt = RunAttempt.latest(of: attempts.filter { Timetable.times.contains($0.occurrence) }, since: lastRun)
    }

    /// The latest occurrence that has begun or has been reported.
    var latest: Int64? { [account?.occurrence, lastAttempt?.occurrence].compactMap(\.self).max() }

    /// Whether that occurrence, or a later one, counts as run.
    func hasRun(since occurrence: Int64) -> Bool {
        guard let lastRun else { return false }
        return lastRun.occurrence >= occurrence
    }

    /// Whether that very occurrence is the last run, and was not forgotten.
    func isRecorded(_ occurrence: Int64) -> Bool { lastRun?.occurrence == occurrence && lastRun?.isForgotten == false }

    func hasSucceeded(_ occurrence: Int64) -> Bool {
        if let account, account.occurrence == occurrence, account.outcome == .succeeded { return true }
        return lastAttempt?.occurrence == occurrence && lastAttempt?.result == .succeeded
    }

    var isEmpty: Bool { account == nil && lastRun == nil && lastAttempt == nil }

    /// Whether the account knows of the last run. It does not if `runOnce` has run the job.
    var isAccountCurrent: Bool {
        guard let account else { return false }
        return account.occurrence == latest && account.occurrence >= lastRun?.occurrence ?? 0
    }
}
