import Logging
import Metrics

/// Logs and measures what the failover guard finds. Belongs to the task that reports the engine's events.
struct FailoverObserver {
    let logger: Logger
    /// The last reported status of each master, by address.
    private var known: [String: GuardStatus] = [:]

    init(logger: Logger) { self.logger = logger }

    mutating func tell(_ event: NodeEvent, of node: String) {
        switch event {
        case .guardStatus(let status): tell(status, of: node)
        case .unconfirmed(let master):
            Counter(label: "redis_locks_unconfirmed_total", dimensions: [("node", node), ("master", master ?? "")])
                .increment()
        default: break
        }
    }

    private mutating func tell(_ status: GuardStatus, of node: String) {
        let replication = status.replication
        let before = known.updateValue(status, forKey: replication.master)
        let dimensions = [("node", node), ("master", replication.master)]
        let isNewTerm = before?.replication.term != replication.term
        if isNewTerm { Counter(label: "redis_locks_terms_total", dimensions: dimensions).increment() }
        // The gauge holds the same eight hexadecimal digits of the term that error messages show.
        Gauge(label: "redis_locks_term", dimensions: dimensions).record(
            Int64(replication.term.prefix(8), radix: 16) ?? 0)
        Gauge(label: "redis_locks_replicas", dimensions: dimensions).record(replication.replicas)
        LockMetrics.pause(at: node, master: replication.master).record(status.pause.seconds)

        // A pause is read every second, but logged only when it begins and ends.
        guard before?.replication != replication || (before?.pause == .zero) != (status.pause == .zero) else { return }
        var metadata: Logger.Metadata = [
            "node": "\(node)", "master": "\(replication.master)", "term": "\(replication.term)",
            "replicas": "\(replication.replicas)",
        ]
        if let warning = status.warning {
            metadata["reason"] = "\(warning)"
            return logger.warning("The failover guard grants no locks", metadata: metadata)
        }
        metadata["caveat"] = status.caveat.map { "\($0)" }
        // One replica is a set-up that people choose, and a healthy program logs no warning.
        logger.log(level: status.caveat == nil ? .info : .notice, "The failover guard grants locks", metadata: metadata)
    }
}
