import HistoryChecking
import RedisLocks

/// Plays a scenario. A holder takes the first name and keeps it, servers fail, and a rival asks for that name.
struct FaultScript {
    private let world: FailoverSimulation
    private let group: ReplicaGroup
    /// The first master, the replica that follows it closely, and the one that is promoted.
    private let old: ReplicatingServer
    private let witness: ReplicatingServer
    private let successor: ReplicatingServer

    private static let prize = Dataset.names[0]
    private static let ttl = FailoverSimulation.ttl
    private static let pause = FailoverSimulation.pause

    init(_ world: FailoverSimulation) {
        self.world = world
        group = world.groups[0]
        (old, witness, successor) = (group.servers[0], group.servers[1], group.servers[group.servers.count - 1])
    }

    func play(_ scenario: FailoverScenario) {
        step()
        for group in world.groups { group.initialize() }
        // Other tasks write all the time, so that several of them share one `WAIT`.
        let others = FailoverTask.Habit(
            names: [[Dataset.names[2]], [Dataset.names[3]], Array(Dataset.names[2...])], wait: 0...Self.ttl,
            hold: 0...Int64.ms(500))
        world.addClient([others, others])
        wait(0...Int64.ms(1000))
        switch scenario {
        case .random: RandomFaults(world).play()
        case .randomModes: RandomFaults(world).play(modes: LockMode.mixed)
        case .cleanFailover: cleanFailover()
        case .laggingReplica: laggingReplica()
        case .isolatedMaster: isolatedMaster()
        case .stalledMaster: stalledMaster()
        case .restartedMaster: restartedMaster()
        case .lateMajority: lateMajority()
        case .secondFailover: secondFailover()
        case .pauseOnly: pauseOnly()
        case .minorityOfWitnesses: minorityOfWitnesses()
        case .resyncFromDemotedMaster: resyncFromDemotedMaster()
        case .resyncBeforePromotion: resyncBeforePromotion()
        case .restartedWitness: restart(witness, while: successor)
        case .restartedSuccessor: restart(successor, while: witness)
        case .movingSlots: return SlotMoves(world).play()
        case .shardFailover: shardFailover()
        default: preconditionFailure("\(scenario) belongs to `RestartScript`.")
        }
        world.loop.run(for: Self.pause + Self.ttl / 2)
    }

    // MARK: Rules 1, 2 and 4

    private func cleanFailover() {
        hold()
        wait(0...Self.ttl / 2)
        crash(old)
        let promotion = world.loop.now
        failOver()
        world.loop.run(for: Self.pause - .ms(1000))
        if !world.log.history.operations.contains(where: { $0.token != nil && $0.invoked > promotion }) {
            world.report(Violation(.stuck, "A master that lacks nothing grants nothing."))
        }
    }

    private func laggingReplica() {
        lag(successor)
        hold()
        crash(old)
        failOver()
    }

    private func isolatedMaster() {
        hold()
        group.isolate(old)
        failOver()
        contend(at: old)
    }

    private func stalledMaster() {
        world.network.stall(old.host)
        contend(at: old)
        step()
        failOver()
        wait(0...Self.ttl)
        world.network.resume(old.host)
    }

    private func restartedMaster() {
        snapshot(old)
        hold()
        crash(old)
        old.start(fromSnapshot: world.loop.random.chance(500))
        contend()
    }

    private func lateMajority() {
        promote(successor)
        // Repoint only so many replicas that the old master keeps its majority.
        let replicas = group.servers[1...].dropLast()
        for server in replicas.prefix(replicas.count / 2) { repoint(server) }
        contend(at: successor)
        hold()
        wait(Self.pause...Self.pause + Self.ttl)
        replicas.forEach(repoint)
        world.announce(group)
    }

    private func shardFailover() {
        if world.loop.random.chance(500) { lag(successor) }
        hold(Array(Dataset.names[...1]))
        if world.loop.random.chance(500) { crash(old) } else { group.isolate(old) }
        failOver()
    }

    // MARK: Rule 3

    private func secondFailover() {
        lag(successor)
        hold()
        promote(successor)
        repoint(witness)
        world.network.mend(old.host, successor.host)
        repoint(old)
        // A client may see the intermediate term and record it.
        if world.loop.random.chance(500) { contend(at: successor) }
        step()
        crash(successor)
        promote(witness)
        repoint(old)
        announce()
    }

    private func pauseOnly() {
        lag(successor)
        lag(witness)
        hold()
        crash(old)
        failOver()
    }

    private func minorityOfWitnesses() {
        let (restarted, ahead) = (group.servers[2], group.servers[3])
        snapshot(restarted)
        lag(witness)
        lag(successor)
        hold()
        [old, restarted, ahead].forEach(crash)
        promote(successor)
        repoint(restarted)
        restarted.start(fromSnapshot: true)
        repoint(witness)
        announce()
    }

    private func resyncFromDemotedMaster() {
        snapshot(old)
        lag(successor)
        hold()
        crash(old)
        promote(successor)
        world.network.mend(old.host, successor.host)
        repoint(old)
        old.start(fromSnapshot: true)
        // The witness still follows the old master, and connects again.
        world.loop.run(for: .ms(250))
        repoint(witness)
        announce()
    }

    private func resyncBeforePromotion() {
        lag(successor)
        hold()
        witness.follow(successor)
        step()
        crash(old)
        promote(successor)
        world.loop.run(for: .ms(150))
        announce()
    }

    private func restart(_ restarted: ReplicatingServer, while lagging: ReplicatingServer) {
        // The witness must not be ahead of the successor afterwards.
        if restarted === witness { snapshot(restarted) }
        lag(lagging)
        if restarted === successor { snapshot(restarted) }
        hold()
        crash(old)
        crash(restarted)
        restarted.start(fromSnapshot: true)
        failOver()
    }

    // MARK: Steps

    /// Long enough for a few round trips.
    private func step() { wait(Int64.ms(25)...Int64.ms(60)) }

    private func wait(_ range: ClosedRange<Int64>) {
        let duration = world.loop.random.between(range.lowerBound, range.upperBound)
        world.loop.run(for: duration)
    }

    /// The holder is pinned to the old master, so it relies on its lease for as long as the rules allow.
    private func hold(_ names: [LockName] = [prize]) {
        let hold = Self.pause * 4
        world.addClient(
            [.init(names: [names], wait: Self.ttl...Self.ttl, hold: hold...hold, repeats: false)], pinned: old)
        step()
    }

    private func contend(at server: ReplicatingServer? = nil) {
        world.addClient([.init(names: [[Self.prize]], wait: 0...Int64.ms(100), hold: 0...Self.ttl / 2)], pinned: server)
    }

    private func lag(_ replica: ReplicatingServer) {
        world.loop.log("\(replica.label) lags")
        world.network.cut(old.host, replica.host)
        step()
    }

    private func snapshot(_ server: ReplicatingServer) {
        server.takeSnapshot()
        step()
    }

    private func crash(_ server: ReplicatingServer) {
        server.crash()
        step()
    }

    private func promote(_ server: ReplicatingServer) {
        group.promote(server)
        step()
    }

    private func repoint(_ server: ReplicatingServer) {
        group.repoint(server)
        step()
    }

    private func announce() {
        world.announce(group)
        contend()
    }

    private func failOver() {
        promote(successor)
        repoint(witness)
        announce()
    }
}
