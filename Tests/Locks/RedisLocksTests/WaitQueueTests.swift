import TestSupport
import Testing

@testable import RedisLocks

@Suite("WaitQueue")
struct WaitQueueTests {
    func names(_ strings: String...) throws -> [LockName] {
        try strings.map { try LockName($0) }
    }

    @Test("Waiters get their turn one at a time, in order of arrival")
    func fifo() throws {
        var line = WaitQueue()
        let name = try names("a")
        expect(line.join(1, names: name), is: true)
        expect(line.join(2, names: name), is: false)
        expect(line.join(3, names: name), is: false)
        expect(line.leave(1), is: [2])
        expect(line.leave(2), is: [3])
        expect(line.leave(3), is: [])
        #expect(line.isFree(name))
        #expect(line.count == 0)
    }

    @Test("Leaving from the middle wakes nobody")
    func middle() throws {
        var line = WaitQueue()
        let name = try names("a")
        for id in 1...3 { _ = line.join(UInt64(id), names: name) }
        expect(line.leave(2), is: [])
        expect(line.leave(1), is: [3])
        expect(line.leave(1), is: [], "leaving twice is harmless")
    }

    @Test(
        "When waiters leave in random order, the queue knows each successor and wakes it when the first waiter leaves",
        arguments: [1, 2, 3])
    func manyLeave(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var line = WaitQueue()
        let name = try names("a")
        var left = Array(1...500 as ClosedRange<UInt64>)
        for id in left { _ = line.join(id, names: name) }
        while let id = left.randomElement(using: &random) {
            let wasFirst = id == left.first
            left.removeAll { $0 == id }
            try #require(line.leave(id) == (wasFirst ? Array(left.prefix(1)) : []))
            try #require(line.first(for: name[0]) == left.first && line.count == left.count)
            if let first = left.first { try #require(line.successor(of: first) == left.dropFirst().first) }
        }
        #expect(line.isFree(name))
    }

    @Test("`waitingHolders` handles 50,000 waiters inside the body of one lock in linear time", .timeLimit(.minutes(5)))
    func manyInsideOneLock() throws {
        var line = WaitQueue()
        let (outer, inner) = (try names("outer"), try names("inner"))
        _ = line.join(1, names: outer)
        _ = line.join(2, names: inner)
        _ = line.join(3, names: try names("x", "y"))
        let waiting = Set<UInt64>(10..<50_010)
        for id in waiting { _ = line.join(id, names: inner, holding: outer) }
        #expect(line.waitingHolders(of: outer) == waiting)
        for id in waiting { _ = line.leave(id) }
        #expect(line.waitingHolders(of: outer).isEmpty)
    }

    @Test("A set waits until it is first for each of its names, and goes before later waiters")
    func sets() throws {
        var line = WaitQueue()
        expect(line.join(1, names: try names("a")), is: true)
        expect(line.join(2, names: try names("b")), is: true)
        expect(line.join(3, names: try names("a", "b")), is: false)
        expect(line.join(4, names: try names("b")), is: false)
        expect(line.leave(1), is: [])
        expect(line.leave(2), is: [3])
        expect(line.leave(3), is: [4])
    }

    @Test("Two sets with the same names in opposite order do not deadlock")
    func crossing() throws {
        var line = WaitQueue()
        expect(line.join(1, names: try names("a", "b")), is: true)
        expect(line.join(2, names: try names("b", "a")), is: false)
        expect(line.leave(1), is: [2])
    }

    @Test(
        "A holder that asks for another name overtakes exactly those waiters that wait for it, directly or indirectly")
    func holderFirst() throws {
        var line = WaitQueue()
        let (a, b, c) = (try names("a"), try names("b"), try names("c"))
        expect(line.join(1, names: a), is: true)
        expect(line.join(2, names: a + b), is: false)
        expect(line.join(3, names: b + c), is: false)
        #expect(!line.isFree(c) && line.isFree(c, holding: a))
        expect(line.join(4, names: c, holding: a), is: true)
        expect(line.join(5, names: b, holding: a), is: true)
        #expect(!line.isFree(b, holding: a), "a waiter whose turn has come must not be overtaken")
        expect(line.join(6, names: b, holding: a), is: false)
        expect(line.leave(5), is: [6])
        expect(line.leave(6), is: [])
        expect(line.leave(4), is: [])
        expect(line.leave(1), is: [2])
        expect(line.leave(2), is: [3])
        expect(line.leave(3), is: [])
        #expect(line.isFree(a + b + c) && line.count == 0)
    }

    @Test("A holder overtakes a waiter that depends on it through a third task, which holds another name")
    func holderFirstThroughTasks() throws {
        var line = WaitQueue()
        let (a, b, f) = (try names("a"), try names("b"), try names("f"))
        expect(line.join(1, names: a), is: true)
        expect(line.join(2, names: f), is: true)
        expect(line.join(3, names: f + b), is: false)
        expect(line.join(4, names: a, holding: f), is: false)
        #expect(!line.isFree(b) && line.isFree(b, holding: a))
        expect(line.join(5, names: b, holding: a), is: true)
        expect(line.leave(5), is: [])
        expect(line.leave(1), is: [4])
        expect(line.leave(4), is: [])
        expect(line.leave(2), is: [3])
        expect(line.leave(3), is: [])
        #expect(line.isFree(a + b + f) && line.count == 0)
    }

    @Test("After a task stops waiting, the dependency through that task no longer lets a holder overtake")
    func holderGone() throws {
        var line = WaitQueue()
        let (a, b, f) = (try names("a"), try names("b"), try names("f"))
        expect(line.join(1, names: a), is: true)
        expect(line.join(2, names: f), is: true)
        expect(line.join(3, names: f + b), is: false)
        expect(line.join(4, names: a, holding: f), is: false)
        expect(line.leave(4), is: [])
        expect(line.join(5, names: b, holding: a), is: false)
    }

    @Test(
        "In random traffic, a holder that asks for more names never waits for its own waiters, and all get their turn")
    func holderAsksForMore() throws {
        var random = SeededGenerator(seed: 12)
        let all = try names("a", "b", "c", "d", "e")
        for _ in 0..<500 {
            var line = WaitQueue()
            expect(line.join(1, names: [all[0]]), is: true)
            var up: Set<UInt64> = []
            for id in 2...12 as ClosedRange<UInt64> {
                let wanted = all.filter { _ in random.chance(40) }
                if line.join(id, names: wanted.isEmpty ? [all[1]] : wanted) { up.insert(id) }
            }
            let wanted = all.dropFirst().filter { _ in random.chance(50) }
            if line.join(13, names: wanted.isEmpty ? [all[1]] : wanted, holding: [all[0]]) { up.insert(13) }
            while let next = up.filter({ $0 != 13 }).randomElement(using: &random) {
                up.remove(next)
                up.formUnion(line.leave(next))
            }
            try #require(up == [13], "the holder must get its turn while the remaining tasks wait for it")
            up = Set(line.leave(13) + line.leave(1))
            while let next = up.popFirst() { up.formUnion(line.leave(next)) }
            try #require(line.count == 0 && line.isFree(all))
        }
    }

    /// 2 waits for "b", which 1 holds, and for "d". 4 holds "c", and waits for "d" behind 2.
    @Test("A task that holds a name needed by another holder overtakes the waiters of that other holder")
    func holderNeedsAnother() throws {
        var line = WaitQueue()
        let (b, c, d) = (try names("b"), try names("c"), try names("d"))
        expect(line.join(1, names: b), is: true)
        expect(line.join(2, names: b + d), is: false)
        expect(line.join(3, names: c), is: true)
        expect(line.join(4, names: d, holding: c), is: false)
        expect(line.advanceHolders(of: c, neededByHolderOf: b), is: [4])
        expect(line.join(5, names: c, holding: b), is: false)
        expect(line.leave(4), is: [])
        expect(line.leave(3), is: [5])
        expect(line.leave(5), is: [])
        expect(line.leave(1), is: [2])
        expect(line.leave(2), is: [])
        #expect(line.isFree(b + c + d) && line.count == 0)
    }

    @Test("Tasks that ask for names in a fixed order never deadlock, however deeply they nest", arguments: [3, 8, 30])
    func orderedNesting(tasks: Int) throws {
        var random = SeededGenerator(seed: 13)
        for _ in 0..<30 {
            var nesting = OrderedNesting(names: try names("a", "b", "c", "d", "e", "f"), tasks: tasks)
            for _ in 0..<300 {
                let isAlive = nesting.step(using: &random)
                try #require(isAlive, "deadlock: all tasks are waiting")
            }
        }
    }

    @Test("One departure can wake several waiters, in the order in which they joined")
    func several() throws {
        var line = WaitQueue()
        _ = line.join(1, names: try names("a", "b", "c"))
        _ = line.join(2, names: try names("c"))
        _ = line.join(3, names: try names("a"))
        expect(line.leave(1), is: [2, 3])
    }

    @Test("In random traffic, at most one waiter per name has its turn, and every waiter gets one")
    func randomTraffic() throws {
        var random = SeededGenerator(seed: 11)
        let all = try names("a", "b", "c", "d")
        for _ in 0..<200 {
            var line = WaitQueue()
            var up: Set<UInt64> = []
            var members: [UInt64: [LockName]] = [:]
            for id in 1...20 as ClosedRange<UInt64> {
                let wanted = all.filter { _ in Bool.random(using: &random) }
                members[id] = wanted.isEmpty ? [all[0]] : wanted
                if line.join(id, names: members[id] ?? []) { up.insert(id) }
            }
            var served = 0
            while let next = up.randomElement(using: &random) {
                let held = up.flatMap { members[$0] ?? [] }
                try #require(Set(held).count == held.count, "two holders of one name")
                up.remove(next)
                served += 1
                up.formUnion(line.leave(next))
            }
            try #require(served == 20)
        }
    }
}
