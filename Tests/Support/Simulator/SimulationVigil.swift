import HistoryChecking
import RedisLocks
import RedisLocksTesting

/// Tasks of several processes wait for a name that another program holds for a long time. The only faults concern
/// notifications: connections break, notifications are lost, servers refuse tracking, and tasks give up.
///
/// Three things must hold. A waiter that receives notifications sends a request only when something has changed. Once
/// the name is free, all waiters get it soon: at once if they were notified or know that they get no notifications, and
/// at the expiry that they know of if a notification was lost unnoticed. The waiters of one process get the name in the
/// order of their requests.
///
/// Guard: a simulation and all of its parts are used on one reactor, in one job.
final class SimulationVigil: @unchecked Sendable {
    private struct Waiter {
        let client: SimulatedClient
        let id: UInt64
        let operation: Int
        var isAnswered = false
        var isCancelled = false
    }

    private let world: Simulation
    private let name: LockName
    private let watchers: [SimulatedClient]
    private var waiters: [Waiter] = []
    /// The processes that wrongly believe that they receive notifications.
    private var deaf: Set<Int> = []
    /// The true time at which the name expires, and the latest expiry that any waiter may believe in.
    private var expiry: Int64 = 0
    private var latestExpiry: Int64 = 0
    private var strangers: UInt8 = 0

    /// Far longer than any step here, except a wait for this hold to expire.
    private static let hold: Int64 = 120_000
    /// The time allowed for waiters that know that they have to check the name.
    private static let patience: Int64 = 5_000_000_000
    /// After this time, no earlier event causes further requests.
    private static let settling: Int64 = 2_500_000_000

    private var latency: Int64 { world.plan.latency }
    /// Whether one node may be emptied, which is the case only if no other vote is missing.
    private var mayLoseOne: Bool { world.servers.count > 2 && !world.plan.faults.has(.skew) }

    init?(world: Simulation) {
        watchers = world.clients.filter { !$0.plan.isRaw && !$0.isDead }
        guard !watchers.isEmpty, world.doClocksAgree else { return nil }
        self.world = world
        name = SimulationCatalogue.names[0]
    }

    func run() {
        world.sometimes.note(.vigil)
        // A quarantine begins with a request, so trigger it and let it pass.
        join(watchers[0])
        let quarantine = 2 * (world.plan.catalogue.guardTime ?? 0)
        world.drain(until: world.now + quarantine + 3 * world.plan.catalogue.maximumTTL + Self.patience)
        take(for: Self.hold)
        for client in watchers {
            for _ in 0..<(1 + world.chaos.below(3)) { join(client) }
            world.drain(until: world.now + world.chaos.between(0, 4 * latency))
        }
        for _ in 0..<world.chaos.below(5) {
            pass()
            step()
        }
        pass()
        free()
        world.drain(until: max(world.now, deaf.isEmpty ? 0 : latestExpiry + latestExpiry / 10) + Self.patience)
        end()
    }

    private func end() {
        for index in waiters.indices where !waiters[index].isAnswered {
            world.violations.append(
                Violation(
                    .sleeper, "\(waiters[index].client.label) waits at \(world.now) for what is free.",
                    operations: [waiters[index].operation]))
            cancel(index)
        }
        world.drain()
        // Let the stranger's keys expire, so that they are not reported as a leak.
        world.drain(until: max(world.now, latestExpiry))
    }

    // MARK: Waiters

    private func join(_ client: SimulatedClient) {
        var terms = world.plan.catalogue.terms[0]
        terms = terms.with(names: [name])
        let operation = world.begin(client: client, terms)
        let place = waiters.count
        let id = client.acquire(terms, wait: .seconds(600)) { [self] in answered($0, place) }
        waiters.append(Waiter(client: client, id: id, operation: operation))
    }

    private func answered(_ result: AcquireResult, _ place: Int) {
        waiters[place].isAnswered = true
        guard case .granted(let grant) = result else { return world.refused(waiters[place].operation) }
        let waiter = waiters[place]
        checkOrder(of: waiter, at: place)
        world.granted(grant)
        waiter.client.noteLease(grant, of: waiter.operation)
        let deadline = SimulationTime.nanoseconds(grant.state.deadline)
        world.grant(
            waiter.operation, token: grant.state.token, deadline: waiter.client.clock.instant(of: deadline))
        // Release one turn later, as a real holder would.
        _ = waiter.client.schedule(at: waiter.client.now) { [self] in release(grant, of: waiter) }
    }

