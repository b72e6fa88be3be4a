import Hiredis

/// Encodes the keys and arguments that the granting scripts share. `Scripts/acquire.lua` names them.
extension AcquireRequest {
    func script(_ operation: GrantingScript) -> RedisScript {
        operation.script(for: .init(hasLanes: top > 0, hasQuarantine: restartRule.quarantine > 0, hasTerm: term != nil))
    }

    func appendTokenKeys(
        of names: [LockName], in keyspace: Keyspace, on facts: ServerFacts, to command: inout RedisCommand
    ) {
        let tokens: String =
            top > 0 ? keyspace.lanesKey : keyspace.sequenceKey(of: names[0], isCluster: facts.isCluster)
        command.append(tokens)
        if restartRule.usesBootRecord { return command.append(keyspace.bootKey) }
        // Without the guard the script does not read the boot record, but a Redis Cluster wants a key of the same slot.
        command.append(names[0].isPrefixed ? tokens : Keyspace.fenceKey(of: names[0]))
    }

    func appendLease(to command: inout RedisCommand) {
        command.append(bytes: owner.bytes)
        command.append(ttl)
        command.append(block)
    }

    /// Omits the arguments at the end that the topology does not need, because each costs the server time.
    func appendGuardsAndTokens(lanesOf names: [LockName], on facts: ServerFacts, to command: inout RedisCommand) {
        let rule: RestartRule = restartRule(forProcess: facts.processHash)
        let needsExpiryOrTerm: Bool = facts.isCluster || term != nil
        command.append(optional: rule.knownPause)
        command.append(rule.quarantine)
        guard rule.quarantine > 0 || top > 0 || needsExpiryOrTerm else { return }
        command.append(facts.runID)
        command.append(flag: isDurable)
        guard top > 0 || needsExpiryOrTerm else { return }
        command.append(top)
        appendLanes(
            of: names, in: Keyspace.laneProcess(runID: facts.runID, isGuarded: rule.quarantine > 0), to: &command)
        guard needsExpiryOrTerm else { return }
        command.append(optional: facts.isCluster ? Keyspace.sequenceExpiry : nil)
        guard let term else { return }
        command.append(term.id)
        command.append(term.pauseEnd)
    }

    private func appendLanes(of names: [LockName], in process: Substring.UTF8View, to command: inout RedisCommand) {
        guard top > 0 else { return command.append("") }
        // A request without names uses the first lane, so that it still creates the lanes.
        guard names.count > 1 else { return command.append(lane: names.first?.lane ?? 0, of: process) }
        command.append(names.map { Keyspace.laneMember($0.lane, of: process) }.joined(separator: " "))
    }
}

extension RedisCommand {
    /// Appends ``Keyspace/laneMember(_:of:)`` without allocating it.
    mutating func append(lane: Int, of process: Substring.UTF8View) { append(process, followedBy: ":" + String(lane)) }

    mutating func append(flag: Bool) { append(flag ? "1" : "0") }

    /// The scripts read an empty argument as a missing number.
    mutating func append(optional number: Int64?) { append(number?.description ?? "") }
}
