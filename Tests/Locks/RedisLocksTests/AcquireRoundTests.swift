import Reactor
import Testing

@testable import RedisLocks

@Suite("AcquireRound")
struct AcquireRoundTests {
    let start = Instant.now
    var deadline: Instant { start + .seconds(10) - .milliseconds(102) }
    let terms = LockTerms.forTests(names: ["a"])

    func machine(_ nodes: Int) -> AcquireRound {
        AcquireRound(Quorum(of: nodes), times: terms.times, start: start)
    }

    func at(_ milliseconds: Int64) -> Instant {
        start + .milliseconds(milliseconds)
    }

    @Test("With one node, a single grant decides the attempt")
    func loneGrant() {
        var machine = machine(1)
        let action = machine.answered(by: 0, with: .reply(.granted(top: 7)), at: at(3))
        #expect(action == .granted(top: 7, deadline: deadline))
    }

    @Test("A lease's deadline is the start of the attempt plus the ttl, minus the drift allowance")
    func deadlineFormula() {
        #expect(terms.times.deadline(from: start) == start + .milliseconds(10_000 - 100 - 2))
    }

    @Test("A held lock is refused as contended, with its remaining time as the hint", arguments: [Int64?.none, 1234])
    func loneHeld(remaining: Int64?) {
        var machine = machine(1)
        let action = machine.answered(by: 0, with: .reply(.held(remaining: remaining)), at: at(1))
        #expect(action == .refused(.contended(hint: remaining.map { .milliseconds($0) })))
        #expect(machine.nodesToRelease.isEmpty, "a definite refusal must need no release")
    }

    @Test(
        "A single node's failure maps to the matching refusal, and only an ambiguous failure needs a release",
        arguments: [
            (NodeFailure.Effect.notApplied, AcquireRound.Refusal.unreachable, [Int]()),
            (.ambiguous, .unreachable, [0]),
            (.permanent, .misconfigured, []),
        ])
    func loneFailure(effect: NodeFailure.Effect, refusal: AcquireRound.Refusal, toRelease: [Int]) {
        var machine = machine(1)
        var action = machine.answered(by: 0, with: .failure(NodeFailure(effect, .timedOut)), at: at(1))
        if effect == .ambiguous {
            #expect(action == .askAgain, "an ambiguous failure must be retried once, even with no time left")
            machine.restart(at: at(1))
            action = machine.answered(by: 0, with: .failure(NodeFailure(effect, .timedOut)), at: at(2))
        }
        #expect(action == .refused(refusal))
        #expect(machine.nodesToRelease == toRelease)
    }

    @Test("A node that refuses a retried request still needs a release, because the first request may have left a key")
    func resentThenHeld() {
        var machine = machine(1)
        machine.restart(at: at(50))
        let action = machine.answered(by: 0, with: .reply(.held(remaining: 5)), at: at(60))
        #expect(action == .refused(.contended(hint: .milliseconds(5))))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("After a retry, a lease's validity counts from the retry")
    func resentGrant() {
        var machine = machine(1)
        machine.restart(at: at(500))
        let action = machine.answered(by: 0, with: .reply(.granted(top: 9)), at: at(501))
        #expect(action == .granted(top: 9, deadline: deadline + .milliseconds(500)))
    }

    @Test("A grant that leaves less than the minimum validity is refused and released")
    func lateGrant() {
        var machine = machine(1)
        let action = machine.answered(by: 0, with: .reply(.granted(top: 7)), at: at(4_899))
        #expect(action == .refused(.late))
        #expect(machine.nodesToRelease == [0])
        var intime = self.machine(1)
        let other = intime.answered(by: 0, with: .reply(.granted(top: 7)), at: at(4_898))
        #expect(other == .granted(top: 7, deadline: deadline))
    }

    @Test("An attempt is granted as soon as a majority agrees, without waiting for the other nodes")
    func majorityAgrees() {
        var machine = machine(3)
        expect(machine.answered(by: 2, with: .reply(.granted(top: 5)), at: at(1)), is: .wait)
        let action = machine.answered(by: 0, with: .reply(.granted(top: 5)), at: at(2))
        #expect(action == .granted(top: 5, deadline: deadline))
        expect(machine.answered(by: 1, with: .reply(.granted(top: 5)), at: at(3)), is: .tellLease)
    }

    @Test("An attempt is refused as soon as a majority is impossible, without waiting for the other nodes")
    func majorityLost() {
        var machine = machine(3)
        expect(machine.answered(by: 0, with: .reply(.held(remaining: 400)), at: at(1)), is: .wait)
        let action = machine.answered(by: 2, with: .reply(.held(remaining: 200)), at: at(2))
        #expect(
            action == .refused(.contended(hint: .milliseconds(200))), "the hint must be the earlier of the two expiries"
        )
        #expect(machine.nodesToRelease == [1], "the silent node may have granted")
    }

