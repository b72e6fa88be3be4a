import HistoryChecking
import Testing

@Suite("Histories of shared and fair locks")
struct HistoryQueueTests {
    /// All leases are requested at the same instant, so that the order of requests does not constrain the tokens.
    private func lease(_ token: Int, _ weight: Int64, of limit: Int64, held: Range<Int64>) -> LockOperation {
        var operation = grant(token, token: Int64(token), invoked: 0, held: held)
        operation.share = LockShare(weight, of: limit)
        return operation
    }

    @Test("A permit is free at the instant of its release, and not before", arguments: [(30, true), (29, false)])
    func capacity(start: Int64, isSound: Bool) {
        let history = LockHistory(
            lease(1, 2, of: 3, held: 10..<50), lease(2, 1, of: 3, held: 20..<30), lease(3, 1, of: 3, held: start..<60))
        #expect(history.check(inside: true).kinds == (isSound ? [] : [.overCapacity]))
        #expect(history.check(inside: false).isEmpty)
    }

    @Test(
        "If overlapping holders have different limits, the smallest limit applies, whichever holder came first",
        arguments: [(1, 9), (9, 1)])
    func smallestLimit(first: Int64, second: Int64) {
        let history = LockHistory(lease(1, 1, of: first, held: 10..<30), lease(2, 1, of: second, held: 20..<40))
        #expect(history.check(inside: true).kinds == [.overCapacity])
    }

    @Test("Readers' tokens may be in any order, but a writer's token must exceed those of all earlier holders")
    func tokens() {
        var history = LockHistory(lease(3, 1, of: 9, held: 10..<30), lease(1, 1, of: 9, held: 20..<40))
        #expect(history.check(inside: true).isEmpty)
        history.operations.append(lease(2, 1, of: 1, held: 40..<50))
        #expect(history.check(inside: true).kinds == [.invertedTokens])
        #expect(history.check(inside: true).first?.operations == [3, 2])
    }

    @Test(
        "A waiter counts as overtaken only if it arrived earlier and waited longer, each by more than the slack",
        arguments: [(14, 36, true), (15, 36, false), (14, 35, false)])
    func arrivalOrder(came: Int64, gaveUp: Int64, isPassed: Bool) {
        let history = LockHistory(
            LockOperation(id: 1, client: "a", names: ["job"], invoked: came, returned: gaveUp, outcome: .refused),
            LockOperation(id: 2, client: "b", names: ["other"], invoked: 0),
            grant(3, token: 1, invoked: 20, held: 30..<40))
        #expect(ArrivalOrderChecker(slack: 5).check(history).map(\.operations) == (isPassed ? [[1, 3]] : []))
    }
}
