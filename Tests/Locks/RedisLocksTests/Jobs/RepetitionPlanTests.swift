import Testing

@testable import RedisLocks

@Suite("What a repetition by hand may run and write")
struct RepetitionPlanTests {
    /// Times are in seconds. The operator repeats the occurrence 600, after its deadline.
    struct Row {
        var occurrence: Int64 = 600
        var now: Int64 = 900
        var guarantee = RunGuarantee.atMostOnce
        var isForced = false
        var account: (Int64, JobAccount.Outcome)?
        var attempt: (Int64, RunAttempt.Result)?
        let decision: RepetitionPlan.Decision
        var opens: JobAccount.Outcome?
        var closes = false
    }

    @Test(
        "The records decide whether the body runs, and which accounts are written",
        arguments: [
            Row(decision: .unknownJob),
            Row(isForced: true, decision: .run(.atMostOnce), opens: .running, closes: true),
            Row(occurrence: 1200, isForced: true, decision: .inFuture),
            Row(occurrence: 601, account: (600, .failed), decision: .notScheduled),
            Row(occurrence: -600, isForced: true, decision: .notScheduled),
            Row(account: (600, .succeeded), decision: .succeeded),
            Row(isForced: true, account: (600, .failed), attempt: (600, .succeeded), decision: .succeeded),
            Row(now: 1300, attempt: (1200, .failed), decision: .superseded(by: 1_200_000)),
            Row(account: (600, .failed), attempt: (600, .failed), decision: .run(.atMostOnce), closes: true),
            Row(account: (600, .running), attempt: (600, .unfinished), decision: .run(.atMostOnce), closes: true),
            // An earlier occurrence decides whether the alert stays during the repetition.
            Row(account: (0, .succeeded), decision: .run(.atMostOnce), opens: .running, closes: true),
            Row(account: (0, .failed), decision: .run(.atMostOnce), opens: .recovering, closes: true),
            // The alert of a later occurrence must stay.
            Row(now: 1400, account: (1200, .failed), decision: .run(.atMostOnce)),
            // The occurrence of an earlier schedule.
            Row(occurrence: 601, attempt: (601, .failed), decision: .run(.atMostOnce)),
            Row(now: 719, guarantee: .untilDone, account: (600, .running), decision: .run(.untilDone), closes: true),
            Row(now: 720, guarantee: .untilDone, account: (600, .running), decision: .run(.atMostOnce), closes: true),
        ])
    func plan(_ row: Row) {
        let plan = RepetitionPlan(
            occurrence: row.occurrence * 1000, records: JobFixtures.records(account: row.account, attempt: row.attempt),
            terms: JobFixtures.terms(row.guarantee), serverTime: row.now * 1000, isForced: row.isForced)
        #expect(plan.decision == row.decision)
        guard case .run = plan.decision else { return }
        #expect(plan.openingAccount?.outcome == row.opens)
        #expect(plan.closingAccount?.outcome == (row.closes ? .succeeded : nil))
    }
}
