import Metrics
import Reactor

/// The metrics, made once. Names follow Prometheus' conventions; the documentation lists them.
final class LockMetrics: Sendable {
    /// Whether a metrics backend was set up before this object. It is checked only once, because most metrics are
    /// created only once. Failures are counted regardless.
    let areCollected = LockMetrics.areCollected
    static var areCollected: Bool { !(MetricsSystem.factory is NOOPMetricsHandler) }
    let acquired = Counter(label: "redis_locks_acquired_total")
    let handedOff = Counter(label: "redis_locks_hand_offs_total")
    let tokenRounds = Counter(label: "redis_locks_token_rounds_total")
    let released = Counter(label: "redis_locks_released_total")
    let releaseUnknown = Counter(label: "redis_locks_release_unknown_total")
    let renewed = Counter(label: "redis_locks_renewals_total", dimensions: [("outcome", "renewed")])
    let renewalFailed = Counter(label: "redis_locks_renewals_total", dimensions: [("outcome", "failed")])
    let reclaimed: Counter = Counter(label: "redis_locks_reclaimed_total")
    let toldInVain = Counter(label: "redis_locks_told_in_vain_total")
    let acquireTime = Timer(label: "redis_locks_acquire_seconds")
    let holdTime = Timer(label: "redis_locks_hold_seconds")
    let renewalTime = Timer(label: "redis_locks_renewal_seconds")
    let renewalLag = Timer(label: "redis_locks_renewal_lag_seconds")

    private struct Key: Hashable {
        let label: String
        let dimensions: [String]
    }

    private let counters = OutlinedMutex<[Key: Counter]>([:])
    private let nodes = OutlinedMutex<[String: NodeMetrics]>([:])

    /// Without a zero, a loss after a restart could look like the count from before it.
    init() {
        for reason in [LeaseLossReason.expired, .taken, .maximumHold, .clockStepped] { _ = lost(reason) }
    }

    func failed(_ code: LockError.Code) -> Counter {
        counter("redis_locks_failed_total", [("code", code.description)])
    }

    func lost(_ reason: LeaseLossReason) -> Counter {
        counter("redis_locks_lost_total", [("reason", reason.rawValue)])
    }

    static func failures(ofService name: String) -> Counter {
        Counter(label: "redis_locks_service_failures_total", dimensions: [("service", name)])
    }

    static func missedRuns(ofService name: String) -> Counter {
        Counter(label: "redis_locks_missed_runs_total", dimensions: [("service", name)])
    }

    static func failing(ofJob name: String) -> Gauge {
        Gauge(label: "redis_locks_job_failing", dimensions: [("service", name)])
    }

    static func failedRecently(ofJob name: String) -> Gauge {
        Gauge(label: "redis_locks_job_failed_recently", dimensions: [("service", name)])
    }

    /// - Parameter master: empty unless the pause is the failover guard's.
    static func pause(at node: String, master: String) -> Gauge {
        Gauge(label: "redis_locks_pause_seconds", dimensions: [("node", node), ("master", master)])
    }

    func replanted(at node: String) -> Counter {
        counter("redis_locks_replanted_total", [("node", node)])
    }

    func clockStepped(at node: String) -> Counter {
        counter("redis_locks_clock_steps_total", [("node", node)])
    }

    func watchFailed(at node: String) -> Counter {
        counter("redis_locks_watch_failures_total", [("node", node)])
    }

    func record(_ grant: Grant) {
        acquired.increment()
        if grant.predecessor != nil { handedOff.increment() }
        if grant.tokenRounds > 0 { tokenRounds.increment(by: grant.tokenRounds) }
        for node in grant.nodes { record(node) }
    }

    func record(_ error: LockError) {
        failed(error.code).increment()
        for report in error.nodes { record(NodeTiming(report: report, latency: nil)) }
    }

    func record(_ result: ReleaseResult, held: Duration) {
        holdTime.recordNanoseconds(held.nanoseconds)
        switch result {
        case .released: released.increment()
        case .unknown: releaseUnknown.increment()
        case .lost, .notHeld: break
        }
    }

    func record(_ node: NodeTiming) {
        let metrics = nodes.withLock { nodes in
            if let metrics = nodes[node.report.node] { return metrics }
            let metrics = NodeMetrics(node.report.node)
            nodes[node.report.node] = metrics
            return metrics
        }
        metrics.outcome(node.report.outcome).increment()
        if let latency = node.latency { metrics.latency.recordNanoseconds(latency.nanoseconds) }
    }

    private func counter(_ label: String, _ dimensions: [(String, String)]) -> Counter {
        counters.withLock { counters in
            let key = Key(label: label, dimensions: dimensions.map(\.1))
            if let counter = counters[key] { return counter }
            let counter = Counter(label: label, dimensions: dimensions)
            counters[key] = counter
            return counter
        }
    }
}

/// The metrics of one node, grouped so that each reply needs only one lookup.
private final class NodeMetrics: Sendable {
    let latency: Timer
    private let node: String
    private let won: Counter
    private let others = OutlinedMutex<[String: Counter]>([:])

    init(_ node: String) {
        self.node = node
        latency = Timer(label: "redis_locks_node_seconds", dimensions: [("node", node)])
        won = Self.counter(of: node, .won)
    }

    func outcome(_ outcome: NodeReport.Outcome) -> Counter {
        if case .won = outcome { return won }
        return others.withLock { others in
            if let counter = others[outcome.label] { return counter }
            let counter = Self.counter(of: node, outcome)
            others[outcome.label] = counter
            return counter
        }
    }

    private static func counter(of node: String, _ outcome: NodeReport.Outcome) -> Counter {
        Counter(label: "redis_locks_node_outcomes_total", dimensions: [("node", node), ("outcome", outcome.label)])
    }
}

extension NodeReport.Outcome {
    /// A constant word: fit for a metric's label.
    var label: String {
        switch self {
        case .won: "won"
        case .heldByOther: "held"
        case .quarantined: "quarantined"
        case .clockSkewed: "clock_skewed"
        case .unreplicated: "unreplicated"
        case .refused: "refused"
        case .timedOut: "timed_out"
        case .unreachable: "unreachable"
        case .notNeeded: "not_needed"
        }
    }
}
