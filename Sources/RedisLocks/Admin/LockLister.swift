/// Finds the locks that are held: scans the nodes for keys, and reads each key that could be a lock.
struct LockLister {
    /// A scan stops after half of this time, so that it can still return what it has found.
    private static let scanTimeout: Duration = .seconds(60)
    /// How many keys are read at once. Renewals share the connection, and have to wait behind the reads.
    private static let batch: Int = 200

    private let poll: NodePoll
    private let quorum: Quorum
    private let timeout: Duration
    private var list = LockList()
    private var labels: [String] = []
    /// The nodes that have answered the scan.
    private var asked: [Int] = []

    init(client: LockClient) {
        poll = NodePoll(client: client)
        quorum = client.quorum
        timeout = client.configuration.connectTimeout
    }

    consuming func list(prefix: String, limit: Int) async throws(LockError) -> LockList {
        guard limit > 0 else {
            throw LockError(.misconfigured, "The limit of a list is \(limit); it must be 1 or more.")
        }
        var names = try await scan(for: prefix)[...]
        while !names.isEmpty, list.locks.count <= limit {
            try await read(Array(names.prefix(Self.batch)))
            names = names.dropFirst(Self.batch)
            if Task.isCancelled { throw LockError(.cancelled, "The task was cancelled while it listed locks.") }
        }
        if list.locks.count > limit { list.isTruncated = true }
        list.locks = list.locks.prefix(limit).sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        return list
    }

    /// Returns the keys in byte order, except that keys which may not be locks come last.
    private mutating func scan(for prefix: String) async throws(LockError) -> [LockName] {
        let answers = try await poll.askReachable(.scan(prefix: prefix), within: Self.scanTimeout)
        labels = answers.labels
        if let error = LockError.tooFewAnswers(
            answers.responses, of: labels, to: "list the locks that begin with", prefix, under: poll.client.prefix)
        {
            throw error
        }
        var names: Set<LockName> = []
        var probable: Set<LockName> = []
        for (node, response) in answers.responses.enumerated() {
            for failure in response.scan?.failures ?? [response.failure?.outcome ?? .timedOut] {
                note(failure, at: node)
            }
            guard let scan = response.scan else { continue }
            asked.append(node)
            names.formUnion(scan.names)
            probable.formUnion(scan.probableNames)
            if scan.isTruncated { list.isTruncated = true }
        }
        return [names, probable.subtracting(names)].flatMap {
            $0.sorted { $0.bytes.lexicographicallyPrecedes($1.bytes) }
        }
    }

    private mutating func read(_ names: [LockName]) async throws(LockError) {
        let holdings = try await ask(names.map { .readHolder($0, mayBeLarge: true) })
        let found = zip(names, holdings).filter { $1.contains { $0.holding != nil } }
        let queues = try await ask(found.map { .readQueue($0.0, isTracked: false) })
        for ((name, holdings), queues) in zip(found, queues) {
            let unknown = quorum.size - holdings.count { $0.failure == nil }
            let nodes = zip(holdings, queues).compactMap { holding, queue in holding.holding.map { ($0, queue.queue) } }
            guard quorum.isReached(by: nodes.count + unknown), let lock = HeldLock(name.string, at: nodes) else {
                continue
            }
            list.locks.append(lock)
        }
    }

    private mutating func ask(_ requests: [NodeRequest]) async throws(LockError) -> [[NodeResponse]] {
        let answers = try await poll.ask(each: requests, of: asked, within: timeout)
        for responses in answers {
            // A key that this Redis user may not read cannot be one of its locks, so that failure is ignored.
            for case (let node, let failure?) in zip(asked, responses.map(\.failure))
            where failure.effect != .permanent || !failure.outcome.phrase.contains("access") {
                note(failure.outcome, at: node)
            }
        }
        return answers
    }

    private mutating func note(_ failure: NodeOutcome, at node: Int) {
        let report = NodeReport(failure, at: labels[node])
        if list.failures.count < 16, !list.failures.contains(report) { list.failures.append(report) }
    }
}

extension HeldLock {
    /// Combines the answers of the nodes that have the key. Returns `nil` if the key only looks like a queue's gate, or
    /// if the queue's holders have just left.
    fileprivate init?(_ name: String, at nodes: [(holding: Holding, queue: LockStatus.Queue?)]) {
        // Use what most nodes report, because a failing attempt may have taken a minority of them.
        let groups = nodes.map { node in nodes.filter { $0.holding.kind == node.holding.kind } }
        guard let group = groups.max(by: { $0.count < $1.count }) else { return nil }
        let holding = group[0].holding
        let queues = group.compactMap(\.queue)
        guard holding.kind != .tickets || queues.contains(where: { $0.admitted > 0 }) else { return nil }
        let holders = queues.max { $0.holders.count < $1.holders.count }?.holders ?? []
        let queued: Int = queues.map(\.waiting).max() ?? 0
        self.init(
            name: name, mode: holders.first?.mode ?? .exclusive,
            holderNames: ([holding.holderName] + holders.map(\.name)).compactMap(\.self),
            remaining: .milliseconds(group.map(\.holding.remaining).min() ?? 0),
            waiting: holding.kind == .tickets || queued > 0 ? queued : nil,
            isProbable: holding.kind == .plain(holderName: nil))
    }
}