    private func checkOrder(of waiter: Waiter, at place: Int) {
        let passedOver = waiters[..<place].first {
            $0.client === waiter.client && !$0.isAnswered && !$0.isCancelled
        }
        guard let passedOver else { return }
        world.violations.append(
            Violation(
                .outOfOrder, "A task of \(waiter.client.label) has the name at \(world.now), and an earlier one waits.",
                operations: [passedOver.operation, waiter.operation]))
    }

    private func release(_ grant: Grant, of waiter: Waiter) {
        world.releasing(waiter.operation)
        waiter.client.engine?.release(grant) { [world] result in
            if result == .released { world.released(waiter.operation) }
        }
    }

    private func cancel(_ place: Int) {
        waiters[place].isCancelled = true
        waiters[place].client.engine?.cancel(waiters[place].id)
    }

    /// Cancels the task that sends requests on behalf of all waiters of its process.
    private func cancelFirst() {
        let client = world.chaos.pick(watchers)
        let place = waiters.firstIndex { $0.client === client && !$0.isAnswered }
        if let place { cancel(place) }
    }

    // MARK: Steps

    /// Lets either very little time pass, or so much that any request at the end counts as polling.
    private func pass() {
        guard world.chaos.chance(500) else {
            return world.drain(until: world.now + world.chaos.between(0, 8 * latency))
        }
        world.drain(until: world.now + Self.settling)
        let quiet = watchers.filter { client in
            !deaf.contains(client.index) && client.links.allSatisfy(\.watch.isOn)
        }
        let asked = quiet.map(\.questionsSent)
        world.drain(until: world.now + world.chaos.between(500_000_000, 4_000_000_000))
        for (client, before) in zip(quiet, asked) where client.questionsSent > before {
            world.violations.append(
                Violation(
                    .polling,
                    "\(client.label) has asked \(client.questionsSent - before) times until \(world.now), though it is told."
                ))
        }
    }

    private func step() {
        let client = world.chaos.pick(watchers)
        let links = world.chaos.chance(500) ? [world.chaos.pick(client.links)] : client.links
        switch world.chaos.below(10) {
        case 0: take(for: Self.hold)
        case 1: renewWhenDue()
        case 2: for link in links { link.breakSubscription() }
        case 3: for link in links { link.breakConnection(forHowLong: world.chaos.between(0, 100 * latency)) }
        case 4: for link in links { link.refuseWatch(forHowLong: world.chaos.between(0, 1_000_000_000)) }
        case 5:
            for link in links { link.loseTellings(forHowLong: 200_000_000_000) }
            deaf.insert(client.index)
        case 6 where mayLoseOne: world.evict(world.servers[0], name: 0)
        case 7 where mayLoseOne && world.plan.isGuarded: world.flush(world.servers[0])
        case 8:
            take(for: Self.hold)
            world.drain(until: world.now + world.chaos.between(0, 4 * latency))
            cancelFirst()
        default: cancelFirst()
        }
    }

    /// Changes the key when two thirds of the waiters' ttl are left. The waiters respond by looking at the name.
    private func renewWhenDue() {
        let ttl = world.plan.catalogue.terms[0].times.ttl.milliseconds
        take(for: ttl * 7 / 10)
        world.drain(until: world.now + min(world.chaos.between(0, 8 * latency), ttl * 1_000_000 / 15))
        take(for: Self.hold)
    }

    /// Runs `SET name value PX ms` on all servers, regardless of the current holder.
    private func take(for milliseconds: Int64) {
        strangers &+= 1
        let value = Array("stranger".utf8) + [strangers]
        expiry = 0
        for server in world.servers {
            let end = server.wall(world.now).milliseconds + milliseconds
            server.redis.set(name.bytes, to: InMemoryRedis.Entry(.string(value), expiry: end))
            expiry = max(expiry, server.clock.instant(of: (end + 1) * 1_000_000))
            world.announceChanges(of: server)
        }
        latestExpiry = max(latestExpiry, expiry)
    }

    /// A waiter may have the vote of a node that was emptied earlier. Evicting that key would let two clients hold the
    /// name.
    private func hasStranger(_ server: SimulatedServer) -> Bool {
        guard case .string(let value) = server.redis.entry(name.bytes, at: server.wall(world.now))?.value else {
            return false
        }
        return value.starts(with: "stranger".utf8)
    }

    private func free() {
        let way = world.chaos.below(4)
        if way == 0 {
            take(for: 300)
            return world.drain(until: expiry)
        }
        // A minority of the servers keeps the key, which must not matter.
        let kept = way == 1 && mayLoseOne ? world.servers.count - world.plan.majority : 0
        for server in world.servers.dropFirst(kept) where hasStranger(server) { world.evict(server, name: 0) }
        guard way == 2 else { return }
        world.drain(until: world.now + world.chaos.between(0, 4 * latency))
        cancelFirst()
    }
}
