import HistoryChecking
import RedisLocks

/// Locks are taken one after the other in a world where nothing goes wrong any more but what a step does itself.
///
/// There, what a lock promises can be said exactly, and needs no other client that happens to come at the right moment: a lease
/// lasts until it is given back, then no node has it, a loss is told when the nodes have told of it, a node whose clock has
/// jumped does not vote, and who waits in vain gives up when its time is over.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulationCalm: @unchecked Sendable {
    private let world: Simulation
    private let clients: [SimulatedClient]
    private let terms: LockTerms
    private var ttl: Int64 { world.plan.catalogue.maximumTTL }
    /// Enough for an acquire with a second round, and less than the time after which a node is given up.
    private var moment: Int64 { world.plan.latency * 12 }

    init?(world: Simulation) {
        clients = world.clients.filter { !$0.plan.isRaw && !$0.isDead }
        guard !clients.isEmpty, world.doClocksAgree else { return nil }
        self.world = world
        var terms = world.plan.catalogue.terms[world.plan.catalogue.terms.count - 1]
        terms = terms.with(names: [SimulationCatalogue.names[0]])
        self.terms = terms
    }

    func run() {
        world.sometimes.note(.calm)
        // Quarantines begin when somebody asks, and pass. The first request may not reach all nodes, if connections have yet to heal.
        for _ in 0..<2 {
            take(clients[0], wait: 0)
            releaseAll()
            world.drain(until: world.now + 2 * (world.plan.catalogue.guardTime ?? 0) + 3 * ttl)
        }
        holdForLong()
        loseMajority()
        askWrongClock()
        jumpClock()
        releaseAll()
        waitInVain()
        waitForNodes()
        jumpAllClocks()
        releaseAll()
        idleAndForget()
        world.drain()
    }

    // MARK: Steps

    /// Nothing happens, so nothing is lost; and what was given back is gone at once, not when it expires.
    private func holdForLong() {
        let hold = take(clients[0])
        world.drain(until: world.now + world.chaos.between(ttl, 3 * ttl))
        if !hold.isHeld {
            report(.lostInVain, "\(hold.client.label) does not hold at \(world.now) what nobody took from it.", hold)
        }
        releaseAll()
        let name = SimulationCatalogue.names[0].bytes
        let left = world.servers.filter { $0.redis.entry(name, at: $0.wall(world.now)) != nil }
        if !hold.isConfirmed || !left.isEmpty {
            report(
                .keyAfterRelease, "The key is still at \(left.map(\.label)) after its release, at \(world.now).", hold)
        }
    }

    /// A majority forgets the lock: the next renewal hears of it, and the holder must, too, long before the deadline.
    private func loseMajority() {
        let hold = take(clients[0])
        world.drain(until: world.now + world.chaos.between(0, ttl))
        // Not in the midst of a renewal, which would hear both.
        for _ in 0..<100 where !hold.client.links.allSatisfy(\.isIdle) {
            world.drain(until: world.now + world.plan.latency)
        }
        for server in world.servers.prefix(world.plan.majority) { world.evict(server, name: 0) }
        // A renewal follows the one before after a third of the ttl, and up to a tenth of that more.
        world.drain(until: world.now + ttl * 2 / 5 + moment)
        if hold.isHeld {
            report(
                .lossToldLate, "\(hold.client.label) still believes at \(world.now) in what a majority denies.", hold)
        }
        releaseAll()
    }

    /// A bare majority has granted the lock, and the clock of one of them jumps: the key expires there. With those who never had
    /// it, that node would be a majority for somebody else, were it not known for its clock.
    private func jumpClock() {
        let (count, majority) = (world.servers.count, world.plan.majority)
        guard count > 2, count % 2 == 1, !world.plan.faults.has(.skew), clients.count > 1 else { return }
        for client in clients.prefix(2) { lookAtClocks(client) }
        for link in clients[0].links.suffix(count - majority) { link.breakConnection(forHowLong: ttl) }
        take(clients[0])
        // Not by so much that the clock would be conspicuous without the jump.
        world.servers[0].clock.step(by: ttl + 100_000_000, at: world.now)
        take(clients[1], wait: 0)
    }

    /// The plan has put the clock of one node further off than the fleet tolerates.
    private func askWrongClock() {
        guard world.servers.count > 2, world.plan.faults.has(.skew) else { return }
        lookAtClocks(clients[0])
        let hold = take(clients[0])
        let times = world.servers.map { $0.wall(world.now).microseconds }
        let middle = times.sorted()[times.count / 2]
        for (node, time) in zip(hold.grant?.nodes ?? [], times) where node.report.outcome == .won {
            guard abs(time - middle) > 2 * world.plan.catalogue.maximumSkew / 1000 else { continue }
            report(.wrongClockTrusted, "The clock of \(node.report.node) is off, and its vote counts.", hold)
        }
        releaseAll()
    }

    /// Two tasks of a process want what another one keeps. The second one has less time, and does not talk to the nodes.
    private func waitInVain() {
        guard clients.count > 1 else { return }
        forgetJumps()
        take(clients[0])
        for wait in [3 * ttl, ttl] { take(clients[1], wait: wait) }
        let waiting = zip(holds.suffix(2), [3 * ttl, ttl])
        world.drain(until: world.now + 4 * ttl)
        for (hold, wait) in waiting {
            let late = hold.refused.map { $0 - hold.asked - wait }
            if let late, late >= 0, late <= moment { continue }
            let when = late.map { "\($0) ns after its time was over" } ?? "not at all"
            report(.gaveUpAtWrongTime, "\(hold.client.label) gave up \(when).", hold)
        }
        checkReason(.waitTimedOut)
        releaseAll()
    }

    /// The same, but a majority does not answer, and nobody has the lock.
    private func waitForNodes() {
        for server in world.servers.prefix(world.plan.majority) { world.pause(server, 4 * ttl) }
        for wait in [2 * ttl, ttl] { take(clients[0], wait: wait) }
        world.drain(until: world.now + 3 * ttl)
        checkReason(.quorumUnreachable)
        releaseAll()
        world.drain(until: world.now + 3 * ttl)
    }

    private func checkReason(_ expected: LockError.Code) {
        for hold in holds where hold.grant == nil && hold.reason != expected {
            let reason = hold.reason.map { "\($0)" } ?? "nothing"
            report(.blamedWrongly, "\(hold.client.label) was told \(reason), not \(expected).", hold)
        }
    }

    /// The clocks of all nodes jump while a lease is held, or the client's does, which looks the same: its deadline rests on
    /// nothing, and the next renewal shows it. No key has expired, so no node denies the lease.
    private func jumpAllClocks() {
        guard world.servers.count > 2 else { return }
        forgetJumps()
        lookAtClocks(clients[0])
        let hold = take(clients[0])
        for server in world.servers { server.clock.step(by: ttl / 3, at: world.now) }
        world.drain(until: world.now + ttl * 2 / 5 + moment)
        if hold.isHeld {
            report(
                .lossToldLate, "\(hold.client.label) still believes at \(world.now) in clocks that have jumped.", hold)
        }
    }

    /// A client whose clock runs fast takes a lock after hours without a word from the nodes. Then all of them forget its token.
    private func idleAndForget() {
        let byRate = clients.sorted { $0.clock.fastness < $1.clock.fastness }
        guard world.servers.count > 1, let guardTime = world.plan.catalogue.guardTime, let slowest = byRate.first,
            let fastest = byRate.last
        else { return }
        // Over hours, the nodes would drift further apart than the fleet tolerates.
        for server in world.servers { server.clock.setFastness(0, at: world.now) }
        forgetJumps()
        lookAtClocks(fastest)
        world.drain(until: world.now + 2 * 3600 * 1_000_000_000)
        lookAtClocks(fastest)
        for server in world.servers { world.flush(server) }
        take(slowest, wait: 0)
        releaseAll()
        world.drain(until: world.now + 2 * guardTime)
        lookAtClocks(slowest)
    }

    /// Until nobody is distrusted any more for what its clock did.
    private func forgetJumps() { world.drain(until: world.now + 3 * ttl) }

    /// Clocks are judged by earlier answers: the fresher they are, the more they prove.
    private func lookAtClocks(_ client: SimulatedClient) {
        take(client)
        releaseAll()
    }

    private func report(_ kind: Violation.Kind, _ sentence: String, _ hold: SimulatedHold) {
        world.violations.append(Violation(kind, sentence, operations: [hold.operation]))
    }

    // MARK: Taking and giving back

    private var holds: [SimulatedHold] = []

    /// What is free is granted within a moment.
    @discardableResult
    private func take(_ client: SimulatedClient, wait: Int64 = 1_000_000_000) -> SimulatedHold {
        let hold = SimulatedHold(client, terms, wait: wait)
        holds.append(hold)
        world.drain(until: world.now + moment)
        return hold
    }

    private func releaseAll() {
        for hold in holds { hold.end() }
        holds = []
        // Whoever asks again at once may have to let other processes go first.
        world.drain(until: world.now + moment + 5_000_000)
    }
}
