import HistoryChecking
import RedisLocks

/// Acquires locks one after the other, with no faults except those that each step injects itself.
///
/// Under these conditions a lock's guarantees can be checked exactly, without another client that happens to arrive at
/// the right moment. A lease lasts until it is released, and then no node has it. A loss is reported once the nodes
/// have reported it. A node whose clock has jumped does not vote. A waiter that cannot get the lock gives up at its
/// timeout.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulationCalm: @unchecked Sendable {
    private let world: Simulation
    private let clients: [SimulatedClient]
    private let terms: LockTerms
    private var ttl: Int64 { world.plan.catalogue.maximumTTL }
    /// Long enough for an acquire with a second round, and shorter than the node timeout.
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
        // A quarantine begins with a request, so trigger it and let it pass. Do so twice, because the first request may
        // miss nodes whose connections have not healed yet.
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

    /// Without faults the lease must not be lost, and its keys must disappear on release and not at their expiry.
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

    /// A majority forgets the lock. The next renewal detects that, and the holder must learn of it long before the
    /// deadline.
    private func loseMajority() {
        let hold = take(clients[0])
        world.drain(until: world.now + world.chaos.between(0, ttl))
        // Wait until no renewal is in progress, because that renewal would get mixed replies.
        for _ in 0..<100 where !hold.client.links.allSatisfy(\.isIdle) {
            world.drain(until: world.now + world.plan.latency)
        }
        for server in world.servers.prefix(world.plan.majority) { world.evict(server, name: 0) }
        // Renewals are a third of the ttl apart, plus up to a tenth of that interval.
        world.drain(until: world.now + ttl * 2 / 5 + moment)
        if hold.isHeld {
            report(
                .lossToldLate, "\(hold.client.label) still believes at \(world.now) in what a majority denies.", hold)
        }
        releaseAll()
    }

    /// A bare majority has granted the lock, and the clock of one of those nodes jumps, so that the key expires there.
    /// Unless the jump is detected, that node and the nodes that never had the key form a majority for another client.
    private func jumpClock() {
        let (count, majority) = (world.servers.count, world.plan.majority)
        guard count > 2, count % 2 == 1, !world.plan.faults.has(.skew), clients.count > 1 else { return }
        for client in clients.prefix(2) { lookAtClocks(client) }
        for link in clients[0].links.suffix(count - majority) { link.breakConnection(forHowLong: ttl) }
        take(clients[0])
        // The step is so small that only the jump is detectable, and not the resulting skew.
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

    /// Two tasks of one process wait for a lock that another process holds. The second task has a shorter timeout, and
    /// sends no requests.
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

    /// Two tasks of one process wait for a free lock while a majority of the nodes does not answer.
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

    /// The clocks of all nodes jump during a lease, which looks the same as a jump of the client's clock. The deadline
    /// is then unreliable, and the next renewal must detect that. No key has expired, so no node denies the lease.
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

    /// A client with a fast clock acquires a lock after hours without contact with the nodes. Then all nodes forget its
    /// token.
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

    /// Waits until no node is distrusted any more because of a clock jump.
    private func forgetJumps() { world.drain(until: world.now + 3 * ttl) }

    /// Refreshes the client's readings. Clocks are judged against earlier replies, and recent replies prove more.
    private func lookAtClocks(_ client: SimulatedClient) {
        take(client)
        releaseAll()
    }

    private func report(_ kind: Violation.Kind, _ sentence: String, _ hold: SimulatedHold) {
        world.violations.append(Violation(kind, sentence, operations: [hold.operation]))
    }

    // MARK: Acquiring and releasing

    private var holds: [SimulatedHold] = []

    /// A free lock is granted within `moment`.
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
        // A process that requests the lock again at once may have to let other processes go first.
        world.drain(until: world.now + moment + 5_000_000)
    }
}
