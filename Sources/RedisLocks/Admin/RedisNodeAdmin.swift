import Hiredis
import Reactor

/// Carries out one request of an operator at one server.
struct RedisNodeAdmin {
    let node: RedisLockNode
    let deadline: Instant
    /// Called once.
    let completion: (NodeResponse) -> Void

    private static let readHolderScript = RedisScript(source: LockScripts.readHolder)
    private static let scanScript: RedisScript = RedisScript(source: LockScripts.scan)
    private static let forgetRunScript = RedisScript(source: LockScripts.forgetRun)

    private var facts: ServerFacts { node.server.facts }

    // MARK: Names

    /// PTTL tells whether the key is there without showing its value, which is the owner's secret.
    func inspect(_ name: LockName, tokens: TokenStore?) {
        // Only the handshake tells whether it is a cluster, and which process.
        guard node.server.isKnown else { return connect { inspect(name, tokens: tokens) } }
        var pttl = RedisCommand(verb: "PTTL")
        pttl.append(bytes: name.bytes)
        let commands = [
            pttl, lastToken(of: name, in: tokens),
            RedisCommand("HMGET", Keyspace.bootKey, "rid", "since", "kept"), RedisCommand("TIME"),
        ]
        node.connection.submit(commands, deadline: deadline) { completion(inspection(in: $0, tokens: tokens)) }
    }

    private func inspection(in results: [Result<RedisValue, RedisError>], tokens: TokenStore?) -> NodeResponse {
        var values: [RedisValue] = []
        for (index, result) in results.enumerated() {
            // XINFO replies with an error where there is no sequence yet. A lone node needs neither it nor HMGET for locks.
            let complaint = tokens == .sequence ? (try? result.get())?.serverError : nil
            if index == 1, let complaint, complaint.message.contains("no such key") || complaint.deniesCommand {
                values.append(.null)
                continue
            }
            // In a Cluster another shard may have the slot of the boot record.
            if index == 2, let complaint, complaint.deniesCommand || Redirection(complaint) != nil {
                values.append(.array([.null, .null, .null]))
                continue
            }
            switch (node.response(to: result) { _ in .pong }, result) {
            case (.reply, .success(let value)): values.append(value)
            case (let failure, _): return failure
            }
        }
        guard let inspection = ScriptReply.inspection(values, runID: facts.runID, isDurable: node.isDurable) else {
            return .failure(.nonsense)
        }
        return .reply(.inspected(inspection))
    }

    private func lastToken(of name: LockName, in tokens: TokenStore?) -> RedisCommand {
        switch tokens {
        case .sequence: RedisCommand("XINFO", "STREAM", Keyspace.sequenceKey(of: name, isCluster: facts.isCluster))
        case .lanes(let isGuarded):
            RedisCommand(
                "ZSCORE", Keyspace.lanesKey, Keyspace.laneMember(of: name, runID: facts.runID, isGuarded: isGuarded))
        case nil: RedisCommand("HMGET", Keyspace.bootKey, "fence")
        }
    }

    func readHolder(of name: LockName, mayBeLarge: Bool, isAsking: Bool) {
        var call = RedisScriptCall(Self.readHolderScript, keys: [name.string], arguments: mayBeLarge ? ["large"] : [])
        call.isAsking = isAsking
        read(by: call, deadline: deadline, decode: ScriptReply.holding, then: completion)
    }

    func readOwner(of name: LockName, isAsking: Bool) {
        let asking: [RedisCommand] = isAsking ? [.asking] : []
        let commands: [RedisCommand] = ["PTTL", "GET"].flatMap { asking + [RedisCommand($0, name.string)] }
        node.connection.submit(commands, deadline: deadline) { results in
            guard case .success(.integer(let remaining)) = results[asking.count] else {
                return completion(node.response(to: results[asking.count]) { _ in nil })
            }
            let response: NodeResponse = node.response(to: results[results.count - 1]) {
                if case .bulk(let value) = $0 { .owner(OwnerID(bytes: value), remaining: remaining) } else { .free }
            }
            completion(response)
        }
    }

    func readQueue(of name: LockName, isTracked: Bool) {
        read(
            by: TicketPrimitive.read(name), deadline: deadline, trackedKeys: isTracked ? [name.bytes] : [],
            decode: ScriptReply.queue, then: completion)
    }

