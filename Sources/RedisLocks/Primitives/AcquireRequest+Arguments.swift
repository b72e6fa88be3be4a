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
        command.append(top > 0 ? Self.lanes(of: names, runID: facts.runID, isGuarded: rule.quarantine > 0) : "")
        guard needsExpiryOrTerm else { return }
        command.append(optional: facts.isCluster ? Keyspace.sequenceExpiry : nil)
        guard let term else { return }
        command.append(term.id)
        command.append(term.pauseEnd)
    }

    /// A request without names uses the first lane, so that it still creates the lanes.
    private static func lanes(of names: [LockName], runID: String, isGuarded: Bool) -> String {
        let prefix: String = Keyspace.lanePrefix(runID: runID, isGuarded: isGuarded)
        guard names.count > 1 else { return prefix + String(names.first?.lane ?? 0) }
        return names.map { prefix + String($0.lane) }.joined(separator: " ")
    }
}

extension RedisCommand {
    mutating func append(flag: Bool) { append(flag ? "1" : "0") }

    /// The scripts read an empty argument as a missing number.
    mutating func append(optional number: Int64?) { append(number?.description ?? "") }
}
