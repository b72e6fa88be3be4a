import DequeModule

/// Decides which task of this process is next for which name: first come, first served.
///
/// A waiter stands in the queue of each of its names and is *up* when it is first in all of them; a holder keeps its place
/// until it lets go. Everyone joins all queues at one instant, so the order is the same in every queue and nobody can wait
/// in a circle. Only a waiter that is up talks to the nodes.
///
/// One exception: a holder that asks for more names goes before the waiters that depend on it, and so does everyone
/// that it has to wait for. Those waiters lose nothing, since the holder releases nothing before it has had its turn;
/// behind them, it would wait for itself.
///
/// An id is used once.
struct WaitQueue {
    typealias ID = UInt64

    /// The tasks that stand in line for one name, the holder first.
    private struct Line {
        /// The first id is still in line. Others may have left: they are removed in batches, since removing each one at
        /// once would take quadratic time.
        var ids: Deque<ID> = []
        var gone = 0
    }

    private var lines: [LockName: Line] = [:]
    /// The names that each waiter or holder has asked for.
    private var members: [ID: [LockName]] = [:]
    /// The names that waiting tasks hold already; no entry for those that hold none.
    private var heldByID: [ID: [LockName]] = [:]
    /// The inverse of `heldByID`. It is needed because thousands of tasks may wait inside the body of one lock.
    private var waitingHolders: [LockName: Set<ID>] = [:]
    /// How many ids want several names. Only they can wait for one name and block another.
    private var setCount = 0

    /// The number of waiters and holders.
    var count: Int { members.count }

    /// `false` while everybody has one name, and has it alone. That is the usual case, and needs no look-up.
    private var mayHaveFollowers: Bool { setCount > 0 || members.count > lines.count }

    /// Whether a waiter that joins now is up at once.
    func isFree(_ names: [LockName], holding held: [LockName] = []) -> Bool {
        let dependents = dependents(onHolderOf: held)
        return names.allSatisfy { first(for: $0).map(dependents.contains) ?? true }
    }

    /// The holder or waiter that is first for this name.
    func first(for name: LockName) -> ID? {
        lines[name]?.ids.first
    }

    /// Those who are first for these names, then those who are first for their other names, and so on.
    func chain(before names: [LockName]) -> [ID] {
        var open: Deque<LockName> = Deque(names)
        var seen: Set<ID> = []
        var chain: [ID] = []
        while let name = open.popFirst() {
            guard let id = first(for: name), seen.insert(id).inserted else { continue }
            chain.append(id)
            open += members[id] ?? []
        }
        return chain
    }

    /// Adds a waiter, which keeps the names in `held` while it waits. Returns whether it is up at once.
    mutating func join(_ id: ID, names: [LockName], holding held: [LockName] = []) -> Bool {
        let dependents = dependents(onHolderOf: held)
        let known = members.updateValue(names, forKey: id)
        precondition(known == nil, "Waiter \(id) stands in line already.")
        if names.count > 1 { setCount += 1 }
        for name in names {
            let place = dependents.isEmpty ? nil : lines[name]?.ids.firstIndex(where: dependents.contains)
            if let place {
                lines[name]?.ids.insert(id, at: place)
            } else {
                lines[name, default: Line()].ids.append(id)
            }
        }
        if !mayHaveFollowers || isUp(id) { return true }
        if !held.isEmpty { heldByID[id] = held }
        for name in held { waitingHolders[name, default: []].insert(id) }
        return false
    }

    /// All waiters that cannot go on before the holder of these names releases them: those behind it, those behind them, and
    /// those that wait for a name held by a task which itself waits. None of them is up.
    private func dependents(onHolderOf held: [LockName]) -> Set<ID> {
        guard !held.isEmpty, setCount > 0 else { return [] }
        var holders = Set(held.compactMap { first(for: $0) })
        var found = holders
        var open = Set(held)
        while let name = open.popFirst() {
            guard let line = lines[name] else { continue }
            for id in line.ids.drop(while: { !found.contains($0) }) {
                guard let names = members[id], found.insert(id).inserted else { continue }
                for other in names where other != name { open.insert(other) }
                for other in heldByID[id] ?? [] {
                    // The task may have lost the name meanwhile.
                    guard let holder = first(for: other), self.isUp(holder) else { continue }
                    holders.insert(holder)
                    found.insert(holder)
                    open.insert(other)
                }
            }
        }
        return found.subtracting(holders)
    }

