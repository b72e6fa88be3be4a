import RedisLocks

/// The models of the plain lock's scripts, each named as its Lua file.
extension InMemoryRedis {
    /// - Parameter names: the names in whose lanes the tokens are proposed.
    mutating func acquire(_ request: AcquireRequest, lanesOf names: [LockName], at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        if let refusal = checkTerm(request.term, at: now) { return refusal }
        if let refusal = try checkRestart(request, at: now) { return refusal }
        if let refusal = try checkNames(request.names, owner: request.owner, at: now) { return refusal }
        let grant: NodeReply = try issueTokens(request, lanesOf: names, at: now)
        setNames(request.names, to: request.owner, ttl: request.ttl, at: now)
        return grant
    }

    mutating func acquireWaiting(_ request: AcquireRequest, _ waiter: WaiterClaim, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        if let refusal = checkTerm(request.term, at: now) { return refusal }
        var claims = try Claims(surveying: request.names, owner: request.owner, waiter, on: self, at: now)
        claims.updateClaims(on: &self)
        let isHeld: Bool = claims.held > 0
        var refusal: NodeReply?
        if let reserved = claims.reserved, !isHeld { refusal = .held(remaining: reserved) }
        if refusal == nil { refusal = try checkRestart(request, at: now) }
        if refusal == nil, isHeld { refusal = try checkNames(request.names, owner: request.owner, at: now) }

        if let refusal {
            guard case .held(let wait?, _, let holder) = refusal, waiter.isListed, claims.hasOneHolder,
                let obstacle = claims.obstacle
            else { return refusal }
            let older: Claims.Claim? = obstacle.claim?.isOlder == true ? obstacle.claim : nil
            let (quiet, stagger) = advise(waiter, for: obstacle.name, older: older, held: wait, at: now)
            return .held(remaining: isHeld ? wait : wait + stagger, quiet: Int32(quiet), by: holder)
        }

        let grant: NodeReply = try issueTokens(request, lanesOf: request.names, at: now)
        setNames(request.names, to: request.owner, ttl: request.ttl, at: now)
        if case .granted = grant {
            for key in claims.spent { delete(key, at: now) }
            for name in request.names where waiter.isListed { recordGrant(of: name, to: waiter.client, at: now) }
        }
        return grant
    }

    mutating func resume(_ request: AcquireRequest, _ handle: LockHandle, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        if let refusal = checkTerm(request.term, at: now) { return refusal }
        let value: [UInt8] = try get(request.names[0].bytes, at: now) ?? []
        guard value == request.owner.bytes || handle.secret.utf8.elementsEqual(value.prefix(OwnerID.length)) else {
            return .held(remaining: nil)
        }
        if let refusal = try checkRestart(request, at: now) { return refusal }
        let grant: NodeReply = try issueTokens(request, lanesOf: request.names, at: now)
        setNames(request.names, to: request.owner, ttl: request.ttl, at: now)
        return grant
    }

    mutating func extend(_ names: [LockName], owner: OwnerID, ttl: Int64, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        for name in names where try get(name.bytes, at: now) != owner.bytes { return .notOurs }
        for name in names { expire(name.bytes, in: ttl, at: now) }
        return .extended
    }

    mutating func release(_ names: [LockName], owner: OwnerID, at now: WallTime) throws(ScriptError) -> NodeReply {
        var deleted: Int64 = 0
        for name in names {
            guard try get(name.bytes, at: now) == owner.bytes else { continue }
            if delete(name.bytes, at: now) { deleted += 1 }
        }
        return .released(deleted)
    }

    mutating func reclaim(_ request: ReclaimRequest, at now: WallTime) throws(ScriptError) -> NodeReply {
        guard try mayReclaim(from: request.process, at: now) else { return .notOurs }
        for name in request.names {
            guard let holder = try get(name.bytes, at: now), holder != request.owner.bytes else { continue }
            guard hasOnlyWaiters(name, holder: holder, at: now) else { return .notOurs }
        }
        if request.ttl > 0 {
            setNames(request.names, to: request.owner, ttl: request.ttl, at: now)
        } else {
            _ = try release(request.names, owner: request.owner, at: now)
        }
        return .extended
    }

    /// A client joins either the part `lanes` or the part `sequence`.
    mutating func issueTokens(_ request: AcquireRequest, lanesOf names: [LockName], at now: WallTime)
        throws(ScriptError) -> NodeReply
    {
        if request.top > 0 { return try issueTokens(proposedBy: request, lanesOf: names, at: now) }
        return try issueTokens(block: request.block, at: now)
    }

    private func hasOnlyWaiters(_ name: LockName, holder: [UInt8], at now: WallTime) -> Bool {
        guard let tickets = queue(of: name, at: now), tickets.gate == holder else { return false }
        return tickets.admitted.allSatisfy { $0.token == nil }
    }

    private mutating func setNames(_ names: [LockName], to owner: OwnerID, ttl: Int64, at now: WallTime) {
        for name in names { set(name.bytes, owner.bytes, expiringIn: ttl, at: now) }
    }
}
