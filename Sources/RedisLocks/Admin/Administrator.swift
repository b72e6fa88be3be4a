import Logging
import Reactor

/// Performs the requests that are not part of taking a lock: set-up, operators' commands, and raising tokens.
struct Administrator {
    let client: LockClient

    private var poll: NodePoll { NodePoll(client: client) }
    private var prefix: KeyPrefix { client.prefix }
    private var quorum: Quorum { client.quorum }
    private var connectTimeout: Duration { client.configuration.connectTimeout }
    private var guardTime: Duration? { client.configuration.guardTime(nodes: quorum.size) }

    func connect() async throws(LockError) {
        let answers = try await poll.ask(of: Array(quorum.nodes)) { nodes, node, answer in
            nodes.reach(node, completion: answer)
        }
        await client.engine.withNodes { nodes, done in done(nodes.becomeReady()) }
        if guardTime != nil {
            let answering = quorum.nodes.filter { answers.responses[$0].failure == nil }
            let boot = NodeRequest.inspect(LockName(key: Array(Keyspace(prefix).bootKey.utf8)), tokens: nil)
            let records = try await poll.ask(boot, of: answering, within: connectTimeout).responses
            await beginQuarantine(at: zip(answering, records).filter { $1.needsNewBootRecord }.map(\.0))
        }
        // A failing minority is not an error, and those nodes log their own problems.
        guard let reports = tooFew(answers) else { return try await checkReplicas() }
        if areRefusals(answers) { throw .refusedByNodes(reports, under: prefix) }
        let sentence: String =
            quorum.size == 1
            ? "The lock server is not available; check that it runs and can be reached."
            : "Too few lock nodes can be reached; check that they run."
        throw LockError.outage(sentence, nodes: reports)
    }

    private func checkReplicas() async throws(LockError) {
        guard client.engine.runtime.hasFailoverGuard, client.configuration.takesLocks else { return }
        let answers = try await poll.ask(.checkReplicas, of: [0], within: connectTimeout * 2)
        guard let reports = tooFew(answers) else { return }
        if areRefusals(answers) { throw .refusedByNodes(reports, under: prefix) }
        let known = await client.engine.withNodes { nodes, done in done(nodes.guardStatus(of: [])) }
        let reason = known??.sentence(for: reports[0]) ?? "the failover guard could not read its master."
        throw LockError.outage("No lock can be granted: \(reason)", nodes: reports)
    }

    func status(of name: String) async throws(LockError) -> LockStatus {
        let key = try LockName(name, under: prefix)
        let tokens = quorum.size == 1 ? TokenStore.sequence : .lanes(isGuarded: guardTime != nil)
        let answers = try await poll.askReachable(.inspect(key, tokens: tokens), within: connectTimeout, for: [name])
        await beginQuarantine(at: quorum.nodes.filter { answers.responses[$0].needsNewBootRecord })
        var nodes = zip(answers.labels, answers.responses).map {
            LockStatus.Node(label: $0, response: $1, guardTime: guardTime)
        }
        let answering = quorum.nodes.filter { answers.responses[$0].failure == nil }
        let held = answering.filter { nodes[$0].state != .free }
        let queues = try await poll.ask(.readQueue(key, isTracked: false), of: held, within: connectTimeout)
        for case (let node, let queue?) in zip(held, queues.responses.map(\.queue))
        where queue.admitted > 0 || queue.waiting > 0 {
            nodes[node].queue = queue
        }
        let holders = try await poll.ask(.readHolder(key, mayBeLarge: false), of: held, within: connectTimeout)
        for (node, response) in zip(held, holders.responses) { nodes[node].holderName = response.holding?.holderName }
        let runs = try await poll.ask(.lastRun(key, forgetting: nil), of: answering, within: connectTimeout)
        let attempts = try await poll.ask(.lastAttempt(key, writing: nil), of: answering, within: connectTimeout)
        var status = LockStatus(
            name: name, nodes: nodes, lastRun: LockStatus.Run.latest(of: runs.responses.compactMap(\.lastRun)))
        status.lastAttempt = RunAttempt.latest(of: attempts.responses.compactMap(\.lastAttempt), since: status.lastRun)
        status.isRefused = areRefusals(answers)
        return status
    }

    func isServerDurable() async throws(LockError) -> Bool {
        let answers = try await poll.askReachable(.checkDurability, within: connectTimeout)
        guard let reports = tooFew(answers) else { return answers.responses.allSatisfy { $0.durability == true } }
        if areRefusals(answers) { throw .refusedByNodes(reports, under: prefix) }
        throw .unanswered(to: "read the server's settings", names: [], nodes: reports)
    }

