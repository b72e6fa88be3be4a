@_spi(Redislock) import RedisLocks

/// The output of `redislock status`, as text or JSON.
package struct StatusReport: Encodable, Sendable {
    package struct Node: Encodable, Sendable {
        package var node: String
        /// `held`, `free` or `unknown`.
        package var state: String
        /// `null` when it is not held, or held without expiry.
        package var remainingMilliseconds: Int64?
        /// The greatest fencing token this node has granted for the key; `null` when it remembers none.
        package var fence: Int64?
        /// The remaining time until the node votes. It is `null` if the node votes or could not be asked.
        package var quarantineMilliseconds: Int64?
        /// Why the node could not be asked.
        package var problem: String?
        /// What keeps a guard from working at the node.
        var warnings: [String] = []
        /// `null` without the failover guard.
        var replication: ReplicationReport?

        enum CodingKeys: String, CodingKey {
            case node, state, fence, problem, warnings, replication
            case remainingMilliseconds = "remaining_ms"
            case quarantineMilliseconds = "quarantine_ms"
        }

        package func encode(to encoder: any Encoder) throws {
            // Encode every key, even if it is null, so that readers need not handle missing keys.
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(node, forKey: .node)
            try container.encode(state, forKey: .state)
            try container.encode(remainingMilliseconds, forKey: .remainingMilliseconds)
            try container.encode(fence, forKey: .fence)
            try container.encode(quarantineMilliseconds, forKey: .quarantineMilliseconds)
            try container.encode(problem, forKey: .problem)
            try container.encode(warnings, forKey: .warnings)
            try container.encode(replication, forKey: .replication)
        }
    }

    /// The numbers of tickets, from the node that has the most.
    struct Queue: Encodable, Sendable {
        let admitted: Int
        let waiting: Int
    }

    package var key: String
    let keyPrefix: String
    /// `held`, `free` or `unknown`: what a majority of nodes says.
    package var state: String
    package var nodes: [Node]
    /// Up to 100 holders in the queued modes.
    let holders: [HolderReport]
    let queue: Queue
    /// The names of all holders that have a name, in any mode.
    let holderNames: [String]
    let lastRun: RunReport?
    let lastAttempt: AttemptReport?

    enum CodingKeys: String, CodingKey {
        case key, state, nodes, holders, queue
        case keyPrefix = "key_prefix"
        case holderNames = "holder_names"
        case lastRun = "last_run"
        case lastAttempt = "last_attempt"
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(key, forKey: .key)
        try container.encode(keyPrefix, forKey: .keyPrefix)
        try container.encode(state, forKey: .state)
        try container.encode(nodes, forKey: .nodes)
        try container.encode(holders, forKey: .holders)
        try container.encode(queue, forKey: .queue)
        try container.encode(holderNames, forKey: .holderNames)
        try container.encode(lastRun, forKey: .lastRun)
        try container.encode(lastAttempt, forKey: .lastAttempt)
    }

    package init(_ status: LockStatus, keyPrefix: String = "") {
        self.keyPrefix = keyPrefix
        key = status.name
        state = Self.verdict(status)
        holderNames = status.holderNames
        lastRun = status.lastRun.map(RunReport.init)
        lastAttempt = status.lastAttempt.map(AttemptReport.init)
        holders = status.holders.map { HolderReport(holder: $0) }
        queue = Queue(admitted: status.nodes.compactMap { $0.queue?.admitted }.max() ?? 0, waiting: status.queueLength)
        nodes = status.nodes.map { node in
            var entry = Node(node: node.node, state: "free", fence: node.fence)
            entry.quarantineMilliseconds = node.quarantine?.wholeMilliseconds
            entry.warnings = node.warnings.map(Failure.namingFlags)
            entry.replication = node.replication.map {
                ReplicationReport($0, isPausePending: node.isPausePending, doubt: node.masterDoubt)
            }
            switch node.state {
            case .free: break
            case .held(let remaining):
                entry.state = "held"
                entry.remainingMilliseconds = remaining?.wholeMilliseconds
            case .unknown(let problem):
                entry.state = "unknown"
                entry.problem = Failure.namingFlags(in: problem)
            }
            return entry
        }
    }

    /// The state according to a majority. A node in quarantine does not count as free, because it may have lost the
    /// lock.
    private static func verdict(_ status: LockStatus) -> String {
        guard status.isHeld == false else { return status.isHeld == nil ? "unknown" : "held" }
        let free = status.nodes.count { $0.state == .free && $0.quarantine == nil }
        return free > (status.nodes.count - 1) / 2 ? "free" : "unknown"
    }

    /// 0 if the state is known, and 69 if too few nodes could be asked.
    package var exitStatus: ExitStatus { state == "unknown" ? .unreachable : .success }

    package func json() throws -> String { try Printable.json(self, onOneLine: false) }

    /// A table: what the majority says, and a line for each node.
    package var text: String {
        let columns = ["NODE", "STATE", "EXPIRES IN", "FENCE", nodes.count == 1 ? "GRANTS" : "VOTES", "PROBLEM"]
        let table = Table(header: columns, rows: nodes.map(Self.row)).text
        let masters = nodes.compactMap { $0.replication?.text(pause: $0.quarantineMilliseconds) }
        // The table of tickets already names the holders in the queued modes.
        let holder = holders.isEmpty ? holderNames.map { "holder: \(Printable.text($0))" } : []
        let run = runs.isEmpty ? [] : [runs.joined(separator: "\n")]
        return "\(key): \(state)\(nodes.count == 1 ? "" : " (\(count))")\n\n"
            + [[table], warnings, masters, holder, tickets, run].flatMap(\.self).joined(separator: "\n\n")
    }

    /// The lines about a periodic job.
    var runs: [String] { [lastRun?.text, lastAttempt?.text].compactMap(\.self) }

    private var warnings: [String] {
        let lines: [String] = nodes.flatMap { node in node.warnings.map { "warning: \(node.node) \($0)" } }
        return lines.isEmpty ? [] : [lines.joined(separator: "\n")]
    }

    private var tickets: [String] {
        guard queue.admitted + queue.waiting > 0 else { return [] }
        let counts = "queue: \(queue.admitted) admitted, \(queue.waiting) waiting"
        return holders.isEmpty ? [counts] : [counts, Table(header: HolderReport.header, rows: holders.map(\.row)).text]
    }

    private var count: String {
        let held = nodes.count { $0.state == "held" }
        let voting = nodes.count { $0.state != "unknown" && $0.quarantineMilliseconds == nil }
        return "\(held) of \(nodes.count) nodes hold it, \(voting) can vote"
    }

    private static func row(_ node: Node) -> [String] {
        func time(_ milliseconds: Int64) -> String { Duration.milliseconds(milliseconds).forPeople }
        let expiry = node.state == "held" ? node.remainingMilliseconds.map(time) ?? "never" : "-"
        let wait = node.quarantineMilliseconds.map { "in \(time($0))" }
        let votes = node.replication?.lacksReplicas == true ? "no" : wait ?? "yes"
        return [
            node.node, node.state, expiry, node.fence.map(String.init) ?? "-", node.state == "unknown" ? "-" : votes,
            node.problem ?? "",
        ]
    }

    /// The reasons why nodes could not be asked or do not vote.
    package var silence: String {
        nodes.compactMap { node in
            if let problem = node.problem { return "\(node.node): \(problem)" }
            if let advice = node.replication?.obstacle(pause: node.quarantineMilliseconds) { return advice }
            let left = node.quarantineMilliseconds.map { Duration.milliseconds($0).forPeople }
            return left.map {
                "\(node.node) grants no lock for another \($0), because it may have lost locks"
            }
        }.joined(separator: "; ")
    }
}
