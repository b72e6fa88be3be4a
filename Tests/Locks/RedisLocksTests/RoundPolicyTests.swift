import Reactor
import Testing

@testable import RedisLocks

@Suite("RoundPolicy: how a set of names waits")
struct RoundPolicyTests {
    struct Case: CustomTestStringConvertible {
        let testDescription: String
        let limits: RoundPolicy.Limits
        /// The time in ms, the event, and the expected action.
        let steps: [(Int, RoundPolicy.Event, RoundPolicy.Action)]

        init(_ title: String, _ limits: RoundPolicy.Limits, _ steps: (Int, RoundPolicy.Event, RoundPolicy.Action)...) {
            testDescription = title
            self.limits = limits
            self.steps = steps
        }
    }

    static func failed(_ code: LockError.Code) -> RoundPolicy.Event {
        .roundFailed(LockError(code, "", names: [], nodes: [], holderName: nil))
    }

    static func round(_ milliseconds: Int) -> RoundPolicy.Action { .runRound(.milliseconds(milliseconds)) }

    static let refused = failed(.waitTimedOut)
    static let outage = failed(.quorumUnreachable)
    static let batch = RoundPolicy.Limits(wait: .seconds(4))
    static let cart = RoundPolicy.Limits(wait: .seconds(4), waitsForBlocked: true)

    static let cases: [Case] = [
        Case(
            "Rounds double up to a limit, and end with the wait", batch,
            (0, refused, .findBlocked), (0, .foundNoneBlocked, round(600)),
            (600, refused, .findBlocked), (600, .foundNoneBlocked, round(1_200)),
            (1_800, refused, .findBlocked), (1_800, .foundNoneBlocked, round(1_600)),
            (3_400, refused, .findBlocked), (3_400, .foundNoneBlocked, round(600)), (4_000, refused, .giveUp)),
        Case(
            "The first round is twice the usual hold", .init(wait: .seconds(4), usualHoldTime: .milliseconds(80)),
            (0, outage, round(160))),
        Case(
            "The first round has a minimum", .init(wait: .seconds(4), usualHoldTime: .zero), (0, outage, round(100))),
        Case("A batch does not wait for a blocked name", batch, (0, .foundBlocked("a"), .giveUp)),
        Case(
            "A cart's wait starts again after its first blocked name, but not after its second", cart,
            (1_000, .foundBlocked("a"), .awaitName("a", .seconds(3))), (3_000, .unblocked, .findBlocked),
            (3_000, .foundBlocked("b"), .awaitName("b", .seconds(4))), (6_000, .unblocked, .findBlocked),
            (7_000, .foundBlocked("c"), .giveUp)),
        Case(
            "After a blocked name, the next round outlasts a slow write", cart,
            (700, .unblocked, .findBlocked), (700, .foundNoneBlocked, round(1_600))),
        Case("A cart's last attempt ignores other waiters", cart, (4_000, refused, .barge)),
        Case("An outage gets no last attempt", cart, (4_000, outage, .giveUp)),
        Case("An overloaded client does not wait", cart, (0, failed(.overloaded), .giveUp)),
        Case("A cancellation ends the wait", cart, (0, failed(.cancelled), .giveUp)),
        Case(
            "A pause of the servers does not count against the wait", .init(wait: .seconds(1), waitsOutPauses: true),
            (0, outage, round(600)), (30_600, refused, .findBlocked), (30_600, .foundNoneBlocked, round(400))),
    ]

    @Test("Each event leads to the expected action", arguments: cases)
    func actions(_ test: Case) {
        let start = Instant.now
        var policy = RoundPolicy(test.limits, at: start)
        for (time, event, action) in test.steps {
            #expect(policy.next(after: event, at: start + .milliseconds(time)) == action)
        }
    }
}