    func breakLock(_ name: String) async throws(LockError) -> Bool {
        let answers = try await poll.askReachable(
            .breakLock(LockName(name, under: prefix)), within: connectTimeout, for: [name])
        if let reports = tooFew(answers) {
            if areRefusals(answers) { throw .refusedByNodes(reports, names: [name], under: prefix) }
            throw .unanswered(to: "break the lock \([name].quoted)", names: [name], nodes: reports)
        }
        let kept: [NodeReport] = zip(answers.labels, answers.responses).filter { $1 == .reply(.persistent) }
            .map { label, _ in NodeReport(.heldByOther(remaining: nil), at: label) }
        let wasHeld: Bool = answers.responses.contains { if case .reply(.released(1...)) = $0 { true } else { false } }
        guard !kept.isEmpty else { return wasHeld }
        let error = LockError(
            .misconfigured,
            "The key of \([name].quoted) has no expiry, unlike a lock, so it was left unchanged. Check the name and the key "
                + "prefix. If you are sure that no application needs the key, delete it with DEL.",
            names: [name], nodes: kept)
        guard wasHeld else { throw error }
        client.observer.log(.warning, "A lock was broken, but not on every node", ["error": "\(error)"])
        return true
    }

    func initializeNodes(force: Bool) async throws(LockError) -> [NodeInitialization] {
        if !force {
            let found = try await poll.askReachable(.findTokens, within: Self.initializationTimeout)
            // The decision covers all nodes together. If any node has tokens, a node without tokens has lost its data.
            // And a node that cannot be asked may be the one that has tokens.
            if found.responses.contains(where: { $0 != .reply(.pong) }) { return try await refusals(after: found) }
        }
        let answers = try await poll.askReachable(.initialize(isForced: force), within: Self.initializationTimeout)
        return zip(answers.labels, answers.responses).map {
            NodeInitialization(node: $0, outcome: NodeInitialization.Outcome($1))
        }
    }

    /// Raises the tokens of the lease's names above `seen`, so that the next holder gets a greater token than anybody
    /// had. Tokens are never lowered. The lease itself keeps its token, and is no longer handed off.
    func raiseTokens(of grant: Grant, above seen: Int64) async {
        guard seen > grant.state.token, let terms = await client.engine.discardTokens(of: grant.id) else { return }
        let plan: (raise: TokenRaise, timeout: Duration)? = await client.engine.withNodes { [client] nodes, done in
            // New tokens are never behind the node's clock, or behind the median clock if there are several nodes.
            let clock = nodes.clocks.latestTime(at: client.now) ?? 0
            let median = nodes.clocks.time(at: client.now) ?? 0
            let raise = TokenRaise(
                seen: seen, next: client.quorum.size == 1 ? clock : median, clock: clock,
                limit: client.configuration.maximumTokenLead)
            done((raise, nodes.longestTimeout(terms.times)))
        }
        var metadata: Logger.Metadata = ["names": .array(terms.nameStrings.map { .string($0) }), "seen": "\(seen)"]
        switch plan {
        case nil, (.needless, _)?: break
        case (.refused, _)?:
            client.observer.log(
                .error,
                "A store has seen a fencing token far ahead of the clocks: correct its fence, or raise `maximumTokenLead`",
                metadata)
        case (.to(let top), let timeout)?:
            // These requests lock no name, because a name that is free again may have had another holder meanwhile. In
            // a Cluster, each name may have its own sequence. A single server refuses all requests but the first.
            let requests: [NodeRequest] =
                quorum.size == 1
                ? terms.names.map { .raise($0, top: top) } : [.propose(namelessAcquire(top: top), for: terms.names)]
            var confirmations = 0
            for request in requests {
                let responses =
                    (try? await poll.ask(request, of: Array(quorum.nodes), within: timeout))?.responses ?? []
                confirmations = max(confirmations, responses.count { $0.failure == nil })
            }
            metadata["confirmations"] = "\(confirmations)"
            metadata["fencing_token"] = "\(top)"
            client.observer.log(.warning, "Fencing tokens raised", metadata)
        }
    }

    /// Starts the quarantine now. Otherwise it would begin with the next request for a lock, which would have to wait.
    private func beginQuarantine(at nodes: [Int]) async {
        guard guardTime != nil else { return }
        _ = try? await poll.ask(.acquire(namelessAcquire(top: 1)), of: nodes, within: connectTimeout)
    }

