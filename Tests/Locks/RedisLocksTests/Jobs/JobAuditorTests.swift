import Testing

@testable import RedisLocks

@Suite("What a process reports of a job")
struct JobAuditorTests {
    struct Row: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var guarantee = RunGuarantee.atMostOnce
        var account: (Int64, JobAccount.Outcome)?
        var attempt: (Int64, RunAttempt.Result)?
        var now: Int64
        var isLocked = false
        /// What ``summary(of:by:)`` must return.
        let expected: String
    }

    private static let rows: [Row] = [
        Row(testDescription: "a new job", now: 610, expected: ""),
        Row(testDescription: "a success", account: (600, .succeeded), now: 900, expected: ""),
        Row(testDescription: "a reported failure", account: (600, .failed), now: 900, expected: "failing"),
        Row(
            testDescription: "a run that may be going", account: (600, .running), attempt: (600, .unfinished), now: 900,
            expected: "lock"),
        Row(
            testDescription: "a run after a loss", account: (600, .recovering), attempt: (600, .unfinished), now: 900,
            expected: "lock, failing"),
        Row(
            testDescription: "a run that was cut off", account: (600, .running), attempt: (600, .unfinished), now: 610,
            isLocked: true, expected: "unfinished 600, write 600 failed, lock, failing"),
        Row(
            testDescription: "a run that was cut off, and may be repeated", guarantee: .untilDone,
            account: (600, .running), attempt: (600, .unfinished), now: 610, isLocked: true, expected: ""),
        Row(
            testDescription: "a record without a start, before the deadline", account: (600, .running), now: 719,
            isLocked: true, expected: ""),
        Row(
            testDescription: "a record without a start, at the deadline", account: (600, .running), now: 720,
            isLocked: true, expected: "missed 600, write 600 failed, lock, failing"),
        Row(
            testDescription: "a failure that kept no account", attempt: (600, .failed), now: 610,
            expected: "failed 600, write 600 failed, lock, failing"),
        Row(
            testDescription: "a repetition by hand", account: (600, .failed), attempt: (600, .succeeded), now: 900,
            expected: "write 600 succeeded, lock"),
        Row(testDescription: "a deadline that has just passed", account: (0, .succeeded), now: 724, expected: ""),
        Row(
            testDescription: "a missed occurrence", account: (0, .succeeded), now: 725,
            expected: "missed 600, write 600 failed, lock, failing"),
        Row(
            testDescription: "a gap, whose newest occurrence joins it", account: (0, .succeeded), now: 1920,
            expected: "missed 600-1800 x3, write 1800 failed, lock, failing"),
        Row(
            testDescription: "a failure and then a gap", account: (0, .running), attempt: (0, .failed), now: 900,
            expected: "failed 0, missed 600, write 600 failed, lock, failing"),
        Row(
            testDescription: "an outdated account", account: (0, .succeeded), attempt: (600, .succeeded), now: 1900,
            expected: ""),
    ]

    private func summary(of findings: [JobAuditor.Finding]) -> [String] {
        findings.map {
            let rest = $0.count > 1 ? "-\($0.occurrences.upperBound / 1000) x\($0.count)" : ""
            return "\($0.kind) \($0.occurrences.lowerBound / 1000)\(rest)"
        }
    }

    private func summary(of review: JobAuditor.Review, by auditor: JobAuditor) -> String {
        var parts = summary(of: review.findings)
        if let account = review.settlement { parts.append("write \(account.occurrence / 1000) \(account.outcome)") }
        if review.needsLock { parts.append("lock") }
        if auditor.isFailing { parts.append("failing") }
        return parts.joined(separator: ", ")
    }

    @Test("A process that has just started judges the records, and reports nothing twice", arguments: rows)
    func review(_ row: Row) {
        var auditor = JobAuditor(JobFixtures.terms(row.guarantee), at: row.now * 1000)
        let records = JobFixtures.records(account: row.account, attempt: row.attempt)
        let first = auditor.review(records, at: row.now * 1000, isLocked: row.isLocked)
        #expect(summary(of: first, by: auditor) == row.expected)
        let second = auditor.review(records, at: row.now * 1000, isLocked: row.isLocked)
        #expect(second.findings.isEmpty && second.settlement == first.settlement)
    }

    @Test("Without records, a process reports what has passed since its start, and then only what is new")
    func growingGap() {
        var auditor = JobAuditor(JobFixtures.terms(), at: 300_000)
        let findings = [725, 2000].map {
            auditor.review(JobFixtures.records(), at: $0 * 1000, isLocked: false).findings
        }
        #expect(findings.map(summary) == [["missed 600"], ["missed 1200-1800 x2"]])
    }

    @Test("Only the second failed read after a deadline is reported")
    func failedReads() {
        var auditor = JobAuditor(JobFixtures.terms(), at: 300_000)
        let findings = [725, 730, 735].map { auditor.readFailed(at: $0 * 1000) }
        #expect(findings.map(summary) == [[], ["unknown 600"], []])
        #expect(auditor.timeUntilRead(at: 735_000) == .seconds(5))
    }

    @Test(
        "A process settles its own run, unless that may be repeated",
        arguments: [
            (.atMostOnce, true, 610, "write 600 succeeded"),
            (.atMostOnce, false, 610, "threw 600, write 600 failed, failing"), (.untilDone, false, 719, ""),
            (.untilDone, false, 720, "threw 600, write 600 failed, failing"),
        ] as [(RunGuarantee, Bool, Int64, String)])
    func runEnded(guarantee: RunGuarantee, hasSucceeded: Bool, now: Int64, expected: String) {
        var auditor = JobAuditor(JobFixtures.terms(guarantee), at: 300_000)
        let review = auditor.runEnded(600_000, failure: hasSucceeded ? nil : .threw, at: now * 1000)
        #expect(summary(of: review, by: auditor) == expected)
    }

    @Test(
        "The next read follows the next deadline, or comes sooner while the job is failing or unsettled",
        arguments: [(.succeeded, 425), (.failed, 30), (.running, 30)] as [(JobAccount.Outcome, Int)])
    func nextRead(outcome: JobAccount.Outcome, seconds: Int) {
        var auditor = JobAuditor(JobFixtures.terms(), at: 900_000)
        _ = auditor.review(JobFixtures.records(account: (600, outcome)), at: 900_000, isLocked: false)
        #expect(auditor.timeUntilRead(at: 900_000) == .seconds(seconds))
        #expect(auditor.timeUntilRead(at: 899_000) == .zero, "the clock was set back")
    }
}
