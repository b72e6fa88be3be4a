import Reactor
import Testing

@testable import RedisLocks

@Suite("Names that others want, too")
struct ContendedNamesTests {
    @Test("Names are remembered until nobody was in the way several times in a row, and never too many of them")
    func contended() throws {
        var names = ContendedNames()
        let name = try LockName("a")
        #expect(!names.contains(anyOf: [name]))
        names.refused([name])
        #expect(names.contains(anyOf: [try LockName("b"), name]))
        // A task that comes back at once beats the waiters, and learns nothing of them.
        for _ in 0..<7 { names.granted([name], atOnce: true) }
        names.granted([name], atOnce: false)
        #expect(names.contains(anyOf: [name]))
        names.granted([name], atOnce: true)
        #expect(!names.contains(anyOf: [name]))
        names.refused([name])
        for index in 0..<3_000 { names.refused([try LockName("n\(index)")]) }
        #expect(!names.contains(anyOf: [name]))
        #expect(names.contains(anyOf: [try LockName("n2999")]))
    }

    @Test("A process that has just had a name waits for others, the less the more of them have had it since")
    func courtesy() throws {
        let (name, uncontended) = ([try LockName("a")], [try LockName("b")])
        var names = ContendedNames()
        let turn = { (others: Int) in
            for _ in 0..<others { names.refused(name) }
            names.granted(name, atOnce: false)
        }
        for _ in 0..<8 { turn(1) }
        #expect(names.courtesy(for: name) == 0)
        // A race that was lost once is forgotten: with one rival there is nobody else to wait for.
        turn(3)
        turn(1)
        #expect(names.courtesy(for: name) == 0 && !names.hasRivals(for: name))
        names.refused(name)
        #expect(!names.hasRivals(for: name), "it is the turn of the one")
        names.refused(name)
        #expect(names.hasRivals(for: name), "and now of another")
        for _ in 0..<8 { turn(7) }
        #expect(names.hasRivals(for: name) && !names.hasRivals(for: uncontended))
        var courtesies = [names.courtesy(for: name)]
        for _ in 0..<8 {
            names.refused(name)
            courtesies.append(names.courtesy(for: name))
        }
        #expect(courtesies[0] == 1 && courtesies[7] == 0 && courtesies[8] == 0)
        #expect(courtesies == courtesies.sorted(by: >))
        #expect(names.courtesy(for: uncontended) == 0)
    }

    @Test("A row goes on when the name is asked for again at once, and not after others had time, or after a pause")
    func interruptedRows() throws {
        let (a, b) = (try LockName("a"), try LockName("b"))
        let start = Instant.now
        let at = { (microseconds: Int) in start + .microseconds(microseconds) }
        var rows = InterruptedRows()
        rows.interrupted([a, b], Row(began: start), at: at(10))
        rows.interrupted([b], Row(began: at(5)), at: at(20))
        #expect(rows.past(of: [a], at: at(500)) == .row(Row(began: start)))
        #expect(rows.past(of: [b], at: at(500)) == .row(Row(began: at(5))))
        #expect(rows.past(of: [b, a], at: at(500)) == .row(Row(began: start)))
        #expect(rows.past(of: [a], at: at(1_100)) == .gap)
        rows.ended([b], pausingUntil: at(900), at: at(30))
        #expect(rows.past(of: [a, b], at: at(40)) == .pause(until: at(900)))
        #expect(rows.past(of: [a], at: at(40)) == .row(Row(began: start)))
        #expect(rows.past(of: [b], at: at(900)) == .gap)
        for index in 0..<1_000 { rows.interrupted([try LockName("n\(index)")], Row(began: at(50)), at: at(60 + index)) }
        #expect(rows.past(of: [try LockName("n999")], at: at(1_100)) == .row(Row(began: at(50))))
    }
}
