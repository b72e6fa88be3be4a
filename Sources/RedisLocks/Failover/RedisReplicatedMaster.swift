import Hiredis
import Reactor

/// The failover guard's commands, on the connection of one ``RedisLockNode``.
final class RedisReplicatedMaster: ReplicatedMaster {
    private static let recordScript = RedisScript(source: LockScripts.recordTerm)

    private let node: RedisLockNode
    private let reactor: Reactor
    private let confirmations: Int
    private let needsWait: Bool
    private let locator: TermsKeyLocator
    /// The number of the terms key in a Cluster. `readMaster` sets it, and runs before each write.
    private var keyNumber: Int?
    private var wasLastWaitShort: Bool = false

    /// - Parameter shard: which master of a Cluster this is, if its address comes from a slot map.
    init(_ node: RedisLockNode, rules: TermRules, shard: TermsKeyLocator.Shard?, reactor: Reactor) {
        self.node = node
        self.reactor = reactor
        confirmations = rules.confirmations
        needsWait = rules.confirmations > 0 && rules.needsTerm
        locator = TermsKeyLocator(shard, keyspace: node.keyspace, timers: reactor)
    }

    var silence: NodeOutcome { node.explainer.silence }
    var doubt: String? { node.sentinel?.doubt }
    var connectionNumber: UInt64 { node.connection.generation }

    func suspect() { node.lookForSuccessor() }

    func waitForReplicas(_ count: Int, timeout: Duration, completion: @escaping (Result<Int, NodeFailure>) -> Void) {
        let wait = RedisCommand("WAIT", "\(count)", "\(timeout.milliseconds)")
        let margin: Duration = node.fixedTimers.replicaWaitMargin
        let deadline = reactor.now + timeout + margin + (node.roundTrip?.recent ?? .zero) * 2
        // Writes that came behind this WAIT would have to wait for it, and then for another.
        node.batcher?.flush()
        node.connection.submit(wait, deadline: deadline) { [self] result in
            let confirmed: Result<Int, NodeFailure> = reply(result).flatMap {
                $0.integer.map { .success(Int($0)) } ?? .failure(.nonsense)
            }
            if case .success(let confirmed) = confirmed { noteWait(wasShort: confirmed < count) }
            completion(confirmed)
        }
    }

    /// One short WAIT does not show that replicas are missing, because they may only have stalled.
    private func noteWait(wasShort: Bool) {
        if wasShort, wasLastWaitShort { node.sentinel?.masterLacksReplicas() }
        wasLastWaitShort = wasShort
    }

    func writeProbe(deadline: Instant, completion: @escaping (NodeResponse) -> Void) {
        let key = termsKey
        node.connection.submit(RedisCommand("HSET", key.name, "probe", ""), deadline: deadline) { [self] result in
            completion(response(to: result, key: key.number))
        }
    }

    func record(_ term: Term, deadline: Instant, completion: @escaping (Result<Term?, NodeFailure>) -> Void) {
        let key = termsKey
        let call = RedisScriptCall(Self.recordScript, keys: [key.name], arguments: [term.id, "\(term.pauseEnd)"])
        node.connection.evaluate(call, deadline: deadline) { [self] result in
            let explained = result.map { $0.serverError.map { .error(Self.recordScript.explained($0)) } ?? $0 }
            completion(reply(explained, key: key.number).map { Self.time($0).map { Term(id: term.id, pauseEnd: $0) } })
        }
    }

    // MARK: Reading

    func readMaster(deadline: Instant, completion: @escaping (Result<MasterReading, NodeFailure>) -> Void) {
        // Only the handshake shows whether the server is part of a Cluster, which decides the terms key.
        guard node.isCluster != nil else {
            return node.send(.ping, deadline: deadline) { [self] (response: NodeResponse) in
                if let failure = response.failure { return completion(.failure(failure)) }
                readMaster(deadline: deadline, completion: completion)
            }
        }
        // Under a prefix with a hash tag, the one record moves with the slot of the locks.
        guard node.isCluster == true, !node.keyspace.prefix.hasTag else {
            return readMaster(keyNumber: nil, deadline: deadline, completion)
        }
        locator.locate(by: deadline) { [self] result in
            switch result {
            case .success(let number): readMaster(keyNumber: number, deadline: deadline, completion)
            case .failure(let failure): completion(.failure(failure))
            }
        }
    }

    private func readMaster(
        keyNumber: Int?, deadline: Instant, _ completion: @escaping (Result<MasterReading, NodeFailure>) -> Void
    ) {
        self.keyNumber = keyNumber
        let key = termsKey
        // Test WAIT here. If the term is already recorded, nothing else would use WAIT before the first grant.
        let commands =
            ["replication", "server", "stats"].map { RedisCommand("INFO", $0) } + [
                RedisCommand("CLIENT", "LIST", "TYPE", "replica"), RedisCommand("HGETALL", key.name),
                RedisCommand("TIME"),
            ] + (needsWait ? [RedisCommand("WAIT", "0", "1")] : [])
        node.connection.submit(commands, deadline: deadline) { [self] results in
            // Check the role first, because a replica refuses some of the other commands.
            if ServerInfo([(try? results[0].get()) ?? .null]).role == "slave" {
                return completion(.failure(leaveReplica()))
            }
            var replies: [RedisValue] = []
            for (index, result) in results.enumerated() {
                // CLIENT LIST is optional. Without it, a term that no client has recorded gets the full pause.
                switch index == 3 ? .success((try? result.get()) ?? .null) : reply(result, key: key.number) {
                case .success(let value): replies.append(value)
                case .failure(let failure) where index == 6 && failure.effect == .permanent:
                    return completion(.failure(withoutWait(failure)))
                case .failure(let failure): return completion(.failure(failure))
                }
            }
            completion(reading(in: replies))
        }
    }

