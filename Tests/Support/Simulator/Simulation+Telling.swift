import RedisLocks
import RedisLocksTesting

/// A read that a server tracks. The client is notified once when the name changes.
struct SimulatedRead {
    let link: SimulatedLink
    let registration: UInt32
    /// The name's index in the catalogue.
    let name: Int
    /// The entry at the time of the read.
    let entry: InMemoryRedis.Entry?
}

/// Servers send change notifications, as Redis does for `CLIENT TRACKING` with `OPTIN`.
extension Simulation {
    /// Tracks the names that the request is about to read. If the request acquires a name, that change is notified too.
    func register(_ message: SimulatedMessage, at server: SimulatedServer) {
        let request = message.request
        guard request.isTracked, message.link.isRegistering(message) else { return }
        let wall = server.wall(now)
        for name in request.names {
            let index = SimulationCatalogue.index(of: [name])
            let entry = server.redis.entry(name.bytes, at: wall)
            server.reads.removeAll { $0.link === message.link && $0.name == index }
            server.reads.append(
                SimulatedRead(
                    link: message.link, registration: message.link.watch.registration, name: index, entry: entry))
            if let expiry = entry?.expiry { planNotice(of: expiry, by: server) }
        }
    }

    /// A server notices an expired key either soon after its expiry, or only when a client accesses it.
    private func planNotice(of expiry: Int64, by server: SimulatedServer) {
        guard network.chance(700) else { return }
        let moment = server.clock.instant(of: (expiry + 1) * 1_000_000) + network.between(0, 100_000_000)
        push(.expiry, at: max(now, moment), server.index)
    }

    /// Notifies the clients that have read a name that has since changed or expired.
    func announceChanges(of server: SimulatedServer) {
        guard !server.reads.isEmpty, !server.isDown else { return }
        let wall = server.wall(now)
        var changed: [SimulatedRead] = []
        server.reads.removeAll { read in
            let entry = server.redis.entry(SimulationCatalogue.names[read.name].bytes, at: wall)
            guard entry != read.entry else { return false }
            changed.append(read)
            return true
        }
        for read in changed where read.registration == read.link.watch.registration {
            read.link.tell(read.name)
            if mayFail(.duplicate) { read.link.tell(read.name) }
        }
    }

    /// All watching clients are notified of FLUSHALL, regardless of what they have read.
    func flush(_ server: SimulatedServer) {
        guard !server.isDown else { return }
        server.flush()
        server.reads = []
        for client in clients {
            for link in client.links where link.server === server && link.watch.isOn { link.tell(-1) }
        }
    }

    func beginTellingFault(_ fault: SimulationFault) {
        let client = chaos.pick(clients)
        guard !client.links.isEmpty else { return }
        let links = chaos.chance(500) ? [chaos.pick(client.links)] : client.links
        let duration = chaos.between(1_000_000, plan.catalogue.maximumTTL * 2)
        for link in links {
            switch fault {
            case .lostTellings: link.loseTellings(forHowLong: duration)
            case .refusedTracking: link.refuseWatch(forHowLong: duration)
            default: link.breakSubscription()
            }
        }
    }
}
