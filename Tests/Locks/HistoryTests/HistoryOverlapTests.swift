import HistoryChecking
import Testing

@Suite("Overlapping leases in histories")
struct HistoryOverlapTests {
    private func violations(_ operations: LockOperation...) -> [Violation] {
        LeaseOverlapChecker().check(LockHistory(operations: operations))
    }

    private let first = grant(1, token: 1, invoked: 0, held: 5..<10)

    @Test("Two leases do not overlap if one begins at the instant when the other ends")
    func touching() {
        #expect(violations(first, grant(2, token: 2, invoked: 0, held: 10..<20)).isEmpty)
    }

    @Test("An overlap of one nanosecond is reported")
    func nanosecond() {
        let found = violations(first, grant(2, token: 2, invoked: 0, held: 9..<20))
        #expect(found.kinds == [.overlappingLeases])
        #expect(found.first?.operations == [1, 2])
        #expect(found.first?.sentence.contains("for 1 ns") == true)
    }

    @Test("A lease ends at its deadline, at its release or at its loss, whichever comes first")
    func ends() {
        let second = grant(2, token: 2, invoked: 0, held: 8..<20)
        for end in [\LockOperation.deadline, \.releaseInvoked, \.ended] {
            var operation = first
            operation.deadline = 1000
            operation.releaseInvoked = nil
            operation.releaseReturned = nil
            operation[keyPath: end] = 8
            #expect(violations(operation, second).isEmpty)
            operation[keyPath: end] = 9
            #expect(violations(operation, second).kinds == [.overlappingLeases])
        }
    }

    @Test("Each lease inside a longer lease is reported, but only if the two share a name")
    func nested() {
        let long = grant(1, token: 1, invoked: 0, held: 5..<100, names: ["x", "y"])
        let other = grant(2, token: 2, invoked: 0, held: 10..<20, names: ["z"])
        let inner = grant(3, token: 3, invoked: 0, held: 50..<60, names: ["y", "z"])
        #expect(violations(long, other).isEmpty)
        #expect(violations(long, other, inner).map(\.operations) == [[1, 3]])
        let early = grant(4, token: 4, invoked: 0, held: 10..<20, names: ["y"])
        #expect(violations(long, early, inner).map(\.operations) == [[1, 4], [1, 3]])
    }

    @Test("A grant that returns at its own deadline was never held, so it overlaps no lease")
    func late() {
        var late = grant(2, token: 2, invoked: 0, held: 8..<20)
        late.deadline = 8
        #expect(violations(first, late).isEmpty)
    }

    @Test("A lease without a deadline or a release overlaps every later lease")
    func endless() {
        var endless = first
        endless.deadline = nil
        endless.releaseInvoked = nil
        #expect(violations(endless, grant(2, token: 2, invoked: 0, held: 5000..<5001)).kinds == [.overlappingLeases])
    }
}
