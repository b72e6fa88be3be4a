import RedisLocks

/// The part of `redislock status` that describes a master under the failover guard.
struct ReplicationReport: Encodable, Sendable {
    let master: String
    let term: String
    let replicas: Int
    let neededConfirmations: Int
    let isPausePending: Bool
    /// Why this may be the wrong master.
    let doubt: String?

    enum CodingKeys: String, CodingKey {
        case master, term, replicas
        case neededConfirmations = "needed_confirmations"
        case isPausePending = "pause_pending"
    }

    init(_ replication: LockStatus.Replication, isPausePending: Bool, doubt: String?) {
        self.doubt = doubt
        self.isPausePending = isPausePending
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
        var table = Table(header: ["MASTER", "TERM", "REPLICAS", "MUST CONFIRM", "PAUSE"], rows: [row]).text
        if isPausePending {
            table += pause == nil ? "\n\nThis master has no record of a pause." : "\n\nThe pause has not begun."
            table += " The first client that takes locks decides how long it lasts, so the tables assume that it has "
            table += "this command's --maximum-ttl."
        }
        if let doubt { table += "\n\n\(doubt)" }
        guard replicas == 1, neededConfirmations == 1 else { return table }
        return table
            + "\n\nWith one replica, nothing is granted or renewed while either server is down, so add a second replica."
    }

    /// Explains why the master grants no locks, and what to do about it.
    func obstacle(pause: Int64?) -> String? {
        if lacksReplicas {
            let fact: String = "\(master) has \(replicas) of \(neededConfirmations) needed replicas; start the replicas"
            if let doubt { return "\(fact). \(doubt)" }
            return "\(fact), or "
                + "set --replicas 0 if this master never has any, and no Sentinel names another master (it then pauses after each restart)"
        }
        guard let pause else { return nil }
        let state: String =
            isPausePending
            ? "and its pause has not begun; start a client that takes locks, and wait"
            : "so it grants no locks for another \(Duration.milliseconds(pause).forPeople); wait"
        return "\(master) is new, was promoted or has restarted, \(state), or run `redislock init` with this command's "
            + "servers and settings if these servers have never granted a lock"
    }
}
