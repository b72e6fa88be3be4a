import Reactor
import Testing

@testable import RedisLocks

@Suite("ContentionHistory and RecentReleases")
struct ContentionHistoryTests {
    @Test(
        "A name counts as contended until it is granted at once several times in a row, and the history's size is bounded"
    )
    func contended() throws {
        var names = ContentionHistory()
        let name = try LockName("a")
        #expect(!names.contains(anyOf: [name]))
        names.refused([name])
        #expect(names.contains(anyOf: [try LockName("b"), name]))
        // A task that returns at once beats the waiters, so one such grant does not show that there are none.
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

    @Test("A process that has just held a name defers to other processes, and less so with each holder since then")
    func courtesy() throws {
        let (name, uncontended) = ([try LockName("a")], [try LockName("b")])
        var names = ContentionHistory()
        let turn = { (others: Int) in
            for _ in 0..<others { names.refused(name) }
            names.granted(name, atOnce: false)
        }
        for _ in 0..<8 { turn(1) }
        #expect(names.courtesy(for: name) == 0)
        // A single lost race is ignored: with only one rival, there is no other process to defer to.
        turn(3)
        turn(1)
        #expect(names.courtesy(for: name) == 0)
        for _ in 0..<8 { turn(7) }
        #expect(names.courtesy(for: uncontended) == 0)
        var courtesies = [names.courtesy(for: name)]
        for _ in 0..<8 {
            names.refused(name)
            courtesies.append(names.courtesy(for: name))
        }
        #expect(courtesies[0] == 1 && courtesies[7] == 0 && courtesies[8] == 0)
        #expect(courtesies == courtesies.sorted(by: >))
        #expect(names.courtesy(for: uncontended) == 0)
    }

    @Test("A streak continues if the name is requested again at once, but not after a gap or a pause")
    func recentReleases() throws {
        let (a, b) = (try LockName("a"), try LockName("b"))
        let start = Instant.now
        let at = { (microseconds: Int) in start + .microseconds(microseconds) }
        let streak = { HandOffPolicy.Turn(streak: .init(began: $0)) }
        var releases = RecentReleases()
        releases.released([a, b], next: streak(start), at: at(10))
        releases.released([b], next: streak(at(5)), at: at(20))
        #expect(releases.turn(for: [a], at: at(500)) == streak(start))
        #expect(releases.turn(for: [b], at: at(500)) == streak(at(5)))
        #expect(releases.turn(for: [b, a], at: at(500)) == streak(start))
        #expect(releases.turn(for: [a], at: at(1_100)) == .init())
        releases.released([b], next: .init(pausesUntil: at(900)), at: at(30))
        #expect(releases.turn(for: [a, b], at: at(40)) == .init(pausesUntil: at(900)))
        #expect(releases.turn(for: [a], at: at(40)) == streak(start))
        #expect(releases.turn(for: [b], at: at(900)) == .init())
        for index in 0..<1_000 {
            releases.released([try LockName("n\(index)")], next: streak(at(50)), at: at(60 + index))
        }
        #expect(releases.turn(for: [try LockName("n999")], at: at(1_100)) == streak(at(50)))
    }
}
