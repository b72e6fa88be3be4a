import HistoryChecking
import Reactor
import RedisLocks

/// Tasks of all modes queue for one name, with no faults except those that each step injects itself.
///
/// Their tickets live so long that no refresh or expiry can hide a bug. A task for which there is room must get the
/// name soon, and with a single node in order of arrival. No client may poll while nothing changes, and no key may
/// remain after the last task has left.
final class SimulationLine {
    private let world: Simulation
    private let clients: [SimulatedClient]
    private var terms: LockTerms
    /// The holders and waiters, in order of arrival.
    private var line: [SimulatedHold] = []
    private let isHerd: Bool
    private var hasDead = false

    private static let second: Int64 = 1_000_000_000

    /// Three round trips at their slowest, and the delay that a plain lock may add in favour of other processes.
    private var moment: Int64 { world.plan.latency * 18 + 5_000_000 }
    private var isAlone: Bool { world.servers.count == 1 }
    /// The time within which a task must get the name if there is room. A herd may need any back-off, and several nodes
    /// need the first one.
    private var patience: Int64 {
        isHerd ? 2 * Self.second : 3 * moment + (isAlone ? 0 : BackOff.nodes.first.nanoseconds)
    }

    init?(world: Simulation) {
        clients = world.clients.filter { !$0.plan.isRaw && !$0.isDead }
        guard clients.count > 1, world.doClocksAgree else { return nil }
        self.world = world
        isHerd = world.chaos.chance(500)
        terms = world.plan.catalogue.terms[0]
        terms = terms.with(names: [SimulationCatalogue.names[0]])
    }

    func run() {
        world.sometimes.note(.line)
        // A quarantine begins with a request, so trigger it and let it pass.
        for client in clients {
            join(client, as: .exclusive)
            leaveAll()
            pass(2 * (world.plan.catalogue.guardTime ?? 0) + 3 * world.plan.catalogue.maximumTTL)
        }
        var times = terms.times
        times.ttl = .seconds(300)
        times.drift = .seconds(30)
        terms = terms.with(times: times)
        let mayLoseOne = world.servers.count > 2 && !world.plan.faults.has(.skew)
        if mayLoseOne, world.chaos.chance(300) { world.kill(world.servers[0], .byPersistence) }
        serveLine()
        world.start(world.servers[0])
        if isAlone { returnToPlace() }
        if world.servers.count == 3 {
            reachDifferentPairs()
            SimulationLateRepair(client: clients[0], terms: terms).run()
        }
        world.drain()
    }

    // MARK: Steps

    /// In a herd, tasks come and go all at once while connections break. No order is required then, but progress is.
    private func serveLine() {
        let first = world.history.operations.count
        formLine()
        while !line.isEmpty, world.violations.isEmpty {
            if world.chaos.chance(300) { checkSilence() }
            if isHerd { jostle() } else { thinOut() }
            pass(patience)
            checkProgress(isOrdered: isAlone && !isHerd)
        }
        leaveAll()
        if isAlone, !isHerd {
            let history = LockHistory(operations: Array(world.history.operations[first...]))
            world.violations += ArrivalOrderChecker(slack: moment).check(history)
        }
        // Behind a plain lock, no request may have come that drops the tickets of dead processes.
        if hasDead { pass(terms.times.ttl.nanoseconds * 2) }
        let left = world.servers.filter { !$0.isDown }.flatMap { $0.lockKeys(at: world.now) }
        if !left.isEmpty { report(.keyAfterRelease, "All have left, but not the keys \(left)") }
    }

    private func formLine() {
        let head = world.chaos.pick(LockMode.mixed)
        join(clients[0], as: head, isHasty: isHerd)
        for _ in 0..<world.chaos.between(3, 7) {
            let client = world.chaos.pick(clients)
            // A plain lock takes a ticket only behind tickets, and one at a time in each process.
            let wouldQueue =
                head != .exclusive && !line.contains { $0.client === client && $0.terms.kind == .exclusive }
            join(
                client, as: world.chaos.pick(wouldQueue || isHerd ? LockMode.mixed : LockMode.tickets), isHasty: isHerd)
        }
        pass(patience)
    }