    /// An acquire that takes no lock. It only renews a node's boot record, and creates or raises its lanes.
    private func namelessAcquire(top: Int64) -> AcquireRequest {
        var generator = SystemEntropy()
        return AcquireRequest(
            names: [], owner: OwnerID(using: &generator), ttl: 1, top: top,
            restartRule: RestartRule(quarantine: guardTime))
    }

    private func refusals(after found: NodePoll.Answers) async throws(LockError) -> [NodeInitialization] {
        let evidence: NodeResponse? = NodeResponse.evidenceOfUse(among: found.responses)
        var results: [NodeInitialization] = zip(found.labels, found.responses).map { label, response in
            let cause: NodeResponse? = response.failure == nil ? evidence : response
            return NodeInitialization(node: label, outcome: cause.map(NodeInitialization.Outcome.init) ?? .skipped)
        }
        guard case .reply(.holdsWaiters(let key)) = evidence else { return results }
        let answering: [Int] = quorum.nodes.filter { found.responses[$0].failure == nil }
        let request: NodeRequest = .inspect(LockName(key: Array(key.utf8)), tokens: nil)
        let inspections: [NodeResponse] = try await poll.ask(request, of: answering, within: connectTimeout).responses
        for (node, response) in zip(answering, inspections) {
            results[node].hasWaiters = true
            results[node].remainingPause =
                LockStatus.Node(label: "", response: response, guardTime: guardTime).quarantine
        }
        return results
    }

    /// The timeout is long, because all keys of a server may have to be scanned.
    private static let initializationTimeout: Duration = .seconds(60)

    /// Returns a report for each node if too many have failed for a majority, and `nil` otherwise.
    private func tooFew(_ answers: NodePoll.Answers) -> [NodeReport]? {
        guard quorum.isPrevented(by: answers.responses.count { $0.failure != nil }) else { return nil }
        return zip(answers.labels, answers.responses).map { NodeReport($1.failure?.outcome ?? .won, at: $0) }
    }

    /// Whether there will be no majority until somebody changes a setting. If only some of the missing nodes refuse, the
    /// others may come back, and are enough.
    private func areRefusals(_ answers: NodePoll.Answers) -> Bool {
        quorum.isPrevented(by: answers.responses.count { $0.failure?.effect == .permanent })
    }
}

extension NodeResponse {
    fileprivate var needsNewBootRecord: Bool {
        if case .reply(.inspected(let inspection)) = self { inspection.needsNewRecord } else { false }
    }
}

extension NodeInitialization.Outcome {
    fileprivate init(_ response: NodeResponse) {
        switch response {
        case .reply(.initialized): self = .initialized
        case .reply(.holdsTokens(let key)), .reply(.holdsWaiters(let key)): self = .refused(key: key)
        case .reply: self = .failed("sent an unexpected reply")
        case .failure(let failure):
            switch failure.outcome {
            case .unreachable, .timedOut: self = .unreachable(failure.outcome.phrase)
            default: self = .failed(failure.outcome.phrase)
            }
        }
    }
}

extension LockStatus.Node {
    fileprivate init(label: String, response: NodeResponse, guardTime: Duration?) {
        switch response {
        case .reply(.inspected(let inspection)):
            let pauses = [guardTime.flatMap(inspection.quarantine), inspection.guardStatus?.pause, inspection.pause]
            self.init(
                node: label,
                state: inspection.isHeld ? .held(remaining: inspection.remaining.map { .milliseconds($0) }) : .free,
                fence: inspection.fence, quarantine: pauses.compactMap(\.self).filter { $0 > .zero }.max(),
                replication: inspection.guardStatus?.replication)
            isPausePending = inspection.guardStatus?.isPausePending == true
            warnings = inspection.gaps
            masterDoubt = inspection.guardStatus?.doubt
        case .reply:
            self.init(node: label, state: .unknown("sent an unexpected reply"), fence: nil)
        case .failure(let failure):
            self.init(node: label, state: .unknown(failure.outcome.phrase), fence: nil)
        }
    }
}

extension Inspection {
    /// Whether the next ACQUIRE starts a quarantine: the node has no boot record of this server process, or the record
    /// is newer than the node's clock.
    fileprivate var needsNewRecord: Bool { since.map { $0 > now } ?? true }

    /// The remaining quarantine that the node would report to an ACQUIRE now.
    fileprivate func quarantine(guardTime: Duration) -> Duration? {
        guard let since, !needsNewRecord else { return guardTime }
        let left = guardTime - .milliseconds(now - since)
        return left > .zero ? left : nil
    }
}
