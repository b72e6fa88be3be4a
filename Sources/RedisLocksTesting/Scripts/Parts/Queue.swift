import RedisLocks

/// The model of `Parts/queue.lua`: a name's queue during one call. The server sees no change before ``save(to:)``.
struct OpenQueue {
    let name: LockName
    let owner: OwnerID
    let now: WallTime
    /// The value of the name.
    let holder: [UInt8]?
    var tickets: TicketQueue
    var stepsLeft: Int = 0
    var isBroken: Bool = false

    var mine: TicketQueue.Member? {
        get { tickets[owner] }
        set { tickets[owner] = newValue }
    }

    var isShutOut: Bool { holder != nil && holder != tickets.gate }
    var isUnfinished: Bool { stepsLeft < 0 }

    init(_ name: LockName, owner: OwnerID, on redis: InMemoryRedis, at now: WallTime) throws(ScriptError) {
        self.name = name
        self.owner = owner
        self.now = now
        holder = try redis.get(name.bytes, at: now)
        tickets = redis.queue(of: name, at: now) ?? TicketQueue()
    }

    mutating func setExpiry(ttl: Int64) {
        let expiry: Int64 = now.milliseconds + ttl
        mine?.expiry = expiry
    }

    mutating func setAdmitted(_ id: OwnerID, _ isAdmitted: Bool) {
        guard var member = tickets[id] else { return }
        (member.isAdmitted, member.token) = (isAdmitted, nil)
        tickets[id] = member
    }

    mutating func drop(_ id: OwnerID) { tickets[id] = nil }

    mutating func save(to redis: inout InMemoryRedis) {
        // A key whose expiry has passed is deleted at once.
        var expiry: Int64?
        if let last = tickets.members.map(\.expiry).max(), last >= now.milliseconds { expiry = last + 1 }
        if !isShutOut, !isBroken { saveGate(expiry: expiry, to: &redis) }
        let key: [UInt8] = InMemoryRedis.queueKey(of: name)
        if let expiry {
            redis.set(key, to: InMemoryRedis.Entry(.queue(tickets), expiry: expiry))
        } else {
            redis.delete(key, at: now)
        }
    }

    /// Writes a change of the tickets that comes after ``save(to:)``.
    func writeTickets(to redis: inout InMemoryRedis) {
        let key: [UInt8] = InMemoryRedis.queueKey(of: name)
        guard let saved = redis.entry(key, at: now) else { return }
        redis.set(key, to: InMemoryRedis.Entry(.queue(tickets), expiry: saved.expiry))
    }

    private mutating func saveGate(expiry: Int64?, to redis: inout InMemoryRedis) {
        guard expiry != nil, !tickets.admitted.isEmpty || isUnfinished else {
            redis.delete(name.bytes, at: now)
            return
        }
        let gate: [UInt8] = holder ?? InMemoryRedis.gatePrefix + "\(now.microseconds)".utf8
        var entry = InMemoryRedis.Entry(.string(gate), expiry: expiry)
        entry.touches = redis.entry(name.bytes, at: now).map { $0.touches + 1 } ?? 0
        tickets.gate = gate
        redis.set(name.bytes, to: entry)
    }
}
