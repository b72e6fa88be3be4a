import RedisLocks

/// The models of the queue's scripts, each named as its Lua file. They have no short paths.
extension InMemoryRedis {
    mutating func ticketTake(_ ticket: LockTicket, _ request: AcquireRequest, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        var pause: NodeReply? = checkTerm(request.term, at: now)
        if pause == nil { pause = try checkRestart(request, at: now) }
        if let pause, pause == .otherTerm || !request.outlastsPause { return pause }

        var queue = try OpenQueue(request.names[0], owner: request.owner, on: self, at: now)
        let isPlain: Bool = ticket.role == .plain
        let mayJoin: Bool =
            queue.mine == nil && (!isPlain || queue.tickets.members.contains { $0.ticket.role != .plain })
        guard mayJoin || queue.isCurrent(ticket.attempt) else { return pause ?? .held(remaining: nil) }
        queue.dropEnded(steps: LockTicket.batch)

        let isFull: Bool = ticket.mayWait && !isPlain && queue.tickets.waiting.count >= LockTicket.mostWaiting
        if queue.mine != nil || !isFull { queue.join(ticket, ttl: request.ttl) }
        if let pause {
            if queue.mine?.token == nil { queue.setAdmitted(request.owner, false) }
            queue.save(to: &self)
            return pause
        }

        queue.admit(on: &self)
        guard queue.mine?.isAdmitted == true, !queue.isBroken else {
            let reply: NodeReply = queue.mine.map { .queued(queue.describePlace(of: $0, on: self)) } ?? .queueIsFull
            if !ticket.mayWait {
                queue.drop(request.owner)
                queue.admit(on: &self)
            }
            queue.save(to: &self)
            return reply
        }

        queue.save(to: &self)
        let grant: NodeReply = try issueTokens(request, lanesOf: request.names, at: now)
        queue.setToken(grant, top: request.top)
        queue.writeTickets(to: &self)
        return grant
    }

    mutating func ticketRenew(_ name: LockName, owner: OwnerID, attempt: Int64, ttl: Int64, at now: WallTime)
        throws(ScriptError) -> NodeReply
    {
        var queue = try OpenQueue(name, owner: owner, on: self, at: now)
        guard queue.isCurrent(attempt) else { return .notOurs }
        queue.dropEnded(steps: LockTicket.batch)
        let holds: Bool = queue.isHolding(attempt)
        if holds {
            queue.setExpiry(ttl: ttl)
            queue.mine?.isProposed = false
        }
        queue.admit(on: &self)
        queue.wakeNewestWaiter(on: &self)
        queue.save(to: &self)
        return holds ? .extended : .notOurs
    }

    mutating func ticketLeave(_ name: LockName, owner: OwnerID, attempt: Int64, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        var queue = try OpenQueue(name, owner: owner, on: self, at: now)
        guard queue.isCurrent(attempt) else { return .released(0) }
        queue.dropEnded(steps: LockTicket.batch)
        let held: Bool = queue.isHolding(attempt)
        queue.drop(owner)
        queue.admit(on: &self)
        queue.wakeNewestWaiter(on: &self)
        queue.save(to: &self)
        return .released(held ? 1 : 0)
    }

    mutating func ticketYield(_ name: LockName, owner: OwnerID, attempt: Int64, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        var queue = try OpenQueue(name, owner: owner, on: self, at: now)
        guard queue.isCurrent(attempt) else { return .released(0) }
        queue.dropEnded(steps: LockTicket.batch)
        if queue.mine?.isAdmitted == true {
            queue.mine?.hasYielded = true
            queue.setAdmitted(owner, false)
        }
        queue.admit(on: &self)
        queue.wakeNewestWaiter(on: &self)
        queue.save(to: &self)
        return .released(0)
    }

    mutating func ticketReclaim(_ ticket: LockTicket, _ request: ReclaimRequest, at now: WallTime) throws(ScriptError)
        -> NodeReply
    {
        guard try mayReclaim(from: request.process, at: now) else { return .notOurs }
        var queue = try OpenQueue(request.names[0], owner: request.owner, on: self, at: now)
        guard queue.mine == nil || queue.isCurrent(ticket.attempt) else { return .notOurs }
        queue.dropEnded(steps: .max)
        queue.drop(request.owner)
        if !queue.hasRoom(for: ticket) {
            for waiter in queue.tickets.admitted where waiter.token == nil { queue.setAdmitted(waiter.owner, false) }
        }
        let isReclaimed: Bool = !queue.isShutOut && queue.hasRoom(for: ticket)
        if isReclaimed, request.ttl > 0 {
            queue.join(ticket, ttl: request.ttl)
            queue.setAdmitted(request.owner, true)
            queue.mine?.token = request.token
        }
        queue.save(to: &self)
        return isReclaimed ? .extended : .notOurs
    }
}