    func lastAttempt(of name: LockName, writing attempt: RunAttempt?, isAsking: Bool) {
        let key = Keyspace.attemptKey(of: name)
        let write = attempt.map { RedisCommand("SET", key, $0.record, "PX", "\($0.retention)") }
        finish(with: write ?? RedisCommand("GET", key), isAsking: isAsking, decode: ScriptReply.lastAttempt)
    }

    func lastRun(of name: LockName, forgetting occurrence: Int64?, isAsking: Bool) {
        let key = Keyspace.occurrenceKey(of: name)
        guard let occurrence else {
            return finish(with: RedisCommand("GET", key), isAsking: isAsking, decode: ScriptReply.lastRun)
        }
        var call = RedisScriptCall(Self.forgetRunScript, keys: [key], arguments: ["\(occurrence)"])
        call.isAsking = isAsking
        node.run(call, deadline: deadline, decode: ScriptReply.lastRun) { response, _ in completion(response) }
    }

    /// Refused where the sequence is further already.
    func raiseSequence(of name: LockName, to top: Int64) {
        // Only the handshake tells whether it is a Cluster, and so which key has the sequence.
        guard node.server.isKnown else { return connect { raiseSequence(of: name, to: top) } }
        let key = Keyspace.sequenceKey(of: name, isCluster: facts.isCluster)
        finish(with: RedisCommand("XADD", key, "MAXLEN", "0", Keyspace.sequenceID(of: top), "", "")) { value in
            if case .bulk = value { .raised } else { nil }
        }
    }

    /// Releases the lock with its present value as the owner value, whoever wrote that.
    ///
    /// Not by a lone DEL: one that the network delivers late, after it was told as failed, would take the name from the next
    /// holder.
    func breakLock(_ name: LockName, isAsking: Bool) {
        var get = RedisCommand(verb: "GET")
        get.append(bytes: name.bytes)
        node.connection.submit(isAsking ? [.asking, get] : [get], deadline: deadline) { results in
            let result = results[results.count - 1]
            guard case .success(.bulk(let owner)) = result else {
                return completion(node.response(to: result) { $0.isNull ? .released(0) : nil })
            }
            let call = ExclusivePrimitive().release([name], value: owner)
            node.release(by: call, isAsking: isAsking, deadline: deadline) { response, _ in completion(response) }
        }
    }

    /// Stops when half of its time is over, so that there is an answer.
    func scan(for prefix: String) {
        let escaped = prefix.unicodeScalars.map { "*?[]\\".unicodeScalars.contains($0) ? "\\\($0)" : String($0) }
        let end = node.reactor.now + (deadline - node.reactor.now) / 2
        var scan = KeyScan()
        var cursor = "0"
        func addPage(_ value: RedisValue) -> NodeReply? {
            guard let page = value.array, page.count == 3, let next = page[0].string else { return nil }
            for case .bulk(let key) in page[1].array ?? [] { scan.add(key, isProbable: false) }
            for case .bulk(let key) in page[2].array ?? [] { scan.add(key, isProbable: true) }
            cursor = next
            return .pong
        }
        func readPage() {
            let call = RedisScriptCall(Self.scanScript, keys: [], arguments: [cursor, escaped.joined() + "*"])
            read(by: call, deadline: stepDeadline, decode: addPage) { response in
                switch response.failure?.outcome {
                case nil: goOn(with: readPage)
                // The script reads keys that it has not declared, which a server may forbid.
                case .refused: readPlainPage()
                default: completion(response)
                }
            }
        }
        func readPlainPage() {
            scanPage(at: cursor, matching: escaped.joined() + "*") { next, keys in
                for case .bulk(let key) in keys { scan.add(key, isProbable: true) }
                cursor = next
                goOn(with: readPlainPage)
            }
        }
        func goOn(with readNextPage: () -> Void) {
            if cursor != "0", node.reactor.now < end { return readNextPage() }
            if cursor != "0" { scan.isTruncated = true }
            completion(.reply(.scanned(scan)))
        }
        readPage()
    }

    // MARK: The boot record

