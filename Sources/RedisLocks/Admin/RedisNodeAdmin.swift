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
    private static let firstStartScript: RedisScript = RedisScript(source: LockScripts.firstStart)
    private static let forgetRunScript = RedisScript(source: LockScripts.forgetRun)

    private var facts: ServerFacts { node.server.facts }
    private var keyspace: Keyspace { node.keyspace }

    // MARK: Names

    /// PTTL tells whether the key is there without showing its value, which is the owner's secret.
    func inspect(_ name: LockName, tokens: TokenStore?) {
        // Only the handshake reveals the server's run_id, and whether it is part of a Cluster.
        guard node.server.isKnown else { return connect { inspect(name, tokens: tokens) } }
        var pttl = RedisCommand(verb: "PTTL")
        pttl.append(bytes: name.bytes)
        let commands = [
            pttl, lastToken(of: name, in: tokens),
            RedisCommand("HMGET", keyspace.bootKey, "rid", "since", "kept", "durable"), RedisCommand("TIME"),
        ]
        node.connection.submit(commands, deadline: deadline) { completion(inspection(in: $0, tokens: tokens)) }
    }

    private func inspection(in results: [Result<RedisValue, RedisError>], tokens: TokenStore?) -> NodeResponse {
        var values: [RedisValue] = []
        for (index, result) in results.enumerated() {
            // XINFO fails if there is no sequence yet. XINFO and HMGET may also be denied, because locks on a single
            // node need neither.
            let serverError = tokens == .sequence || facts.isCluster ? (try? result.get())?.serverError : nil
            if index == 1, let serverError, serverError.message.contains("no such key") || serverError.deniesCommand {
                values.append(.null)
                continue
            }
            // In a Cluster another shard may have the slot of the boot record.
            if index == 2, let serverError, serverError.deniesAccess || Redirection(serverError) != nil {
                values.append(.array([.null, .null, .null, .null]))
                continue
            }
            switch (node.response(to: result) { _ in .pong }, result) {
            case (.reply, .success(let value)): values.append(value)
            case (let failure, _): return failure
            }
        }
        // A client that only looks must not start a quarantine that the application has ruled out.
        let believesRecord: Bool = !node.acquires && facts.hasAppendOnlyFile != false
        guard
            var inspection = ScriptReply.inspection(
                values, runID: facts.runID, isDurable: node.isDurable, believesRecord: believesRecord)
        else { return .failure(.nonsense) }
        inspection.gaps = node.gaps
        return .reply(.inspected(inspection))
    }

    private func lastToken(of name: LockName, in tokens: TokenStore?) -> RedisCommand {
        switch tokens {
        case .sequence: RedisCommand("XINFO", "STREAM", keyspace.sequenceKey(of: name, isCluster: facts.isCluster))
        case .lanes(let isGuarded):
            RedisCommand(
                "ZSCORE", keyspace.lanesKey,
                Keyspace.laneMember(name.lane, of: Keyspace.laneProcess(runID: facts.runID, isGuarded: isGuarded)))
        // Any cheap command will do, but in a Cluster it must not be redirected.
        case nil where facts.isCluster: RedisCommand("PING")
        case nil: RedisCommand("HMGET", keyspace.bootKey, "fence")
        }
    }

    func readHolder(of name: LockName, mayBeLarge: Bool, isAsking: Bool) {
        var call = RedisScriptCall(Self.readHolderScript, keys: [name.key], arguments: mayBeLarge ? ["large"] : [])
        call.isAsking = isAsking
        read(by: call, deadline: deadline, decode: ScriptReply.holding, then: completion)
    }

    func readOwner(of name: LockName, isAsking: Bool) {
        let asking: [RedisCommand] = isAsking ? [.asking] : []
        let commands: [RedisCommand] = ["PTTL", "GET"].flatMap { asking + [RedisCommand($0, name.key)] }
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

    func lastAttempt(of name: LockName, writing attempt: RunAttempt?, keeping retention: Int64, isAsking: Bool) {
        let key = Keyspace.attemptKey(of: name)
        let write = attempt.map { RedisCommand("SET", key, $0.record, "PX", "\(retention)") }
        finish(with: write ?? RedisCommand("GET", key), isAsking: isAsking, decode: ScriptReply.lastAttempt)
    }

    func account(of name: LockName, writing account: JobAccount?, keeping retention: Int64, isAsking: Bool) {
        let key: String = Keyspace.accountKey(of: name)
        let write: RedisCommand? = account.map { RedisCommand("SET", key, $0.record, "PX", "\(retention)") }
        finish(with: write ?? RedisCommand("GET", key), isAsking: isAsking, decode: ScriptReply.account)
    }

    func firstStart(of name: LockName, atLatest time: Int64, keeping retention: Int64, isAsking: Bool) {
        var call = RedisScriptCall(
            Self.firstStartScript, keys: [Keyspace.firstStartKey(of: name)], arguments: ["\(time)", "\(retention)"])
        call.isAsking = isAsking
        node.run(call, deadline: deadline, decode: ScriptReply.firstStart) { response, _ in completion(response) }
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

    /// The server refuses this if the sequence has already reached `top`.
    func raiseSequence(of name: LockName, to top: Int64) {
        // Only the handshake reveals whether the server is part of a Cluster, and so which key has the sequence.
        guard node.server.isKnown else { return connect { raiseSequence(of: name, to: top) } }
        let key = keyspace.sequenceKey(of: name, isCluster: facts.isCluster)
        finish(with: RedisCommand("XADD", key, "MAXLEN", "0", Keyspace.sequenceID(of: top), "", "")) { value in
            if case .bulk = value { .raised } else { nil }
        }
    }

    /// Releases the lock with its present value as the owner value, whoever wrote that.
    ///
    /// A plain DEL would be unsafe. If the network delivered it after it was reported as failed, it would take the name
    /// from the next holder.
    func breakLock(_ name: LockName, isAsking: Bool) {
        var get = RedisCommand(verb: "GET")
        get.append(bytes: name.bytes)
        var expiry = RedisCommand(verb: "PTTL")
        expiry.append(bytes: name.bytes)
        node.connection.submit(isAsking ? [.asking, get, .asking, expiry] : [get, expiry], deadline: deadline) {
            results in
            let result = results[isAsking ? 1 : 0]
            guard case .success(.bulk(let owner)) = result else {
                return completion(node.response(to: result) { $0.isNull ? .released(0) : nil })
            }
            let remaining = results[results.count - 1]
            guard case .success(.integer(let time)) = remaining, time != -1 else {
                return completion(node.response(to: remaining) { $0.integer == -1 ? .persistent : nil })
            }
            let call = ExclusivePrimitive().release([name], value: owner)
            node.release(by: call, isAsking: isAsking, deadline: deadline) { response, _ in completion(response) }
        }
    }

    /// Stops halfway to the deadline, so that a partial result can still be returned in time.
    func scan(for prefix: String) {
        if keyspace.prefix.hasTag, !node.server.isKnown { return connect { self.scan(for: prefix) } }
        let escaped = prefix.unicodeScalars.map { "*?[]\\".unicodeScalars.contains($0) ? "\\\($0)" : String($0) }
        let pattern: String = "\(keyspace.prefix)\(escaped.joined())*"
        // A sharded database runs a script on the shard of its keys. In a Cluster, each master is asked directly.
        let keys: [String] = keyspace.prefix.hasTag && !facts.isCluster ? [keyspace.probeKey] : []
        let end = node.reactor.now + (deadline - node.reactor.now) / 2
        var scan = KeyScan()
        var cursor = "0"
        func addPage(_ value: RedisValue) -> NodeReply? {
            guard let page = value.array, page.count == 3, let next = page[0].string else { return nil }
            for case .bulk(let key) in page[1].array ?? [] { scan.add(key, under: keyspace.prefix, isProbable: false) }
            for case .bulk(let key) in page[2].array ?? [] { scan.add(key, under: keyspace.prefix, isProbable: true) }
            cursor = next
            return .pong
        }
        func readPage() {
            let call = RedisScriptCall(Self.scanScript, keys: keys, arguments: [cursor, pattern])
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
            scanPage(at: cursor, matching: pattern) { next, keys in
                for case .bulk(let key) in keys { scan.add(key, under: keyspace.prefix, isProbable: true) }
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

    // MARK: The server

    /// A server that refuses to show its settings is not durable, unless it is only too busy for that.
    func checkDurability() {
        guard node.server.isKnown else { return connect { checkDurability() } }
        guard !node.isDurable, facts.hasAppendOnlyFile == true else {
            return node.reactor.atEndOfIteration { completion(.reply(.durability(node.isDurable))) }
        }
        node.connection.submit(RedisCommand("CONFIG", "GET", "*appendfsync*"), deadline: deadline) { result in
            guard let reply = try? result.get(), reply.serverError?.outcome != .notApplied else {
                return completion(node.response(to: result) { _ in nil })
            }
            let words: [String] = (reply.array ?? []).compactMap(\.string)
            let settings: [String] = zip(words, words.dropFirst()).map { "\($0) \($1)" }
            let skipsSyncs: Bool = settings.contains("no-appendfsync-on-rewrite yes")
            completion(.reply(.durability(settings.contains("appendfsync always") && !skipsSyncs)))
        }
    }

    // MARK: The boot record

    /// Answers with a key that has fencing tokens, or with `pong`.
    func findTokens() {
        // Connect first, because the run_id of a Cluster's shard may not be known yet.
        connect { lookForTokens(of: facts.runID) { completion(.reply(.pong)) } }
    }

    /// Writes the boot record of a server that has never voted.
    func initialize(isForced: Bool) {
        // Connect first, because the run_id comes from the handshake.
        connect {
            let runID = facts.runID
            if isForced { return writeBootRecord(of: runID) }
            lookForTokens(of: runID) { writeBootRecord(of: runID) }
        }
    }

    /// Answers with the first key with fencing tokens that is found; calls `onNone` when there is none.
    private func lookForTokens(of runID: String, onNone: @escaping () -> Void) {
        if keyspace.prefix.isEmpty || facts.isCluster { return scanForTokens(from: "0", of: runID, onNone: onNone) }
        // On a shared server, SCAN may be forbidden, or take too long. On a sharded one, it may see another shard.
        let keys: [String] = [keyspace.sequenceKey, keyspace.lanesKey]
        node.connection.submit(keys.map { RedisCommand("EXISTS", $0) }, deadline: stepDeadline) { results in
            for (key, result) in zip(keys, results) {
                let response: NodeResponse = node.response(to: result) { $0.integer == 0 ? .pong : .holdsTokens(key) }
                guard response == .reply(.pong) else { return completion(response) }
            }
            lookForWaiters(from: "0", until: stepDeadline, onNone: onNone)
        }
    }

    /// Looks only as far as the server allows it, and until `end`.
    private func lookForWaiters(from cursor: String, until end: Instant, onNone: @escaping () -> Void) {
        let tolerant: RedisNodeAdmin = RedisNodeAdmin(node: node, deadline: deadline) { response in
            if case .refused = response.failure?.outcome { onNone() } else { completion(response) }
        }
        tolerant.scanPage(at: cursor, matching: keyspace.fencePattern) { next, found in
            if let key = found.compactMap(\.string).first(where: keyspace.isOfWaiters) {
                return completion(.reply(.holdsWaiters(key)))
            }
            guard next != "0", node.reactor.now < end else { return onNone() }
            lookForWaiters(from: next, until: end, onNone: onNone)
        }
    }

    /// Fails when the server restarts during the search: all pages must come from the same server process.
    private func scanForTokens(
        from cursor: String, of runID: String, waitersKey: String? = nil, onNone: @escaping () -> Void
    ) {
        scanPage(at: cursor, matching: keyspace.fencePattern) { next, found in
            let keys: [String] = found.compactMap(\.string).filter { !keyspace.isGuardRecord($0) }
            if let key = keys.first(where: { !keyspace.isOfWaiters($0) }) {
                return completion(.reply(.holdsTokens(key)))
            }
            guard runID == facts.runID else {
                return completion(
                    .failure(NodeFailure(.notApplied, .unreachable("restarted during the request; try again"))))
            }
            let waitersKey: String? = waitersKey ?? keys.first
            guard next == "0" else {
                return scanForTokens(from: next, of: runID, waitersKey: waitersKey, onNone: onNone)
            }
            guard let waitersKey else { return onNone() }
            completion(.reply(.holdsWaiters(waitersKey)))
        }
    }

    private func writeBootRecord(of runID: String) {
        // A Cluster has no restart guard, and only one of its shards owns the boot record's slot.
        guard !facts.isCluster else { return completion(.reply(.initialized)) }
        // Should the server restart right now, the record names a process that is gone, and the node abstains.
        var write = RedisCommand("HSET", keyspace.bootKey, "rid", runID, "since", "0")
        if node.isDurable { for word in ["durable", runID] { write.append(word) } }
        finish(with: write) { value in
            if case .integer = value { .initialized } else { nil }
        }
    }

    // MARK: Commands

    /// The deadline for one command, so that an unresponsive server does not use up the long timeout of a whole scan.
    private var stepDeadline: Instant { min(deadline, node.reactor.now + node.connectionConfiguration.connectTimeout) }

    /// Calls `next` once there has been a handshake, or `completion` with the failure.
    private func connect(then next: @escaping () -> Void) {
        node.connection.submit(RedisCommand("PING"), deadline: stepDeadline) { result in
            let response = node.response(to: result, ScriptReply.ping)
            if case .reply = response { next() } else { completion(response) }
        }
    }

    /// Calls `next` with the next cursor and the page's keys, or `completion` with the failure.
    private func scanPage(
        at cursor: String, matching pattern: String, then next: @escaping (String, [RedisValue]) -> Void
    ) {
        // A page may have a few more keys than COUNT asks for, and a reply may have at most 1,024 elements.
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

extension RedisServerError {
    fileprivate var deniesAccess: Bool { deniesCommand || code == "NOPERM" }
}
