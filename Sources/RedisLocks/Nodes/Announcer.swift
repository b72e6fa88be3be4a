/// The source from which a client learns a master's address. In a container or behind NAT, the announced address is
/// often one that only the servers can reach.
enum Announcer {
    case sentinels, cluster

    func advice(about address: String) -> String {
        switch self {
        case .sentinels:
            "The Sentinels answered, and announce \(address) as the master. If that server runs, give them an address that "
                + "clients can reach, in `sentinel monitor` and in each server's replica-announce-ip and replica-announce-port."
        case .cluster:
            "The Cluster answered, and announces \(address) as a master. If that server runs, give each server an address "
                + "that clients can reach, in cluster-announce-ip and cluster-announce-port."
        }
    }
}
