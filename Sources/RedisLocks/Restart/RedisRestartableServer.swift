import Hiredis
import Reactor

/// The restart guard's commands, on the connection of one ``RedisLockNode``.
final class RedisRestartableServer: RestartableServer, WatchedPrimary {
    static let recordScript = RedisScript(source: LockScripts.bootRecord)
    private static let restoreScript = RedisScript(source: LockScripts.restoreJob)

    private let node: RedisLockNode
    private let takesLocks: Bool
    private var facts: ServerFacts { node.server.facts }

    init(_ node: RedisLockNode, takesLocks: Bool) {
        self.node = node
        self.takesLocks = takesLocks
    }

    var process: ServerProcess? { node.process }
    var lastResponse: Instant? { node.connection.lastReply }

    var isUrgent: () -> Bool {
        get { node.connection.isUrgent }
        set { node.connection.isUrgent = newValue }
    }

    // MARK: Records

    func exchangeRecord(
        _ change: BootRecord.Change?, deadline: Instant,
        completion: @escaping (Result<BootRecord.Reading, NodeFailure>) -> Void
    ) {
        guard takesLocks else {
            let key: String = node.keyspace.bootKey
            // Such a user may lack the right to run a script on the record.
            let commands: [RedisCommand] = [RedisCommand("HMGET", key, "state", "pause_end"), RedisCommand("TIME")]
            node.connection.submit(commands, deadline: deadline) { [self] results in
                completion(
                    reply(results[0]).flatMap { fields in reply(results[1]).flatMap { Self.reading(fields, $0) } })
            }
            return
        }
        node.connection.evaluate(Self.call(applying: change, in: node.keyspace), deadline: deadline) { [self] result in
            completion(reply(result).flatMap { Self.reading($0.array?.first, $0.array?.last) })
        }
    }

    static func call(applying change: BootRecord.Change?, in keyspace: Keyspace) -> RedisScriptCall {
        guard let change else { return RedisScriptCall(recordScript, keys: [keyspace.bootKey], arguments: []) }
        return RedisScriptCall(
            recordScript, keys: [keyspace.bootKey, keyspace.sequenceKey],
            arguments: [change.expected, change.state, "\(change.pauseEnd)", "\(change.firstGrant)"])
    }

    private static func reading(_ fields: RedisValue?, _ time: RedisValue?) -> Result<BootRecord.Reading, NodeFailure> {
        guard let fields = fields?.array, fields.count == 2, let now = time.flatMap(ScriptReply.time) else {
            return .failure(NodeFailure(.permanent, NodeFailure.nonsense.outcome))
        }
        return .success(
            BootRecord.Reading(state: fields[0].string ?? "", pauseEnd: fields[1].string ?? "", now: now / 1000))
    }

    func restore(_ job: RememberedJob, deadline: Instant, completion: @escaping (NodeFailure?) -> Void) {
        var keys: [String] = [Keyspace.occurrenceKey(of: job.name), Keyspace.attemptKey(of: job.name)]
        var arguments: [String] = [job.run ?? "", job.attempt?.record ?? "", "\(job.retention)"]
        // A user who lacks the permission for this key can still write back the others.
        if let firstStart = job.firstStart {
            keys.append(Keyspace.firstStartKey(of: job.name))
            arguments.append("\(firstStart)")
        }
        let call = RedisScriptCall(Self.restoreScript, keys: keys, arguments: arguments)
        node.connection.evaluate(call, deadline: deadline) { [self] result in
            if case .failure(let failure) = reply(result) { completion(failure) } else { completion(nil) }
        }
    }

    func checkDurability(deadline: Instant, completion: @escaping (Bool?) -> Void) {
        node.send(.checkDurability, deadline: deadline) { (response: NodeResponse) in completion(response.durability) }
    }

    func checkFlush(deadline: Instant, completion: @escaping (Bool?) -> Void) {
        node.connection.submit(RedisCommand("INFO", "commandstats"), deadline: deadline) { result in
            guard let reply = try? result.get(), reply.serverError?.outcome != .notApplied else {
                return completion(nil)
            }
            let info = ServerInfo([reply])
            completion(["cmdstat_flushall", "cmdstat_flushdb"].contains { info[$0]?.hasPrefix("calls=0,") == false })
        }
    }

    private func reply(_ result: Result<RedisValue, RedisError>) -> Result<RedisValue, NodeFailure> {
        guard var failure = node.response(to: result, { _ in .pong }).failure else {
            return result.mapError { _ in .nonsense }
        }
        // A refused connection says nothing about the records, and a redirection cannot be followed here.
        if case .failure = result { failure.effect = .notApplied }
        if failure.redirection != nil { failure.effect = .permanent }
        return .failure(failure)
    }

    // MARK: Replicas

    var replicationAtHandshake: ReplicationReading? { ReplicationReading(facts.info) }

    func readReplication(completion: @escaping (ReplicationReading?) -> Void) {
        node.connection.submit(RedisCommand("INFO", "replication"), deadline: node.probeDeadline) { result in
            completion((try? result.get()).flatMap { ReplicationReading(ServerInfo([$0])) })
        }
    }

    func identifyAddress(completion: @escaping (String?) -> Void) {
        node.querier.askMaster([RedisCommand("INFO", "server")]) { result in
            completion(ServerInfo((try? result.get()) ?? [])["run_id"])
        }
    }

    func leave(because reason: String) {
        node.reconnect(because: RedisError(.connectionLost, "\(node.connection.location) \(reason)."))
    }
}

extension ReplicationReading {
    /// A replica acknowledges its master every second, so a lag of one second is normal.
    fileprivate init?(_ info: ServerInfo) {
        guard let role = info["role"] else { return nil }
        self.init(
            isMaster: role == "master", promotion: info.promotion, hasBacklog: info["repl_backlog_active"] == "1",
            healthyReplicas: info.replicas.count { $0["state"] == "online" && ["0", "1"].contains($0["lag"] ?? "0") })
    }
}