    /// The waiters that have one of these names already, and those that have what such a waiter waits for.
    func waitingHolders(of names: [LockName]) -> Set<ID> {
        guard !heldByID.isEmpty, setCount > 0 else { return [] }
        var found: Set<ID> = []
        var open = names
        var seen = Set(names)
        while let name = open.popLast() {
            for id in waitingHolders[name] ?? [] where found.insert(id).inserted {
                for other in members[id] ?? [] where seen.insert(other).inserted { open.append(other) }
            }
        }
        return found
    }

    /// Call this before a holder of `held` asks for `names`. It moves the waiters that the holder will have to wait for
    /// ahead of all that wait for the holder. Otherwise they and the holder would wait for each other.
    ///
    /// Returns the waiters that are up as a result, in the order in which they joined.
    mutating func advanceHolders(of names: [LockName], neededByHolderOf held: [LockName]) -> [ID] {
        let holders = waitingHolders(of: names)
        guard !holders.isEmpty else { return [] }
        let dependents = dependents(onHolderOf: held)
        let needed = holders.intersection(dependents)
        let others = dependents.subtracting(needed)
        var moved: Set<ID> = []
        for name in Set(needed.flatMap { members[$0] ?? [] }) {
            guard let ids = lines[name]?.ids, let place = ids.firstIndex(where: others.contains) else { continue }
            let late = ids[place...].filter(needed.contains)
            guard !late.isEmpty else { continue }
            // Both groups keep their order, which is the same in all lines.
            lines[name]?.ids.replaceSubrange(place..., with: late + ids[place...].filter { !needed.contains($0) })
            moved.formUnion(late)
        }
        return moved.filter(isUp).sorted()
    }

    /// Removes `id` from all lines. Returns the waiters that are up as a result, in the order in which they joined.
    mutating func leave(_ id: ID) -> [ID] {
        guard let names = members.removeValue(forKey: id) else { return [] }
        if names.count > 1 { setCount -= 1 }
        for name in heldByID.removeValue(forKey: id) ?? [] {
            waitingHolders[name]?.remove(id)
            if waitingHolders[name]?.isEmpty ?? false { waitingHolders[name] = nil }
        }
        var next: [ID] = []
        for name in names {
            if let first = remove(id, from: name), !next.contains(first) { next.append(first) }
        }
        return next.isEmpty ? [] : next.filter(isUp).sorted()
    }

    /// Removes `id` from one line. If it was first, returns the id that is first now.
    private mutating func remove(_ id: ID, from name: LockName) -> ID? {
        guard var line = lines.removeValue(forKey: name) else { return nil }
        guard line.ids.count > 1 else { return nil }
        let wasFirst = line.ids.first == id
        line.gone += 1
        while let first = line.ids.first, members[first] == nil {
            line.ids.removeFirst()
            line.gone -= 1
        }
        if line.gone > line.ids.count / 2 { line = Line(ids: line.ids.filter { members[$0] != nil }) }
        if !line.ids.isEmpty { lines[name] = line }
        return wasFirst ? line.ids.first : nil
    }

    /// The waiter behind `id` for all of its names, if `id` is up.
    func successor(of id: ID) -> ID? {
        guard mayHaveFollowers, isUp(id) else { return nil }
        let next = (members[id] ?? []).map { lines[$0]?.ids.dropFirst().first { members[$0] != nil } }
        return next.allSatisfy { $0 == next[0] } ? next.first ?? nil : nil
    }

    private func isUp(_ id: ID) -> Bool {
        members[id]?.allSatisfy { first(for: $0) == id } ?? false
    }
}
