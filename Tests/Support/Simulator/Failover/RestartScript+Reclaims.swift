import HistoryChecking
import RedisLocks

/// The scenarios in which holders reclaim their locks from a new server process, or must fail to.
extension RestartScript {
    /// A holder has reconnected and asked by then, but not renewed a second time.
    private static let reclaimTime: Int64 = .ms(200)

    func keptLeases() {
        let brief: FailoverTask = holder(of: [Dataset.names[3]], as: world.loop.random.pick([.exclusive, .fair]))
        let losesMore: Bool = world.loop.random.chance(500)
        if losesMore { stopSaving() }
        let (mode, count): (LockMode, Int) = world.loop.random.pick([
            (.exclusive, 1), (.fair, 1), (.leader(), 1), (.shared, 2), (.permits(of: 2), 2),
        ])
        var holders: [FailoverTask] = (0..<count).map { _ in holder(of: [Self.prize], as: mode) }
        holders.append(holder(of: [Dataset.names[1], Dataset.names[2]], as: .exclusive))
        // These waiters come and go, and each one that leaves during the pause admits the next.
        let waiter = FailoverTask.Habit(names: [[Self.prize]], wait: 0...Int64.ms(100), hold: 0...0, modes: [.fair])
        world.addClient([waiter, waiter, waiter])
        step()
        if !losesMore { stopSaving() }
        old.crash()
        wait(.ms(1), .ms(600))
        if other === old { old.start(fromSnapshot: world.loop.random.chance(700)) } else { promote(other) }
        brief.stop()
        world.loop.run(for: Self.pause * 2)
        for holder in holders where !holder.isHolding {
            world.report(Violation(.lostInVain, "A holder has not kept its lock.", operations: [holder.operation]))
        }
        if world.log.history.operations[brief.operation].releaseReturned == nil {
            world.report(Violation(.lostInVain, "A release has failed.", operations: [brief.operation]))
        }
    }

    func expiredHolder() {
        let holder: FailoverTask = holder(of: [Self.prize], as: world.loop.random.pick([.exclusive, .fair]))
        let client: FailoverClient = world.clients[0]
        cutOff(client)
        visit(waiting: Self.ttl * 2)
        restartEmpty()
        world.network.mend(client.host.host, old.host)
        expectAtMost(0, of: [holder], "although its lease had expired")
    }

    func lateHolder() {
        let holder: FailoverTask = holder(of: [Self.prize], as: world.loop.random.pick([.exclusive, .fair]))
        let client: FailoverClient = world.clients[0]
        cutOff(client)
        restartEmpty()
        visit(waiting: .ms(500))
        world.network.mend(client.host.host, old.host)
        expectAtMost(0, of: [holder], "although a stranger has had it since the restart")
    }

    func brokenAfterReclaim() {
        let holder: FailoverTask = holder(of: [Self.prize], as: world.loop.random.pick([.exclusive, .shared]))
        restartEmpty()
        world.loop.run(for: Self.reclaimTime)
        old.breakLock(Self.prize)
        world.loop.run(for: Self.ttl / 2)
        expectAtMost(0, of: [holder], "although it was broken on the new process")
    }

    func twoClaimants() {
        let modes: [LockMode] = [.exclusive, .fair]
        let first: FailoverTask = holder(of: [Self.prize], as: world.loop.random.pick(modes))
        old.breakLock(Self.prize)
        let second: FailoverTask = holder(of: [Self.prize], as: world.loop.random.pick(modes))
        restartEmpty()
        expectAtMost(1, of: [first, second], "although another holder has reclaimed it")
    }

    // MARK: Steps

    private func holder(of names: [LockName], as mode: LockMode) -> FailoverTask {
        let hold: Int64 = Self.pause * 4
        var habit = FailoverTask.Habit(names: [names], wait: Self.ttl...Self.ttl, hold: hold...hold, repeats: false)
        if mode != .exclusive { habit.modes = [mode] }
        world.addClient([habit])
        step()
        return world.tasks[world.tasks.count - 1]
    }

    /// A stranger takes the lock and releases it.
    private func visit(waiting wait: Int64) {
        world.addClient([FailoverTask.Habit(names: [[Self.prize]], wait: wait...wait, hold: 0...0, repeats: false)])
        world.loop.run(for: wait)
    }

    /// What happens from now on reaches neither a snapshot nor the replica.
    private func stopSaving() {
        if other === old { old.takeSnapshot() } else { world.network.cut(old.host, other.host) }
    }

    private func restartEmpty() {
        old.crash()
        step()
        old.start(fromSnapshot: false)
    }

    private func expectAtMost(_ count: Int, of holders: [FailoverTask], _ circumstance: String) {
        world.loop.run(for: Self.reclaimTime * 2)
        guard holders.count(where: \.isHolding) > count else { return }
        let sentence: String = "A holder has its lock back, \(circumstance)."
        world.report(Violation(.reclaimedWrongly, sentence, operations: holders.map(\.operation)))
    }
}
