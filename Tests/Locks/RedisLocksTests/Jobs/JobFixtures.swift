@testable import RedisLocks

/// The tests of jobs count in seconds. Their job runs every 600 s, and may start 120 s late.
enum JobFixtures {
    static func terms(_ guarantee: RunGuarantee = .atMostOnce) -> JobTerms {
        JobTerms(
            timetable: Timetable(kind: .every(milliseconds: 600_000), description: "every 600000 ms"),
            startingDeadline: .seconds(120), guarantee: guarantee)
    }

    static func records(account: (Int64, JobAccount.Outcome)? = nil, attempt: (Int64, RunAttempt.Result)? = nil)
        -> JobRecords
    {
        let attempts = attempt.map {
            [RunAttempt(occurrence: $0 * 1000, period: nil, started: $0 * 1000, result: $1, holderName: nil)]
        }
        return JobRecords(
            accounts: account.map { [terms().account(of: $0 * 1000, $1)] } ?? [], runs: [], attempts: attempts ?? [])
    }
}
