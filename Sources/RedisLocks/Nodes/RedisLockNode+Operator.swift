import Hiredis
import Reactor

/// Requests of operators. They use plain commands, and no scripts besides RELEASE.
extension RedisLockNode {
    /// PTTL tells whether the key is there without showing its value, which is the owner's secret.
    func inspect(
        _ name: LockName, tokens: TokenStore?, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void
    ) {
        // Only the handshake tells whether it is a cluster, and which process.
        if !facts.isKnown {
            return submit(RedisCommand("PING"), deadline: deadline) { response in
                guard case .reply = response, self.facts.isKnown else { return completion(response) }
                self.inspect(name, tokens: tokens, deadline: deadline, completion)
            } decode: {
                ScriptReply.ping($0)
            }
        }
        var pttl = RedisCommand(verb: "PTTL")
        pttl.append(bytes: name.bytes)
        let commands = [
            pttl, lastToken(of: name, in: tokens),
            RedisCommand("HMGET", LockName.bootKey, "rid", "since", "kept"), RedisCommand("TIME"),
        ]
        connection.submit(commands, deadline: deadline) { results in
            var values: [RedisValue] = []
            for (index, result) in results.enumerated() {
                // XINFO replies with an error where there is no sequence yet. A lone node needs neither it nor HMGET for locks.
                let complaint = tokens == .sequence ? (try? result.get())?.serverError : nil
                if index == 1, let complaint, complaint.message.contains("no such key") || complaint.deniesCommand {
                    values.append(.null)
                    continue
                }
                if index == 2, complaint?.deniesCommand == true {
                    values.append(.array([.null, .null, .null]))
                    continue
                }
                switch (self.response(to: result) { _ in .pong }, result) {
                case (.reply, .success(let value)): values.append(value)
                case (let failure, _): return completion(failure)
                }
            }
            guard let inspection = ScriptReply.inspection(values, runID: self.facts.runID, isDurable: self.isDurable)
            else {
                return completion(
                    .failure(NodeFailure(.ambiguous, .refused("answered something else than was asked"))))
            }
            completion(.reply(.inspected(inspection)))
        }
    }

    /// Refused where the sequence is further already.
    func raiseSequence(
        of name: LockName, to top: Int64, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void
    ) {
        let id = "\(top / 1000)-\(top % 1000)"
        submit(
            RedisCommand("XADD", sequenceKey(of: name), "MAXLEN", "0", id, "", ""), deadline: deadline, completion
        ) { if case .bulk = $0 { .raised } else { nil } }
    }

    private func sequenceKey(of name: LockName) -> String {
        facts.isCluster ? name.fenceKeyString : LockName.sequenceKey
    }

    private func lastToken(of name: LockName, in tokens: TokenStore?) -> RedisCommand {
        switch tokens {
        case .sequence: return RedisCommand("XINFO", "STREAM", sequenceKey(of: name))
        case .lanes(let isGuarded):
            let process = String(decoding: facts.lanePrefix(isGuarded: isGuarded), as: UTF8.self)
            return RedisCommand("ZSCORE", LockName.lanesKey, "\(process)\(name.lane)")
        case nil: return RedisCommand("HMGET", LockName.bootKey, "fence")
        }
    }

    /// Releases the lock with its present value as the owner value, whoever wrote that.
    ///
    /// Not by a lone DEL: one that the network delivers late, after it was told as failed, would take the name from the next
    /// holder.
    func breakLock(
        _ name: LockName, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void
    ) {
        var get = RedisCommand(verb: "GET")
        get.append(bytes: name.bytes)
        connection.submit(get, deadline: deadline) { result in
            guard case .success(.bulk(let owner)) = result else {
                return completion(self.response(to: result) { $0.isNull ? .released(0) : nil })
            }
            let release = RedisScriptCall(ScriptRun.release, keys: 1, arguments: 1) { encoder in
                encoder.append(name.bytes)
                encoder.append(owner)
            }
            self.connection.evaluate(release, deadline: deadline, patience: self.releasePatience) {
                completion(self.response(to: $0) { ScriptReply.release($0) })
            }
        }
    }

    /// Writes the boot record of a server that has never voted.
    func initialize(
        isForced: Bool, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void
    ) {
        // The connection, and with it the run_id, must be there.
        submit(RedisCommand("PING"), deadline: deadline) { response in
            guard case .reply = response else { return completion(response) }
            let runID = self.facts.runID
            if isForced { return self.writeBootRecord(of: runID, deadline: deadline, completion) }
            self.lookForTokens(from: "0", of: runID, deadline: deadline, completion) {
                self.writeBootRecord(of: runID, deadline: deadline, completion)
            }
        } decode: {
            ScriptReply.ping($0)
        }
    }

    /// Answers with the first key with fencing tokens that is found; calls `onNone` when there is none.
    ///
    /// Fails when the server restarts during the search: all pages must come from the same server process.
    func lookForTokens(
        from cursor: String, of runID: String, deadline: Instant,
        _ completion: @escaping (NodeResponse) -> Void, onNone: @escaping () -> Void
    ) {
        let scan = RedisCommand("SCAN", cursor, "MATCH", "{*}:fence", "COUNT", "1000")
        connection.submit(scan, deadline: deadline) { result in
            let response = self.response(to: result) { _ in .pong }
            guard case .reply = response, case .success(let value) = result else { return completion(response) }
            guard let page = value.array, page.count == 2, let next = page[0].string, let found = page[1].array else {
                return completion(
                    .failure(NodeFailure(.notApplied, .refused("answered something else than was asked"))))
            }
            if let key = found.first?.string { return completion(.reply(.holdsTokens(key))) }
            guard runID == self.facts.runID else {
                return completion(
                    .failure(NodeFailure(.notApplied, .unreachable("restarted while it was looked at; try again"))))
            }
            guard next == "0" else {
                return self.lookForTokens(from: next, of: runID, deadline: deadline, completion, onNone: onNone)
            }
            onNone()
        }
    }

    private func writeBootRecord(
        of runID: String, deadline: Instant, _ completion: @escaping (NodeResponse) -> Void
    ) {
        // Should the server restart right now, the record names a process that is gone, and the node abstains.
        let record = RedisCommand("HSET", LockName.bootKey, "rid", runID, "since", "0")
        submit(record, deadline: deadline, completion) { value in
            if case .integer = value { .initialized } else { nil }
        }
    }
}
