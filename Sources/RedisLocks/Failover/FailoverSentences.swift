/// Why the failover guard grants nothing, what to do, and what that costs.
extension GuardStatus {
    private var master: String { "\(replication.master) (term \(replication.term.prefix(8)))" }

    /// `nil` if the guard is not what has kept that node from voting.
    func sentence(for report: NodeReport) -> String? {
        switch report.outcome {
        case .unreplicated(let confirmed, _): shortage(confirmed)
        case .quarantined(let remaining) where pause > .zero: pausing(remaining)
        case .refused(let reason) where report.cause == .surplusReplicas: reason
        default: nil
        }
    }

    /// A warning for the operator; `nil` when all is well.
    var warning: String? {
        if let surplus { return surplus }
        if lacksReplicas { return shortage(replication.replicas) }
        return pause > .zero ? pausing(pause) : nil
    }

    /// Warns about having only one replica: a client cannot tell a lone new master from an old one that is cut off.
    var caveat: String? {
        guard replication.replicas == 1, replication.neededConfirmations == 1 else { return nil }
        if let doubt { return "\(replication.master) has one replica. \(doubt)" }
        return
            "\(replication.master) has one replica, so nothing is granted or renewed while either server is away; add a "
            + "second, or set `failoverGuard = .unsafePauseOnly`, which lets a master that is cut off grant beside its "
            + "successor."
    }

    private func shortage(_ confirmed: Int) -> String {
        let needed = replication.neededConfirmations
        let fact: String =
            "the failover guard needs \(needed) \(needed == 1 ? "replica" : "replicas") of \(master) to "
            + "confirm, and \(confirmed) did; bring replicas up (with two, any one server may fail)"
        if let doubt { return "\(fact). \(doubt)" }
        // Behind a balancer, a new client has heard only one Sentinel.
        return
            "\(fact). If this master never has a replica, and no Sentinel names another "
            + "master, set `failoverGuard = .on(replicas: 0)`; it then grants nothing for "
            + "\(fullPause.inSeconds) after each restart."
    }

    private func pausing(_ remaining: Duration) -> String {
        let sentence: String =
            "\(master) is new, promoted or restarted, and may lack locks that are held, so it grants none for another "
            + "\(remaining.inSeconds); wait (a lower `maximumTTL` shortens such pauses), or run \(initAdvice) "
            + "if these servers have never granted a lock."
        return doubt.map { "\(sentence) \($0)" } ?? sentence
    }
}
