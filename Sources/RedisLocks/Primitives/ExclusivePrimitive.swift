import Hiredis

/// The mutex: each name is a key whose value is the holder's owner value. The Lua files say what their arguments mean.
struct ExclusivePrimitive: LockPrimitive {
    private static let acquire = RedisScript(source: LockScripts.acquire)
    private static let extend = RedisScript(source: LockScripts.extend)
    private static let release = RedisScript(source: LockScripts.release)
    private static let reclaim: RedisScript = RedisScript(source: LockScripts.reclaim)
    private static let align = RedisScript(source: LockScripts.align)
    private static let guardedAcquire = RedisScript(source: LockScripts.term + LockScripts.acquire)
    private static let waiting: RedisScript = RedisScript(source: LockScripts.acquireWaiting)
    private static let guardedWaiting: RedisScript = RedisScript(source: LockScripts.term + LockScripts.acquireWaiting)
    private static let resume: RedisScript = RedisScript(source: LockScripts.resume)
    private static let guardedResume: RedisScript = RedisScript(source: LockScripts.term + LockScripts.resume)

    /// Loaded on each new connection. Other scripts are sent when they are first needed.
    static var scripts: [RedisScript] { [acquire, extend, release] }

    /// Loaded when notifications begin, which is when waiters begin to use it.
    static func waitingScript(isGuarded: Bool) -> RedisScript { isGuarded ? guardedWaiting : waiting }

    var guardedAcquire: RedisScript { Self.guardedAcquire }

    func acquire(_ request: AcquireRequest, lanesOf names: [LockName], on server: FactsCell) -> RedisScriptCall {
        RedisScriptCall(Self.acquire, keys: request.names.count + 2) { command in
            let facts = server.facts
            for name in request.names { command.append(bytes: name.bytes) }
            request.appendTokenKeys(of: names, in: server.keyspace, on: facts, to: &command)
            request.appendArguments(lanesOf: names, on: facts, to: &command)
        }
    }

    /// The same as `acquire`, for a waiter that lets older waiters go first.
    func acquire(_ request: AcquireRequest, claiming claim: WaiterClaim, on server: FactsCell) -> RedisScriptCall {
        let call = RedisScriptCall(Self.waiting, keys: request.names.count * (claim.isListed ? 3 : 2) + 2) { command in
            let facts = server.facts
            for name in request.names { command.append(bytes: name.bytes) }
            request.appendTokenKeys(of: request.names, in: server.keyspace, on: facts, to: &command)
            for name in request.names { command.append(Keyspace.claimKey(of: name)) }
            for name in request.names where claim.isListed { command.append(Keyspace.waitersKey(of: name)) }
            request.appendArguments(lanesOf: request.names, on: facts, to: &command)
            for number in [claim.client, claim.age, claim.grace, claim.budget, claim.isListed ? 1 : 0] {
                command.append(number)
            }
        }
        return request.term.map { call.wrapped(in: Self.guardedWaiting, adding: $0.arguments) } ?? call
    }

    /// The same as `acquire`, but it takes the name only from a detached lease.
    func acquire(_ request: AcquireRequest, resuming handle: LockHandle, on server: FactsCell) -> RedisScriptCall {
        let call = acquire(request, lanesOf: request.names, on: server).wrapped(
            in: Self.resume, adding: [handle.secret])
        return request.term.map { call.wrapped(in: Self.guardedResume, adding: $0.arguments) } ?? call
    }

    func extend(_ names: [LockName], owner: OwnerID, ttl: Int64) -> RedisScriptCall {
        RedisScriptCall(Self.extend, keys: names.count) { command in
            for name in names { command.append(bytes: name.bytes) }
            command.append(bytes: owner.bytes)
            command.append(ttl)
        }
    }

    func reclaim(_ request: ReclaimRequest, in keyspace: Keyspace) -> RedisScriptCall {
        RedisScriptCall(Self.reclaim, keys: request.names.count * 3 + 1) { command in
            for name in request.names { command.append(bytes: name.bytes) }
            for key in request.names.flatMap({ Keyspace.queueKeys(of: $0)[1...2] }) { command.append(key) }
            command.append(keyspace.bootKey)
            command.append(bytes: request.owner.bytes)
            command.append(request.ttl)
            command.append(request.process)
        }
    }

    func align(_ names: [LockName], owner: OwnerID, top: Int64) -> RedisScriptCall {
        RedisScriptCall(Self.align, keys: names.count + 1) { command in
            for name in names { command.append(bytes: name.bytes) }
            command.append(Keyspace.fenceKey(of: names[0]))
            command.append(bytes: owner.bytes)
            command.append(Keyspace.sequenceID(of: top))
            command.append(Keyspace.sequenceExpiry)
        }
    }

    func release(_ names: [LockName], owner: OwnerID) -> RedisScriptCall { release(names, value: owner.bytes) }

    /// - Parameter value: what the keys must hold, whoever wrote it.
    func release(_ names: [LockName], value: [UInt8]) -> RedisScriptCall {
        RedisScriptCall(Self.release, keys: names.count) { command in
            for name in names { command.append(bytes: name.bytes) }
            command.append(bytes: value)
        }
    }
}

/// Encodes the keys and arguments of ACQUIRE, which QUEUE also uses to issue a ticket's token.
extension AcquireRequest {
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

    func appendArguments(lanesOf names: [LockName], on facts: ServerFacts, to command: inout RedisCommand) {
        command.append(bytes: owner.bytes)
        let rule: RestartRule = restartRule(forProcess: facts.processHash)
        for number in [top, ttl, block, rule.argument] { command.append(number) }
        command.append(facts.runID)
        command.append(isDurable ? "1" : "0")
        guard top > 0 else { return command.append(facts.isCluster ? Keyspace.sequenceExpiry : 0) }
        for name in names { command.append(name.lane) }
        if names.isEmpty { command.append("0") }
    }
}
