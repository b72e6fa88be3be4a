import RedisLocks

/// The part of `redislock status` that describes a master under the failover guard.
struct ReplicationReport: Encodable, Sendable {
    let master: String
    let term: String
    let replicas: Int
    let neededConfirmations: Int

    enum CodingKeys: String, CodingKey {
        case master, term, replicas
        case neededConfirmations = "needed_confirmations"
    }

    init(_ replication: LockStatus.Replication) {
        master = replication.master
        term = replication.term
        replicas = replication.replicas
        neededConfirmations = replication.neededConfirmations
    }

    var lacksReplicas: Bool { replicas < neededConfirmations }

    /// - Parameter pause: The remaining pause, in milliseconds.
    func text(pause: Int64?) -> String {
        let row = [
            master, String(term.prefix(8)), "\(replicas)", "\(neededConfirmations)",
            pause.map { Duration.milliseconds($0).forPeople } ?? "-",
        ]
        let table = Table(header: ["MASTER", "TERM", "REPLICAS", "MUST CONFIRM", "PAUSE"], rows: [row]).text
        guard replicas == 1, neededConfirmations == 1 else { return table }
        return table
            + "\n\nWith one replica, nothing is granted or renewed while either server is down, so add a second replica."
    }

    /// Explains why the master grants no locks, and what to do about it.
    func obstacle(pause: Int64?) -> String? {
        if lacksReplicas {
            return
                "\(master) has \(replicas) of \(neededConfirmations) needed replicas; start the replicas, or "
                + "set --replicas 0 if this master never has any (it then pauses after each restart)"
        }
        return pause.map {
            "\(master) is new, was promoted or has restarted, so it grants no locks for another "
                + "\(Duration.milliseconds($0).forPeople); wait, or run `redislock init` with the same settings if "
                + "these servers have never granted a lock"
        }
    }
}
