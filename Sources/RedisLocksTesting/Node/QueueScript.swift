import RedisLocks

/// One run of QUEUE, step by step as the Lua file has it, but for tokens and the restart guard, which are ACQUIRE's.
struct QueueScript {
    private let name: LockName
    private let owner: OwnerID
    private let ticket: LockTicket
    private let now: WallTime
    /// The value of the name.
    private let holder: [UInt8]?
    private var queue: TicketQueue
    private var steps = 0
    private var isBroken = false

    private var isShutOut: Bool { holder != nil && holder != queue.gate }
    private var isUnfinished: Bool { steps > LockTicket.batch }
    private var isCurrent: Bool { queue[owner].map { $0.ticket.attempt <= ticket.attempt } ?? false }
    private var holds: Bool {
        queue[owner]?.token != nil && queue[owner]?.ticket.attempt == ticket.attempt && !isBroken
    }

    init(_ name: LockName, _ owner: OwnerID, _ ticket: LockTicket, on redis: InMemoryRedis, at now: WallTime)
        throws(ScriptError)
    {
        self.name = name
        self.owner = owner
        self.ticket = ticket
        self.now = now
        holder = try redis.get(name.bytes, at: now)
        queue = redis.queue(of: name, at: now) ?? TicketQueue()
    }

    // MARK: Operations

    /// `issue` runs ACQUIRE for the token of a ticket that is admitted.
    consuming func take(
        _ request: AcquireRequest, on redis: inout InMemoryRedis, issue: (inout InMemoryRedis) -> NodeResponse
    ) -> NodeResponse {
        guard enter(ttl: request.ttl) else { return .reply(.held(remaining: nil)) }
        admit(on: &redis)
        var response = NodeResponse.reply(.queueIsFull)
        if var mine = queue[owner], mine.isAdmitted, !isBroken {
            response = issue(&redis)
            if case .reply(.granted(let top)) = response {
                (mine.token, mine.isProposed) = (max(mine.token ?? 0, top), false)
            }
            if case .reply(.passed) = response {
                (mine.token, mine.isProposed) = (max(mine.token ?? 0, request.top), true)
            }
            queue[owner] = mine
        } else if let mine = queue[owner] {
            response = .reply(.queued(place(of: mine, on: redis)))
            if !ticket.mayWait {
                queue[owner] = nil
                admit(on: &redis)
            }
        }
        save(to: &redis)
        return response
    }

    /// A take during a pause.
    consuming func keep(_ request: AcquireRequest, on redis: inout InMemoryRedis) {
        guard enter(ttl: request.ttl) else { return }
        if queue[owner]?.token == nil { queue[owner]?.isAdmitted = false }
        save(to: &redis)
    }

    consuming func renew(ttl: Int64, on redis: inout InMemoryRedis) -> NodeReply {
        guard isCurrent else { return .notOurs }
        dropEnded()
        let expiry = now.milliseconds + ttl
        if holds {
            queue[owner]?.expiry = expiry
            queue[owner]?.isProposed = false
        }
        admit(on: &redis)
        handOnRest(on: &redis)
        save(to: &redis)
        return holds ? .extended : .notOurs
    }

    consuming func reclaim(_ request: ReclaimRequest, on redis: inout InMemoryRedis) -> Bool {
        guard queue[owner] == nil || isCurrent else { return false }
        steps = .min
        dropEnded()
        queue[owner] = nil
        if !queue.hasRoom(for: ticket) {
            for waiter in queue.admitted where waiter.token == nil { queue[waiter.owner]?.isAdmitted = false }
        }
        let isReclaimed: Bool = !isShutOut && queue.hasRoom(for: ticket)
        if isReclaimed, request.ttl > 0 {
            join(ttl: request.ttl)
            queue[owner]?.isAdmitted = true
            queue[owner]?.token = request.token
        }
        save(to: &redis)
        return isReclaimed
    }

    /// Leaves, or yields.
    consuming func release(on redis: inout InMemoryRedis) -> NodeReply {
        guard isCurrent else { return .released(0) }
        dropEnded()
        let reply = NodeReply.released(holds && !ticket.yields ? 1 : 0)
        if !ticket.yields {
            queue[owner] = nil
        } else if var mine = queue[owner], mine.isAdmitted {
            (mine.isAdmitted, mine.hasYielded, mine.token) = (false, true, nil)
            queue[owner] = mine
        }
        admit(on: &redis)
        handOnRest(on: &redis)
        save(to: &redis)
        return reply
    }

