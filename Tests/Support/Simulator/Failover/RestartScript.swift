import HistoryChecking
import RedisLocks

/// Plays a scenario of the default set-up: one plain address, and the automatic restart guard.
///
/// The holder is mostly cut off when the server fails, so that it relies on its lease to the end. What protects it is
/// the record, or a witness that holds another name.
struct RestartScript {
    let world: FailoverSimulation
    let group: ReplicaGroup
    let old: ReplicatingServer
    /// The same server if there is only one.
    let other: ReplicatingServer

    static let prize: LockName = Dataset.names[0]
    static let ttl: Int64 = FailoverSimulation.ttl
    static let pause: Int64 = FailoverSimulation.pause

    init(_ world: FailoverSimulation) {
        self.world = world
        group = world.groups[0]
        (old, other) = (group.servers[0], group.servers[group.servers.count - 1])
    }

    func play(_ scenario: FailoverScenario) {
        wait(.ms(25), .ms(1000))
        switch scenario {
        case .emptyRestart: emptyRestart()
        case .idleJobService: idleJobService()
        case .snapshotRestart: snapshotRestart()
        case .durableRestart: durableRestart()
        case .switchedAddress: switchedAddress()
        case .promotedReplica: promotedReplica()
        case .oldPrimaryStays: oldPrimaryStays()
        case .switchBack: switchBack()
        case .reclaimAfterRestart, .reclaimAfterPromotion: keptLeases()
        case .expiredHolder: expiredHolder()
        case .lateHolder: lateHolder()
        case .brokenAfterReclaim: brokenAfterReclaim()
        case .twoClaimants: twoClaimants()
        default: preconditionFailure("\(scenario) is not a scenario of the default set-up.")
        }
        world.loop.run(for: Self.pause * 2)
    }

    // MARK: Restarts

    private func emptyRestart() {
        old.isDurable = world.loop.random.chance(300)
        let holder: FailoverClient = hold(Self.prize, isLong: world.loop.random.chance(500))
        let witness: FailoverClient = hold(Dataset.names[1])
        let witnessed: Int = world.log.history.operations.count - 1
        witness.recordRun(of: Dataset.names[3])
        if world.loop.random.chance(500) { contend() }
        step()
        cutOff(holder)
        old.crash()
        wait(.ms(1), .ms(500))
        old.start(fromSnapshot: false)
        let isStrangerFirst: Bool = world.loop.random.chance(500)
        if isStrangerFirst { contend() }
        world.loop.run(for: .ms(150))
        if !isStrangerFirst { contend() }
        if world.log.history.operations[witnessed].ended == nil, !old.isHeld(Dataset.names[1]) {
            world.report(Violation(.lossToldLate, "A holder has not noticed the restart.", operations: [witnessed]))
        }
        if !old.hasRun(of: Dataset.names[3]) { world.report(Violation(.forgottenRun, "A job's record stays lost.")) }
    }

    private func idleJobService() {
        world.addClient([.init(names: [[Self.prize]], wait: Self.ttl...Self.ttl, hold: 0...0, repeats: false)])
        world.loop.run(for: Self.ttl)
        world.clients[world.clients.count - 1].recordRun(of: Dataset.names[3])
        world.loop.run(for: Self.ttl * 2)
        old.crash()
        wait(.ms(3000), .ms(9000))
        old.start(fromSnapshot: false)
        // A new client runs no job before the start delay has ended.
        world.loop.run(for: .ms(300))
        if !old.hasRun(of: Dataset.names[3]) { world.report(Violation(.forgottenRun, "A job's record stays lost.")) }
    }

    private func snapshotRestart() {
        let isLong: Bool = world.loop.random.chance(500)
        let earlier: FailoverClient = hold(Dataset.names[1], isLong: isLong)
        old.takeSnapshot()
        cutOff(hold(Self.prize, isLong: isLong))
        cutOff(earlier)
        restart()
        guard world.loop.random.chance(500) else { return contend() }
        let passer: FailoverClient = hold(Dataset.names[2])
        cutOff(passer)
        old.takeSnapshot()
        restart()
        contend()
    }

    private func durableRestart() {
        old.isDurable = true
        hold(Dataset.names[1])
        old.takeSnapshot()
        restart()
        let start: Int64 = world.loop.now
        contend()
        world.loop.run(for: .ms(1000))
        if !world.log.history.operations.contains(where: { $0.token != nil && $0.invoked >= start }) {
            world.report(Violation(.stuck, "A server that lacks nothing grants nothing."))
        }
    }

    /// The address leads to an unrelated server that has been running for long.
    private func switchedAddress() {
        other.becomeIndependent()
        world.loop.run(for: Self.pause * 2)
        let holder: FailoverClient = hold(Self.prize)
        contend()
        step()
        cutOff(holder)
        old.crash()
        group.replaceLeader(with: other)
    }

    // MARK: Failovers

    private func promotedReplica() {
        other.isDurable = world.loop.random.chance(500)
        // The replica may lack even the record.
        if world.loop.random.chance(500) { cutOff(hold(Dataset.names[1])) }
        world.network.cut(old.host, other.host)
        let holder: FailoverClient = hold(Self.prize)
        holder.host.pinned = old
        promote(other)
        contend()
        // The holder stays for as long as the watch of the replicas may take.
        wait(0, .ms(2900))
        cutOff(holder)
    }

    private func oldPrimaryStays() {
        let knowsReplica: Bool = world.loop.random.chance(500)
        if knowsReplica { contend() }
        step()
        group.isolate(old)
        hold(Self.prize)
        promote(other)
        contend()
    }

    /// The first server comes back as a master without having restarted, and with its own record.
    private func switchBack() {
        cutOff(hold(Dataset.names[1]))
        promote(other)
        group.repoint(old)
        step()
        world.network.cut(old.host, other.host)
        let holder: FailoverClient = hold(Self.prize, waiting: Self.pause * 2)
        world.loop.run(for: Self.pause * 2)
        cutOff(holder)
        promote(old)
        contend()
    }

    // MARK: Steps

    /// Long enough for a few round trips.
    func step() { wait(.ms(25), .ms(60)) }

    func wait(_ shortest: Int64, _ longest: Int64) {
        world.loop.run(for: world.loop.random.between(shortest, longest))
    }

    /// - Parameter isLong: whether the call names a ttl that is longer than anybody's default.
    @discardableResult
    func hold(_ name: LockName, isLong: Bool = false, waiting: Int64 = ttl) -> FailoverClient {
        let hold: Int64 = Self.pause * 4
        var habit = FailoverTask.Habit(names: [[name]], wait: waiting...waiting, hold: hold...hold, repeats: false)
        habit.isLong = isLong
        world.addClient([habit])
        step()
        return world.clients[world.clients.count - 1]
    }

    private func contend() {
        world.addClient([.init(names: [[Self.prize]], wait: 0...Int64.ms(100), hold: 0...Self.ttl / 2)])
    }

    func cutOff(_ client: FailoverClient) {
        for server in group.servers { world.network.cut(client.host.host, server.host) }
    }

    private func restart() {
        old.crash()
        step()
        old.start(fromSnapshot: true)
    }

    func promote(_ server: ReplicatingServer) {
        group.promote(server)
        group.announce()
    }
}
