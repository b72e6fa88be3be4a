import Hiredis

/// The mutex: each name is a key whose value is the holder's owner value. The Lua files say what their arguments mean.
struct ExclusivePrimitive: LockPrimitive {
    private static let extend = RedisScript(source: LockScripts.extend)
    private static let release = RedisScript(source: LockScripts.release)
    private static let reclaim: RedisScript = RedisScript(source: LockScripts.reclaim)
    private static let align = RedisScript(source: LockScripts.align)

    /// Loaded on each new connection. Other scripts are sent when they are first needed.
    static func scripts(for topology: GrantingScript.Topology) -> [RedisScript] {
        [GrantingScript.acquire.script(for: topology), extend, release]
    }

    func acquire(_ request: AcquireRequest, lanesOf names: [LockName], on server: FactsCell) -> RedisScriptCall {
        RedisScriptCall(request.script(.acquire), keys: request.names.count + 2) { command in
            let facts = server.facts
            for name in request.names { command.append(bytes: name.bytes) }
            request.appendTokenKeys(of: names, in: server.keyspace, on: facts, to: &command)
            request.appendLease(to: &command)
            request.appendGuardsAndTokens(lanesOf: names, on: facts, to: &command)
        }
    }

    /// The same as `acquire`, for a waiter that lets older waiters go first.
    func acquire(_ request: AcquireRequest, claiming claim: WaiterClaim, on server: FactsCell) -> RedisScriptCall {
        let keyCount: Int = request.names.count * (claim.isListed ? 3 : 2) + 2
        return RedisScriptCall(request.script(.acquireWaiting), keys: keyCount) { command in
            let facts = server.facts
            for name in request.names { command.append(bytes: name.bytes) }
            request.appendTokenKeys(of: request.names, in: server.keyspace, on: facts, to: &command)
            for name in request.names { command.append(Keyspace.claimKey(of: name)) }
            for name in request.names where claim.isListed { command.append(Keyspace.waitersKey(of: name)) }
            request.appendLease(to: &command)
            for number in [claim.client, claim.age, claim.grace, claim.budget] { command.append(number) }
            command.append(flag: claim.isListed)
            request.appendGuardsAndTokens(lanesOf: request.names, on: facts, to: &command)
        }
    }

    /// The same as `acquire`, but it takes the name only from a detached lease.
    func acquire(_ request: AcquireRequest, resuming handle: LockHandle, on server: FactsCell) -> RedisScriptCall {
        RedisScriptCall(request.script(.resume), keys: 3) { command in
            let facts = server.facts
            command.append(bytes: request.names[0].bytes)
            request.appendTokenKeys(of: request.names, in: server.keyspace, on: facts, to: &command)
            request.appendLease(to: &command)
            command.append(handle.secret)
            request.appendGuardsAndTokens(lanesOf: request.names, on: facts, to: &command)
        }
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
