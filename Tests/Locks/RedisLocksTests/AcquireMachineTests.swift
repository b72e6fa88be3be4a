import Reactor
import Testing

@testable import RedisLocks

@Suite("The acquire machine")
struct AcquireMachineTests {
    let start = Instant.now
    var deadline: Instant { start + .seconds(10) - .milliseconds(102) }
    let terms = LockTerms.forTests(names: ["a"])

    func machine(_ nodes: Int) -> AcquireMachine {
        AcquireMachine(nodes: nodes, terms: terms, start: start)
    }

    func at(_ milliseconds: Int64) -> Instant {
        start + .milliseconds(milliseconds)
    }

    @Test("One node that grants is a quorum: one answer decides")
    func loneGrant() {
        var machine = machine(1)
        let action = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 7)), at: at(3))
        #expect(action == .granted(top: 7, deadline: deadline))
    }

    @Test("Validity counts from the start of the attempt, drift taken off")
    func deadlineFormula() {
        #expect(terms.times.deadline(from: start) == start + .milliseconds(10_000 - 100 - 2))
    }

    @Test("A held node is contention, and its remaining time is the hint", arguments: [Int64?.none, 1234])
    func loneHeld(remaining: Int64?) {
        var machine = machine(1)
        let action = machine.acquireAnswered(by: 0, with: .reply(.held(remaining: remaining)), at: at(1))
        #expect(action == .refused(.contended(hint: remaining.map { .milliseconds($0) })))
        #expect(machine.nodesToRelease.isEmpty, "a plain no has left nothing behind")
    }

    @Test(
        "Failures of a lone node are classed, and only uncertain ones need a release",
        arguments: [
            (NodeFailure.Effect.notApplied, AcquireMachine.Refusal.unreachable, [Int]()),
            (.ambiguous, .unreachable, [0]),
            (.permanent, .misconfigured, []),
        ])
    func loneFailure(effect: NodeFailure.Effect, refusal: AcquireMachine.Refusal, toRelease: [Int]) {
        var machine = machine(1)
        let action = machine.acquireAnswered(by: 0, with: .failure(NodeFailure(effect, .timedOut)), at: at(1))
        #expect(action == .refused(refusal))
        #expect(machine.nodesToRelease == toRelease)
    }

    @Test("After an uncertain answer, a plain no does not prove that nothing was left behind")
    func resentThenHeld() {
        var machine = machine(1)
        machine.restart(at: at(50))
        let action = machine.acquireAnswered(by: 0, with: .reply(.held(remaining: 5)), at: at(60))
        #expect(action == .refused(.contended(hint: .milliseconds(5))))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("Validity of a repeated request counts from the repetition")
    func resentGrant() {
        var machine = machine(1)
        machine.restart(at: at(500))
        let action = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 9)), at: at(501))
        #expect(action == .granted(top: 9, deadline: deadline + .milliseconds(500)))
    }

    @Test("A grant that leaves less than the minimum validity is refused and released")
    func lateGrant() {
        var machine = machine(1)
        let action = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 7)), at: at(4_899))
        #expect(action == .refused(.late))
        #expect(machine.nodesToRelease == [0])
        var intime = self.machine(1)
        let other = intime.acquireAnswered(by: 0, with: .reply(.granted(top: 7)), at: at(4_898))
        #expect(other == .granted(top: 7, deadline: deadline))
    }

    @Test("A majority in agreement is granted without waiting for the rest")
    func majorityAgrees() {
        var machine = machine(3)
        expect(machine.acquireAnswered(by: 2, with: .reply(.granted(top: 5)), at: at(1)), is: .wait)
        let action = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 5)), at: at(2))
        #expect(action == .granted(top: 5, deadline: deadline))
        expect(machine.acquireAnswered(by: 1, with: .reply(.granted(top: 5)), at: at(3)), is: .wait)
    }

    @Test("A majority that cannot be won any more is refused without waiting for the rest")
    func majorityLost() {
        var machine = machine(3)
        expect(machine.acquireAnswered(by: 0, with: .reply(.held(remaining: 400)), at: at(1)), is: .wait)
        let action = machine.acquireAnswered(by: 2, with: .reply(.held(remaining: 200)), at: at(2))
        #expect(action == .refused(.contended(hint: .milliseconds(200))), "one of the two must become free")
        #expect(machine.nodesToRelease == [1], "the silent node may have granted")
    }

    @Test("Where others have the rest, nodes that were away are not waited for, unless a majority depends on them")
    func doWithout() {
        let absences: [NodeReport.Outcome?] = [nil, nil, .timedOut]
        var machine = machine(3)
        expect(machine.acquireAnswered(by: 0, with: .reply(.granted(top: 7)), at: at(1)), is: .wait)
        expect(machine.doWithout(absences), is: .wait, "node 1 may yet grant")
        expect(machine.acquireAnswered(by: 1, with: .reply(.held(remaining: 90)), at: at(1)), is: .wait)
        expect(machine.doWithout([nil, nil, nil]), is: .wait, "nobody is known to be away")
        expect(machine.doWithout(absences), is: .refused(.contended(hint: .milliseconds(90))))
        #expect(machine.nodesToRelease == [0, 2])

        var lone = self.machine(3)
        _ = lone.acquireAnswered(by: 0, with: .reply(.held(remaining: 90)), at: at(1))
        expect(lone.doWithout([nil, .timedOut, .timedOut]), is: .wait, "nobody can have a majority without them")
        var unopposed = self.machine(3)
        _ = unopposed.acquireAnswered(by: 0, with: .reply(.granted(top: 7)), at: at(1))
        _ = unopposed.acquireAnswered(by: 1, with: .reply(.quarantined(remaining: 90)), at: at(1))
        expect(unopposed.doWithout(absences), is: .wait)
    }

    @Test("The last attempt is not refused before the last node has said whether it granted the lock")
    func lastRefusal() {
        var machine = AcquireMachine(nodes: 3, terms: terms, start: start, budgetEnd: start)
        _ = machine.acquireAnswered(by: 0, with: .reply(.held(remaining: 90)), at: at(1))
        expect(machine.acquireAnswered(by: 1, with: .reply(.held(remaining: 90)), at: at(1)), is: .wait)
        let action = machine.acquireAnswered(by: 2, with: .reply(.granted(top: 7)), at: at(2))
        #expect(action == .refused(.contended(hint: .milliseconds(90))))
        #expect(machine.outcomes[2] == .won && machine.nodesToRelease == [2])
    }

    @Test(
        "A node that has given the token to others has given us the names, but no vote: all are asked for a later one")
    func passed() {
        var machine = machine(3)
        expect(machine.acquireAnswered(by: 0, with: .reply(.granted(top: 9)), at: at(1)), is: .wait)
        expect(machine.acquireAnswered(by: 1, with: .reply(.passed(top: 12)), at: at(2)), is: .wait, "node 2 may agree")
        expect(machine.acquireAnswered(by: 2, with: .reply(.passed(top: 9)), at: at(2)), is: .askAgain)
        #expect(machine.rounds == 1 && machine.nodesToRelease == [0, 1, 2])

        machine.restart(at: at(100))
        expect(machine.acquireAnswered(by: 0, with: .reply(.granted(top: 13)), at: at(101)), is: .wait)
        let decided = machine.acquireAnswered(by: 1, with: .reply(.granted(top: 13)), at: at(101))
        #expect(decided == .granted(top: 13, deadline: deadline + .milliseconds(100)))
    }

    @Test("Nodes that were away are not waited for either where the others need a later token")
    func passedWithoutOne() {
        var machine = machine(3)
        _ = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 9)), at: at(1))
        expect(machine.acquireAnswered(by: 1, with: .reply(.passed(top: 12)), at: at(2)), is: .wait)
        expect(machine.doWithout([nil, nil, .timedOut]), is: .askAgain)
    }

    @Test("Three rounds without a token end the attempt")
    func roundsAreBounded() {
        var machine = machine(2)
        for round in 1...4 {
            _ = machine.acquireAnswered(by: 0, with: .reply(.granted(top: 1)), at: at(1))
            let action = machine.acquireAnswered(by: 1, with: .reply(.passed(top: 2)), at: at(2))
            expect(action, is: round <= 3 ? .askAgain : .refused(.fencingUnavailable))
            if round <= 3 { machine.restart(at: at(2)) }
        }
        #expect(machine.nodesToRelease == [0, 1])
    }

    @Test("Grants that come too late are refused as late")
    func lateMajority() {
        var machine = machine(3)
        expect(machine.acquireAnswered(by: 0, with: .reply(.granted(top: 9)), at: at(6_000)), is: .wait)
        expect(machine.acquireAnswered(by: 1, with: .reply(.granted(top: 9)), at: at(6_000)), is: .refused(.late))
    }

    @Test("An even split settles at once")
    func evenTie() {
        var machine = machine(2)
        expect(machine.acquireAnswered(by: 0, with: .reply(.granted(top: 1)), at: at(1)), is: .wait)
        let action = machine.acquireAnswered(by: 1, with: .reply(.held(remaining: 30)), at: at(1))
        #expect(action == .refused(.contended(hint: .milliseconds(30))))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("An answer that does not belong to the question counts as uncertain, never as a grant")
    func nonsense() {
        var machine = machine(1)
        let action = machine.acquireAnswered(by: 0, with: .reply(.extended), at: at(1))
        #expect(action == .refused(.unreachable))
        #expect(machine.nodesToRelease == [0])
    }

    @Test("Reports say what each node did, in order")
    func reports() {
        var machine = machine(3)
        _ = machine.acquireAnswered(by: 1, with: .reply(.quarantined(remaining: 70)), at: at(1))
        _ = machine.acquireAnswered(by: 0, with: .failure(NodeFailure(.ambiguous, .timedOut)), at: at(1))
        let outcomes = machine.reports(labels: ["x", "y", "z"]).map(\.outcome)
        #expect(outcomes == [.timedOut, .quarantined(remaining: .milliseconds(70)), .notNeeded])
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
