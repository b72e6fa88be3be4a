import HistoryChecking
import Testing

@Suite("The checkers for stores, protected sets and leaks")
struct HistoryStoreTests {
    private func violations(_ events: StoreEvent...) -> [Violation] {
        StoreChecker().check(LockHistory(storeEvents: events))
    }

    @Test("The store check passes if holders claim, read and write one after the other")
    func orderly() {
        #expect(
            violations(
                claim(1, by: 1, 10), read(2, by: 1, 10, 5), write(3, by: 1, 10, 6),
                claim(4, by: 2, 11), read(5, by: 2, 11, 6), write(6, by: 2, 11, 7),
                // The first holder's late write is refused, and the second holder makes another update under its lease.
                write(7, by: 1, 10, 7, accepted: false),
                read(8, by: 2, 11, 7), write(9, by: 2, 11, 8)
            ).isEmpty)
    }

    @Test("A write is reported as stale if the store accepted it after a claim with a greater token")
    func stale() {
        let found = violations(claim(1, by: 1, 10), claim(2, by: 2, 11), write(3, by: 1, 10, 1))
        #expect(found.kinds == [.staleWrite])
        #expect(found.first?.operations == [2, 1])
    }

    @Test("A decrease in the accepted tokens is reported, both for claims and for writes without a claim")
    func down() {
        #expect(violations(claim(1, by: 1, 11), claim(2, by: 2, 10)).kinds == [.storeTokenWentDown])
        #expect(violations(write(1, by: 1, 11, 0), write(2, by: 2, 10, 0)).kinds == [.storeTokenWentDown])
        #expect(
            violations(claim(1, by: 1, 11), claim(2, by: 2, 9), claim(3, by: 3, 10)).kinds
                == [.storeTokenWentDown, .storeTokenWentDown], "tokens are compared with the greatest, not the last")
        #expect(violations(claim(1, by: 1, 11), claim(2, by: 1, 11), claim(3, by: 2, 10, accepted: false)).isEmpty)
    }

    @Test("A write is reported as a lost update if it overwrites an update that its holder has not read")
    func lostUpdate() {
        let found = violations(
            claim(1, by: 1, 10), read(2, by: 1, 10, 5), claim(3, by: 2, 10), read(4, by: 2, 10, 5),
            write(5, by: 1, 10, 6), write(6, by: 2, 10, 6))
        #expect(found.kinds == [.lostUpdate])
        #expect(found.first?.operations == [1, 2])
    }

    @Test("A holder's second write after a single read is reported as a lost update")
    func twice() {
        #expect(
            violations(claim(1, by: 1, 10), read(2, by: 1, 10, 5), write(3, by: 1, 10, 6), write(4, by: 1, 10, 6)).kinds
                == [.lostUpdate])
    }

    @Test("A write that the store has lost is reported at the next read")
    func rollback() {
        let found = violations(
            claim(1, by: 1, 10), read(2, by: 1, 10, 5), write(3, by: 1, 10, 6), claim(4, by: 2, 11),
            read(5, by: 2, 11, 5),
            write(6, by: 2, 11, 6))
        #expect(found.kinds == [.wrongValueRead], "the loss is reported once, not for each later event")
    }

    @Test("A holder is reported if it reads before its claim, or writes a value that does not follow from its read")
    func order() {
        #expect(
            violations(read(1, by: 1, 10, 5), claim(2, by: 1, 10), write(3, by: 1, 10, 6)).kinds == [.writeWithoutRead])
        #expect(
            violations(claim(1, by: 1, 10), read(2, by: 1, 10, 5), write(3, by: 1, 10, 7)).kinds == [.wrongValueWritten]
        )
    }

    @Test("Each key of the store has its own fence and value")
    func keys() {
        var other = claim(2, by: 2, 3)
        other.key = "other"
        #expect(violations(claim(1, by: 1, 10), other).isEmpty)
    }

    @Test("Store events with the same timestamp are checked in the order in which they were recorded")
    func instant() {
        #expect(violations(claim(1, by: 1, 10), claim(1, by: 2, 11)).isEmpty)
        #expect(violations(claim(1, by: 2, 11), claim(1, by: 1, 10)).kinds == [.storeTokenWentDown])
    }

    @Test("A protected set must contain every acknowledged element, and no element that no client tried to add")
    func protectedSet() {
        #expect(
            ProtectedSetChecker(acknowledged: [1, 2], present: [2, 1, 3]).check().isEmpty,
            "3 was never acknowledged, but may be present")
        let checker = ProtectedSetChecker(attempted: [1, 2, 3, 4], acknowledged: [1, 2, 3], present: [2, 4, 9])
        #expect(checker.lost == [1, 3])
        #expect(checker.invented == [9])
        #expect(checker.check().kinds == [.lostElement, .lostElement, .inventedElement])
    }

    @Test("The leak checker reports leftover keys, connections and tasks")
    func leaks() {
        #expect(LeakChecker(connectionsBefore: 3, connectionsAfter: 3, tasksBefore: 2, tasksAfter: 1).check().isEmpty)
        let found = LeakChecker(
            remainingLockKeys: ["b", "a"], connectionsBefore: 3, connectionsAfter: 4, tasksBefore: 0, tasksAfter: 1
        ).check()
        #expect(found.kinds == [.leakedKey, .leakedKey, .leakedConnections, .leakedTasks])
    }
}