    @Test("In a contended attempt, nodes that were down are not waited for, unless every possible majority needs them")
    func doWithout() {
        let absences: [NodeOutcome?] = [nil, nil, .timedOut]
        var machine = machine(3)
        let (won, held) = (NodeResponse.reply(.granted(top: 7)), NodeResponse.reply(.held(remaining: 90)))
        expect(machine.answered(by: 0, with: won, absences: absences, at: at(1)), is: .wait, "node 1 may yet grant")
        var hopeful = machine
        expect(
            hopeful.answered(by: 1, with: held, absences: [nil, nil, nil], at: at(1)), is: .wait,
            "no node is known to be down")
        let action = machine.answered(by: 1, with: held, absences: absences, at: at(1))
        #expect(action == .refused(.contended(hint: .milliseconds(90))))
        #expect(machine.nodesToRelease == [0, 2])
        expect(machine.abandon(absences: absences).map(\.node), is: [0], "node 2 is released if it answers")

        var lone = self.machine(3)
        let waits = lone.answered(by: 0, with: held, absences: [nil, .timedOut, .timedOut], at: at(1))
        #expect(waits == .wait, "no majority is possible without the nodes that were down")
        var unopposed = self.machine(3)
        _ = unopposed.answered(by: 0, with: won, at: at(1))
        expect(
            unopposed.answered(by: 1, with: .reply(.quarantined(remaining: 90)), absences: absences, at: at(1)),
            is: .wait)
    }

    @Test("The last attempt is not refused before the last node has said whether it granted the lock")
    func lastRefusal() {
        var machine = AcquireRound(Quorum(of: 3), times: terms.times, start: start, budgetEnd: start)
        _ = machine.answered(by: 0, with: .reply(.held(remaining: 90)), at: at(1))
        expect(machine.answered(by: 1, with: .reply(.held(remaining: 90)), at: at(1)), is: .wait)
        let action = machine.answered(by: 2, with: .reply(.granted(top: 7)), at: at(2))
        #expect(action == .refused(.contended(hint: .milliseconds(90))))
        #expect(machine.outcomes[2] == .won && machine.nodesToRelease == [2])
    }

    @Test(
        "A node that has already issued the proposed token sets the lock but does not vote, so the attempt retries with a greater token"
    )
    func passed() {
        var machine = machine(3)
        expect(machine.answered(by: 0, with: .reply(.granted(top: 9)), at: at(1)), is: .wait)
        expect(machine.answered(by: 1, with: .reply(.passed(top: 12)), at: at(2)), is: .wait, "node 2 may agree")
        expect(machine.answered(by: 2, with: .reply(.passed(top: 9)), at: at(2)), is: .askAgain)
        #expect(machine.tokenRounds == 1 && machine.nodesToRelease == [0, 1, 2])

        machine.restart(at: at(100))
        expect(machine.answered(by: 0, with: .reply(.granted(top: 13)), at: at(101)), is: .wait)
        let decided = machine.answered(by: 1, with: .reply(.granted(top: 13)), at: at(101))
        #expect(decided == .granted(top: 13, deadline: deadline + .milliseconds(100)))
    }

    @Test("A retry with a greater token does not wait for nodes that were down")
    func passedWithoutOne() {
        var machine = machine(3)
        _ = machine.answered(by: 0, with: .reply(.granted(top: 9)), at: at(1))
        let action = machine.answered(
            by: 1, with: .reply(.passed(top: 12)), absences: [nil, nil, .timedOut], at: at(2))
        #expect(action == .askAgain)
    }

