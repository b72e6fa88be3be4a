/// A master and its replicas, and what Sentinels or a Cluster do with them. That stays within the guard's assumptions: replicas
/// are only ever told to follow the server that was promoted last.
final class ReplicaGroup {
    /// The first one is the first master.
    let servers: [ReplicatingServer]
    /// The server that was promoted last.
    private(set) var leader: ReplicatingServer
    /// The master that clients are told of.
    private(set) var announced: ReplicatingServer

    private let network: VirtualNetwork
    private static let epoch: Int64 = 1_767_225_600_000_000_000

    /// - Parameter skew: by how much the clocks may differ; those of two servers in three are at a limit.
    init(_ name: String, replicas: Int, skew: Int64, _ network: VirtualNetwork) {
        self.network = network
        servers = (0...replicas).map { index in
            let between = network.loop.random.between(0, skew)
            let offset = network.loop.random.pick([0, between, skew])
            return ReplicatingServer(
                "\(name)\(index)", network, clock: SimulatedClock(offset: Self.epoch + offset, fastness: 0))
        }
        (leader, announced) = (servers[0], servers[0])
        for server in servers { server.follow(leader) }
    }

    /// `redislock init`.
    func initialize() { leader.write { $0.pauseEnds[$0.term] = 0 } }

    func promote(_ server: ReplicatingServer) {
        guard server.master != nil, !server.isDown else { return }
        server.promote()
        leader = server
    }

    func repoint(_ server: ReplicatingServer) { server.follow(leader) }

    func announce() {
        network.loop.log("clients are told of \(leader.label)")
        announced = leader
    }

    /// From the other servers, not from clients. It may or may not notice that its replicas are gone.
    func isolate(_ server: ReplicatingServer) {
        network.loop.log("\(server.label) is isolated")
        let notices = network.loop.random.chance(500)
        for other in servers where other !== server {
            network.cut(server.host, other.host)
            if notices { server.drop(other) }
        }
    }

    func heal() {
        for server in servers {
            repoint(server)
            server.start(fromSnapshot: true)
        }
        announce()
    }
}