    private func jostle() {
        for _ in 0..<world.chaos.between(1, 4) where !line.isEmpty {
            let client = world.chaos.pick(clients)
            switch world.chaos.below(8) {
            case 0: world.chaos.pick(client.links).breakSubscription()
            case 1: world.chaos.pick(client.links).breakConnection(forHowLong: 0, arrives: false)
            case 2, 3: join(client, as: world.chaos.pick(LockMode.mixed), isHasty: true)
            default: thinOut()
            }
            pass(world.chaos.between(0, 4 * world.plan.latency))
        }
    }

    /// A holder releases, any task leaves, or a process that only has waiters crashes.
    private func thinOut() {
        let (anybody, holders) = (world.chaos.pick(line), line.filter(\.isHeld))
        switch world.chaos.below(8) {
        case 0 where isAlone && !isHerd && holders.allSatisfy({ $0.client !== anybody.client }):
            for hold in line where hold.client === anybody.client { world.processDied(hold.operation) }
            line.removeAll { $0.client === anybody.client }
            anybody.client.crash()
            anybody.client.start()
            hasDead = true
        case 1, 2: leave(anybody)
        default: leave(holders.isEmpty ? anybody : world.chaos.pick(holders))
        }
    }

    /// The first waiter is presumed dead while it reconnects. It must miss only one turn.
    private func returnToPlace() {
        let holds = [0, 1, 0, 0].map { join(clients[$0], as: .fair) }
        clients[1].pause(forHowLong: moment, clockStops: false)
        clients[1].links[0].breakSubscription()
        for hold in [holds[0], holds[2]] {
            leave(hold)
            pass(patience)
        }
        if !holds[1].isHeld { report(.outOfOrder, "A ticket that was dropped has lost its place", [holds[1]]) }
        leaveAll()
    }

    /// No node sees more than two of the three holders. That is fine for readers, and is why Redlock cannot offer a
    /// semaphore.
    private func reachDifferentPairs() {
        for (node, client) in clients.prefix(3).enumerated() {
            client.links[node].breakConnection(forHowLong: Self.second)
            join(client, as: .permits(of: 2))
        }
        leaveAll()
        pass(terms.times.ttl.nanoseconds * 2)
    }

    // MARK: Checks

    private func checkProgress(isOrdered: Bool) {
        let (held, waiting) = (line.filter(\.isHeld).map(\.terms.share), line.filter { !$0.isHeld })
        // The ticket of a dead process is dropped only when there is room to admit it.
        guard !waiting.isEmpty, held.isEmpty || !hasDead else { return }
        let next = isOrdered ? [waiting[0]] : waiting
        if next.allSatisfy({ LockShare.fit(held + [$0.terms.share]) }) {
            report(.sleeper, "Operations \(next.map(\.operation)) wait, although there is room", next)
        }
    }

    private func checkSilence() {
        pass(2 * Self.second)
        let before = clients.map(\.questionsSent)
        pass(2 * Self.second)
        for (client, before) in zip(clients, before) where client.questionsSent > before {
            report(.polling, "\(client.label) has asked \(client.questionsSent - before) times for no reason", line)
        }
    }

    private func report(_ kind: Violation.Kind, _ sentence: String, _ holds: [SimulatedHold] = []) {
        world.violations.append(Violation(kind, "\(sentence), at \(world.now).", operations: holds.map(\.operation)))
    }

    // MARK: Joining and leaving

    @discardableResult
    private func join(_ client: SimulatedClient, as mode: LockMode, isHasty: Bool = false) -> SimulatedHold {
        let hold = SimulatedHold(client, terms.with(mode, nodes: world.servers.count), wait: 600 * Self.second)
        line.append(hold)
        pass(isHasty ? world.chaos.between(0, world.plan.latency) : 2 * moment)
        return hold
    }

    private func leave(_ hold: SimulatedHold) {
        line.removeAll { $0 === hold }
        hold.end()
    }

    private func leaveAll() {
        line.forEach(leave)
        pass(patience)
    }

    private func pass(_ duration: Int64) { world.drain(until: world.now + duration) }
}
