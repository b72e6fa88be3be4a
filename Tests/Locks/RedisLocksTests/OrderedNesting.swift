import TestSupport

@testable import RedisLocks

/// Simulates tasks that nest locks, and always ask only for names that sort after all those they hold.
struct OrderedNesting {
    private struct Member {
        /// The task's held or awaited locks, from the outermost to the innermost.
        var places: [(id: WaitQueue.ID, names: ClosedRange<Int>, wanted: [LockName])] = []
        var isWaiting = false
    }

    private let names: [LockName]
    private var line = WaitQueue()
    private var members: [Member]
    private var lastID: WaitQueue.ID = 0

    init(names: [LockName], tasks: Int) {
        self.names = names
        members = Array(repeating: Member(), count: tasks)
    }

    /// Makes one task ask for another lock or release its innermost one. Returns false if all tasks are waiting.
    mutating func step(using random: inout SeededGenerator) -> Bool {
        guard let index = members.indices.filter({ !members[$0].isWaiting }).randomElement(using: &random) else {
            return false
        }
        let first = members[index].places.last.map { $0.names.upperBound + 1 } ?? 0
        if first < names.count, members[index].places.isEmpty || random.chance(60) {
            ask(index, from: first, using: &random)
        } else if let last = members[index].places.popLast() {
            wake(line.leave(last.id))
        }
        return true
    }

    private mutating func ask(_ index: Int, from first: Int, using random: inout SeededGenerator) {
        let start = Int.random(in: first..<names.count, using: &random)
        let end = random.chance(50) ? start : Int.random(in: start..<names.count, using: &random)
        let wanted = [names[start]] + (end > start ? [names[end]] : [])
        let held = members[index].places.flatMap(\.wanted)
        lastID += 1
        members[index].places.append((lastID, start...end, wanted))
        members[index].isWaiting = true
        if !held.isEmpty { wake(line.advanceHolders(of: wanted, neededByHolderOf: held)) }
        if line.join(lastID, names: wanted, holding: held) { wake([lastID]) }
    }

    private mutating func wake(_ ids: [WaitQueue.ID]) {
        for index in members.indices {
            if let last = members[index].places.last, ids.contains(last.id) { members[index].isWaiting = false }
        }
    }
}
