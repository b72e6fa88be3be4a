import Logging

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// An occurrence that was not run here, and whether the job's record shows that it has run elsewhere.
struct SkippedRun {
    let name: String
    let occurrence: Int64
    /// `nil` for a calendar schedule, or if the caller named the occurrence.
    let period: Duration?
    /// How long the caller waited in vain for the job's lock; `nil` if it got the lock.
    let wait: Duration?
    /// `nil` if they could not be read.
    let records: JobRecords?
    /// Whether the caller named the occurrence, as a repetition by hand does.
    var isNamedByCaller: Bool = false
    /// Whether the last attempt is unfinished, although its process no longer holds the lock.
    var isAttemptCutOff: Bool = false
    /// Whether the job's account shows this occurrence under another schedule.
    var wasRunByOtherSchedule: Bool = false

    /// A caller that waits less may have lost the race to one that has not yet recorded its start.
    private static let timeToRecord: Duration = .seconds(1)

    private var lastRun: LockStatus.Run? { records?.lastRun }
    private var lastAttempt: RunAttempt? { records?.lastAttempt }

    /// The attempt that may have the lock, of this occurrence or an earlier one.
    var unfinishedAttempt: RunAttempt? {
        guard let lastAttempt, lastAttempt.occurrence <= occurrence else { return nil }
        return lastAttempt.result == .unfinished ? lastAttempt : nil
    }

    /// Whether this occurrence still needs a caller, because it is neither recorded nor running.
    var isDue: Bool {
        if isDone || isSuperseded { return false }
        return unfinishedAttempt?.occurrence != occurrence || isAttemptCutOff
    }

    /// What to tell a caller of `runOnce` that has this guarantee.
    func outcome<Result>(for guarantee: RunGuarantee) -> RunOutcome<Result> {
        let hadLock: Bool = wait == nil
        guard isDone, let lastAttempt, lastAttempt.occurrence == occurrence else {
            return hadLock || isSuperseded ? .alreadyDone : .runningElsewhere
        }
        if records?.hasSucceeded(occurrence) == true { return .alreadyDone }
        if lastAttempt.result == .failed { return .alreadyAttempted(lastAttempt) }
        guard hadLock || isAttemptCutOff else { return .runningElsewhere }
        // With `.untilDone`, only a success writes the record.
        return guarantee == .untilDone ? .alreadyDone : .alreadyAttempted(lastAttempt)
    }

    private var isBehindEarlierRun: Bool {
        wait != nil && unfinishedAttempt != nil && lastAttempt?.occurrence != occurrence
    }

    private var isDone: Bool { records?.isRecorded(occurrence) == true }
    private var isSuperseded: Bool { lastRun?.occurrence ?? occurrence > occurrence }

    /// Tells the operator, unless the skip is an ordinary duplicate.
    func report(to client: LockClient) {
        guard let warning else { return }
        client.observer.serviceLogger.warning(
            "A periodic job was skipped", metadata: ["names": [.string(name)], "reason": "\(warning)"])
        client.configuration.onUnexplainedSkip?(warning)
    }

    private var warning: String? {
        guard let (reason, advice) = explanation else { return nil }
        let start = lastAttempt.map { attempt in
            let holder = attempt.holderName.map { " by \(HolderName.quoted($0))" } ?? ""
            let schedule = attempt.period.map { ", with a period of \($0.inSeconds)" } ?? ""
            return " The last run was started\(holder) for \(Self.describe(attempt.occurrence))\(schedule)."
        }
        return
            "The job \([name].quoted) was skipped for \(Self.describe(occurrence)), because \(reason).\(start ?? "") "
            + advice
    }

    private static func describe(_ occurrence: Int64) -> String {
        "occurrence \(occurrence) (\(Date(timeIntervalSince1970: Double(occurrence / 1000)).ISO8601Format()))"
    }

    private static let separateNames: String = "If several schedules share this name, give each its own."

    private var explanation: (reason: String, advice: String)? {
        if let later = lastRun?.occurrence, later > occurrence {
            return ("the later \(Self.describe(later)) is recorded", adviceAfterLaterRun)
        }
        let attempt = lastAttempt?.occurrence == occurrence ? lastAttempt : nil
        if attempt != nil && hasOtherPeriod || wasRunByOtherSchedule {
            return ("another schedule has the same occurrence", Self.separateNames)
        }
        if isDone { return nil }
        let patience: String = hasOtherPeriod ? Self.separateNames : "Let it wait longer for the lock."
        if isAttemptCutOff {
            let advice: String = "That run may have succeeded, so check its work. \(patience)"
            return ("its last run was cut off, and its lock was held for another purpose", advice)
        }
        if isBehindEarlierRun {
            let advice: String = "Shorten the job, start it less often, or let it wait longer for the lock."
            return ("the earlier run is not over", hasOtherPeriod ? Self.separateNames : advice)
        }
        if attempt?.result == .unfinished { return nil }
        guard let wait else {
            return ("a node counts it as done, but its record could not be read", "Check the job's status.")
        }
        guard wait >= Self.timeToRecord || lastAttempt?.result == .unfinished else { return nil }
        return ("it is due, but its lock was held for another purpose", patience)
    }

    /// An attempt without a period may be a repetition of this very schedule.
    private var hasOtherPeriod: Bool { lastAttempt?.period != nil && lastAttempt?.period != period }

    private var adviceAfterLaterRun: String {
        guard isNamedByCaller else { return "\(Self.separateNames) Otherwise, compare your machines' clocks." }
        return
            "No occurrence can run after a later one, but docs/locks/jobs.md#repeating-a-run-that-failed "
            + "shows how to make up for it. If this was no repetition, check that no other schedule has this name, and "
            + "compare your machines' clocks."
    }
}
