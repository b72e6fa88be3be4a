import RedisLocks
import RedisLocksTesting

/// Faults that begin at a time that the plan specifies.
extension Simulation {
    private var ttl: Int64 { plan.catalogue.maximumTTL }

    func begin(_ fault: SimulationFault) {
        guard !isHealed else { return }
        faultCount += 1
        trace?.add(now, "fault: \(fault)")
        switch fault {
        case .breakage, .halfOpen, .partition: beginNetworkFault(fault)
        case .clientPause, .suspension, .clientCrash, .frozenClock: beginClientFault(fault)
        case .brokenSubscription, .lostTellings, .refusedTracking: beginTellingFault(fault)
        default: beginServerFault(fault)
        }
    }

    private func someTime(_ longest: Int64) -> Int64 { chaos.between(1_000_000, max(2_000_000, longest)) }

    // MARK: Network

    private func beginNetworkFault(_ fault: SimulationFault) {
        let client = chaos.pick(clients)
        guard !client.links.isEmpty else { return }
        // Affects one link or all links of a client. In the second case the client is cut off, and may not know it.
        let links = chaos.chance(600) ? [chaos.pick(client.links)] : client.links
        let duration = someTime(ttl * 2)
        for link in links {
            switch fault {
            case .halfOpen:
                link.goDeaf(forHowLong: duration)
                let connection = UInt32(link.connection)
                push(.breakage, at: now + duration, client.index, 0, link.server.index, connection)
            case .partition:
                link.breakConnection(forHowLong: duration)
                link.wakeChannel?.interrupt()
            default: link.breakConnection(forHowLong: someTime(10 * plan.latency))
            }
        }
    }

    // MARK: Clients

    private func beginClientFault(_ fault: SimulationFault) {
        let client = chaos.pick(clients)
        guard !client.isDead else { return }
        switch fault {
        case .clientPause: client.pause(forHowLong: someTime(ttl * 2), clockStops: false)
        case .suspension:
            client.pause(forHowLong: someTime(ttl * 2), clockStops: Mutant.isOn(.suspendingClock))
        case .frozenClock: client.pause(forHowLong: someTime(ttl * 2), clockStops: true)
        default:
            client.crash()
            push(.clientStarts, at: now + someTime(ttl / 2), client.index)
        }
    }

    // MARK: Servers

    private func beginServerFault(_ fault: SimulationFault) {
        let server = chaos.pick(servers)
        switch fault {
        case .serverPause: pause(server, someTime(ttl * 3 / 2))
        case .crash: crash(server, .byPersistence)
        case .massacre:
            for server in servers where chaos.chance(700) { crash(server, .byPersistence) }
        case .rollback:
            if chaos.chance(300) { return server.takeBackup() }
            // Declaring a server durable is a promise that it never loses data.
            if !server.plan.isDurable { crash(server, chaos.chance(500) ? .toBackup : .everything) }
        case .flush: flush(server)
        case .outOfMemory: server.outOfMemoryUntil = now + someTime(ttl)
        case .scriptFlush: server.scripts = 0
        case .busy: server.busyUntil = now + someTime(ttl)
        case .stranger: placeStranger()
        case .eviction: evict(server, name: chaos.below(plan.nameCount))
        case .clockStep: server.clock.step(by: step(), at: now)
        case .clockRate: server.clock.setFastness(chaos.between(-300_000, 300_000), at: now)
        default: break
        }
    }

    private func step() -> Int64 {
        let reach = chaos.chance(600) ? ttl * 2 : 60_000_000_000
        return chaos.between(-reach, reach)
    }

    func pause(_ server: SimulatedServer, _ duration: Int64) {
        guard !server.isDown, !server.isPaused(now) else { return }
        server.pausedUntil = now + duration
        push(.serverResumes, at: now + duration, server.index)
    }

    func resume(_ server: SimulatedServer) {
        guard !server.isDown, server.pausedUntil <= now else { return }
        runBacklog(of: server)
    }

    private func crash(_ server: SimulatedServer, _ loss: SimulatedServer.Loss) {
        guard !server.isDown else { return }
        kill(server, loss)
        push(.serverStarts, at: now + downTime(server), server.index)
    }

    func kill(_ server: SimulatedServer, _ loss: SimulatedServer.Loss) {
        server.crash(loss, at: now)
        for client in clients {
            for link in client.links where link.server === server { link.serverDied() }
        }
    }

    /// If tokens can be lost, a server must restart with a clock beyond all granted tokens, so it stays down for the
    /// difference between the nodes' clocks, which do not drift apart in that world. The rest is a margin for tokens
    /// that were issued ahead of the clock.
    private func downTime(_ server: SimulatedServer) -> Int64 {
        guard plan.world == .lostCounters else { return someTime(chaos.chance(500) ? ttl / 4 : ttl * 2) }
        let skew = servers.count > 1 ? SimulationPlan.greatestSkewOfLostCounters : 0
        return skew + 10_000_000 + someTime(ttl)
    }

    func start(_ server: SimulatedServer) {
        guard server.isDown else { return }
        trace?.add(now, "\(server.label) starts")
        server.start(at: now)
        if plan.faults.has(.busy), !isHealed, chaos.chance(500) { server.loadingUntil = now + someTime(ttl / 4) }
    }

    /// Another program runs `SET name value NX PX ms` on randomly chosen servers.
    private func placeStranger() {
        let name = SimulationCatalogue.names[chaos.below(plan.nameCount)]
        let duration = someTime(ttl) / 1_000_000
        for server in servers where !server.isDown && chaos.chance(700) {
            let wall = server.wall(now)
            guard server.redis.entry(name.bytes, at: wall) == nil else { continue }
            server.redis.set(
                name.bytes,
                to: InMemoryRedis.Entry(.string(Array("stranger".utf8)), expiry: wall.milliseconds + duration))
            announceChanges(of: server)
        }
    }

    func evict(_ server: SimulatedServer, name: Int) {
        guard !server.isDown else { return }
        server.forget(SimulationCatalogue.names[name], at: now)
        announceChanges(of: server)
    }

    // MARK: The end of all faults

    func endFaults() {
        for client in clients {
            client.resume()
            for link in client.links { link.heal() }
            if client.isDead { client.start() }
        }
        for server in servers {
            server.outOfMemoryUntil = 0
            server.busyUntil = 0
            server.loadingUntil = 0
            server.pausedUntil = 0
            if !server.isDown { runBacklog(of: server) }
        }
    }
}
