/// A master and its replicas, with the operations that Sentinels or a Cluster perform on them. These stay within the
/// guard's assumptions: a replica is only ever told to follow the server that was promoted last.
final class ReplicaGroup {
    /// The first server is the initial master.
    let servers: [ReplicatingServer]
    /// The server that was promoted last.
    private(set) var leader: ReplicatingServer
    /// The master that is announced to clients.
    private(set) var announced: ReplicatingServer

    private let network: VirtualNetwork
    private static let epoch: Int64 = 1_767_225_600_000_000_000

    /// - Parameter skew: the greatest difference between the clocks. Two out of three servers get an extreme offset.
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

    /// Points the address to a server that is a master already.
    func replaceLeader(with server: ReplicatingServer) {
        leader = server
        announce()
    }

    func repoint(_ server: ReplicatingServer) { server.follow(leader) }

    func announce() {
        network.loop.log("clients are told of \(leader.label)")
        announced = leader
    }

    /// Cuts the server off from the other servers, but not from clients. It may or may not notice that its replicas are
    /// gone.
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