    @Test("An attempt fails with fencingUnavailable after three retries with greater tokens")
    func roundsAreBounded() {
        var machine = machine(2)
        for round in 1...4 {
            _ = machine.answered(by: 0, with: .reply(.granted(top: 1)), at: at(1))
            let action = machine.answered(by: 1, with: .reply(.passed(top: 2)), at: at(2))
            expect(action, is: round <= 3 ? .askAgain : .refused(.fencingUnavailable))
            if round <= 3 { machine.restart(at: at(2)) }
        }
        #expect(machine.nodesToRelease == [0, 1])
    }

    @Test("Grants that come too late are refused as late")
    func lateMajority() {
        var machine = machine(3)
        expect(machine.answered(by: 0, with: .reply(.granted(top: 9)), at: at(6_000)), is: .wait)
        expect(machine.answered(by: 1, with: .reply(.granted(top: 9)), at: at(6_000)), is: .refused(.late))
    }

    @Test("An even split of two nodes is refused at once as contended")
    func evenTie() {
        var machine = machine(2)
        expect(machine.answered(by: 0, with: .reply(.granted(top: 1)), at: at(1)), is: .wait)
        let action = machine.answered(by: 1, with: .reply(.held(remaining: 30)), at: at(1))
        #expect(action == .refused(.contended(hint: .milliseconds(30))))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("A reply of the wrong type counts as ambiguous, never as a grant")
    func nonsense() {
        var machine = machine(1)
        let action = machine.answered(by: 0, with: .reply(.extended), at: at(1))
        #expect(action == .refused(.unreachable))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("`outcomes` lists each node's outcome in the order of the nodes")
    func reports() {
        var machine = machine(3)
        _ = machine.answered(by: 1, with: .reply(.quarantined(remaining: 70)), at: at(1))
        _ = machine.answered(by: 0, with: .failure(NodeFailure(.ambiguous, .timedOut)), at: at(1))
        #expect(machine.outcomes == [.timedOut, .quarantined(remaining: .milliseconds(70)), nil])
    }

    @Test(
        "A reply that arrives after the attempt has failed causes a release if the node may have granted the lock",
        arguments: [
            (NodeResponse.reply(.granted(top: 1)), AcquireRound.Action.release(.init(node: 2, mayGrantLater: false))),
            (.reply(.passed(top: 9)), .release(.init(node: 2, mayGrantLater: false))),
            (.failure(NodeFailure(.ambiguous, .timedOut)), .release(.init(node: 2, mayGrantLater: true))),
            (.failure(NodeFailure(.notApplied, .timedOut)), .wait),
            (.reply(.held(remaining: 5)), .wait),
            (.reply(.pong), .wait),
        ])
    func lateAnswer(response: NodeResponse, action: AcquireRound.Action) {
        var machine = machine(3)
        _ = machine.abandon()
        expect(machine.answered(by: 2, with: response, at: at(1)), is: action)
        #expect(machine.state == .failed)
    }

    @Test("A single node is retried while time remains, and a duplicate reply counts once")
    func resends() {
        let lost = NodeResponse.failure(NodeFailure(.ambiguous, .timedOut))
        var machine = AcquireRound(Quorum(of: 1), times: terms.times, start: start, budgetEnd: at(900))
        expect(machine.answered(by: 0, with: lost, at: at(1)), is: .askAgain)
        machine.restart(at: at(1))
        expect(machine.answered(by: 0, with: lost, at: at(2)), is: .askLater(failures: 2, limit: at(900)))
        expect(machine.answered(by: 0, with: lost, at: at(3)), is: .wait)
        #expect(machine.state == .awaitingResend)
        machine.restart(at: at(50))
        expect(machine.answered(by: 0, with: lost, at: at(900)), is: .refused(.unreachable))
    }
}

extension AcquireRound {
    fileprivate var nodesToRelease: [Int] {
        var copy = self
        return copy.abandon().map(\.node)
    }
}

extension LockTerms {
    static func forTests(names: [String], ttl: Duration = .seconds(10)) -> LockTerms {
        let times = LockTimes(
            ttl: ttl, drift: ttl * 0.01 + .milliseconds(2), minimumValidity: ttl / 2, nodeTimeout: .milliseconds(500),
            earlyWarning: ttl / 3, maximumHold: nil)
        return LockTerms(names: names.compactMap { try? LockName($0) }, times: times)
    }
}
