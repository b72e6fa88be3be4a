import RedisLocks

/// Applies random faults to a group while clients compete for the same names. Only some clients learn of new masters.
struct RandomFaults {
    private let world: FailoverSimulation
    private let group: ReplicaGroup
    private var loop: EventLoop { world.loop }

    init(_ world: FailoverSimulation) {
        self.world = world
        group = world.groups[0]
    }

    func play(modes: [LockMode] = []) {
        let (first, second) = (Dataset.names[0], Dataset.names[1])
        let habit = FailoverTask.Habit(
            names: [[first], [second], [first, second]], wait: 0...Int64.ms(500), hold: 0...FailoverSimulation.ttl,
            modes: modes)
        let hosts = (0..<3).map { _ in world.addClient(modes.isEmpty ? [habit] : [habit, habit]) }
        for _ in 0..<loop.random.between(5, 20) {
            if loop.random.chance(300) {
                let pinned = loop.random.chance(500) ? group.announced : nil
                loop.random.pick(hosts).pinned = pinned
            }
            strike(loop.random.pick(group.servers))
            pass(upTo: loop.random.chance(700) ? .ms(100) : FailoverSimulation.pause)
        }
    }

    private func strike(_ server: ReplicatingServer) {
        let isAwake = !world.network.isStalled(server.host)
        switch loop.random.below(12) {
        case 0: server.takeSnapshot()
        case 1:
            server.crash()
            world.network.resume(server.host)
        case 2 where isAwake:
            server.crash()
            pass(upTo: .ms(100))
            server.start(fromSnapshot: loop.random.chance(700))
        case 3:
            loop.log("\(server.label) is cut off from \(group.leader.label)")
            world.network.cut(server.host, group.leader.host)
        case 4: group.isolate(group.leader)
        case 5:
            loop.log("\(group.leader.label) stalls")
            world.network.stall(group.leader.host)
        case 6, 7:
            loop.log("the network heals, and all servers run")
            world.network.heal()
            for server in group.servers { server.start(fromSnapshot: loop.random.chance(700)) }
        case 8: repointSome()
        default: if isAwake { failOver(to: server) }
        }
    }

    private func failOver(to server: ReplicatingServer) {
        group.promote(server)
        if loop.random.chance(500) { world.announce(group) }
        repointSome()
        world.announce(group)
    }

    private func repointSome() {
        for server in group.servers where !world.network.isStalled(server.host) && loop.random.chance(750) {
            group.repoint(server)
            pass(upTo: .ms(20))
        }
    }

    private func pass(upTo limit: Int64) {
        let duration = loop.random.between(0, limit)
        loop.run(for: duration)
    }
}