    /// Answers with a key that has fencing tokens, or with `pong`.
    func findTokens() {
        // A shard of a Cluster may not have told its run_id yet.
        connect { scanForTokens(from: "0", of: facts.runID) { completion(.reply(.pong)) } }
    }

    /// Writes the boot record of a server that has never voted.
    func initialize(isForced: Bool) {
        // The connection, and with it the run_id, must be there.
        connect {
            let runID = facts.runID
            if isForced { return writeBootRecord(of: runID) }
            scanForTokens(from: "0", of: runID) { writeBootRecord(of: runID) }
        }
    }

    /// Answers with the first key with fencing tokens that is found; calls `onNone` when there is none.
    ///
    /// Fails when the server restarts during the search: all pages must come from the same server process.
    private func scanForTokens(from cursor: String, of runID: String, onNone: @escaping () -> Void) {
        scanPage(at: cursor, matching: Keyspace.fencePattern) { next, found in
            if let key = found.compactMap(\.string).first(where: { !$0.hasPrefix(Keyspace.termsPrefix) }) {
                return completion(.reply(.holdsTokens(key)))
            }
            guard runID == facts.runID else {
                return completion(
                    .failure(NodeFailure(.notApplied, .unreachable("restarted during the request; try again"))))
            }
            guard next == "0" else { return scanForTokens(from: next, of: runID, onNone: onNone) }
            onNone()
        }
    }

    private func writeBootRecord(of runID: String) {
        // It has no restart guard, and one slot for the record.
        guard !facts.isCluster else { return completion(.reply(.initialized)) }
        // Should the server restart right now, the record names a process that is gone, and the node abstains.
        finish(with: RedisCommand("HSET", Keyspace.bootKey, "rid", runID, "since", "0")) { value in
            if case .integer = value { .initialized } else { nil }
        }
    }

    // MARK: Commands

    /// A whole scan has a long time, which a server that is away must not use up.
    private var stepDeadline: Instant { min(deadline, node.reactor.now + node.connectionConfiguration.connectTimeout) }

    /// Goes on once there has been a handshake, or answers with why there was none.
    private func connect(then next: @escaping () -> Void) {
        node.connection.submit(RedisCommand("PING"), deadline: stepDeadline) { result in
            let response = node.response(to: result, ScriptReply.ping)
            if case .reply = response { next() } else { completion(response) }
        }
    }

    /// Goes on with the next cursor and the keys, or answers with why there are none.
    private func scanPage(
        at cursor: String, matching pattern: String, then next: @escaping (String, [RedisValue]) -> Void
    ) {
        // A page may have a few more keys than were asked for, and a reply may have 1,024.
        let scan = RedisCommand("SCAN", cursor, "MATCH", pattern, "COUNT", "800")
        node.connection.submit(scan, deadline: stepDeadline) { result in
            let response = node.response(to: result) { _ in .pong }
            guard case .reply = response, case .success(let value) = result else { return completion(response) }
            guard let page = value.array, page.count == 2, let cursor = page[0].string, let keys = page[1].array else {
                return completion(.failure(NodeFailure(.notApplied, NodeFailure.nonsense.outcome)))
            }
            next(cursor, keys)
        }
    }

    /// Runs a script that writes nothing. Redis 7 refuses `EVALSHA` to a user who may only read its keys.
    private func read(
        by call: RedisScriptCall, deadline: Instant, trackedKeys: [[UInt8]] = [],
        decode: @escaping (RedisValue) -> NodeReply?, then next: @escaping (NodeResponse) -> Void
    ) {
        node.run(call, deadline: deadline, trackedKeys: trackedKeys, decode: decode) { refusal, _ in
            guard refusal.failure?.outcome.phrase.hasPrefix("NOPERM") == true else { return next(refusal) }
            var call = call
            call.isReadOnly = true
            node.run(call, deadline: deadline, trackedKeys: trackedKeys, decode: decode) { response, _ in
                next(response.failure?.effect == .permanent ? refusal : response)
            }
        }
    }

    private func finish(
        with command: RedisCommand, isAsking: Bool = false, decode: @escaping (RedisValue) -> NodeReply?
    ) {
        node.connection.submit(isAsking ? [.asking, command] : [command], deadline: deadline) { results in
            completion(node.response(to: results[results.count - 1], decode))
        }
    }
}