    private func leaveReplica() -> NodeFailure {
        let error = RedisError(.connectionLost, "\(node.connection.location) is a replica now.")
        node.connection.replaceConnection(because: error)
        return NodeFailure(.notApplied, .unreachable(error.message))
    }

    private func withoutWait(_ failure: NodeFailure) -> NodeFailure {
        let reason =
            "\(node.connection.location) refuses WAIT, which the failover guard needs "
            + "(\(failure.outcome.phrase)); allow it, or set `failoverGuard = .unsafePauseOnly` and accept "
            + "that a master that is cut off may grant the same lock as its successor."
        return NodeFailure(.permanent, .refused(reason))
    }

    private func reading(in replies: [RedisValue]) -> Result<MasterReading, NodeFailure> {
        let info = ServerInfo(replies[..<3])
        let address = node.connection.location
        guard let term = info["master_replid"], let now = ScriptReply.time(replies[5]) else {
            let reason =
                "\(address) does not report master_replid in INFO, which the failover guard needs to identify a master. "
                + "If your provider hides that field, as Azure Cache does, set `failoverGuard = .unsafeOff`. A lock "
                + "can then have two holders after a failover, so let your store check fencing tokens."
            return .failure(NodeFailure(.permanent, .refused(reason, .hiddenTerm)))
        }
        var reading = MasterReading(address: address, term: term, now: now / 1000)
        reading.predecessor = info["master_replid2"] ?? ""
        let record = replies[4].array ?? []
        for place in stride(from: 0, to: record.count - 1, by: 2) {
            if record[place].string == term { reading.pauseEnd = Self.time(record[place + 1]) }
            if record[place].string == reading.predecessor {
                reading.predecessorPauseEnd = Self.time(record[place + 1])
            }
        }
        reading.replicas = Self.onlineReplicas(in: info)
        if reading.replicas.count < confirmations { node.sentinel?.masterLacksReplicas() }
        // A replica that is still loading may have two connections.
        let ages = Self.linkAges(in: replies[3])
        if ages.count == reading.replicas.count { reading.linkAges = ages }
        reading.uptime = info.uptime ?? .zero
        reading.fullResyncs = info["sync_full"].flatMap { Int($0) }
        return .success(reading)
    }

    func readReplica(at address: RedisURL.Endpoint, completion: @escaping (ReplicaReading?) -> Void) {
        node.querier.ask(address, ["replication", "server"].map { RedisCommand("INFO", $0) }) { result in
            let info = ServerInfo((try? result.get()) ?? [])
            guard info.role == "slave", let term = info["master_replid"] else { return completion(nil) }
            var reading = ReplicaReading(
                term: term, predecessor: info["master_replid2"] ?? "", uptime: info.uptime ?? .zero)
            reading.runID = info["run_id"]
            completion(reading)
        }
    }

    private static func onlineReplicas(in info: ServerInfo) -> [RedisURL.Endpoint] {
        info.replicas.filter { $0["state"] == "online" }.map { fields in
            RedisURL.Endpoint(host: fields["ip"] ?? "", port: fields["port"].flatMap { Int($0) })
                ?? .tcp(host: "", port: 0)
        }
    }

    private static func linkAges(in list: RedisValue) -> [Duration] {
        (list.string ?? "").split(whereSeparator: \.isNewline).compactMap { line in
            value("age", in: line.split(separator: " ")).flatMap { Int32($0) }.map { .seconds($0) }
        }
    }

    private static func value(_ name: String, in fields: [Substring]) -> Substring? {
        fields.first { $0.hasPrefix("\(name)=") }?.dropFirst(name.count + 1)
    }

    /// Parses a time in ms, and rejects values that could overflow in calculations.
    private static func time(_ value: RedisValue) -> Int64? {
        value.integer.flatMap { (0..<1 << 46).contains($0) ? $0 : nil }
    }

    // MARK: Replies

    private var termsKey: (name: String, number: Int?) { (node.keyspace.termsKey(keyNumber), keyNumber) }

    private func response(to result: Result<RedisValue, RedisError>, key: Int?) -> NodeResponse {
        let response = node.response(to: result) { _ in .pong }
        guard let key, let failure = response.failure else { return response }
        switch failure.redirection {
        case .moved, .ask: locator.skip(key)
        default: break
        }
        // Drop the redirection, because a numbered key is not in the slot of the request that needs the term.
        return .failure(NodeFailure(failure.effect, failure.outcome))
    }

    private func reply(_ result: Result<RedisValue, RedisError>, key: Int? = nil) -> Result<RedisValue, NodeFailure> {
        response(to: result, key: key).failure.map(Result.failure) ?? result.mapError { _ in .nonsense }
    }
}
