import Testing

@testable import Reservations

@Suite("The retry policy")
struct RetryPolicyTests {
    struct Case: CustomTestStringConvertible {
        typealias Step = (second: Int, event: RetryPolicy.Event, action: RetryPolicy.Action)

        let testDescription: String
        let policy: RetryPolicy
        let steps: [Step]

        init(_ name: String, patience: Int = 20, expires: Bool = true, doubtUntil: Int? = nil, steps: Step...) {
            let limits = RetryPolicy.Limits(
                maximumTries: 3, maximumRounds: 4, settlingTime: .seconds(15), maximumSettlingWait: .seconds(patience))
            testDescription = name
            policy = RetryPolicy(limits, canExpireHolds: expires, doubtEndsAt: doubtUntil.map(at))
            self.steps = steps
        }
    }

    static let start = ContinuousClock.now
    static func at(_ second: Int) -> ContinuousClock.Instant { start + .seconds(second) }
    static func soldOut(askedAt second: Int) -> RetryPolicy.Event { .refused(Refusal(), askedAt: at(second)) }

    static let mug = [Bucket.counted("mug")]
    static let busy = RetryPolicy.Event.failed(StoreError(.busy, ""), nil)
    static let exhausted = RetryPolicy.Event.failed(StoreError(.busy, "").with(.exhausted), nil)
    static let outage = RetryPolicy.Event.failed(StoreError(.unavailable, ""), nil)
    static let lost = RetryPolicy.Event.failed(StoreError(.unavailable, "", effect: .unknown), nil)
    static let skipped = RetryPolicy.Event.failed(.leftOutOfBatch, BatchSummary(didWait: false))
    static let stale = RetryPolicy.Event.refused(Refusal(isStaleFence: true), askedAt: start)
    static let overdue = RetryPolicy.Event.refused(Refusal(blockedBuckets: mug, mayBeCovered: true), askedAt: start)

    static let cases: [Case] = [
        Case("A refusal is final if no earlier try has an unknown outcome", steps: (0, soldOut(askedAt: 0), .finish)),
        Case("A call is not retried if the store is unavailable", steps: (0, outage, .giveUp)),
        Case("A call is not retried once its waiting time is used up", steps: (0, exhausted, .giveUp)),
        Case(
            "A busy store gets a limited number of tries, and regrouping does not count as a try",
            steps: (0, skipped, .regroup), (0, skipped, .regroup), (0, busy, .backOff(step: 1)),
            (0, busy, .backOff(step: 2)), (0, busy, .giveUp)),
        Case(
            "Stale fences and busy errors share one limit on tries, and the last refusal is returned",
            steps: (0, stale, .backOff(step: 1)), (0, busy, .backOff(step: 2)), (0, stale, .finish)),
        Case(
            "A call that is blocked by expired holds ends them and retries for up to five seconds",
            steps: (0, overdue, .expireHolds(mug, backOffStep: nil)), (4, overdue, .expireHolds(mug, backOffStep: 2)),
            (5, overdue, .finish)),
        Case("A caller that cannot end holds accepts the refusal", expires: false, steps: (0, overdue, .finish)),
        Case(
            "A success is final even after a lost response", steps: (0, lost, .backOff(step: 1)),
            (1, .succeeded, .finish)),
        Case(
            "After a lost response, a refusal is final only if its request was sent after the settling time",
            steps: (0, lost, .backOff(step: 1)), (16, soldOut(askedAt: 14), .settle(until: at(15))),
            (16, soldOut(askedAt: 16), .finish)),
        Case(
            "A second lost response restarts the settling time, and settling counts as a round",
            steps: (0, lost, .backOff(step: 1)), (9, lost, .backOff(step: 2)),
            (16, soldOut(askedAt: 16), .settle(until: at(24))), (24, outage, .giveUp)),
        Case(
            "After a lost response, any error is retried, and an early refusal in the last round is not final",
            steps: (0, lost, .backOff(step: 1)), (0, outage, .backOff(step: 2)), (0, exhausted, .backOff(step: 3)),
            (1, soldOut(askedAt: 1), .giveUp)),
        Case(
            "A call gives up if settling would take longer than `maximumSettlingWait`", patience: 10,
            steps: (0, lost, .backOff(step: 1)), (1, soldOut(askedAt: 1), .giveUp)),
        Case(
            "A refusal waits for the settling time of an earlier request of the same call", doubtUntil: 7,
            steps: (1, soldOut(askedAt: 1), .settle(until: at(7)))),
    ]

    @Test(arguments: cases)
    func table(test: Case) {
        var policy = test.policy
        let actions = test.steps.map { policy.next(after: $0.event, at: Self.at($0.second)) }
        #expect(actions == test.steps.map(\.action))
    }

    @Test("The result of each try determines the group of the next try")
    func groups() {
        var policy = RetryPolicy(RetryPolicy.Limits(maximumTries: 3, maximumRounds: 3), canExpireHolds: true)
        let groups = [Self.overdue, Self.skipped, Self.skipped, Self.busy].map { event in
            _ = policy.next(after: event, at: Self.start)
            return policy.grouping
        }
        #expect(groups == [.anyItem(skips: 0), .anyItem(skips: 1), .sameItems, .sameCart])
    }
}