    // MARK: Steps

    private mutating func mayStep() -> Bool {
        steps += 1
        return !isUnfinished
    }

    private mutating func dropEnded() {
        while let first = queue.admitted.first, holder != queue.gate, mayStep() { queue[first.owner] = nil }
        isBroken = !queue.admitted.isEmpty && holder != queue.gate
        while let first = queue.nextToExpire, first.expiry < now.milliseconds, mayStep() { queue[first.owner] = nil }
    }

    /// Joins unless the queue is full. Returns `false` if the request changes nothing.
    private mutating func enter(ttl: Int64) -> Bool {
        let mayJoin = ticket.role != .plain || queue.members.contains { $0.ticket.role != .plain }
        guard queue[owner] == nil ? mayJoin : isCurrent else { return false }
        dropEnded()
        let isFull = ticket.mayWait && ticket.role != .plain && queue.waiting.count >= LockTicket.mostWaiting
        if queue[owner] != nil || !isFull { join(ttl: ttl) }
        return true
    }

    private mutating func join(ttl: Int64) {
        var mine = queue[owner] ?? TicketQueue.Member(owner: owner, ticket: ticket)
        if queue[owner] == nil {
            queue.lastNumber = max(now.microseconds, queue.lastNumber + 1)
            mine.ticket.number = queue.lastNumber
        }
        if ticket.number != 0 { mine.ticket.number = ticket.number }
        (mine.ticket.attempt, mine.ticket.channel) = (ticket.attempt, ticket.channel)
        (mine.hasYielded, mine.expiry) = (false, now.milliseconds + ttl)
        queue[owner] = mine
    }

    private mutating func admit(on redis: inout InMemoryRedis) {
        while !isShutOut, let next = queue.waiting.first {
            guard queue.hasRoom(for: next.ticket), mayStep() else { return }
            let channel = next.ticket.channel
            if next.owner != owner, !channel.isEmpty, !redis.channels.contains(channel) {
                queue[next.owner] = nil
            } else if next.hasYielded {
                return
            } else {
                if next.owner != owner { redis.publish(next.owner, on: channel) }
                queue[next.owner]?.isAdmitted = true
            }
        }
    }

    private func handOnRest(on redis: inout InMemoryRedis) {
        if isUnfinished, let last = queue.waiting.last { redis.publish(last.owner, on: last.ticket.channel) }
    }

    private func place(of mine: TicketQueue.Member, on redis: InMemoryRedis) -> QueuePlace {
        var wait = (queue.nextToExpire ?? mine).expiry - now.milliseconds
        let left = redis.remaining(name.bytes, at: now)
        if isShutOut, left >= 0 { wait = min(wait, left) }
        return QueuePlace(
            number: mine.ticket.number, position: mine.isAdmitted ? 1 : queue.waiting.prefix { $0 != mine }.count + 1,
            nextExpiry: isUnfinished ? 0 : wait + 1, isShutOut: isShutOut, isAnnounced: !ticket.channel.isEmpty,
            holderName: isShutOut
                ? HolderName.read(from: holder?.dropFirst(OwnerID.length) ?? [])
                : queue.admitted.first?.owner.holderName)
    }

    private mutating func save(to redis: inout InMemoryRedis) {
        let expiry = queue.members.map(\.expiry).max().flatMap { [now] in $0 < now.milliseconds ? nil : $0 + 1 }
        if !isShutOut, !isBroken {
            if expiry != nil, !queue.admitted.isEmpty || isUnfinished {
                let gate = holder ?? InMemoryRedis.gatePrefix + "\(now.microseconds)".utf8
                var entry = InMemoryRedis.Entry(.string(gate), expiry: expiry)
                entry.touches = redis.entry(name.bytes, at: now).map { $0.touches + 1 } ?? 0
                queue.gate = gate
                redis.set(name.bytes, to: entry)
            } else {
                redis.delete(name.bytes, at: now)
            }
        }
        let key = InMemoryRedis.queueKey(of: name)
        guard let expiry else { return _ = redis.delete(key, at: now) }
        redis.set(key, to: InMemoryRedis.Entry(.queue(queue), expiry: expiry))
    }
}
